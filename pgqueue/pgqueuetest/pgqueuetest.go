// Package pgqueuetest helps test applications that use pgqueue, either one handler without a database or end to
// end with a database per test.
//
//	func TestMain(m *testing.M) { os.Exit(pgqueuetest.Main(m, pgqueuetest.Options{})) }
//
//	func TestInvoice(t *testing.T) {
//		done := pgqueuetest.Run(t, sendInvoice, handleInvoice, SendInvoice{OrderID: 42}) // one handler, no database
//		// done.Status, done.Err, done.Result
//	}
//
//	func TestOrder(t *testing.T) {
//		pool := pgqueuetest.New(t)
//		// ... place an order
//		pgqueuetest.RequireEnqueued(t, pool, sendInvoice, SendInvoice{OrderID: 42})
//		pgqueuetest.Drain(t, worker)
//	}
//
// Each database is cloned from a migrated template in milliseconds, so tests can run in parallel.
//
// Databases are created on the server at PGQUEUE_TEST_DATABASE_URL. If that is not set, a temporary server
// starts on first use from the local PostgreSQL binaries, which are downloaded once if none are installed. It
// opens no TCP port, and Main removes it and its data.
package pgqueuetest

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ServerEnv names the environment variable with the postgres:// URL of a server to use. Its role must be allowed to create databases.
const ServerEnv = "PGQUEUE_TEST_DATABASE_URL"

// Options configure a package's test databases. The zero value is ready to use.
type Options struct {
	// Migrate prepares the template database. Defaults to sql.Migrate, which installs pgqueue; wrap it to add your
	// own tables. ALTER DATABASE settings are not copied from the template.
	Migrate func(ctx context.Context, conn *pgx.Conn) error
	// Template names the database that Migrate starts from, on the server at PGQUEUE_TEST_DATABASE_URL. Defaults to template0.
	// If it is migrated already, the tests start sooner. It is copied, and never changed.
	Template string
	// URLEnv optionally names an environment variable to set to the URL of an extra migrated database, for code
	// without a testing.TB, such as examples.
	URLEnv string
	// Nodes lists the postgres:// URLs of Citus worker nodes, on which each database is also created. Migrate must
	// then set up the cluster.
	Nodes []string
}

// Main runs a package's tests, removes their databases, even after an interrupt, and returns the exit code for
// TestMain. The code is nonzero if a test or the cleanup failed.
func Main(m *testing.M, options Options) int { return run(m.Run, options) }

func run(tests func() int, options Options) int {
	s := &server{options: options}
	current = s
	interrupted, stopSignals := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stopSignals()
	cancelCleanup := context.AfterFunc(interrupted, func() {
		stopSignals() // restore the default signal handling, so that a second interrupt kills the process
		report(s.stop())
		os.Exit(1)
	})
	code := 1
	if !report(s.export()) {
		code = tests()
	}
	if !cancelCleanup() {
		select {} // a signal has started the AfterFunc above, which cleans up and then exits the process
	}
	if report(s.stop()) && code == 0 {
		code = 1
	}
	return code
}

func report(err error) bool {
	if err != nil {
		fmt.Fprintf(os.Stderr, "pgqueuetest: %v\n", err)
	}
	return err != nil
}

// reportedNoServer is set by the first test that finds no server. That test fails, and later tests that need a database are skipped.
var reportedNoServer atomic.Bool

// New creates a migrated database and returns a pool for it. Both are removed when the test ends. On the
// temporary server, the pool connects as a superuser. If no server is available or TestMain does not call Main,
// the first test fails and the rest are skipped.
func New(t testing.TB) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), URL(t))
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	t.Cleanup(pool.Close)
	return pool
}

// URL is like New but returns the database's URL, for code that opens its own connections.
func URL(t testing.TB) string {
	t.Helper()
	return create(t, "")
}

// EmptyURL is like [URL] but does not migrate the database. Use it to test migrations.
func EmptyURL(t testing.TB) string {
	t.Helper()
	return create(t, "template0")
}

func create(t testing.TB, template string) string {
	t.Helper()
	s := current
	if err := s.start(); err != nil {
		if reportedNoServer.Swap(true) {
			t.Skip("pgqueuetest: no server is available; see the first failed test")
		}
		t.Fatalf("pgqueuetest: %v", err)
	}
	name, err := s.create(t.Context(), template)
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	t.Cleanup(func() {
		if err := s.drop(name); err != nil {
			t.Errorf("pgqueuetest: %v", err)
		}
	})
	return s.url(name)
}
