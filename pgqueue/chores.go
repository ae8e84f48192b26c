package pgqueue

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// chore is what every worker does now and then for its whole namespace. Several workers may do the same one at once.
type chore struct {
	name  string
	every time.Duration
	// do returns how long to wait before the next time.
	do func(ctx context.Context) (next time.Duration, err error)
}

func (w *Worker) chores() []chore {
	all := []chore{
		{"reap", w.config.ReapInterval, w.reap}, {"schedules", wakeInterval, w.runSchedules}, {"wake", wakeInterval, w.wake}, {"archive", archiveInterval, w.archive},
	}
	if !w.config.NoPruning {
		all = append(all, chore{"prune", pruneInterval, w.prune})
	}
	if w.taskNames != nil {
		all = append(all, chore{"list unhandled task types", w.config.ReapInterval, w.unhandled()})
	}
	return all
}

const (
	choreTimeout    = time.Minute
	archiveInterval = 2 * time.Second
	pruneInterval   = 5 * time.Second
	wakeInterval    = time.Second
)

// repeat does a chore until ctx ends. Each chore has a goroutine of its own, so that a slow one holds up no other. It has until it is
// due again. One that is broken off is rolled back, so the next has twice the time, for a server that is slow.
//
// It begins at any moment of its interval: workers for many namespaces, which start together and share connections, then need few at once.
func (w *Worker) repeat(ctx context.Context, c chore) {
	least := min(max(c.every, time.Second), choreTimeout)
	limit, pause := least, rand.N(c.every)
	for sleep(ctx, pause) {
		var err error
		w.maintaining.RLock()
		doing, cancel := context.WithTimeout(ctx, limit)
		pause, err = c.do(doing)
		w.maintaining.RUnlock()
		if limit = min(2*limit, choreTimeout); doing.Err() == nil {
			limit = least
		}
		cancel()
		if err != nil {
			pause = jitter(c.every)
			if ctx.Err() == nil {
				w.warn(c.name, err)
			}
		}
	}
}

// next is for chores that are done again at once while there is more to do.
func next(more bool, every time.Duration) time.Duration {
	if more {
		return 0
	}
	return jitter(every)
}

// reap takes back tasks of dead workers, this one's own former leases among them.
func (w *Worker) reap(ctx context.Context) (time.Duration, error) {
	reaped, err := ownCall(ctx, w, func(db gen.DB) (Reaped, error) {
		return gen.ReapLost(ctx, db, gen.ReapLostParams{Namespace: &w.client.namespace})
	})
	more := reaped.Requeued+reaped.Lost+reaped.Discarded > 0
	if more {
		w.log.Info("reclaimed tasks from expired leases", "requeued", reaped.Requeued, "lost", reaped.Lost, "discarded", reaped.Discarded)
		w.look.ring()
	}
	return next(more || err == nil && w.endAbandoned(ctx), w.config.ReapInterval), err
}

// wake lets tasks go on that wait for a resource key although it has room. The database knows when the next one will have some: a worker that came
// back a little early would find nothing, and come a second too late.
func (w *Worker) wake(ctx context.Context) (time.Duration, error) {
	return ownCall(ctx, w, func(db gen.DB) (time.Duration, error) {
		return gen.WakeStep(ctx, db, gen.WakeStepParams{Namespace: &w.client.namespace})
	})
}

// runSchedules enqueues what schedules have due. All workers do it, and share the work.
func (w *Worker) runSchedules(ctx context.Context) (time.Duration, error) {
	return ownCall(ctx, w, func(db gen.DB) (time.Duration, error) {
		return gen.RunSchedules(ctx, db, gen.RunSchedulesParams{Namespace: &w.client.namespace})
	})
}

// archive moves finished tasks to the history. The database lets one worker at a time do it.
func (w *Worker) archive(ctx context.Context) (time.Duration, error) {
	more, err := ownCall(ctx, w, func(db gen.DB) (bool, error) {
		return gen.ArchiveStep(ctx, db, gen.ArchiveStepParams{Namespace: &w.client.namespace})
	})
	return next(more, archiveInterval), err
}

// prune deletes old tasks bit by bit. The database sees to it that one worker at a time does it, and no more often than it takes.
func (w *Worker) prune(ctx context.Context) (time.Duration, error) {
	pruned, err := ownCall(ctx, w, func(db gen.DB) (gen.Pruned, error) {
		return gen.PruneStep(ctx, db, gen.PruneStepParams{Namespace: &w.client.namespace})
	})
	return next(pruned.Tasks+pruned.Windows > 0, pruneInterval), err
}

// unhandled says once of each task type that its tasks wait here although the worker can't run them.
func (w *Worker) unhandled() func(ctx context.Context) (time.Duration, error) {
	said := make(map[gen.UnhandledType]bool)
	return func(ctx context.Context) (time.Duration, error) {
		under := w.leases.forClaims()
		if under == nil {
			return jitter(w.config.ReapInterval), nil
		}
		types, err := ownCall(ctx, w, func(db gen.DB) ([]gen.UnhandledType, error) {
			return gen.ListUnhandled(ctx, db, gen.ListUnhandledParams{LeaseID: under.id, Namespace: &w.client.namespace})
		})
		for _, t := range types {
			if !said[t] {
				said[t] = true
				w.log.Warn("tasks of this type wait for another worker: this one has no handler for them", "name", t.TaskName, "queue", t.Queue)
			}
		}
		return jitter(w.config.ReapInterval), err
	}
}
