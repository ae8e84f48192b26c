package pgqueue

import (
	"context"
	"errors"
	"time"
)

// fetch claims tasks while there are free slots, until ctx ends. It claims what it can start at once, and short tasks ahead.
func (w *Worker) fetch(ctx context.Context) {
	var a ahead
	p := pace{wake: w.look, poll: w.config.PollInterval, pause: w.config.PollInterval, quiet: w.config.NoListen, timer: dueTimer{ask: w.nextDue}}
	more := false    // the last claim filled all free slots
	backlog := false // it got all that it asked for, and only tasks of a kind that can be prefetched
	for failures := 0; ; {
		if !w.awaitSlots(ctx, more) {
			return
		}
		prefetch := min(w.prefetchSize(&a, backlog && !w.config.NoPrefetch), maxConcurrency-w.config.Concurrency)
		most := w.slots.take(prefetch)
		busy := w.leases.busy()
		w.look.reset()
		begun := time.Now()
		claimed, err := w.claim(ctx, most, prefetch, p.waitFor())
		a.returned = time.Now()
		more = claimed.tasks >= most-prefetch
		backlog = claimed.tasks == most && !claimed.urgent
		if claimed.tasks > 0 || err != nil {
			p.timer.forget()
		}
		w.slots.release(most - claimed.tasks)
		if err == nil {
			failures = 0
		}
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errNoLease):
			// leases.keep opens one, and says why when it cannot.
			sleep(ctx, min(w.config.Lease/10, 100*time.Millisecond))
		case err != nil:
			failures++
			w.warn("claim", err)
			w.db.Backoff(ctx, failures)
		case more:
			p.found = time.Now()
			if prefetch > 0 {
				// The last outcomes of a backlog may release tasks before the database knows that this worker is idle, so poll again soon.
				p.pause = flowInterval
			}
		case !w.config.ExitWhenEmpty:
			p.next(ctx, begun, claimed.tasks)
		case claimed.tasks > 0:
		case !w.awaitMore(ctx, busy):
			return
		}
	}
}

// awaitMore is for a worker that ends when all is done. It waits a moment and returns true while tasks may become due: what runs may enqueue, or fail
// and be tried again, and the resource key that keeps back a task may have room.
func (w *Worker) awaitMore(ctx context.Context, busy bool) bool {
	waking, cancel := context.WithTimeout(ctx, w.callLimit())
	defer cancel()
	next, err := w.wake(waking)
	if err != nil && ctx.Err() == nil {
		w.warn("wake", err)
	}
	if !busy && err == nil && next >= wakeInterval {
		return false
	}
	return sleep(ctx, min(w.config.PollInterval, 20*time.Millisecond))
}

// gatherTime is how long a claim may be put off so that it can be larger.
const gatherTime = 2 * time.Millisecond

// awaitSlots waits for a free slot; false when ctx ends. A claim for one task costs nearly what one for many does; so while there is more to claim it
// waits a moment for the others.
func (w *Worker) awaitSlots(ctx context.Context, more bool) bool {
	soon, cancel := context.WithTimeout(ctx, stuckTime)
	defer cancel()
	if !w.slots.await(soon, 1) {
		w.handBack()
	}
	if !w.slots.await(ctx, 1) || ctx.Err() != nil {
		return false
	}
	if more {
		gathering, cancel := context.WithTimeout(ctx, gatherTime)
		defer cancel()
		w.slots.await(gathering, w.config.Concurrency)
	}
	return true
}

// handBack returns tasks that were claimed ahead and have not begun, to their old places in the queue. That is what happens to the tasks of a retired lease
// that the worker does not run.
func (w *Worker) handBack() {
	runs := w.slots.withdraw()
	w.leases.forget(runs...)
	for _, r := range runs {
		r.cancel(nil)
		w.leases.retire(r.lease)
	}
}
