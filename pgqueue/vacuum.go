package pgqueue

import (
	"context"
	"time"
)

const (
	// vacuumRows is how many tasks pass through task_live between vacuums. With 1 kB payloads they take 70 MB, which fits the default
	// shared_buffers.
	vacuumRows = 25_000
	// vacuumCheckTasks is how many tasks a worker runs before it checks again whether a vacuum is due, so that idle workers never check.
	vacuumCheckTasks = 100
	vacuumInterval   = time.Second
	// vacuumTimeout ends a vacuum whose connection is lost, and is also the pause after an error. Autovacuum still vacuums the table
	// meanwhile.
	vacuumTimeout = 5 * time.Minute
)

// vacuum keeps task_live small until ctx ends. By default autovacuum runs only once a minute. At thousands of tasks per second, the table
// outgrows shared_buffers in that time. Vacuum then has to flush the WAL every few pages and takes minutes, during which the table keeps
// growing.
//
// It is not run like the other maintenance jobs, because a cancelled vacuum wastes its work and a drain need not wait for it.
func (w *Worker) vacuum(ctx context.Context) {
	var checked int64
	for sleep(ctx, jitter(vacuumInterval)) {
		ran := w.ran.Load()
		if ran-checked < vacuumCheckTasks {
			continue
		}
		checked = ran
		start := time.Now()
		limited, cancel := context.WithTimeout(ctx, vacuumTimeout)
		done, err := w.db.Vacuum(limited, vacuumRows)
		cancel()
		switch {
		case done:
			w.log.Debug("vacuumed task_live", "took", time.Since(start).Round(time.Millisecond).String())
		case err != nil && ctx.Err() == nil:
			w.warn("vacuum", wrap(err))
			sleep(ctx, vacuumTimeout)
		}
	}
}
