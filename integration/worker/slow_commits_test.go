package worker_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// L45: on a server whose commits take 10 ms, few of them notify. Otherwise there would be at least one for each task.
func TestL45_FewCommitsNotify(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const tasks = 480
	server, admin := StartOwnServer(t, map[string]string{
		"fsync": "on", "synchronous_commit": "on", "commit_delay": "10000", "commit_siblings": "0", "max_connections": "200",
	})
	for _, c := range []struct {
		name                                string
		namespaces, workers, slots, callers int
		enqueue                             string // of the task $1 in the namespace $2
	}{
		{"one queue", 1, 2, 100, 8, "enqueue('job', '{}', active_key => $1::integer::text, namespace => $2)"},
		{"six namespaces", 6, 6, 100, 6, "enqueue('job', '{}', active_key => $1::integer::text, namespace => $2)"},
		{"workers of one slot", 1, 12, 1, 2, "enqueue('job', '{}', active_key => $1::integer::text, namespace => $2)"},
		{"outcomes of sequences", 1, 2, 100, 8, "enqueue('job', '{}', sequence_key => ($1 % 8)::text, namespace => $2)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			namespace := func(i int) string { return fmt.Sprint(c.name, i%c.namespaces) }
			ran := make(chan struct{}, tasks)
			for i := range c.workers {
				pool, err := pgxpool.New(t.Context(), server.URL)
				NoError(t, err)
				t.Cleanup(pool.Close)
				client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{Namespace: namespace(i), Logger: NewLogger(t)})
				NoError(t, err)
				w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Name: c.name, Concurrency: c.slots})
				pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { ran <- struct{}{}; return nil })
				StartWorker(t, w)
			}
			Eventually(t, func() bool {
				return Value[int](t, admin, "select count(*) from pgqueue.lease where worker = $1 and poll_state = 'waiting'", c.name) == c.workers
			}, func() string { return "the workers are not idle" })
			listener := ConnectPlain(t, server.URL)
			Exec(t, listener, Value[string](t, admin, `select string_agg(format('listen %I; listen %I;', 'pgqueue:' || id, 'pgqueue:' || namespace), '')
				|| 'listen done' from pgqueue.lease where worker = $1`, c.name))

			var callers sync.WaitGroup
			for caller := range c.callers {
				conn := ConnectPlain(t, server.URL)
				callers.Go(func() {
					for n := caller; n < tasks; n += c.callers {
						if _, err := conn.Exec(t.Context(), "select pgqueue."+c.enqueue, n, namespace(n)); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			callers.Wait()
			for range tasks {
				Receive(t, ran, "the run of a task")
			}
			Exec(t, admin, "notify done")
			if sent := notificationsUntil(t, listener, "done"); sent > tasks/3 {
				t.Errorf("%d tasks took %d notifications", tasks, sent)
			} else {
				t.Logf("%d notifications", sent)
			}
		})
	}
}

// L45: polling would delay the next batch, so the workers that one batch fills must not take each other for slow commits.
func TestL45_WorkersThatFillUpAreNotSlowCommits(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	server, admin := StartOwnServer(t, map[string]string{"synchronous_standby_names": "absent", "synchronous_commit": "local"})
	// Each worker has a queue of its own, with an idle peer to notify, and enough late tasks that its next poll tests the lock.
	poll := func(worker string, slots int) string {
		return fmt.Sprintf("select pgqueue.poll(id, %d, '1 minute') from pgqueue.lease where worker = '%s'", slots, worker)
	}
	for _, name := range []string{"first", "second", "observer"} {
		for _, worker := range []string{"peer of " + name, name} {
			Exec(t, admin, "select pgqueue.open_lease($1, '1 hour', array[$2])", worker, name)
			Exec(t, admin, poll(worker, 10))
		}
		Exec(t, admin, "select pgqueue.enqueue('job', queue => $1) from generate_series(1, 8)", name)
	}
	Eventually(t, func() bool {
		return Value[bool](t, admin, "select max(run_after) < now() - interval '50 ms' from pgqueue.task")
	}, func() string { return "the tasks are not late" })

	var commits sync.WaitGroup
	commit := func(sql string, atTheLock int) {
		conn := ConnectPlain(t, server.URL)
		commits.Go(func() {
			if _, err := conn.Exec(t.Context(), sql); err != nil {
				t.Error(err)
			}
		})
		Eventually(t, func() bool {
			return Value[int](t, admin, "select count(*) from pg_locks where classid = 'pg_database'::regclass and objid = 0") == atTheLock
		}, func() string { return "it has not notified: " + sql })
	}
	const holdLock = "set local synchronous_commit = on; " // it waits for the standby
	release := func() {
		Eventually(t, func() bool {
			return Value[bool](t, admin, "select count(pg_cancel_backend(pid)) > 0 from pg_stat_activity where wait_event = 'SyncRep'")
		}, func() string { return "no commit waits for the standby" })
		commits.Wait()
	}
	noticed := func() bool {
		Exec(t, admin, "begin; "+poll("observer", 10))
		defer Exec(t, admin, "rollback")
		return Value[bool](t, admin, "select paces is not null from pgqueue.queue where name = 'observer'")
	}

	commit(holdLock+poll("first", 1), 1)
	if noticed() {
		t.Error("a worker that fills up counts as a slow commit")
	}
	commit(poll("second", 1), 2)
	Eventually(t, noticed, func() string { return "a worker that keeps waiting for the lock does not count" })
	release()

	commit(holdLock+"select pgqueue.enqueue('job', queue => 'first')", 1)
	if !noticed() {
		t.Error("an enqueue does not count")
	}
	release()
}

// Reading the lock table holds up other sessions for longer on a large server, so only some of the polls that would do it do.
func TestL45_LargeServerTestsTheLockLessOften(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const polls = 100
	_, admin := StartOwnServer(t, map[string]string{"max_connections": "5000"})
	Exec(t, admin, `create table public.lock_test ();
		create or replace function pgqueue._notifying_commits() returns integer language sql
		as 'insert into public.lock_test default values returning 0'`)
	Exec(t, admin, "select pgqueue.poll(pgqueue.open_lease('w', '1 hour'), 10, '1 minute')")
	Exec(t, admin, "select setseed(0)")
	for range polls { // eight late tasks make every poll a candidate
		Exec(t, admin, `select from pgqueue.enqueue_arrays(array_fill('job'::text, '{8}'), run_afters => array_fill(timestamptz 'epoch', '{8}'));
			select pgqueue.poll(id, 10, '1 minute') from pgqueue.lease`)
	}
	tests := Value[int](t, admin, "select count(*) from public.lock_test")
	if tests < polls/5 || tests > polls*2/3 {
		t.Errorf("%d of %d polls tested the lock, want about 40%%", tests, polls)
	}
}

// notificationsUntil counts the listener's notifications before the first one on the channel.
func notificationsUntil(t *testing.T, listener *pgx.Conn, channel string) int {
	t.Helper()
	for count := 0; ; count++ {
		n, err := listener.WaitForNotification(t.Context())
		if NoError(t, err); n.Channel == channel {
			return count
		}
	}
}
