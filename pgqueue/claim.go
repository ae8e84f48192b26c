package pgqueue

import (
	"context"
	"errors"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

var errNoLease = errors.New("pgqueue: the worker has lost its lease and has no new one yet")

// claimResult describes the tasks that a claim started.
type claimResult struct {
	tasks          int
	bytes          int  // the total size of their payloads and metadata
	unprefetchable bool // at least one is a task that the database never lets a worker prefetch; see startsWhenClaimed
}

// claim claims due tasks and starts a run for each, in slots that the caller has reserved. Cancelling ctx does not cancel the runs, so that
// handlers can finish during a graceful shutdown.
//
// If the database rejects the lease, claim removes the lease from w.leases. If the query was sent and fails with any other error, it may
// still have committed, and the lease may hold tasks that the worker never received. claim then stops using the lease for new claims, and
// has those tasks returned to the queue (see leases.retire).
func (w *Worker) claim(ctx context.Context, p gen.ClaimParams) (result claimResult, err error) {
	w.health.claimingSince.CompareAndSwap(nil, new(time.Now()))
	defer func() { w.recordClaim(err) }()
	held := w.leases.beginClaim()
	if held == nil {
		return claimResult{}, errNoLease
	}
	p.LeaseID, p.Queues, p.Namespace = held.id, w.queues(), &w.client.namespace
	claiming, cancel := context.WithTimeout(ctx, w.claimTimeout())
	defer cancel()
	start := time.Now()
	sent := false
	tasks, err := callFor(claiming, w.db, conn.Claim, func(db gen.DB) ([]gen.ClaimedTask, error) {
		sent = true
		return gen.Claim(claiming, db, p)
	})
	w.onClaimed(claiming, len(tasks), time.Since(start), err)
	runs := make([]*run, len(tasks))
	result.tasks = len(tasks)
	ctx = context.WithoutCancel(ctx)
	for i, task := range tasks {
		runs[i] = &run{ClaimedTask: task, lease: held, batched: p.BatchOf != nil}
		runs[i].ctx, runs[i].cancel = context.WithCancelCause(ctx)
		result.bytes += len(task.Payload) + len(task.Metadata)
		result.unprefetchable = result.unprefetchable || runs[i].startsWhenClaimed()
	}
	w.leases.add(runs...)
	if p.BatchOf != nil && len(runs) > 0 {
		w.handlers[*p.BatchOf].batch.slots.Add(1)
		runs = []*run{{members: runs}}
	}
	w.slots.start(runs)
	w.leases.endClaim()
	switch {
	case errors.Is(err, ErrInvalidState):
		w.leases.remove(held)
	case err != nil && sent:
		w.leases.retire(held)
	}
	return result, err
}
