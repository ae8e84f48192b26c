package stall_test

import (
	"context"
	_ "embed"
	"flag"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/mutation"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql"
)

var (
	all         = flag.Bool("all", slow.IsLong(), "run every case instead of a sample")
	waitTimeout = flag.Duration("patience", pgtest.WaitTimeout, "how long to wait for something that must happen")
)

const (
	readCommitted  = "read committed"
	repeatableRead = "repeatable read"
)

//go:embed testdata/pause.sql
var pauseSQL string

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "6"); err != nil { // most cases are idle while a lease expires, so several can run in parallel
		panic(err)
	}
	pgtest.Main(m, pgtest.Options{Migrate: func(ctx context.Context, conn *pgx.Conn) error {
		if err := sql.Migrate(ctx, conn); err != nil {
			return err
		}
		return mutation.FromEnv(ctx, conn)
	}})
}

func newDatabase(t *testing.T, level string, options ...pgtest.Option) *pgtest.DB {
	t.Helper()
	if os.Getenv(pgtest.CitusURLEnv) != "" {
		t.Skip("not on Citus: the test inspects the sessions of one server")
	}
	return pgtest.New(t, append(options, pgtest.WithIsolation(level))...)
}

// sample returns n of the cases, or all of them with -all.
func sample[T any](t *testing.T, cases []T, n int) []T {
	if *all || len(cases) <= n {
		return cases
	}
	picked := make([]T, n)
	for i, j := range slow.Rand(t, 0).Perm(len(cases))[:n] {
		picked[i] = cases[j]
	}
	return picked
}

var namespaces atomic.Int64

func newNamespace() string { return fmt.Sprint("ns", namespaces.Add(1)) }

func atLevel(level string) pgtest.ConnOption {
	return pgtest.RuntimeParam("default_transaction_isolation", level)
}

func exec(t *testing.T, db gen.DB, query string, args ...any) {
	t.Helper()
	if _, err := db.Exec(t.Context(), query, args...); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
}

func values[T any](t *testing.T, db gen.DB, query string, args ...any) []T {
	t.Helper()
	rows, err := db.Query(t.Context(), query, args...)
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	found, err := pgx.CollectRows(rows, pgx.RowTo[T])
	if err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return found
}

// eventually polls pending until it returns an empty list. After the -patience timeout, it fails the test and reports the remaining items.
func eventually(t *testing.T, what string, pending func() []string) {
	t.Helper()
	deadline, ticker := time.Now().Add(*waitTimeout), time.NewTicker(50*time.Millisecond)
	defer ticker.Stop()
	for left := pending(); len(left) > 0; left = pending() {
		if time.Now().After(deadline) {
			t.Fatalf("%s: still waiting for %q", what, left)
		}
		<-ticker.C
	}
}

func checkInvariants(t *testing.T, db gen.DB, namespace string) {
	t.Helper()
	for _, violation := range values[string](t, db, "select v::text from pgqueue.check_invariants($1::text) v", namespace) {
		t.Errorf("check_invariants: %s", violation)
	}
}
