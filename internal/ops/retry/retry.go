// Package retry plans the retry of a set of tasks for package bulk.
//
// A plan is needed because one retry can affect other tasks in the set. For example, task B waits for a group, and was discarded because
// the group's member A failed. Retrying A also makes B READY again, so the order of the two retries matters.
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

// Plan describes the order in which to retry a set of tasks, and the expected effects. [Prepare] creates it.
type Plan struct {
	// Rounds holds all the tasks, divided into consecutive rounds. The caller must finish retrying one round before it starts the next. The
	// tasks of one round can be retried concurrently.
	Rounds [][]pgqueue.TaskID
	// Superseded counts the tasks that were discarded because a newer task with the same active key replaced them (see LATEST in
	// docs/uniqueness.md). Retrying such a task runs its outdated payload.
	Superseded int
	// Dependent counts the DISCARDED tasks that were waiting for a group. After the retry they wait for the group's members again, unless
	// RetryOptions.IgnoreMembers is set.
	Dependent int
	// Compensated counts the tasks whose failure task (see docs/failures.md) has started, and so may have undone their work. Retrying them
	// requires RetryOptions.IgnoreFailureTask.
	Compensated int
	// Withdrawn counts the tasks whose failure task (see docs/failures.md) has not started yet. Retrying such a task discards its failure
	// task.
	Withdrawn int
	// Expired counts the tasks that are past their expiry. Retrying them needs RetryOptions.IgnoreExpiry.
	Expired int

	client    *pgqueue.Client
	options   pgqueue.RetryOptions
	discarded map[pgqueue.TaskID]*task
	rejected  map[pgqueue.TaskID]bool
}

// Rejects reports whether the database is expected to reject the task's retry, based on the state that Prepare read. It considers only two
// causes: the task's expiry, and a conflict with a failure task (see checkFailureTasks).
func (p *Plan) Rejects(id pgqueue.TaskID) bool { return p.rejected[id] }

// task describes what a DISCARDED task was waiting for before the retry. The plan needs no such record for tasks in other states, which
// have run and wait for nothing.
type task struct {
	pgqueue.TaskExplanation

	// depth determines the task's round (see Plan.order). If the task was discarded because of a group member that is also in the plan,
	// depth is that member's depth plus 1. Otherwise it is 0. Lower depths are retried first, or last with RetryOptions.IgnoreMembers.
	depth int
}

// Prepare reads the tasks and returns a plan for retrying them. It changes nothing in the database.
func Prepare(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, options pgqueue.RetryOptions) (*Plan, error) {
	p := &Plan{client: c, options: options, discarded: map[pgqueue.TaskID]*task{}, rejected: map[pgqueue.TaskID]bool{}}
	for page := range slices.Chunk(ids, pageSize) {
		tasks, err := c.ListTasks(ctx, page)
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			if t.Status == pgqueue.Discarded {
				p.discarded[t.ID] = &task{}
			}
		}
	}
	reads, reading := errgroup.WithContext(ctx)
	reads.SetLimit(concurrentReads)
	for id, t := range p.discarded {
		reads.Go(func() (err error) {
			t.TaskExplanation, err = p.explain(reading, id)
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
	if err := p.checkFailureTasks(ctx, ids); err != nil {
		return nil, err
	}
	expired, err := c.PastExpiry(ctx, ids)
	if err != nil {
		return nil, err
	}
	p.Expired = len(expired)
	for _, id := range expired {
		p.rejected[id] = p.rejected[id] || !options.IgnoreExpiry
	}
	p.order(ids)
	return p, nil
}

// explain returns what a task waits for. If the task has been deleted, it returns an empty explanation and no error.
func (p *Plan) explain(ctx context.Context, id pgqueue.TaskID) (pgqueue.TaskExplanation, error) {
	found, err := p.client.ExplainTask(ctx, id)
	if errors.Is(err, pgqueue.ErrUnknownTask) {
		return pgqueue.TaskExplanation{}, nil
	}
	return found, err
}

// order divides the tasks into p.Rounds. If a task was discarded because a member of its group did not succeed, the task is put in a later
// round than that member. Retrying the member then makes the task READY again.
//
// With RetryOptions.IgnoreMembers, the task must run without waiting for the members, so the order is reversed. If the member were retried
// first, that retry would make the task READY without applying IgnoreMembers, and the task would wait for the members again.
func (p *Plan) order(ids []pgqueue.TaskID) {
	planned := make(map[pgqueue.TaskID]bool, len(ids))
	for _, id := range ids {
		planned[id] = true
	}
	visited := map[pgqueue.TaskID]bool{}
	var depth func(id pgqueue.TaskID) int
	depth = func(id pgqueue.TaskID) int {
		t := p.discarded[id]
		if t == nil || len(t.WaitsFor) == 0 {
			return 0
		}
		if cause := waits.Parse(&t.WaitsFor[0]); !visited[id] && cause.Kind == waits.Member && planned[cause.ID] {
			visited[id] = true
			t.depth = depth(cause.ID) + 1
		}
		return t.depth
	}
	for _, id := range ids {
		round := depth(id)
		for len(p.Rounds) <= round {
			p.Rounds = append(p.Rounds, nil)
		}
		p.Rounds[round] = append(p.Rounds[round], id)
	}
	if p.options.IgnoreMembers {
		slices.Reverse(p.Rounds)
	}
}

// Result describes a retried task.
type Result struct {
	pgqueue.Retried

	// WaitsFor is the first reason why the task cannot start after the retry, in the format that [waits.Parse] reads, or nil.
	WaitsFor *string
	// SupersededBy is the newer task with the same active key that had caused this task to be discarded, or nil.
	SupersededBy *pgqueue.TaskID
}

// Do retries one task of the plan. If the retry of a group member has already made the task READY again, it counts as retried.
func (p *Plan) Do(ctx context.Context, id pgqueue.TaskID) (r Result, err error) {
	before := p.discarded[id]
	if before == nil {
		before = &task{}
	}
	if r.Retried, err = p.revive(ctx, id, before); err != nil {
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

func (p *Plan) revive(ctx context.Context, id pgqueue.TaskID, before *task) (pgqueue.Retried, error) {
	revived := pgqueue.Retried{TaskID: id}
	if before.depth > 0 {
		// This task was discarded because of a group member that the plan has already retried, and that retry has probably made this task
		// READY again. Since then, the task may even have run and failed, and retrying it now would be a second retry. So retry it only if
		// it is still DISCARDED. The task may also be missing, because a retention period of 0 deletes tasks on completion.
		now, err := p.client.ListTasks(ctx, []pgqueue.TaskID{id})
		if err != nil || len(now) == 0 || now[0].Status != pgqueue.Discarded {
			return revived, err
		}
	}
	retried, err := p.client.RetryWith(ctx, id, p.options)
	// ErrInvalidState can mean that the retry of another task has already made this task READY, even if this task's depth is 0. For
	// example, this task was discarded because of group member B, and B because of member A. If the plan includes A but not B, Plan.order
	// does not see the dependency, yet retrying A makes both B and this task READY. So count the task as retried, unless its expiry or a
	// failure task explains the error.
	if errors.Is(err, pgqueue.ErrInvalidState) && !rejectedForFailureTask(err) && !p.rejected[id] && !p.options.IgnoreMembers && len(before.WaitsFor) > 0 {
		return revived, nil
	}
	return retried, err
}
