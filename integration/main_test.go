// Package integration_test tests the guarantees in docs/guarantees.md against a real PostgreSQL server. A guarantee's label appears in the
// name of its test or in the comment above the test.
package integration_test

import (
	"context"
	"errors"
	"flag"
	"regexp"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	"github.com/pgqueue/pgqueue/integration/mutation"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql"
)

// Case53: .ci/pooler runs all tests of this package behind PgBouncer too.
func TestMain(m *testing.M) {
	// Defaults, which the command line overrides.
	for name, value := range map[string]string{
		"rapid.seed":   "1", // 0 picks a random one
		"rapid.checks": slow.Size("20", "100"),
		// Run at least 4 tests in parallel even with fewer CPUs, because many tests mostly wait for leases and timeouts.
		"test.parallel": strconv.Itoa(max(4, runtime.GOMAXPROCS(0))),
	} {
		if err := flag.Set(name, value); err != nil {
			panic(err)
		}
	}
	pgtest.Failed = printGuarantees
	pgtest.Main(m, pgtest.Options{Migrate: migrate, After: func() error { return errors.Join(checkGoroutineLeaks(), removeCLI()) }})
}

func migrate(ctx context.Context, conn *pgx.Conn) error {
	if err := sql.Migrate(ctx, conn); err != nil {
		return err
	}
	return mutation.FromEnv(ctx, conn)
}

// checkGoroutineLeaks checks, after all tests, that no goroutine has outlived Worker.Run or a client whose pool is closed. Goroutines that
// match exitingGoroutine exit by themselves within seconds, so it waits for them.
func checkGoroutineLeaks() error {
	for deadline := time.Now().Add(pgtest.WaitTimeout); ; {
		err := goleak.Find() // retries for about half a second
		if err == nil || !exitingGoroutine.MatchString(err.Error()) || time.Now().After(deadline) {
			return err
		}
	}
}

// exitingGoroutine matches the stack traces of two kinds of goroutine that soon exit by themselves: one that runs a failover probe, and one
// that closes the unresponsive connections in a stopped worker's pool.
var exitingGoroutine = regexp.MustCompile(`conn\.\(\*failoverRoute\)\.probe|conn\.\(\*workerPools\)\.close`)
