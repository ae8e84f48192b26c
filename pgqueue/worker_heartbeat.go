package pgqueue

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// renewAll renews all leases concurrently, so that none waits for another, and reports whether that succeeded.
func (l *leases) renewAll(ctx context.Context) bool {
	var renewals sync.WaitGroup
	var failed atomic.Bool
	for _, held := range l.list() {
		renewals.Go(func() {
			if !l.renew(ctx, held) {
				failed.Store(true)
			}
		})
	}
	renewals.Wait()
	return !failed.Load()
}

// renew sends a heartbeat for one lease, and reports whether it succeeded within callTimeout. A heartbeat that takes longer is not
// cancelled: it stays in flight while l.maintain sends another on a different connection. Cancelling it would close its connection. On a
// server that is slow but working, the next heartbeat would then have to reconnect, and would take even longer.
func (l *leases) renew(ctx context.Context, held *lease) (healthy bool) {
	result := make(chan bool, 1)
	l.heartbeats.Go(func() { result <- l.heartbeat(ctx, held) })
	overdue := time.NewTimer(l.w.callTimeout())
	defer overdue.Stop()
	select {
	case healthy = <-result:
		return healthy
	case <-overdue.C:
		l.w.warn("renew lease", context.DeadlineExceeded)
		return false
	}
}

// heartbeat renews one lease in the database. On success, it resets the lease's expiry timer, cancels the handlers of tasks that have been
// cancelled, and resolves any differences between the worker's tasks and the database's. If the lease has expired or been closed, heartbeat
// stops tracking the lease and cancels all handlers under it. It returns false if a call failed or the lease had expired.
func (l *leases) heartbeat(ctx context.Context, held *lease) (healthy bool) {
	ctx, cancel := context.WithTimeout(ctx, maxHeartbeats*l.w.callTimeout())
	defer cancel()
	var sentAt time.Time
	p := l.heartbeatParams(held)
	renewal, err := callFor(ctx, l.w.db, conn.Heartbeat, func(db gen.DB) (gen.HeartbeatResult, error) {
		sentAt = time.Now()
		return gen.Heartbeat(ctx, db, p)
	})
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return true // the worker is shutting down
	case err != nil:
		if conn.Unavailable(err) {
			l.w.outages.noteDisruption()
		}
		if ctx.Err() == nil { // if ctx timed out, renew has already logged a warning
			l.w.warn("renew lease", err)
		}
		return false
	case !renewal.Renewed && l.retired(held) && !l.handling(held):
		// The lease is retired and no handler runs under it, so assume that the renewal failed because this worker closed the lease, not
		// because the lease expired. The reply to close_lease may have been lost, or that call may have overtaken this heartbeat.
		l.remove(held)
		return true
	case !renewal.Renewed:
		l.lose(held, errors.New("it has expired"))
		l.remove(held)
		return false
	}
	l.extend(held, sentAt)
	l.cancel(ErrCancelled, func(r *run) bool { return slices.Contains(renewal.Cancelled, r.ID) })
	if renewal.ServerChanged {
		l.retire(held)
	}
	l.cancelLost(held, renewal)
	return l.returnOrphans(ctx, held, p.TaskIDs, renewal)
}

// extend records a successful heartbeat that was sent at sentAt, unless a later one has been recorded.
func (l *leases) extend(held *lease, sentAt time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if sentAt.After(held.renewed) {
		held.renewed = sentAt
		held.expiry.Reset(l.remaining(sentAt))
	}
	if sentAt.After(value(l.w.health.heartbeat.Load())) {
		l.w.health.heartbeat.Store(&sentAt)
	}
}

// heartbeatParams lists the lease's tasks if they must be compared with the database's. That has to wait until no claim is in flight under
// the lease. From then on the list can only shrink, so a task that it lacks has no handler, however late the reply arrives.
func (l *leases) heartbeatParams(held *lease) gen.HeartbeatParams {
	p := gen.HeartbeatParams{LeaseID: held.id, Namespace: &l.w.client.namespace}
	if l.retired(held) {
		if runs, uncertain := l.runsOf(held); uncertain {
			p.TaskIDs, p.LeaseNumbers = taskRefs(runs) // without runs, closeRetired returns the tasks
		}
	}
	return p
}

// cancelLost cancels the handlers of the tasks that the database does not have under the lease.
func (l *leases) cancelLost(held *lease, result gen.HeartbeatResult) {
	if result.LostIDs == nil {
		return
	}
	type claim struct {
		id     uuid.UUID
		number int
	}
	lost := make(map[claim]bool)
	for i, id := range result.LostIDs {
		lost[claim{id, result.LostNumbers[i]}] = true
	}
	runs, _ := l.runsOf(held)
	for _, r := range runs {
		if lost[claim{r.ID, r.LeaseNumber}] && r.ctx.Err() == nil && r.phase.Load() < phaseReturned {
			l.w.log.Warn("the database does not have this run, cancelling its handler", "task", r.ID, "name", r.Name)
			r.cancel(ErrLeaseLost)
		}
	}
}

// returnOrphans returns to the queue the tasks that are RUNNING without a handler, and reports whether that succeeded. listed holds the
// tasks that the heartbeat has listed.
func (l *leases) returnOrphans(ctx context.Context, held *lease, listed []uuid.UUID, result gen.HeartbeatResult) (ok bool) {
	if result.OrphanIDs == nil {
		return true
	}
	l.mu.Lock()
	interrupted := held.interrupted
	l.mu.Unlock()
	_, err := workerCall(ctx, l.w, func(db gen.DB) (any, error) {
		namespace := &l.w.client.namespace
		if interrupted { // hand_back would record that the handlers never started, and a task could then miss its failure task
			return gen.CloseLease(ctx, db, gen.CloseLeaseParams{LeaseID: held.id, Keep: listed, Namespace: namespace})
		}
		return gen.HandBack(ctx, db, gen.HandBackParams{TaskIDs: result.OrphanIDs, LeaseNumbers: result.OrphanNumbers, Wait: new(false), Namespace: namespace})
	})
	if err != nil {
		if ctx.Err() == nil {
			l.w.warn("return tasks that have no handler", err)
		}
		return false
	}
	l.w.claimNow.notify()
	return true
}

// renewAfterFailovers has heartbeats sent as soon as a connection finds a new primary, until ctx ends. That only speeds up recovery: any
// later heartbeat would notice the new server too.
func (l *leases) renewAfterFailovers(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.w.db.NextFailover().Done():
			l.w.log.Info("the primary has changed or restarted, checking running tasks")
			l.needsAttention.notify()
		}
	}
}
