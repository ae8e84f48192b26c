// Package retry plans the retry of a set of tasks for package bulk.
//
// A plan is needed because one retry can affect other tasks in the set. For example, task B waits for a group, and was discarded because
// the group's member A failed. Retrying A also makes B READY again, so B needs no retry of its own.
package retry

import (
	"context"
	"errors"
	"slices"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const pageSize = 1000

// Plan describes which retries are risky or will be refused. [Prepare] creates it.
type Plan struct {
	// SupersededBy has the successor of each task that was discarded because a newer task with the same active key replaced it (see LATEST
	// in docs/guide/uniqueness.md), or a copy did. Retrying such a task runs its outdated payload.
	SupersededBy map[pgqueue.TaskID]*pgqueue.TaskID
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

	client   *pgqueue.Client
	options  pgqueue.RetryOptions
	rejected map[pgqueue.TaskID]string
	// waited has the kind of the first reason of each DISCARDED task that was waiting.
	waited map[pgqueue.TaskID]waits.Kind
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
	p := &Plan{
		SupersededBy: map[pgqueue.TaskID]*pgqueue.TaskID{}, client: c, options: options, waited: map[pgqueue.TaskID]waits.Kind{},
		rejected: map[pgqueue.TaskID]string{},
	}
	for page := range slices.Chunk(ids, pageSize) {
		tasks, err := c.WaitNodes(ctx, page)
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			p.add(t)
		}
	}
	return p, p.checkFailureTasks(ctx, ids)
}

func (p *Plan) add(t pgqueue.WaitNode) {
	if t.PastExpiry {
		if p.Expired++; !p.options.IgnoreExpiry {
			p.rejected[t.TaskID] = "its expiry has passed"
		}
	}
	if t.Status != pgqueue.Discarded {
		return
	}
	if t.SupersededBy != nil {
		p.SupersededBy[t.TaskID] = t.SupersededBy
	}
	if reasons := waits.ParseAll(t.WaitsFor); len(reasons) > 0 {
		if p.waited[t.TaskID] = reasons[0].Kind; slices.ContainsFunc(reasons, waits.Reason.OfGroup) {
			p.Dependent++
		}
	}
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
}

// Peers returns the tasks with which a retried task keeps its order; see [pgqueue.Client.RetryInOrder].
type Peers func(pgqueue.TaskID) []pgqueue.TaskID

// Do retries one task of the plan. If the retry of a group member has already made the task READY again, it counts as retried.
func (p *Plan) Do(ctx context.Context, id pgqueue.TaskID, peers Peers) (r Result, err error) {
	r.Retried, err = p.revive(ctx, id, peers)
	if _, waited := p.waited[id]; err != nil || !waited {
		return r, err
	}
	after, err := p.explain(ctx, id)
	if len(after.WaitsFor) > 0 {
		r.WaitsFor = &after.WaitsFor[0]
	}
	return r, err
}

func (p *Plan) revive(ctx context.Context, id pgqueue.TaskID, peers Peers) (pgqueue.Retried, error) {
	revived := pgqueue.Retried{TaskID: id}
	if p.waited[id] == waits.Member && !p.options.IgnoreMembers {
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
