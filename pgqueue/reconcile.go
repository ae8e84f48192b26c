package pgqueue

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// reconcile runs until ctx ends. After each failover, it repairs the effects of lost commits. A commit is lost if the new primary was an
// asynchronous standby and had not received it.
//
// If the commit of an outcome was lost, the task is RUNNING again although its handler has returned. Nobody would reclaim that task,
// because this worker keeps renewing its lease. reconcile therefore stops claims under the existing leases, and wakes leases.maintain to
// return such tasks to the queue.
//
// If the commit of a claim was lost, a handler is still running although the new primary has no record that this worker claimed its task.
// reconcile cancels that handler.
func (l *leases) reconcile(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.failover.Done():
		}
		l.failover = l.w.client.db.NextFailover()
		l.w.log.Info("the primary has changed or restarted, checking running tasks")

		l.claiming.Lock()
		l.mu.Lock()
		l.current = nil
		for _, held := range l.all {
			held.inSync = false
		}
		runs := slices.Collect(maps.Keys(l.runs))
		l.mu.Unlock()
		l.claiming.Unlock()
		l.needsAttention.notify()
		l.w.claimNow.notify()

		for failures := 1; ; failures++ {
			if runs = l.verifyClaims(ctx, runs); len(runs) == 0 || !l.w.db.Backoff(ctx, min(failures, 4)) || l.failover.Err() != nil {
				break
			}
		}
	}
}

// verifyClaims checks in the database that each run's task is still RUNNING with the run's lease number, and cancels the run if it is not.
// It returns the runs that it could not check, because the task is locked or the database is unavailable.
func (l *leases) verifyClaims(ctx context.Context, runs []*run) (unchecked []*run) {
	runs = slices.DeleteFunc(runs, func(r *run) bool { return r.ctx.Err() != nil })
	unchecked, free, err := l.w.splitLocked(ctx, runs)
	if err != nil {
		return runs
	}
	for i, r := range free {
		checking, cancel := context.WithTimeout(ctx, l.w.callTimeout())
		_, err := workerCall(checking, l.w, func(db gen.DB) (struct{}, error) {
			return struct{}{}, gen.Guard(checking, db, gen.GuardParams{TaskID: r.ID, LeaseNumber: r.LeaseNumber, Namespace: &l.w.client.namespace})
		})
		cancel()
		switch {
		case err == nil || r.ctx.Err() != nil:
		case errors.Is(err, ErrLeaseLost):
			l.w.log.Warn("the new primary does not have this run, cancelling its handler", "task", r.ID, "name", r.Name)
			r.cancel(ErrLeaseLost)
		case conn.Unavailable(err):
			return append(unchecked, free[i:]...)
		default:
			l.w.warn("verify claim", err)
		}
	}
	return unchecked
}
