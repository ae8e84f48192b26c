package worker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// startPeers starts idle workers with one slot each. They poll only once an hour, so a task starts only if it wakes a worker. A handler
// sends its worker's name to the returned channel, and then runs until the test ends.
func startPeers(t *testing.T, h *ClientEnv, workers int) (started <-chan string) {
	t.Helper()
	names := make(chan string, workers)
	for i := range workers {
		name := fmt.Sprint("w", i)
		w := h.NewWorker(func(c *pgqueue.WorkerConfig) {
			c.Name, c.Concurrency, c.PollInterval, c.ReapInterval = name, 1, time.Hour, 0
		})
		pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error {
			names <- name
			<-t.Context().Done()
			return nil
		})
		StartWorker(t, w)
	}
	h.AwaitRow(t, fmt.Sprintf("select from pgqueue.lease where worker like 'w%%' and poll_state = 'waiting' having count(*) = %d", workers))
	h.AwaitWaiting(t)
	return names
}

func TestL35_TasksReachAllIdleWorkers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const workers = 4
	for name, enqueue := range map[string]func(t *testing.T, h *ClientEnv, started func()){
		"one by one": func(t *testing.T, h *ClientEnv, started func()) {
			for n := range workers {
				h.EnqueueJob(t, n)
				started()
			}
		},
		"a burst": func(t *testing.T, h *ClientEnv, started func()) {
			h.Exec(t, "select pgqueue.enqueue('job', '{}') from generate_series(1, $1)", workers)
			for range workers {
				started()
			}
		},
		"delayed": func(t *testing.T, h *ClientEnv, started func()) {
			h.Exec(t, "select pgqueue.enqueue('job', '{}', delay => n * interval '100 ms') from generate_series(1, $1) n", workers)
			for range workers {
				started()
			}
		},
		"committed after their worker has filled up": func(t *testing.T, h *ClientEnv, started func()) {
			late := h.DB.Conn(t)
			Exec(t, late, "begin; select pgqueue.enqueue('job', '{}')")
			h.EnqueueJob(t, 1)
			started()
			Exec(t, late, "commit")
			started()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := NewClientEnv(t)
			started := startPeers(t, h, workers)
			enqueue(t, h, func() { Receive(t, started, "the start of a task") })
		})
	}
}

// When the worker that runs maintenance stops, another takes over, although that one is busy and does not poll.
func TestM8_BusyWorkerTakesOverMaintenance(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t)
	first := h.NewWorker()
	pgqueue.Handle(first, pgqueue.Define("other", pgqueue.TaskOptions[Job]{}), func(context.Context, *pgqueue.Task[Job]) error { return nil })
	stop := StartWorker(t, first)
	h.AwaitRow(t, "select from pgqueue.chore where name in ('runner of schedules', 'runner of wake') having count(*) = 2")
	started := startPeers(t, h, 1)
	h.EnqueueJob(t, 1)
	Receive(t, started, "the start of the task")
	h.AwaitRow(t, `select from pgqueue.chore where name in ('runner of schedules', 'runner of watch') having count(distinct runner) = 2`)
	stop()
	h.Exec(t, `select pgqueue.declare_schedule('tick', '{"task_name": "tick"}', every => '1 second'),
		pgqueue.enqueue('stale', expires_after => '1 ms')`)
	h.AwaitRow(t, "select from pgqueue.task where name = 'tick' limit 1")
	h.AwaitRow(t, "select from pgqueue.task where name = 'stale' and status = 'DISCARDED'")
}
