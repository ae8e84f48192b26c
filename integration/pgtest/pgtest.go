// Package pgtest is package pgqueuetest for the tests of this repository, with more surroundings to run them in. Variables of the
// environment choose them:
//
//   - PGQUEUE_TEST_IMAGE: a container of that image serves the tests, unless PGQUEUE_TEST_DATABASE_URL names a server;
//   - PGQUEUE_TEST_ISOLATION: default_transaction_isolation of every database;
//   - PGQUEUE_TEST_EXEC_MODE: pgx's default_query_exec_mode of all pools and connections made here;
//   - PGQUEUE_TEST_CITUS_URL: a database of the coordinator of a Citus cluster, which knows its nodes. Each test gets a cluster of databases
//     there, with the tables distributed;
//   - PGQUEUE_TEST_CITUS_BIN: the same on a temporary cluster, started from this bin directory;
//   - PGQUEUE_TEST_POOLER_URL: a transaction pooler before the server of PGQUEUE_TEST_DATABASE_URL, through which all pools go. It must
//     set search_path to nothing and statement_timeout to 5min on its connections, and the server needs client_connection_check_interval.
package pgtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/cluster"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// The variables of the environment that pgtest reads, besides that of pgqueuetest.
const (
	ImageEnv     = "PGQUEUE_TEST_IMAGE"
	IsolationEnv = "PGQUEUE_TEST_ISOLATION"
	ExecModeEnv  = "PGQUEUE_TEST_EXEC_MODE"
	PoolerURLEnv = "PGQUEUE_TEST_POOLER_URL"
	CitusURLEnv  = "PGQUEUE_TEST_CITUS_URL"
)

// What must happen is given so much time before a test says that it does not. Long limits cost nothing while all is well, and a busy
// machine takes seconds for what an idle one does in milliseconds.
const (
	// Patience is for what takes milliseconds on an idle machine.
	Patience = time.Minute
	// StatementTimeout is a statement_timeout for sessions that nothing else would end.
	StatementTimeout = "5min"

	startTimeout = 5 * time.Minute // the image may have to be pulled
)

// Options belong to a test binary.
type Options struct {
	// Migrate prepares the database that New copies; see pgqueuetest.Options.
	Migrate func(ctx context.Context, conn *pgx.Conn) error
	// After runs when the tests are over and the server is gone; an error fails the run. A place for goleak.Find.
	After func() error
}

// Main runs the tests of a package and exits:
//
//	func TestMain(m *testing.M) { pgtest.Main(m, pgtest.Options{}) }
func Main(m *testing.M, options Options) {
	code, err := run(m, options)
	if options.After != nil {
		err = errors.Join(err, options.After())
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "pgtest: %v\n", err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func run(m *testing.M, options Options) (code int, err error) {
	if cluster.Available() && os.Getenv(CitusURLEnv) == "" {
		c, failed := cluster.Start(context.Background(), 2, pgqueuetest.Settings())
		if failed != nil {
			return 1, failed
		}
		defer func() { err = errors.Join(err, c.Stop(context.Background())) }()
		if err := os.Setenv(CitusURLEnv, c.URL()); err != nil {
			return 1, err
		}
	}
	image, coordinator := os.Getenv(ImageEnv), os.Getenv(CitusURLEnv)
	var nodes []string
	switch {
	case coordinator != "":
		if nodes, err = citusNodes(context.Background(), coordinator); err != nil {
			return 1, fmt.Errorf("%s: %w", CitusURLEnv, err)
		}
		if err := os.Setenv(pgqueuetest.ServerEnv, coordinator); err != nil {
			return 1, err
		}
		options.Migrate = onCitus(nodes, options.Migrate)
	case os.Getenv(pgqueuetest.ServerEnv) != "":
	case image != "":
		url, remove, failed := startContainer(context.Background(), image)
		if failed != nil {
			return 1, fmt.Errorf("container of %s=%s: %w", ImageEnv, image, failed)
		}
		defer func() { err = errors.Join(err, remove()) }()
		if err := os.Setenv(pgqueuetest.ServerEnv, url); err != nil {
			return 1, err
		}
	default:
		// Tests start servers in several ways. Where there are no programs, one error here stands for one in each test.
		if _, err := devserver.FindPrograms(context.Background()); err != nil {
			return 1, err
		}
	}
	return pgqueuetest.Main(m, pgqueuetest.Options{Migrate: options.Migrate, Nodes: nodes}), nil
}
