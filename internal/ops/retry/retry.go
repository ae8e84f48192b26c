// Package retry plans the retry of a set of tasks for package bulk.
//
// A plan is needed because one retry can affect other tasks in the set. For example, task B waits for a group, and was discarded because
// the group's member A failed. Retrying A also makes B READY again, so B needs no retry of its own.
package retry

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	pageSize        = 1000
	concurrentReads = 4
)

// Plan describes which retries are risky or will be refused. [Prepare] creates it.
type Plan struct {
	// Superseded counts the tasks that were discarded because a newer task with the same active key replaced them (see LATEST in
	// docs/guide/uniqueness.md), or a copy did. Retrying such a task runs its outdated payload.
	Superseded int
	// Dependent counts the DISCARDED tasks that were waiting for a group. After the retry they wait for the group's members again, unless
	// RetryOptions.IgnoreMembers is set.
	Dependent int
	// Compensated counts the tasks whose failure task (see docs/guide/failures.md) has started, and so may have undone their work. Retrying them
	// requires RetryOptions.IgnoreFailureTask.
	Compensated int
	// Withdrawn counts the tasks whose failure task (see docs/guide/failures.md) has not started yet. Retrying such a task discards its failure
	// task.
	Withdrawn int
	// Expired counts the tasks that are past their expiry. Retrying them needs RetryOptions.IgnoreExpiry.
	Expired int

	client    *pgqueue.Client
	options   pgqueue.RetryOptions
	discarded map[pgqueue.TaskID]*pgqueue.TaskExplanation
	rejected  map[pgqueue.TaskID]string
	// withdrawnBy maps a failure task to the task that failed, if the plan retries that first.
	withdrawnBy map[pgqueue.TaskID]pgqueue.TaskID
}

// Refusal returns why the database is expected to reject the task's retry, or "", based on the state that Prepare read. It considers only
// two causes: the task's expiry, and a conflict with a failure task (see checkFailureTasks).
// The function refused reports the retries that fail for another cause, and so withdraw no failure task.
func (p *Plan) Refusal(id pgqueue.TaskID, refused func(pgqueue.TaskID) bool) string {
	if failed, found := p.withdrawnBy[id]; found && !refused(failed) {
		return "it is the failure task of a task that is retried too"
	}
	return p.rejected[id]
}

// Rejects reports whether the database is expected to reject the task's retry, whatever the other retries do.
func (p *Plan) Rejects(id pgqueue.TaskID) bool { return p.rejected[id] != "" }

// Prepare reads the tasks and returns a plan for retrying them. It changes nothing in the database.
func Prepare(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, options pgqueue.RetryOptions) (*Plan, error) {
	p := &Plan{client: c, options: options, discarded: map[pgqueue.TaskID]*pgqueue.TaskExplanation{}, rejected: map[pgqueue.TaskID]string{}}
	for page := range slices.Chunk(ids, pageSize) {
		tasks, err := c.ListTasks(ctx, page)
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			if t.Status == pgqueue.Discarded {
				p.discarded[t.ID] = &pgqueue.TaskExplanation{}
			}
		}
	}
	reads, reading := errgroup.WithContext(ctx)
	reads.SetLimit(concurrentReads)
	for id, t := range p.discarded {
		reads.Go(func() (err error) {
			*t, err = p.explain(reading, id)
			return err
		})
	}
	if err := reads.Wait(); err != nil {
		return nil, err
	}
	for _, t := range p.discarded {
		if t.SupersededBy != nil {
			p.Superseded++
		}
		if slices.ContainsFunc(waits.ParseAll(t.WaitsFor), waits.Reason.OfGroup) {
			p.Dependent++
		}
	}
	expired, err := c.PastExpiry(ctx, ids)
	if err != nil {
		return nil, err
	}
	p.Expired = len(expired)
	for _, id := range expired {
		if !options.IgnoreExpiry {
			p.rejected[id] = "its expiry has passed"
		}
	}
	return p, p.checkFailureTasks(ctx, ids)
}

// explain returns what a task waits for. If the task has been deleted, it returns an empty explanation and no error.
func (p *Plan) explain(ctx context.Context, id pgqueue.TaskID) (pgqueue.TaskExplanation, error) {
	found, err := p.client.ExplainTask(ctx, id)
	if errors.Is(err, pgqueue.ErrUnknownTask) {
		return pgqueue.TaskExplanation{}, nil
	}
	return found, err
}

// Result describes a retried task.
type Result struct {
	pgqueue.Retried

	// WaitsFor is the first reason why the task cannot start after the retry, in the format that [waits.Parse] reads, or nil.
	WaitsFor *string
	// SupersededBy is the newer task with the same active key that had caused this task to be discarded, or nil.
	SupersededBy *pgqueue.TaskID
}

// Peers returns the tasks with which a retried task keeps its order; see [pgqueue.Client.RetryInOrder].
type Peers func(pgqueue.TaskID) []pgqueue.TaskID

// Do retries one task of the plan. If the retry of a group member has already made the task READY again, it counts as retried.
func (p *Plan) Do(ctx context.Context, id pgqueue.TaskID, peers Peers) (r Result, err error) {
	before := p.discarded[id]
	if before == nil {
		before = &pgqueue.TaskExplanation{}
	}
	if r.Retried, err = p.revive(ctx, id, before, peers); err != nil {
		return r, err
	}
	r.SupersededBy = before.SupersededBy
	if len(before.WaitsFor) == 0 {
		return r, nil
	}
	after, err := p.explain(ctx, id)
	if len(after.WaitsFor) > 0 {
		r.WaitsFor = &after.WaitsFor[0]
	}
	return r, err
}

func (p *Plan) revive(ctx context.Context, id pgqueue.TaskID, before *pgqueue.TaskExplanation, peers Peers) (pgqueue.Retried, error) {
	revived := pgqueue.Retried{TaskID: id}
	if len(before.WaitsFor) > 0 && waits.Parse(&before.WaitsFor[0]).Kind == waits.Member && !p.options.IgnoreMembers {
		// This task was discarded because of a group member that the plan may have retried already, which made this task
		// READY again. Since then, the task may even have run and failed, and retrying it now would be a second retry. So retry it only if
		// it is still DISCARDED. The task may also be missing, because a retention period of 0 deletes tasks on completion.
		now, err := p.client.ListTasks(ctx, []pgqueue.TaskID{id})
		if err != nil || len(now) == 0 || now[0].Status != pgqueue.Discarded {
			return revived, err
		}
	}
	return p.client.RetryInOrder(ctx, id, p.options, peers(id))
}
