package pgqueue

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

var errNoLease = errors.New("pgqueue: the worker has lost its lease and has no new one yet")

// claimResult describes the tasks that a claim started.
type claimResult struct {
	tasks  int
	urgent bool // some are of a kind that cannot be prefetched
}

// claimBatch claims and starts up to most tasks, second of them in a concurrent claim. If one claim fails, the result still counts the other's tasks.
func (w *Worker) claimBatch(ctx context.Context, most, prefetch, second int, waitFor *time.Duration) (result claimResult, err error) {
	under := w.leases.beginClaim()
	if under == nil {
		return result, errNoLease
	}
	if second == 0 {
		result, err = w.claim(ctx, under, most, prefetch, waitFor)
	} else {
		// Whichever half returns first gets the free slots, so both count as prefetching.
		var other claimResult
		var otherErr error
		var half sync.WaitGroup
		half.Go(func() { other, otherErr = w.claim(ctx, under, second, second, nil) })
		result, err = w.claim(ctx, under, most-second, most-second, waitFor)
		half.Wait()
		result.tasks += other.tasks
		err = errors.Join(err, otherErr)
	}
	w.leases.endClaim()
	switch {
	case errors.Is(err, ErrInvalidState):
		w.leases.remove(under)
	case err != nil:
		w.leases.retire(under)
	}
	return result, err
}

// claim starts runs of due tasks. Their contexts do not end with ctx, because the worker drains.
func (w *Worker) claim(ctx context.Context, under *lease, most, prefetch int, waitFor *time.Duration) (claimResult, error) {
	p := gen.ClaimParams{LeaseID: under.id, Queues: w.queues(), MaxTasks: &most, Prefetch: &prefetch, WaitFor: waitFor, Namespace: &w.own.namespace}
	// A claim that is broken off may be committed all the same, so it is not broken off at the end of ctx, and has more time than other calls.
	ctx = context.WithoutCancel(ctx)
	claiming, cancel := context.WithTimeout(ctx, 3*w.callLimit())
	defer cancel()
	begun := time.Now()
	tasks, err := call(claiming, w.claimer, func(db gen.DB) ([]gen.ClaimedTask, error) { return gen.Claim(claiming, db, p) })
	w.onClaimed(claiming, len(tasks), time.Since(begun), err)
	runs := make([]*run, len(tasks))
	for i, task := range tasks {
		runs[i] = &run{ClaimedTask: task, lease: under}
		runs[i].ctx, runs[i].cancel = context.WithCancelCause(ctx)
	}
	result := claimResult{tasks: len(runs), urgent: slices.ContainsFunc(runs, (*run).startsWhenClaimed)}
	w.leases.add(runs...)
	w.slots.start(runs)
	return result, err
}
