package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/sql"
)

func newSQLCommand(a *app) *cobra.Command {
	var from int
	var folder string
	cmd := &cobra.Command{
		Use:   "sql",
		Short: "Print the SQL that installs or upgrades the schema",
		Long: `Prints the SQL that pgqueue migrate would run, for DBAs who install with psql or
another client. It needs no database.

It is one statement: all of it happens or nothing. It stops with an error, and says
what to do, where it does not fit: on a database that has the schema already, or only
half of it, or a newer one. With --from, on one that has any other version.

With --files it writes all that a release publishes into a folder instead: scripts for
psql that install, uninstall, prepare a running queue for an upgrade, and upgrade from
each release, and the files of a PostgreSQL extension.`,
		Example: `  pgqueue sql | psql -X -v ON_ERROR_STOP=1 mydb
  pgqueue sql --from 4 | psql -X -v ON_ERROR_STOP=1 mydb
  pgqueue sql --files ./release`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("files") {
				return a.writeFiles(folder)
			}
			return a.printSQL(cmd.Flags().Changed("from"), from)
		},
	}
	cmd.Flags().IntVar(&from, "from", 0, "print the upgrade from this schema `version` (select pgqueue.schema_version())")
	cmd.Flags().StringVar(&folder, "files", "", "write all files of a release into this `folder`")
	cmd.MarkFlagsMutuallyExclusive("from", "files")
	return cmd
}

func (a *app) printSQL(upgrade bool, from int) error {
	version, err := sql.Version()
	if err != nil {
		return err
	}
	answer := map[string]any{"version": version}
	var script string
	if upgrade {
		answer["from"] = from
		if script, err = sql.UpgradeScript(from); err != nil {
			return usagef("--from: %v", err)
		}
	} else if script, err = sql.Script(); err != nil {
		return err
	}
	if a.json {
		answer["sql"] = script
		return a.printJSON(answer)
	}
	a.printf("%s", script)
	return nil
}

func (a *app) writeFiles(folder string) error {
	if folder == "" {
		return usagef("--files: it is empty, give a folder")
	}
	files, err := sql.Files()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return fmt.Errorf("make the folder: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(folder, name)
		if err := os.WriteFile(path, []byte(files[name]), 0o644); err != nil {
			return fmt.Errorf("write the files: %w", err)
		}
		if a.json {
			if err := a.printJSON(map[string]string{"file": path}); err != nil {
				return err
			}
			continue
		}
		a.printf("%s\n", path)
	}
	return nil
}
