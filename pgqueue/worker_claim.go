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
	unprefetchable int  // how many are tasks that the database never lets a worker prefetch; see startsWhenClaimed
	limited        bool // at least one has resource keys
	awaited        bool // at least one is likelyAwaited

	nextPoll time.Time // when the worker must claim again at the latest; zero if its poll interval will do
}

// claim claims due tasks and starts a run for each, in slots that the caller has reserved. Cancelling ctx does not cancel the runs, so that
// handlers can finish during a graceful shutdown.
//
// If the database rejects the lease, claim removes the lease from w.leases. If the query was sent and fails with any other error, it may
// still have committed, and the lease may hold tasks that the worker never received. claim then stops using the lease for new claims, and
// has those tasks returned to the queue (see leases.retire).
func (w *Worker) claim(ctx context.Context, p gen.PollParams) (result claimResult, err error) {
	w.health.claimingSince.CompareAndSwap(nil, new(time.Now()))
	defer func() { w.recordClaim(err) }()
	held := w.leases.beginClaim()
	if held == nil {
		return claimResult{}, errNoLease
	}
	p.LeaseID, p.Shuffle, p.Namespace = held.id, optional(w.shuffleQueues), &w.client.namespace
	p.QueueSlots = w.queueSlots.offer()
	if !held.listening() {
		p.WaitFor = nil
	}
	if w.board.sinceReport() > staleReport {
		p.Runner = &w.board.runner
	}
	claiming, cancel := w.db.WithTimeout(ctx, w.claimTimeout())
	defer cancel()
	start := time.Now()
	sent := false
	rows, err := callFor(claiming, w.db, conn.Claim, func(db gen.DB) ([]gen.PollResult, error) {
		sent = true
		return gen.Poll(claiming, db, p)
	})
	tasks, last := splitPoll(rows)
	result.nextPoll = nextPollAt(last)
	if last.Overdue != nil {
		w.board.report(last.Overdue)
	}
	w.onClaimed(claiming, len(tasks), time.Since(start), err)
	runs := make([]*run, len(tasks))
	result.tasks = len(tasks)
	ctx = context.WithoutCancel(ctx)
	for i, task := range tasks {
		runs[i] = &run{ClaimedTask: task, lease: held, batched: p.BatchOf != nil, claimedAt: start}
		runs[i].ctx, runs[i].cancel = context.WithCancelCause(ctx)
		result.bytes += len(task.Payload) + len(task.Metadata)
		if runs[i].startsWhenClaimed() {
			result.unprefetchable++
		}
		result.limited = result.limited || runs[i].hasResourceKeys()
		result.awaited = result.awaited || w.likelyAwaited(runs[i])
	}
	w.leases.add(runs...)
	if p.BatchOf != nil && len(runs) > 0 {
		w.handlers[*p.BatchOf].batch.slots.Add(1)
		runs = []*run{{members: runs}}
	}
	w.queueSlots.take(runs)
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

// splitPoll divides the result of the SQL function poll into its tasks and its last row.
func splitPoll(rows []gen.PollResult) (tasks []gen.ClaimedTask, last gen.PollResult) {
	tasks = make([]gen.ClaimedTask, 0, len(rows))
	for _, r := range rows {
		if r.ID == nil {
			last = r
			continue
		}
		tasks = append(tasks, gen.ClaimedTask{
			ID: *r.ID, Name: *r.Name, Queue: *r.Queue, Payload: r.Payload, Metadata: r.Metadata, ResourceKeys: r.ResourceKeys,
			Priority: *r.Priority, Attempt: *r.Attempt, MaxAttempts: *r.MaxAttempts, LeaseNumber: *r.LeaseNumber, Timeout: r.Timeout,
			RunAfter: *r.RunAfter, ScheduledAt: r.ScheduledAt, CreatedAt: *r.CreatedAt, ClaimedAt: *r.ClaimedAt, Fence: r.Fence,
		})
	}
	return tasks, last
}

// nextPollAt returns the time for which the last row of a poll asks for the next one, or zero.
func nextPollAt(last gen.PollResult) time.Time {
	if last.NextPoll == nil {
		return time.Time{}
	}
	return time.Now().Add(*last.NextPoll)
}

// affectsClaims reports whether the worker should claim again after writing this run's outcome. It should if the outcome frees resource
// keys that no other claim is about to use, or may return the task to the queue. It also should if the task may have been running in a
// worker that crashed: only a limited number of such tasks run together, so others may be waiting for this one to end.
func (w *Worker) affectsClaims(r *run) bool {
	return r.err != nil || r.handedBack || r.mayHaveCrashed() || r.hasResourceKeys() && !w.handoff.leave(r)
}
