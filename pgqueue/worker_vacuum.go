package pgqueue

import (
	"context"
	"time"
)

const (
	// vacuumRows is how many tasks must be inserted into task_live, the partition that holds unarchived tasks, before a worker vacuums it
	// again. A task's enqueue, claim and outcome each write a version of its row. With 1 kB payloads, that many tasks therefore occupy
	// about 70 MB, which fits in the default shared_buffers of 128 MB.
	vacuumRows = 25_000
	// vacuumCheckTasks is how many tasks a worker must run before it checks again whether a vacuum is due. An idle worker therefore never
	// checks.
	vacuumCheckTasks = 100
	vacuumInterval   = time.Second
	// vacuumTimeout limits how long the worker waits for a vacuum, in case the connection is lost. It is also how long the worker waits
	// after a failed vacuum before it tries again. Autovacuum still processes the table in the meantime.
	vacuumTimeout = 5 * time.Minute
)

// vacuum runs VACUUM on task_live periodically until ctx ends, with at least vacuumRows tasks between two runs (see conn.DB.Vacuum).
// Autovacuum is not enough, because by default it runs only once a minute. At thousands of tasks per second, the table outgrows
// shared_buffers in that time. VACUUM reads uncached pages into a small ring of buffers, and must flush the WAL before it can reuse a
// buffer that it has modified. Vacuuming such a table therefore takes minutes, during which the table keeps growing.
//
// vacuum is not one of the jobs of runPeriodically, for two reasons. The timeout of those jobs would cancel a long vacuum and waste its
// work. And a worker with ExitWhenEmpty waits for those jobs before it exits, but has no need to wait for a vacuum.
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
