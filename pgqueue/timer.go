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
	// idleAfter is how long a worker must be idle before it queries when the next task is due. The delay saves queries on a busy queue,
	// where the worker is soon woken to claim again and has no use for the due time.
	idleAfter = 25 * time.Millisecond
	// latencyMargin is dueAt's initial estimate of how long a next_due query takes. If a query takes longer, dueAt may repeat it with a
	// larger estimate.
	latencyMargin = 5 * time.Millisecond
)

// dueTimer ends an idle worker's pause when its next scheduled task is due. It caches the due time until a claim returns tasks, the worker
// is woken or the due time passes, so most polls of an idle queue need no extra query.
type dueTimer struct {
	// query returns the time until the next task is due. Its parameter "since" is how long ago the last claim began, and the result is 0 if
	// a task became due in that period. A nil query disables the timer.
	query func(ctx context.Context, since time.Duration) time.Duration
	at    time.Time // the cached due time of the next task; zero if unknown
	// batchWait is the shortest nonzero BatchConfig.Wait of the worker's batch handlers, or 0 if there is none. An idle worker must query
	// the next due time before batchWait has passed, or a partial batch would start late.
	batchWait time.Duration
}

func (d *dueTimer) forget() { d.at = time.Time{} }

// wait blocks until wake is notified, limit has passed, a task is due or ctx ends, and reports whether wake was notified. The parameter
// "claimed" is when the last claim began. If the cached due time, d.at, is later than that claim, wait uses it. Otherwise wait queries the
// next due time from the database, once the worker has been idle briefly.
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

// dueAt queries when the next task is due. The parameter "claimed" is when the last claim began. A task that has become due since then
// counts as due now.
//
// dueAt sends the time that has elapsed since the claim began, and the server subtracts it from its own clock to find the claim's start.
// Because the query takes time to arrive, the computed start would be later than the real one, so dueAt adds a margin to the elapsed time.
// A query that takes longer than the margin can still miss a task that became due just after the claim began, so dueAt repeats such a query
// with a wider margin.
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

// nextDue returns the time until the worker's next task is due, or until a batch that is not full has waited long enough to be claimed (see
// BatchConfig.Wait), whichever comes first. The parameter "since" is how long ago the last claim began. If a task or batch became due in
// that period, the result is 0.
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

// queryNextDue returns the result of the SQL function next_due for the worker's current lease. If there is no lease or the call fails, it
// returns PollInterval, so the worker falls back to polling.
func (w *Worker) queryNextDue(ctx context.Context, p gen.NextDueParams) time.Duration {
	held := w.leases.forClaims()
	if held == nil {
		return w.config.PollInterval
	}
	queryCtx, cancel := context.WithTimeout(ctx, w.callTimeout())
	defer cancel()
	p.LeaseID, p.Namespace = held.id, &w.client.namespace
	left, err := callFor(queryCtx, w.db, conn.Claim, func(db gen.DB) (time.Duration, error) { return gen.NextDue(queryCtx, db, p) })
	if err != nil {
		if ctx.Err() == nil && !errors.Is(err, ErrInvalidState) { // ErrInvalidState means a lost lease, which the next claim or heartbeat reports
			w.warn("find the next due task", err)
		}
		return w.config.PollInterval
	}
	return left
}

// affectsClaims reports whether the worker should claim again after writing this run's outcome. It should if the outcome frees resource
// keys or may return the task to the queue. It also should if the task may have been running in a worker that crashed: only a limited
// number of such tasks run together, so others may be waiting for this one to end.
func (r *run) affectsClaims() bool {
	return r.hasResourceKeys() || r.err != nil || r.handedBack || r.mayHaveCrashed()
}
