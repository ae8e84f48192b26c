package pgqueue

import (
	"context"
	"errors"
	"time"
)

// maxLeaseWait is the longest pause between claims while the worker has no lease.
const maxLeaseWait = 100 * time.Millisecond

// fetch claims tasks while there are free slots, until ctx ends. It claims one task per free slot, and prefetches more if tasks are short.
// With ExitWhenEmpty it also returns when no work is left, or with an error if it cannot determine that.
func (w *Worker) fetch(ctx context.Context) error {
	// A cancelled claim may still commit, so it is cancelled only when a shutdown has no time left for it.
	claiming, cancel := endsAfter(context.WithoutCancel(ctx), ctx, min(w.config.DrainTimeout, abandonTimeout))
	defer cancel()
	scheduler := newClaimScheduler(w)
	d := drainer{w: w}
	if w.config.ExitWhenEmpty {
		d.start(ctx)
	}
	p := claimPacer{wake: w.claimNow, poll: w.config.PollInterval, pause: w.config.PollInterval, noListen: w.config.NoListen, timer: dueTimer{query: w.nextDue}}
	p.timer.batchWait = w.shortestBatchWait()
	more := false
	for failures := 0; ; {
		if !w.awaitSlots(ctx, more) {
			return nil
		}
		busy := w.leases.busy()
		w.claimNow.reset()
		start := time.Now()
		claimed, err := scheduler.claim(ctx, claiming, &p)
		more = claimed.more
		// A claim does not report that a partial batch has started to wait, so with batch waits the next due time is always queried again.
		if claimed.tasks > 0 || err != nil || p.timer.batchWait > 0 {
			p.timer.forget()
		}
		if claimed.tasks > 0 || err != nil {
			d.idleSince = time.Time{}
		}
		if err == nil {
			failures = 0
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errNoLease):
			// leases.maintain opens a new lease, and logs the error if it cannot.
			w.claimNow.wait(ctx, min(w.config.Lease/10, maxLeaseWait))
		case err != nil:
			failures++
			w.warn("claim", err)
			w.db.Backoff(ctx, failures)
		case more:
			p.found = time.Now()
			p.countWake(claimed.tasks)
			if claimed.prefetched {
				// The last outcomes of a backlog may release tasks before the database knows that this worker is idle, so poll again soon.
				p.pause = streamPollInterval
			}
		case !w.config.ExitWhenEmpty:
			p.next(ctx, start, claimed.tasks)
		case claimed.tasks > 0:
		default:
			if done, err := d.finished(ctx, busy); done || err != nil {
				return err
			}
		}
	}
}

// gatherTime is how long a claim may be delayed so that more slots become free.
const gatherTime = 2 * time.Millisecond

// awaitSlots waits for a free slot, and returns false if ctx ends. A claim for one task costs nearly as much as one for many, so if more
// tasks are due, it then waits up to gatherTime for the other slots.
func (w *Worker) awaitSlots(ctx context.Context, more bool) bool {
	soon, cancel := context.WithTimeout(ctx, prefetchTimeout)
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

// handBack returns the prefetched tasks that have not started to their old positions in the queue, and counts them.
func (w *Worker) handBack() int {
	var runs []*run
	for _, r := range w.slots.withdraw() {
		if r.members == nil {
			runs = append(runs, r)
		} else {
			w.handlers[r.members[0].Name].batch.slots.Add(-1)
			runs = append(runs, r.members...)
		}
	}
	for _, r := range runs {
		r.cancel(nil)
		r.handedBack = true
		r.dropPayload()
	}
	w.outcomes.addNow(runs)
	return len(runs)
}
