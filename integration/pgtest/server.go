package pgtest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/term"

	"github.com/pgqueue/pgqueue/internal/cluster"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// server is where the tests of a package create their databases.
type server struct {
	name      string
	url       string       // empty for a local server, which pgqueuetest starts
	stop      func() error // stops the server; nil unless this package started it
	citus     bool
	automatic bool // no environment variable chose this server
}

// chosen is the server of this test binary.
var chosen server

// chooseServer selects the server for the tests, in the order of precedence that the package's documentation lists. It starts the server if
// that is a container or a temporary Citus cluster.
func chooseServer(ctx context.Context) (server, error) {
	if url := os.Getenv(CitusURLEnv); url != "" {
		return server{name: "the Citus cluster at " + CitusURLEnv, url: url, citus: true}, nil
	}
	if cluster.Available() {
		return startCitus(ctx)
	}
	if url := os.Getenv(pgqueuetest.ServerEnv); url != "" {
		return server{name: "the server at " + pgqueuetest.ServerEnv, url: url}, nil
	}
	if image := os.Getenv(ImageEnv); image != "" {
		s, err := startContainer(ctx, image)
		if err != nil {
			return server{}, fmt.Errorf("container of %s=%s: %w", ImageEnv, image, err)
		}
		return s, nil
	}
	// Tests need local PostgreSQL binaries even with a container, to run psql and start their own servers. If the binaries are missing,
	// fail once here rather than in each such test.
	programs, err := devserver.FindPrograms(ctx)
	if err != nil {
		return server{}, err
	}
	local := server{name: fmt.Sprintf("a local PostgreSQL %s from %s", programs.Version, programs.Dir)}
	if os.Getenv("PGBIN") != "" {
		return local, nil
	}
	// Use an image with the same major version as the local binaries. The local pg_dump rejects a newer server, and it can write dumps that
	// an older server cannot restore.
	s, err := startIfPresent(ctx, fmt.Sprintf("postgres:%d", programs.Major))
	if err != nil {
		s = local
		s.name += fmt.Sprintf(" instead of a container (%s)", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	s.automatic = true
	return s, nil
}

func startCitus(ctx context.Context) (server, error) {
	c, err := cluster.Start(ctx, 2, pgqueuetest.Settings())
	if err != nil {
		return server{}, err
	}
	return server{name: "a Citus cluster from " + cluster.BinEnv, url: c.URL(), citus: true, stop: func() error { return c.Stop(ctx) }}, nil
}

// announce prints which server the tests use. Without -v, go test hides the output of a package that passes, so if the server was chosen
// automatically, announce also writes directly to the terminal.
func (s server) announce() error {
	line := "pgtest: using " + s.name
	fmt.Fprintln(os.Stderr, line)
	flag.Parse()
	if !s.automatic || testing.Verbose() || term.IsTerminal(int(os.Stderr.Fd())) {
		return nil
	}
	if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil { // there is no terminal in CI
		fmt.Fprintln(terminal, line)
		return terminal.Close()
	}
	return nil
}
