package pgqueue

import (
	"context"
	"time"
)

// PrefetchFirst makes the worker's first batches prefetch these numbers of tasks, and later ones none.
func (w *Worker) PrefetchFirst(sizes ...int) {
	w.prefetchSize = func(*prefetcher, bool) (n int) {
		if len(sizes) > 0 {
			n, sizes = sizes[0], sizes[1:]
		}
		return n
	}
}

// SetTasksPerLease makes the worker replace its lease after n tasks.
func (w *Worker) SetTasksPerLease(n int) { w.tasksPerLease = n }

// ReplaceLease retires a running worker's lease and waits for the next.
func (w *Worker) ReplaceLease(ctx context.Context) {
	w.leases.retire(w.leases.forClaims())
	for w.leases.forClaims() == nil && ctx.Err() == nil {
		sleep(ctx, time.Millisecond)
	}
}
