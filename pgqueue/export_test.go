package pgqueue

import (
	"context"
	"time"
)

// PrefetchFirst makes the worker's first claim prefetch sizes[0] tasks, its second claim sizes[1], and so on. Later claims prefetch none.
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

// ReplaceLease makes a running worker stop claiming with its current lease, and waits until the worker has opened a new one.
func (w *Worker) ReplaceLease(ctx context.Context) {
	w.leases.retire(w.leases.forClaims())
	for w.leases.forClaims() == nil && ctx.Err() == nil {
		sleep(ctx, time.Millisecond)
	}
}

// BackdateHeartbeat leaves the worker as it is after its process was frozen for the length of its lease, before any of its timers has fired.
func (w *Worker) BackdateHeartbeat() { w.health.heartbeat.Store(new(time.Now().Add(-w.config.Lease))) }
