package sql

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// setUpBlockedUpgrade sets up an upgrade that will be blocked. It returns a database with the current schema, the migrations of a made-up
// next release that alters the task table, and a connection whose open transaction has read that table.
func setUpBlockedUpgrade(t *testing.T) (s testDB, next []migration, reader *pgx.Conn) {
	t.Helper()
	s = newMigratedDatabase(t)
	reader = s.connect(t)
	execute(t, reader, "set application_name = 'a long report'; begin; select from pgqueue.task")
	return s, nextRelease(t, mustLoad(t)), reader
}

// waitBehind blocks until the session "waiter" is waiting for a lock that the session "other" holds or is queued for. It polls
// pg_blocking_pids in a third session, "monitor".
func waitBehind(t *testing.T, monitor, waiter, other *pgx.Conn) {
	t.Helper()
	behind := fmt.Sprintf("select %d = any (pg_blocking_pids(%d)) from pg_sleep(0.005)", other.PgConn().PID(), waiter.PgConn().PID())
	for !value[bool](t, monitor, behind) {
	}
}

// wantBlocker checks that text identifies reader, and no other session, as the blocking session.
func wantBlocker(t *testing.T, text string, reader *pgx.Conn) {
	t.Helper()
	pid := reader.PgConn().PID()
	for _, want := range []string{
		fmt.Sprintf("process %d (user owner, application a long report, idle in transaction, since 20", pid), "begin; select from pgqueue.task",
		fmt.Sprintf("select pg_terminate_backend(%d)", pid),
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the text is\n%s\nwant %q", text, want)
		}
	}
	if n := strings.Count(text, "process "); n != 1 {
		t.Errorf("%d processes are named:\n%s", n, text)
	}
}

// An upgrade alters the task table while tasks are enqueued and a long transaction is open. No enqueue has to wait for that transaction,
// and the upgrade succeeds once it ends.
func TestU1_MigrateRetriesOnLockTimeout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, next, reader := setUpBlockedUpgrade(t)
	monitor, migrator := s.connect(t), s.connect(t)
	notes := make(chan string, 1000)
	var migration errgroup.Group
	migration.Go(func() error {
		defer close(notes)
		return migrateTo(t.Context(), migrator, next, func(text string) { notes <- text })
	})
	waitBehind(t, monitor, migrator, reader)

	ended, stop := context.WithCancel(t.Context())
	defer stop()
	producers, failed := errgroup.WithContext(t.Context())
	counts := make([]int, 3)
	for i := range counts {
		producer := s.connect(t)
		execute(t, producer, "set lock_timeout = '30s'")
		producers.Go(func() error {
			for ended.Err() == nil {
				if _, err := producer.Exec(t.Context(), "select pgqueue.enqueue_unique('send', active_key => gen_random_uuid()::text)"); err != nil {
					return fmt.Errorf("enqueue %d: %w", counts[i], err)
				}
				counts[i]++
			}
			return nil
		})
		if i == 0 {
			waitBehind(t, monitor, producer, migrator)
		}
	}
	for range 2 { // wait until the migration has timed out twice, each time naming reader as the blocker
		select {
		case text := <-notes:
			wantBlocker(t, text, reader)
		case <-failed.Done():
			t.Fatal(producers.Wait())
		}
	}
	execute(t, reader, "commit")
	if err := migration.Wait(); err != nil {
		t.Errorf("the migration: %v", err)
	}
	stop()
	if err := producers.Wait(); err != nil {
		t.Error(err)
	}
	if version := value[int](t, monitor, "select pgqueue.schema_version()"); version != len(next) {
		t.Errorf("version %d, want %d", version, len(next))
	}
	if n := value[int](t, monitor, "select count(*) from pgqueue.task where made_up is null"); n != counts[0]+counts[1]+counts[2] || counts[0] == 0 {
		t.Errorf("%d tasks, want the sum of %d", n, counts)
	}
}

// A transaction that locks two tables in the opposite order to the migration deadlocks with it. If the server aborts the migration's
// transaction, the migrator retries it.
func TestMigrateAfterDeadlock(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, next, reader := setUpBlockedUpgrade(t)
	execute(t, reader, "commit")
	other := s.as("postgres").connect(t)
	// The long deadlock_timeout makes the migrator's session detect the deadlock first, so the server aborts the migration.
	execute(t, other, "set deadlock_timeout = '1h'; begin; lock table pgqueue.lease")
	migrator := s.connect(t)
	var migration errgroup.Group
	migration.Go(func() error { return migrateTo(t.Context(), migrator, next, func(string) {}) })
	waitBehind(t, s.connect(t), migrator, other)
	execute(t, other, "lock table pgqueue.task; commit")
	if err := migration.Wait(); err != nil {
		t.Error(err)
	}
}

// A migration that is cancelled reports what blocked it.
func TestMigrateGivesUp(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s, next, reader := setUpBlockedUpgrade(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := migrateTo(ctx, s.connect(t), next, func(string) { cancel() })
	if err == nil {
		t.Fatal("the table was changed beside a transaction that reads it")
	}
	wantBlocker(t, err.Error(), reader)
}

// When an open transaction blocks the upgrade or uninstall script, the script cannot retry, so it fails and names the blocking session. The
// Go function Uninstall also names the session, but retries until the transaction has ended.
func TestScriptsTimeOutOnLocks(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s, next, reader := setUpBlockedUpgrade(t)
	for name, script := range map[string]string{
		"upgrade":   must(t)(upgradeScript(next, len(next)-2, "upgrade.sql")),
		"uninstall": must(t)(UninstallScript()),
	} {
		_, stderr, err := s.run(t, script, "psql", "-Xq", "-v", "ON_ERROR_STOP=1")
		if err == nil || !strings.Contains(stderr, "the queue is in use") || !strings.Contains(stderr, "Run this again") {
			t.Errorf("%s: %v\n%s", name, err, stderr)
		}
		wantBlocker(t, stderr, reader)
	}
	_, err := Uninstall(t.Context(), s.connect(t), func(text string) {
		wantBlocker(t, text, reader)
		execute(t, reader, "commit")
	})
	if err != nil {
		t.Error(err)
	}
}

func TestExtensionUpdateTimesOutOnLocks(t *testing.T) {
	slow.Long(t)
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	s := newDatabase(t)
	s.writeExtensionFiles(t, loaded, nil)
	conn, reader := s.connect(t), s.connect(t)
	execute(t, conn, "create extension pgqueue")
	execute(t, reader, "begin; select from pgqueue.task")
	s.writeExtensionFiles(t, nextRelease(t, loaded), []int{len(loaded)})
	if _, err := conn.Exec(t.Context(), "alter extension pgqueue update"); err == nil || !strings.Contains(err.Error(), "lock timeout") {
		t.Errorf("the update beside a transaction that reads the table: %v", err)
	}
}

// blockingSessions reports a prepared transaction that holds locks, even though it has no row in pg_stat_activity.
func TestPreparedTransactionIsReportedAsBlocker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, _, reader := setUpBlockedUpgrade(t)
	execute(t, reader, "prepare transaction 'forgotten'")
	who, err := blockingSessions(t.Context(), s.connect(t))
	if want := "prepared transaction 'forgotten' of user owner, since 20"; err != nil || !strings.HasPrefix(who, want) || !strings.HasSuffix(who, "rollback prepared 'forgotten'") {
		t.Errorf("in the way is %q, %v, want %q", who, err, want)
	}
	execute(t, reader, "rollback prepared 'forgotten'")
}
