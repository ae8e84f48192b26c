//go:build unix

package sql

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/internal/slow"
)

const timeoutSettings = "select string_agg(concat_ws(' ', name, setting, source), ', ') from pg_settings where name ~ '_timeout$|^client_conn'"

// setTimeouts sets those timeouts that match pattern for the owner's new sessions.
func (s testDB) setTimeouts(t *testing.T, pattern, length string) {
	t.Helper()
	conn := s.connect(t)
	execute(t, conn, value[string](t, conn, fmt.Sprintf(`select string_agg(format('alter role owner in database %s set %%s = %%L', name, '%s'), ';')
		from pg_settings where context = 'user' and name ~ '^(%s)_timeout$'`, s.name, length, pattern)))
}

func TestU4_TimeoutsAreLiftedAndRestored(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	s.setTimeouts(t, "statement|lock|transaction|idle.*", "1h")
	conn, loaded := s.connect(t), mustLoad(t)
	if err := loadAfterSteps(fstest.MapFS{"after/001_show.sql": {}}, loaded); err != nil {
		t.Fatal(err)
	}
	execute(t, conn, `set lock_timeout = '2h'; create function pgqueue._after_001_show(jsonb) returns jsonb language plpgsql
		as $$ begin raise exception 'the timeout is %', current_setting('statement_timeout'); end $$`)
	for _, c := range []struct{ set, want string }{{"default", "0"}, {"'3h'", "3h"}} {
		execute(t, conn, "set statement_timeout = "+c.set)
		before := value[string](t, conn, timeoutSettings)
		if err := migrateTo(t.Context(), conn, loaded, func(string) {}); err == nil || !strings.Contains(err.Error(), "the timeout is "+c.want) {
			t.Errorf("got %v, want the step's error with a timeout of %s", err, c.want)
		}
		wantResult(t, conn, timeoutSettings, before)
	}
}

// A timeout in the connection's options bounds how long a deployment waits. The operator learns what the build waited for.
func TestU4_CallersTimeoutApplies(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate migrateFunc) {
		s := newMigratedDatabase(t)
		report := s.connect(t)
		execute(t, report, leaveStep)
		execute(t, report, "set idle_in_transaction_session_timeout = '1min'") // ends the test if the migration waits
		execute(t, report, oldSnapshot)
		conn, err := pgx.Connect(t.Context(), s.url(t)+"&options=-cstatement_timeout%3D4s")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())
		notes, err := migrate(conn)
		if err == nil || !strings.Contains(notes, "finish these steps: 018_") {
			t.Errorf("got %v and %q, want a timeout and the remaining step", err, notes)
		}
		if want := fmt.Sprintf("waits for older transactions: process %d ", report.PgConn().PID()); !strings.Contains(notes, want) {
			t.Errorf("got %q, want %q", notes, want)
		}
	})
}

// A report that outlasts every timeout delays the upgrade twice: it waits for open transactions, and so does its first index build.
func TestU4_UpgradeOutlastsTimeouts(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate migrateFunc) {
		s := newDatabase(t)
		monitor, report := s.connect(t), s.connect(t)
		mustMigrate(t, monitor, mustLoad(t)[:4])
		execute(t, report, oldSnapshot)
		s.setTimeouts(t, "statement|lock|transaction|idle.*", "2s")
		conn, done := s.connect(t), make(chan error, 1)
		go func() {
			notes, err := migrate(conn)
			if err != nil {
				err = fmt.Errorf("%w\n%s", err, notes)
			}
			done <- err
		}()
		await(t, "a build that outlasts the timeouts", nil, func() bool {
			return len(done) > 0 || value[bool](t, monitor, `select exists (select from pg_stat_activity
				where datname = current_database() and query ~ '^create index' and query_start < now() - interval '3s')`)
		})
		execute(t, report, "commit")
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		wantResult(t, monitor, severities, "null")
	})
}

func TestU4_TimeoutThroughAPooler(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate migrateFunc) {
		s := newDatabase(t)
		monitor, report := s.connect(t), s.connect(t)
		mustMigrate(t, monitor, mustLoad(t)[:4])
		execute(t, report, oldSnapshot)
		s.setTimeouts(t, "statement|transaction", "2s")
		connect := s.pooler(t, 2)
		before := value[string](t, connect(), timeoutSettings)
		if notes, err := migrate(connect()); err == nil || !strings.Contains(notes, poolerAdvice) || !strings.Contains(notes, "steps: 006_") {
			t.Errorf("got %v and %q, want the remaining steps and the advice", err, notes)
		}
		execute(t, report, "commit")
		if notes := must(t)(migrate(connect())); !strings.Contains(notes, "had left: 006_") {
			t.Errorf("the next migration said %q", notes)
		}
		for _, conn := range []*pgx.Conn{connect(), connect()} {
			wantResult(t, conn, timeoutSettings, before)
		}
	})
}

// To a script, a cancellation is the same error as a statement_timeout.
func TestU4_ScriptsExplainATimeout(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s, next := newMigratedDatabase(t), nextRelease(t, mustLoad(t))
	next[len(next)-1].text += "perform pg_cancel_backend(pg_backend_pid()), pg_sleep(60);"
	conn := s.connect(t)
	_, scriptErr := conn.Exec(t.Context(), must(t)(upgradeScript(next, len(next)-2, "upgrade.sql")))
	_, ternErr := s.tern(t, next)
	for _, err := range []error{scriptErr, ternErr} {
		var failed *pgconn.PgError
		if !errors.As(err, &failed) || failed.Code != queryCanceled || !strings.Contains(failed.Detail, "pgqueue migrate") {
			t.Errorf("got %v, want a cancellation with advice", err)
		}
	}
	wantResult(t, conn, "select pgqueue.schema_version()", fmt.Sprint(len(next)-2))
}
