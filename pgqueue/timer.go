package pgqueue

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

const (
	// idleAfter is how long a worker must be idle before it queries when the next task is due. A busier worker finds that task by claiming.
	idleAfter = 25 * time.Millisecond
	// latencyMargin covers the difference in latency between a claim and the next_due query that follows it.
	latencyMargin = 5 * time.Millisecond
)

// dueTimer ends an idle worker's pause when its next scheduled task is due. It caches that time until a claim returns tasks, the worker is
// woken or the time passes, so polling an idle queue costs no extra query.
type dueTimer struct {
	// query returns the time until the next task is due, given the time since the last claim began. Nil disables the timer.
	query func(ctx context.Context, since time.Duration) time.Duration
	at    time.Time // zero if unknown
	// batchWait is the shortest BatchConfig.Wait, or 0. The worker must query the next due time sooner than that, or a partial batch starts
	// late.
	batchWait time.Duration
}

func (d *dueTimer) forget() { d.at = time.Time{} }

// wait blocks until wake is notified, limit has passed or a task is due. claimed is when the last claim began.
func (d *dueTimer) wait(ctx context.Context, wake signal, claimed time.Time, limit time.Duration) (woken bool) {
	end := time.Now().Add(limit)
	idle := min(idleAfter, cmp.Or(d.batchWait/2, idleAfter))
	if d.query != nil && !d.at.After(claimed) && limit > idle {
		if woken = wake.wait(ctx, idle); !woken && ctx.Err() == nil {
			d.at = d.dueAt(ctx, claimed)
		}
	}
	if d.at.After(claimed) && d.at.Before(end) {
		end = d.at
	}
	if woken = woken || wake.wait(ctx, time.Until(end)); woken {
		d.forget()
	}
	return woken
}

// dueAt queries when the next task is due, including tasks that have become due since the last claim began, at claimed. The server counts
// that period back from when it runs the query, so a margin is added for the query's latency. A query that takes longer than the margin can
// miss a task that became due just after the claim, so it is repeated with a wider margin.
func (d *dueTimer) dueAt(ctx context.Context, claimed time.Time) time.Time {
	for margin := latencyMargin; ; {
		sentAt := time.Now()
		left := d.query(ctx, sentAt.Sub(claimed)+margin)
		took := time.Since(sentAt)
		if took <= margin || left <= took || ctx.Err() != nil {
			return time.Now().Add(left)
		}
		margin = 2 * took
	}
}

// nextDue returns the time until the worker's next task or partial batch is due.
func (w *Worker) nextDue(ctx context.Context, since time.Duration) time.Duration {
	start := time.Now()
	left := w.queryNextDue(ctx, gen.NextDueParams{Since: &since})
	for _, name := range w.batchNames {
		if wait := w.handlers[name].batch.config.Wait; wait > 0 {
			sentAt := time.Now()
			batchLeft := w.queryNextDue(ctx, gen.NextDueParams{Since: new(since + sentAt.Sub(start)), BatchOf: &name, BatchWait: &wait})
			left = min(max(left-time.Since(sentAt), 0), batchLeft)
		}
	}
	return left
}

// queryNextDue calls next_due. If that fails, it returns PollInterval, so the worker falls back to polling.
func (w *Worker) queryNextDue(ctx context.Context, p gen.NextDueParams) time.Duration {
	held := w.leases.forClaims()
	if held == nil {
		return w.config.PollInterval
	}
	asking, cancel := context.WithTimeout(ctx, w.callTimeout())
	defer cancel()
	p.LeaseID, p.Namespace = held.id, &w.client.namespace
	left, err := callFor(asking, w.db, conn.Claim, func(db gen.DB) (time.Duration, error) { return gen.NextDue(asking, db, p) })
	if err != nil {
		if ctx.Err() == nil && !errors.Is(err, ErrInvalidState) { // the next claim or heartbeat reports a lost lease
			w.warn("find the next due task", err)
		}
		return w.config.PollInterval
	}
	return left
}

// affectsClaims reports whether the worker should claim again after writing this run's outcome. That is so if the outcome frees resource
// keys or returns the task to the queue, or if the task is suspected of a crash, since other suspects may be waiting for it to end.
func (r *run) affectsClaims() bool {
	return r.keyed() || r.err != nil || r.handedBack || r.mayHaveCrashed()
}
