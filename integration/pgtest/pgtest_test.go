package pgtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func TestMain(m *testing.M) {
	Main(m, Options{Migrate: func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "create schema app; create table app.thing (id int primary key)")
		return err
	}})
}

func value[T any](t testing.TB, q Querier, sql string, args ...any) T {
	t.Helper()
	rows, err := q.Query(t.Context(), sql, args...)
	if err != nil {
		t.Fatal(err)
	}
	found, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[T])
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return found
}

func TestSessionSettings(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	db := New(t, WithIsolation("serializable"))
	conn := db.Conn(t, RuntimeParam("application_name", "me"), ExecMode(pgx.QueryExecModeExec),
		Configure(func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["work_mem"] = "5MB" }))
	for name, want := range map[string]string{
		"search_path": "", "default_transaction_isolation": "read committed", "application_name": "me", "work_mem": "5MB",
	} {
		if got := value[string](t, conn, "select current_setting($1)", name); got != want {
			t.Errorf("%s is %q, not %q", name, got, want)
		}
	}
	if conn.Config().DefaultQueryExecMode != pgx.QueryExecModeExec {
		t.Error("the exec mode is not kept")
	}
	if got := value[string](t, db.Pool(t), "show search_path"); got != "" {
		t.Errorf("the pool's search_path is %q", got)
	}
	if got := value[string](t, db.Pool(t), "show transaction_isolation"); got != "serializable" {
		t.Errorf("the pool's isolation level is %q", got)
	}
	other, err := pgx.Connect(t.Context(), db.URL("application_name", "a b"))
	if err != nil {
		t.Fatal(err)
	}
	if got := value[string](t, other, "show application_name"); got != "a b" {
		t.Errorf("URL parameter: %q", got)
	}
	if err := other.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// This test cannot run in parallel, because it sets environment variables.
func TestEnvironment(t *testing.T) {
	slow.Test(t)
	t.Setenv(IsolationEnv, "repeatable read")
	t.Setenv(ExecModeEnv, "simple_protocol")
	db := New(t)
	conn := db.Conn(t)
	if got := value[string](t, db.Pool(t), "show default_transaction_isolation"); got != "repeatable read" {
		t.Error(got)
	}
	if conn.Config().DefaultQueryExecMode != pgx.QueryExecModeSimpleProtocol {
		t.Error("the exec mode does not come from the environment")
	}
	if got := value[string](t, New(t, WithIsolation("read committed")).Pool(t), "show transaction_isolation"); got != "read committed" {
		t.Errorf("the test's own isolation lost: %s", got)
	}
}

// If no PostgreSQL server is available, the test binary reports the error once, instead of failing every test with it.
func TestNoServer(t *testing.T) {
	t.Parallel()
	for env, want := range map[string]string{
		"PGBIN=" + t.TempDir(): "no PostgreSQL server programs found",
		pgqueuetest.ServerEnv + "=postgres://nobody@127.0.0.1:1": "create the template database",
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=TestSessionSettings|TestEnvironment|TestWaiting|TestLook")
		cmd.Env = append(os.Environ(), ImageEnv+"=", pgqueuetest.ServerEnv+"=", env)
		out, err := cmd.CombinedOutput()
		if err == nil || strings.Count(string(out), want) != 1 || strings.Count(string(out), "--- FAIL") > 1 {
			t.Errorf("%s: %v, want %q once in\n%s", env, err, want, out)
		}
	}
}

func TestWaiting(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx := t.Context()
	db := New(t)
	holder, waiter, observer := db.Conn(t), db.Conn(t), db.Conn(t)
	pid := waiter.PgConn().PID()
	tx, err := holder.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(ctx, "insert into app.thing values (1)"); err != nil {
		t.Fatal(err)
	}
	WaitIdle(t, observer, holder.PgConn().PID())
	WaitIdle(t, observer, pid)
	outcome := make(chan error, 1)
	go func() {
		_, err := waiter.Exec(ctx, "insert into app.thing values (1)")
		outcome <- err
	}()
	// pg_stat_activity does not change within a transaction unless the statistics snapshot is cleared. Call WaitBlocked in a transaction to
	// check that it clears the snapshot.
	watching, err := observer.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	WaitBlocked(t, watching, pid)
	seen, err := Look(ctx, watching, pid)
	if err != nil || len(seen.BlockedBy) != 1 || seen.BlockedBy[0] != holder.PgConn().PID() {
		t.Errorf("%+v, %v", seen, err)
	}
	activity := Activity(ctx, watching)
	if !strings.Contains(activity, fmt.Sprintf("blocked by {%d}", holder.PgConn().PID())) {
		t.Error(activity)
	}
	if err := tx.Rollback(ctx); err != nil {
		t.Fatal(err)
	}
	if err := <-outcome; err != nil {
		t.Error(err)
	}
	WaitIdle(t, watching, pid)
	fails(t, "did not wait for a lock\nactivity:\n  pid", func(t testing.TB) { waitBlocked(t, observer, pid, 0) })
}

func TestLookAtUnknownPID(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	found, err := Look(t.Context(), New(t).Conn(t), 2_000_000_000)
	if err != nil || found.Exists {
		t.Errorf("%+v, %v", found, err)
	}
}
