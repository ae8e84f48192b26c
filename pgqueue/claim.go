package pgqueue

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

var errNoLease = errors.New("pgqueue: the worker has lost its lease and has no new one yet")

// claimBatch claims up to most tasks, of which it prefetches second in a concurrent claim. Those come last, because only the first claim
// can return tasks that must start immediately. If one claim fails, it returns the other's runs with the error.
func (w *Worker) claimBatch(ctx context.Context, most, prefetch, second int, waitFor *time.Duration) ([]*run, error) {
	under := w.leases.beginClaim()
	if under == nil {
		return nil, errNoLease
	}
	var (
		secondRuns []*run
		secondErr  error
		claims     sync.WaitGroup
	)
	if second > 0 {
		claims.Go(func() { secondRuns, secondErr = w.claim(ctx, under, second, second, nil) })
	}
	runs, err := w.claim(ctx, under, most-second, prefetch-second, waitFor)
	claims.Wait()
	runs, err = append(runs, secondRuns...), errors.Join(err, secondErr)
	w.leases.endClaim(runs)
	switch {
	case errors.Is(err, ErrInvalidState):
		w.leases.remove(under)
	case err != nil:
		w.leases.retire(under)
	}
	return runs, err
}

// claim makes runs of due tasks. Their contexts do not end with ctx, because the worker drains.
func (w *Worker) claim(ctx context.Context, under *lease, most, prefetch int, waitFor *time.Duration) ([]*run, error) {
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
	return runs, err
}
