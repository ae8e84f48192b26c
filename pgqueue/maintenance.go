package pgqueue

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// maintenanceJob is a periodic maintenance job that every worker runs for its whole namespace. Several workers may run the same job
// concurrently.
type maintenanceJob struct {
	name     string
	interval time.Duration
	// do runs the job once and returns the delay until its next run.
	do func(ctx context.Context) (next time.Duration, err error)
}

func (w *Worker) maintenanceJobs() []maintenanceJob {
	all := []maintenanceJob{
		{"reap", w.config.ReapInterval, w.reap}, {"schedules", wakeInterval, w.runSchedules}, {"wake", wakeInterval, w.wake}, {"archive", archiveInterval, w.archive},
	}
	if !w.config.NoPruning {
		all = append(all, maintenanceJob{"prune", pruneInterval, w.prune})
	}
	if w.taskNames != nil {
		all = append(all, maintenanceJob{"list unhandled task types", w.config.ReapInterval, w.unhandledTasksJob()})
	}
	return all
}

const (
	maintenanceTimeout = time.Minute
	archiveInterval    = 2 * time.Second
	pruneInterval      = 5 * time.Second
	wakeInterval       = time.Second
)

// runPeriodically runs a maintenance job until ctx ends. Each job has its own goroutine, so a slow job does not delay the others. A run's
// timeout is the job's interval, clamped between one second and maintenanceTimeout. A run that times out is rolled back. So that a slow
// server can still finish the work, the next run then gets twice the timeout, up to maintenanceTimeout.
//
// The first run starts at a random point in the interval. Otherwise workers for many namespaces, which start together and share a pool,
// would all need a connection at the same time.
func (w *Worker) runPeriodically(ctx context.Context, c maintenanceJob) {
	baseTimeout := min(max(c.interval, time.Second), maintenanceTimeout)
	limit, pause := baseTimeout, rand.N(c.interval)
	for sleep(ctx, pause) {
		var err error
		w.maintaining.RLock()
		jobCtx, cancel := context.WithTimeout(ctx, limit)
		pause, err = c.do(jobCtx)
		w.maintaining.RUnlock()
		if limit = min(2*limit, maintenanceTimeout); jobCtx.Err() == nil {
			limit = baseTimeout
		}
		cancel()
		if err != nil {
			pause = jitter(c.interval)
			if ctx.Err() == nil {
				w.warn(c.name, err)
			}
		}
	}
}

// nextDelay returns the delay until a job's next run: none while it has more work, otherwise its interval with jitter.
func nextDelay(more bool, interval time.Duration) time.Duration {
	if more {
		return 0
	}
	return jitter(interval)
}

// reap reclaims the tasks of expired leases, including this worker's own former leases. If there are no such tasks, it terminates any
// transactions left open by workers that have lost their lease. It returns the delay until its next run.
func (w *Worker) reap(ctx context.Context) (time.Duration, error) {
	reaped, err := workerCall(ctx, w, func(db gen.DB) (Reaped, error) {
		return gen.ReapLost(ctx, db, gen.ReapLostParams{Namespace: &w.client.namespace})
	})
	more := reaped.Requeued+reaped.Lost+reaped.Discarded > 0
	if more {
		level := slog.LevelInfo
		if reaped.Lost > 0 {
			level = slog.LevelWarn
		}
		w.log.Log(ctx, level, "reclaimed tasks from expired leases", "requeued", reaped.Requeued, "lost", reaped.Lost, "discarded", reaped.Discarded)
		w.claimNow.notify()
	}
	return nextDelay(more || err == nil && w.endAbandoned(ctx), w.config.ReapInterval), err
}

// wake calls wake_step, which discards expired tasks and unblocks waiting ones, such as those whose resource key has free capacity again.
// It returns the delay that wake_step computes, so that the next call happens as soon as a rate limit allows more tasks to start. With a
// fixed one-second interval, a call made just before that moment would wake nothing, and the tasks would wait almost a second longer.
func (w *Worker) wake(ctx context.Context) (time.Duration, error) {
	return workerCall(ctx, w, func(db gen.DB) (time.Duration, error) {
		return gen.WakeStep(ctx, db, gen.WakeStepParams{Namespace: &w.client.namespace})
	})
}

// runSchedules enqueues the tasks of due schedules, and returns the delay until its next run. All workers call it, and the database divides
// the schedules among them.
func (w *Worker) runSchedules(ctx context.Context) (time.Duration, error) {
	return workerCall(ctx, w, func(db gen.DB) (time.Duration, error) {
		return gen.RunSchedules(ctx, db, gen.RunSchedulesParams{Namespace: &w.client.namespace})
	})
}

// archive moves a batch of finished tasks to the table task_history, and returns the delay until its next run. The database lets only one
// worker at a time archive a namespace.
func (w *Worker) archive(ctx context.Context) (time.Duration, error) {
	more, err := workerCall(ctx, w, func(db gen.DB) (bool, error) {
		return gen.ArchiveStep(ctx, db, gen.ArchiveStepParams{Namespace: &w.client.namespace})
	})
	return nextDelay(more, archiveInterval), err
}

// prune deletes one batch of expired window keys and of tasks that are past their retention. It returns the delay until its next run. The
// database lets only one worker at a time prune a namespace, and limits how often a namespace is pruned.
func (w *Worker) prune(ctx context.Context) (time.Duration, error) {
	pruned, err := workerCall(ctx, w, func(db gen.DB) (gen.Pruned, error) {
		return gen.PruneStep(ctx, db, gen.PruneStepParams{Namespace: &w.client.namespace})
	})
	return nextDelay(pruned.Tasks+pruned.Windows > 0, pruneInterval), err
}

// unhandledTasksJob returns a job that warns about tasks that wait in this worker's queues, but for which this worker has no handler. It
// warns once per task type and queue.
func (w *Worker) unhandledTasksJob() func(ctx context.Context) (time.Duration, error) {
	logged := make(map[gen.UnhandledType]bool)
	return func(ctx context.Context) (time.Duration, error) {
		held := w.leases.forClaims()
		if held == nil {
			return jitter(w.config.ReapInterval), nil
		}
		types, err := workerCall(ctx, w, func(db gen.DB) ([]gen.UnhandledType, error) {
			return gen.ListUnhandled(ctx, db, gen.ListUnhandledParams{LeaseID: held.id, Namespace: &w.client.namespace})
		})
		for _, t := range types {
			if !logged[t] {
				logged[t] = true
				w.log.Warn("tasks of this type wait for another worker: this one has no handler for them", "name", t.TaskName, "queue", t.Queue)
			}
		}
		return jitter(w.config.ReapInterval), err
	}
}
