package pgqueue

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

var errNoLease = errors.New("pgqueue: the worker has lost its lease and has no new one yet")

// claimResult describes the tasks that a claim started.
type claimResult struct {
	tasks  int
	urgent bool // some are of a kind that cannot be prefetched
}

// claim starts runs of due tasks. Their contexts do not end with ctx, because the worker drains.
func (w *Worker) claim(ctx context.Context, most, prefetch int, waitFor *time.Duration) (claimResult, error) {
	under := w.leases.beginClaim()
	if under == nil {
		return claimResult{}, errNoLease
	}
	p := gen.ClaimParams{LeaseID: under.id, Queues: w.queues(), MaxTasks: &most, Prefetch: &prefetch, WaitFor: waitFor, Namespace: &w.client.namespace}
	// A claim that is broken off may be committed all the same, so it is not broken off at the end of ctx, and has more time than other calls.
	ctx = context.WithoutCancel(ctx)
	claiming, cancel := context.WithTimeout(ctx, 3*w.callLimit())
	defer cancel()
	begun := time.Now()
	sent := false
	tasks, err := callFor(claiming, w.db, conn.Claim, func(db gen.DB) ([]gen.ClaimedTask, error) {
		sent = true
		return gen.Claim(claiming, db, p)
	})
	w.onClaimed(claiming, len(tasks), time.Since(begun), err)
	runs := make([]*run, len(tasks))
	for i, task := range tasks {
		runs[i] = &run{ClaimedTask: task, lease: under}
		runs[i].ctx, runs[i].cancel = context.WithCancelCause(ctx)
	}
	result := claimResult{tasks: len(runs), urgent: slices.ContainsFunc(runs, (*run).startsWhenClaimed)}
	w.leases.add(runs...)
	w.slots.start(runs)
	w.leases.endClaim()
	switch {
	case errors.Is(err, ErrInvalidState):
		w.leases.remove(under)
	case err != nil && sent:
		w.leases.retire(under)
	}
	return result, err
}
