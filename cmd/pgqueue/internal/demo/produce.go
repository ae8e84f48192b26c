package demo

import (
	"context"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// The settings of the demo's tasks. The backoffs are shorter than a real service's, because the demo must finish quickly.
const (
	window      = time.Hour
	maxAttempts = 20
	backoff     = 200 * time.Millisecond
	maxBackoff  = time.Second
	queue       = "default"
)

const (
	// maxPending is the number of pending tasks above which the producers pause. It keeps the backlog small enough for the workers to
	// finish soon after the last enqueue, however large the input is.
	maxPending = 1000
	// callTimeout limits one enqueue, in case the server stops responding.
	callTimeout = 30 * time.Second
)

// produce runs all producers concurrently. They make one enqueue for each of the plan's deliveries, evenly spaced in time. produce stops
// early when ctx ends, but lets the enqueues in flight finish, because a cancelled enqueue may or may not have created a task.
func (r *run) produce(ctx context.Context) {
	begin, all, spread := time.Now(), r.plan.deliveries, r.spread()
	var group sync.WaitGroup
	for n := range r.options.Producers {
		group.Go(func() {
			for i, d := range all {
				if d.producer != n {
					continue
				}
				due := begin.Add(spread * time.Duration(i) / time.Duration(len(all)))
				if !sleep(ctx, time.Until(due)) {
					return
				}
				for r.pending.Load() > maxPending {
					if !sleep(ctx, 10*time.Millisecond) {
						return
					}
				}
				r.ledger.offer()
				calling, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
				receipt, err := r.client.Enqueue(calling, request(r.input.task, d))
				cancel()
				r.ledger.record(d, receipt, err)
			}
		})
	}
	group.Wait()
}

func request(task string, d delivery) pgqueue.Request {
	r := pgqueue.Request{
		TaskName: task, Payload: d.payload, Queue: queue, ActiveKey: d.activeKey, WindowKey: d.windowKey,
		MaxAttempts: maxAttempts, Backoff: backoff, MaxBackoff: maxBackoff,
	}
	if d.windowKey != "" {
		r.Window = window
	}
	// Without a key, deduplicate by the whole payload.
	r.Unique = d.activeKey == "" && d.windowKey == ""
	return r
}

// sleep waits for d or until ctx ends, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
