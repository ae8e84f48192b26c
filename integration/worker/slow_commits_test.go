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
	slow.Test(t)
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
