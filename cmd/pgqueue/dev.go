package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

func newDevCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "dev",
		Short: "Run the embedded development server",
		Long: `Starts the embedded development server, installs the schema and prints the
connection URL. The server runs until Ctrl-C. Meanwhile, commands that are given
no other database use it. Data persists between runs.

It runs the local PostgreSQL binaries on a private socket, as an unprivileged
user if you are root. If none are installed, it downloads them once into your
cache directory.

Environment:
  PGBIN                    directory of the PostgreSQL binaries
  PGQUEUE_POSTGRES_MIRROR  download mirror URL, laid out as VERSION/ARCHIVE
  PGQUEUE_DEV_DIR          data directory`,
		Example: `  pgqueue dev
  PGQUEUE_DEV_DIR=./scratch pgqueue dev`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.databaseURL != "" {
				return usagef("--database-url cannot be used with dev, which runs the embedded server")
			}
			return a.dev(cmd.Context())
		},
	}
}

func (a *app) dev(ctx context.Context) (err error) {
	if err := unsetClientVariables(); err != nil {
		return err
	}
	programs, err := devserver.FindPrograms(ctx)
	if err != nil {
		return err
	}
	server, err := devserver.Open(ctx, devserver.Options{Programs: programs})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	if err := migrate(ctx, server.URL); err != nil {
		return err
	}
	psql := shellQuote(findPsql(programs)) + " " + shellQuote(server.URL)
	if a.json {
		err = a.printJSON(map[string]any{
			"url": server.URL, "psql": psql, "data_dir": server.DataDir, "log_file": server.LogFile, "pid": server.PID(),
		})
		if err != nil {
			return err
		}
	} else {
		a.printf("PostgreSQL %s is up, with data in %s\n\n", programs.Version, server.DataDir)
		a.printf("  export DATABASE_URL=%s\n  %s\n\n", shellQuote(server.URL), psql)
		a.printf("Its log is %s. Press Ctrl-C to stop.\n", server.LogFile)
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			if server.PID() == 0 {
				return fmt.Errorf("the server exited; see the log at %s", server.LogFile)
			}
		}
	}
}

// findPsql returns the psql command to suggest to the user: the path of the psql that is installed with the server's binaries, or just
// "psql" if that file does not exist or is the one that PATH finds.
func findPsql(programs devserver.Programs) string {
	path := programs.Path("psql")
	if _, err := os.Stat(path); err != nil {
		return "psql"
	}
	if inPath, err := exec.LookPath("psql"); err == nil && sameFile(inPath, path) {
		return "psql"
	}
	return path
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func shellQuote(text string) string {
	if !strings.ContainsAny(text, " \t\n'\"\\$&|;<>()*?[]#~=%!{}`") {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
