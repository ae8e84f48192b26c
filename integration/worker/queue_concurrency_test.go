package worker_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// The worker polls only once an hour, so each start needs a notification, a freed slot or a changed limit.
func TestL39_QueueConcurrency(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, c := range []struct {
		name    string
		queues  []string
		perSlot int
	}{{"named queues", []string{"video", "default"}, 1}, {"all queues", []string{"*"}, 1}, {"batches", []string{"video", "default"}, 2}} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "named queues" {
				slow.Long(t)
			}
			t.Parallel()
			h := NewClientEnv(t)
			client, video := h.Client, pgqueue.Define("video", pgqueue.TaskOptions[int]{Queue: "video"})
			worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{
				Concurrency:      20,
				QueueConcurrency: map[string]int{"video": 2},
				Queues:           c.queues, PollInterval: time.Hour, Lease: time.Hour, ListenConfig: h.Listen,
			})
			finish := make(chan struct{})
			defer close(finish)
			if c.perSlot == 1 {
				pgqueue.Handle(worker, video, func(context.Context, *pgqueue.Task[int]) error {
					<-finish
					return nil
				})
			} else {
				pgqueue.HandleBatch(worker, video, pgqueue.BatchConfig{Size: c.perSlot}, func(context.Context, *pgqueue.Batch[int]) error {
					<-finish
					return nil
				})
			}
			pgqueue.Handle(worker, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
			wantStarted := func(slots int) {
				t.Helper()
				const started = "select count(*) from pgqueue.task where name = 'video' and status <> 'READY'"
				h.AwaitRow(t, fmt.Sprintf("select where (%s) >= %d", started, slots*c.perSlot))
				h.AwaitStatus(t, h.EnqueueJob(t, 1), pgqueue.Successful) // its claim had the chance to take more
				if got := Value[int](t, h.Admin, started); got != slots*c.perSlot {
					t.Fatalf("%d videos have started, want %d", got, slots*c.perSlot)
				}
			}
			add := func(slots int) {
				NoError(t, ErrorOf(video.EnqueueMany(t.Context(), client, make([]int, slots*c.perSlot))))
			}
			add(9)
			StartWorker(t, worker)
			wantStarted(2)
			finish <- struct{}{}
			wantStarted(3)
			err := worker.SetQueueConcurrency(map[string]int{"video": 4})
			NoError(t, err)
			wantStarted(5)
			NoError(t, worker.SetQueueConcurrency(map[string]int{"video": 1}))
			for range 4 {
				finish <- struct{}{}
			}
			wantStarted(6)
			NoError(t, worker.SetQueueConcurrency(nil))
			wantStarted(9)
			add(1)
			wantStarted(10)

			NoError(t, worker.SetQueueConcurrency(map[string]int{"video": 6})) // five are running
			wantStarted(10)
			add(2)
			wantStarted(11)
		})
	}
}

// A queue gets its slot back however the handler ends, while the worker prefetches from another queue.
func TestL39_QueueSlotsAreFreed(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	h := NewClientEnv(t)
	h.Exec(t, `select pgqueue.enqueue('job', jsonb_build_object('n', n), queue => 'one', max_attempts => 1, timeout => '100 ms')
		from generate_series(0, 19) n`)
	h.Exec(t, "select pgqueue.enqueue('job', '{}') from generate_series(1, 300)")
	w := h.NewWorker(func(c *pgqueue.WorkerConfig) {
		c.Queues, c.QueueConcurrency, c.ForceAfter = []string{"one", "default"}, map[string]int{"one": 1}, time.Millisecond
	})
	var only sync.Mutex
	pgqueue.Handle(w, PlainJob, func(_ context.Context, task *pgqueue.Task[Job]) error {
		switch {
		case task.Queue != "one":
		case task.Args.N == 10:
			<-t.Context().Done()
		case !only.TryLock():
			t.Error("two tasks of the queue run at once")
		default:
			defer only.Unlock()
			[]func(){runtime.Gosched, runtime.Goexit, func() { panic("broken") }}[task.Args.N%3]()
		}
		return nil
	})
	StartWorker(t, w)
	h.AwaitRow(t, "select from pgqueue.task where status in ('READY', 'RUNNING') having count(*) = 0")
}

func TestQueueConcurrencyIsChecked(t *testing.T) {
	t.Parallel()
	h := NewClientEnv(t)
	for words, limits := range map[string]map[string]int{
		"is 0": {"default": 0}, "from 1 to Concurrency (4)": {"default": 5}, "not the name": {"*": 1}, "serves only": {"typo": 1},
	} {
		w := h.NewWorker(func(c *pgqueue.WorkerConfig) { c.QueueConcurrency = limits })
		pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
		WantInvalid(t, w.RunUntilEmpty(t.Context()), words)
		WantInvalid(t, w.SetQueueConcurrency(limits), words)
	}
}

func TestDefaultWorkerNamesDiffer(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t)
	for range 2 {
		w := h.NewWorker(func(c *pgqueue.WorkerConfig) { c.Name = "" })
		pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
		StartWorker(t, w)
		Eventually(t, func() bool { return w.Health().Healthy }, func() string { return Show(w.Health()) })
	}
	if names := Value[[]string](t, h.Admin, "select array_agg(distinct worker) from pgqueue.lease"); len(names) != 2 {
		t.Errorf("the workers are named %q", names)
	}
}
