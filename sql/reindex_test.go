package sql

import (
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// U2: while REINDEX CONCURRENTLY runs, and after it was interrupted, a key has a second unique index. The loser of a race is still REUSED.
func TestU2_DuplicateRaceBesideReindex(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := newMigratedDatabase(t)
	monitor, report, loser := s.connect(t), s.connect(t), s.connect(t)
	execute(t, monitor, `create function gate(text) returns text language plpgsql immutable as $$
		begin perform pg_advisory_xact_lock_shared(1); return $1; end $$`)
	for table, key := range map[string]string{"unique_lock": "active_key => 'k'", "unique_window": "window_key => 'k', window_length => '1 hour'"} {
		// Indexes are written from oldest to newest. So this one stops an insert that has found no conflict, before it writes the key.
		execute(t, monitor, fmt.Sprintf("create index on pgqueue.%s (public.gate(namespace))", table))
		reindex := fmt.Sprintf("reindex index concurrently pgqueue.%s_pkey", table)
		execute(t, monitor, reindex)

		var running errgroup.Group
		execute(t, report, "begin isolation level repeatable read; select 1")
		running.Go(func() error {
			_, err := loser.Exec(t.Context(), reindex)
			return err
		})
		execute(t, monitor, fmt.Sprintf("select pg_cancel_backend(%d)", awaitWaiter(t, monitor, report)))
		if running.Wait() == nil {
			t.Fatal("REINDEX was not interrupted")
		}
		execute(t, report, "commit")
		wantResult(t, monitor, fmt.Sprintf("select count(*) from pg_index where indrelid = 'pgqueue.%s'::regclass and indisunique and indisready", table), "2")

		var race errgroup.Group
		var disposition string
		enqueue := fmt.Sprintf("select disposition::text from pgqueue.enqueue('send', %s)", key)
		execute(t, report, "select pg_advisory_lock(1)")
		race.Go(func() error { return loser.QueryRow(t.Context(), enqueue).Scan(&disposition) })
		awaitWaiter(t, monitor, report)
		wantResult(t, report, enqueue, "CREATED")
		execute(t, report, "select pg_advisory_unlock(1)")
		if err := race.Wait(); err != nil || disposition != "REUSED" {
			t.Errorf("in %s, the loser gets %q, %v", table, disposition, err)
		}
	}
}

// U2: calls work with a primary key of any name, whether or not it is the replica identity.
func TestU2_RenamedPrimaryKeys(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newMigratedDatabase(t).connect(t)
	for _, table := range []string{"unique_lock", "signal", "pause", "task_type"} {
		execute(t, conn, fmt.Sprintf("alter index pgqueue.%s_pkey rename to %[1]s_rebuilt", table))
	}
	for _, identity := range []string{"default", "full"} {
		execute(t, conn, "alter table pgqueue.unique_lock replica identity "+identity)
		for call, want := range map[string]string{
			"count(*) from pgqueue.enqueue_arrays('{a,a}', active_keys => '{1,2}', namespace => '%s')":                                    "2",
			"disposition from pgqueue.enqueue('b', active_key => 'k', namespace => '%s')":                                                 "CREATED",
			"count(*) from pgqueue.send_signal('go', task_id => (pgqueue.enqueue('c', namespace => '%s')).task_id, namespace => '%[1]s')": "1",
			"pgqueue.pause_tasks(task_name => 'd', namespace => '%s')::text":                                                              "true",
			"count(*) from pgqueue.declare_task('e', namespace => '%s')":                                                                  "1",
		} {
			wantResult(t, conn, "select "+fmt.Sprintf(call, identity), want)
		}
	}
}
