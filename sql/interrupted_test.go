package sql

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	upgradeFindings = " from pgqueue.diagnose() where check_name in ('upgrade', 'indexes')"
	severities      = "select string_agg(check_name || ' ' || severity, ', ')" + upgradeFindings
	oldSnapshot     = "begin isolation level repeatable read; select 1"

	// leaveStep makes the build of task_requeued_idx an unfinished step.
	leaveStep = `drop index pgqueue.task_requeued_idx;
		create function pgqueue._after_018_index_requeued(jsonb) returns jsonb language plpgsql as 'begin end'`
)

// afterQuery is a tracer that runs after each statement.
type afterQuery func(conn *pgx.Conn)

func (afterQuery) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (f afterQuery) TraceQueryEnd(_ context.Context, conn *pgx.Conn, _ pgx.TraceQueryEndData) {
	f(conn)
}

// kill ends the session of victim, and waits until it is gone.
func kill(t *testing.T, conn, victim *pgx.Conn) {
	t.Helper()
	wantResult(t, conn, fmt.Sprintf("select pg_terminate_backend(%d, 60000)", victim.PgConn().PID()), "true")
}

// migrateUntil kills a migration once it has committed the given number of changes. It reports whether there were that many.
func (s testDB) migrateUntil(t *testing.T, loaded []migration, changes int) (killed bool) {
	t.Helper()
	const progress = `select concat((select array_agg(oid order by oid) from pg_proc where pronamespace = 'pgqueue'::regnamespace),
		(select count(*) from pg_index), (select array_agg(to_jsonb(t) -> 'made_up') from pgqueue.task t))`
	monitor := s.connect(t)
	last, config := value[string](t, monitor, progress), monitor.Config()
	config.Tracer = afterQuery(func(conn *pgx.Conn) {
		if killed || conn.PgConn().TxStatus() != 'I' {
			return
		}
		if now := value[string](t, monitor, progress); now != last {
			last, changes = now, changes-1
		}
		if killed = changes == 0; killed {
			wantResult(t, monitor, severities, "upgrade OK")
			kill(t, monitor, conn)
		}
	})
	conn, err := pgx.ConnectConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if err := migrateTo(t.Context(), conn, loaded, func(string) {}); (err != nil) != killed {
		t.Fatalf("killed is %t, but the error is %v", killed, err)
	}
	return killed
}

// TestKilledMigrationRunsAgain kills an upgrade within its phases, and this test between any two of its commits.
func TestU5_KilledAfterEachCommit(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	next, fresh := disruptiveRelease(t), newDatabase(t)
	mustMigrate(t, fresh.connect(t), next)
	want := fresh.dump(t, "--schema-only")
	for changes := 1; ; changes++ {
		s := newMigratedDatabase(t)
		conn := s.connect(t)
		execute(t, conn, "select pgqueue.enqueue('send') from generate_series(1, 2)")
		if !s.migrateUntil(t, next, changes) {
			t.Fatalf("the upgrade was still unfinished after its last change, number %d", changes-1)
		}
		if s.dump(t, "--schema-only") == want {
			t.Logf("the upgrade has %d commits", changes)
			return
		}
		wantResult(t, conn, "select bool_and(severity = 'WARNING' and remedy ~ 'pgqueue migrate')"+upgradeFindings, "true")
		mustMigrate(t, conn, next)
		wantResult(t, conn, severities, "null")
		wantResult(t, conn, "select count(made_up) from pgqueue.task", "2")
		wantSameDump(t, fmt.Sprint("killed after change ", changes), s.dump(t, "--schema-only"), want)
	}
}

func TestU5_InterruptedIndexBuilds(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	conn, report, migrator, dba := s.connect(t), s.connect(t), s.connect(t), s.as("postgres").connect(t)
	execute(t, conn, leaveStep)
	execute(t, report, oldSnapshot)
	var notes string
	var migration, reindex errgroup.Group
	migration.Go(func() error { return MigrateNotify(t.Context(), migrator, func(text string) { notes += text }) })
	waitBehind(t, conn, migrator, report)
	wantResult(t, conn, severities, "upgrade OK")
	kill(t, conn, migrator)
	if migration.Wait() == nil || !strings.Contains(notes, "migrate again to finish these steps: 018_index_requeued") {
		t.Errorf("the killed migration said %q", notes)
	}
	wantResult(t, conn, severities, "upgrade WARNING, indexes WARNING")
	execute(t, report, "commit")
	if notes := mustMigrate(t, conn, mustLoad(t)); !strings.Contains(notes, "had left: 018_index_requeued") {
		t.Errorf("the next migration said %q", notes)
	}

	execute(t, report, oldSnapshot)
	reindex.Go(func() error {
		_, err := dba.Exec(t.Context(), "reindex index concurrently pgqueue.task_claim_idx")
		return err
	})
	waitBehind(t, conn, dba, report)
	wantResult(t, conn, severities, "null")
	kill(t, s.as("postgres").connect(t), dba)
	if reindex.Wait() == nil {
		t.Fatal("the killed reindex succeeded")
	}
	execute(t, report, "commit; "+oldSnapshot)
	execute(t, conn, value[string](t, conn, "select trim(remedy, '`')"+upgradeFindings))
	wantResult(t, report, severities, "null") // although its snapshot still has the index
}

// If a deployment is rolled back, the older release removes the barrier, unless an upgrade may still need it.
func TestU5_AbandonedBarrier(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate migrateFunc) {
		s := newMigratedDatabase(t)
		conn, before, next := s.connect(t), s.dump(t), nextRelease(t, mustLoad(t))
		s.migrateUntil(t, next, 1)
		execute(t, conn, "select pg_advisory_lock("+lockKey+")")
		must(t)(migrate(s.connect(t)))
		execute(t, conn, "select pg_advisory_unlock_all()")

		// A service must start even if the barrier cannot be removed yet.
		granting := s.connect(t)
		execute(t, granting, "begin; set local idle_in_transaction_session_timeout = '1min'; select pgqueue.grant_reader('pg_monitor')")
		if notes := must(t)(migrate(conn)); !strings.Contains(notes, "could not undo the preparation") {
			t.Errorf("beside a grant, the migration said %q", notes)
		}
		execute(t, granting, "rollback")
		wantResult(t, conn, severities, "upgrade WARNING")
		if notes := must(t)(migrate(conn)); !strings.Contains(notes, "undid the preparation") {
			t.Errorf("the migration said %q", notes)
		}
		wantSameDump(t, "without the barrier", s.dump(t), before)

		s.psql(t, must(t)(renderScript(next, 0, "prepare.sql")))
		must(t)(migrate(conn))
		wantResult(t, conn, severities, "upgrade WARNING")
	})
}

// migrateFunc migrates through conn, or through a connection with its configuration, and returns the messages for the operator.
type migrateFunc func(conn *pgx.Conn) (notes string, err error)

func eachMigrator(t *testing.T, test func(t *testing.T, migrate migrateFunc)) {
	t.Helper()
	t.Run("go", func(t *testing.T) {
		t.Parallel()
		test(t, func(conn *pgx.Conn) (notes string, err error) {
			err = MigrateNotify(t.Context(), conn, func(text string) { notes += text + "\n" })
			return notes, err
		})
	})
	t.Run("python", func(t *testing.T) {
		slow.Long(t)
		t.Parallel()
		if exec.CommandContext(t.Context(), "/usr/bin/python3", "-c", "import psycopg2").Run() != nil {
			t.Skip("needs psycopg2")
		}
		test(t, func(conn *pgx.Conn) (string, error) {
			url := strings.TrimSuffix(conn.Config().ConnString(), "default_query_exec_mode=exec")
			out, err := pythonMigrator(t, "..", url).CombinedOutput()
			return string(out), err
		})
	})
}
