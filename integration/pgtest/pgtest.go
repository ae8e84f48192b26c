// Package pgtest extends package pgqueuetest for this repository's tests, with more kinds of servers and settings.
//
// Each test binary prints which server it uses. It takes the first of these that is configured or available:
//
//  1. PGQUEUE_TEST_CITUS_URL: a database on the coordinator of a Citus cluster. Each test gets a database on every node, with the
//     tables distributed.
//  2. PGQUEUE_TEST_CITUS_BIN: the same on a temporary cluster, started from this bin directory.
//  3. PGQUEUE_TEST_DATABASE_URL: a running server.
//  4. PGQUEUE_TEST_IMAGE: a container of that image, which is pulled if necessary.
//  5. PGBIN: a temporary server, started from this bin directory.
//  6. A container of postgres:N, if a Docker daemon answers and already has that image. N is the major version of the local binaries.
//  7. A temporary server, started from the local binaries.
//
// If a server that a variable selects does not work, the tests fail. Only choice 6 falls back to the next one. The following variables
// change the databases and connections:
//
//   - PGQUEUE_TEST_TEMPLATE: a database on PGQUEUE_TEST_DATABASE_URL to start from, which may be migrated already.
//   - PGQUEUE_TEST_ISOLATION: default_transaction_isolation of every database.
//   - PGQUEUE_TEST_EXEC_MODE: pgx's default_query_exec_mode of all pools and connections made here.
//   - PGQUEUE_TEST_POOLER_URL: a transaction pooler in front of PGQUEUE_TEST_DATABASE_URL, through which all pools go. It must set
//     an empty search_path and a statement_timeout of 5min on its connections, and the server needs client_connection_check_interval.
package pgtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// The environment variables that pgtest reads, in addition to pgqueuetest.ServerEnv.
const (
	ImageEnv     = "PGQUEUE_TEST_IMAGE"
	IsolationEnv = "PGQUEUE_TEST_ISOLATION"
	ExecModeEnv  = "PGQUEUE_TEST_EXEC_MODE"
	PoolerURLEnv = "PGQUEUE_TEST_POOLER_URL"
	TemplateEnv  = "PGQUEUE_TEST_TEMPLATE"
	CitusURLEnv  = "PGQUEUE_TEST_CITUS_URL"
)

// Timeouts for events that a test expects. They are long because they cost nothing in a passing test, and a busy machine can take seconds
// for what an idle one does in milliseconds.
const (
	// WaitTimeout is the timeout for anything that takes milliseconds on an idle machine.
	WaitTimeout = time.Minute
	// StatementTimeout is a value for statement_timeout, so that a hanging statement fails before the whole test binary times out.
	StatementTimeout = "5min"
)

// Options configure a test binary.
type Options struct {
	// Migrate prepares the database that New copies; see pgqueuetest.Options.
	Migrate func(ctx context.Context, conn *pgx.Conn) error
	// After runs once the tests have finished and the server is stopped, for example to call goleak.Find. An error fails the run.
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
	debug.SetGCPercent(400) // tests keep little, so by default they would collect after every few megabytes
	ctx := context.Background()
	s, err := chooseServer(ctx)
	if err != nil {
		return 1, err
	}
	if s.stop != nil {
		defer func() { err = errors.Join(err, s.stop()) }()
	}
	chosen = s
	if err := errors.Join(s.announce(), os.Setenv(pgqueuetest.ServerEnv, s.url)); err != nil {
		return 1, err
	}
	var nodes []string
	if s.citus {
		if err := os.Setenv(CitusURLEnv, s.url); err != nil {
			return 1, err
		}
		if nodes, err = citusNodes(ctx, s.url); err != nil {
			return 1, fmt.Errorf("%s: %w", CitusURLEnv, err)
		}
		options.Migrate = onCitus(nodes, options.Migrate)
	}
	return pgqueuetest.Main(m, pgqueuetest.Options{Migrate: options.Migrate, Template: os.Getenv(TemplateEnv), Nodes: nodes}), nil
}
