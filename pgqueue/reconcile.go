package pgqueue

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// reconcile repairs what an asynchronous standby may have missed, after each failover until ctx ends.
//
// A lost outcome leaves a task RUNNING under a live lease with no handler: retiring the lease returns it to the queue.
// A lost claim leaves a handler without its task: it is cancelled.
func (l *leases) reconcile(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.moved.Done():
		}
		l.moved = l.w.client.db.NextFailover()
		l.w.log.Info("the primary has changed or restarted, checking running tasks")

		l.claiming.Lock()
		l.mu.Lock()
		l.current = nil
		runs := slices.Collect(maps.Keys(l.runs))
		l.mu.Unlock()
		l.claiming.Unlock()
		l.missing.ring()
		l.w.look.ring()

		for _, r := range runs {
			l.verifyClaim(ctx, r)
		}
	}
}

// verifyClaim cancels r if its task is not running under its lease number. It retries while the database is unavailable.
func (l *leases) verifyClaim(ctx context.Context, r *run) {
	for failures := 1; r.ctx.Err() == nil; failures++ {
		checking, cancel := context.WithTimeout(ctx, l.w.callLimit())
		_, err := ownCall(checking, l.w, func(db gen.DB) (struct{}, error) {
			return struct{}{}, gen.Guard(checking, db, gen.GuardParams{TaskID: r.ID, LeaseNumber: r.LeaseNumber, Namespace: &l.w.client.namespace})
		})
		cancel()
		switch {
		case err == nil || r.ctx.Err() != nil:
		case errors.Is(err, ErrLeaseLost):
			l.w.log.Warn("the new primary does not have this run, cancelling its handler", "task", r.ID, "name", r.Name)
			r.cancel(ErrLeaseLost)
		case !conn.Unavailable(err):
			l.w.warn("verify claim", err)
		case l.w.db.Backoff(ctx, failures):
			continue
		}
		return
	}
}
