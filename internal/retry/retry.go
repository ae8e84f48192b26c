// Package retry plans the retry of a set of tasks for package bulk. Retrying a group member also revives (makes READY again) the tasks that
// were discarded because it did not succeed, so the order of the retries matters.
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

// Plan is a retry of a set of tasks.
type Plan struct {
	// Rounds contain every task. Finish each round before the next; the tasks of one round can be retried concurrently.
	Rounds [][]pgqueue.TaskID
	// Superseded counts the tasks that were discarded in favor of a newer LATEST task, and whose retry would run the old payload.
	Superseded int
	// Dependent counts the tasks that would wait for their group.
	Dependent int
	// Compensated counts the tasks whose failure task has started. Retrying them needs RetryOptions.IgnoreFailureTask.
	Compensated int
	// Withdrawn counts the tasks whose failure task has not started yet. The retry would discard that failure task.
	Withdrawn int
	// Expired counts the tasks that are past their expiry. Retrying them needs RetryOptions.IgnoreExpiry.
	Expired int

	client    *pgqueue.Client
	options   pgqueue.RetryOptions
	discarded map[pgqueue.TaskID]*task
	rejected  map[pgqueue.TaskID]bool
}

// Rejects reports whether the database is expected to reject the task's retry because of its expiry or a failure task, judging by the state
// that Prepare read.
func (p *Plan) Rejects(id pgqueue.TaskID) bool { return p.rejected[id] }

// task describes what a DISCARDED task was waiting for before the retry. The plan needs no such record for tasks in other states, which
// have run and wait for nothing.
type task struct {
	pgqueue.TaskExplanation

	// depth is the number of planned retries that must come first: 0, or 1 + the depth of the planned group member that caused this task to
	// be discarded. IgnoreMembers reverses that order.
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
	if err := p.countLinks(ctx, ids); err != nil {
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

// explain returns what a task waits for. A task that has been deleted meanwhile waits for nothing.
func (p *Plan) explain(ctx context.Context, id pgqueue.TaskID) (pgqueue.TaskExplanation, error) {
	found, err := p.client.ExplainTask(ctx, id)
	if errors.Is(err, pgqueue.ErrUnknownTask) {
		return pgqueue.TaskExplanation{}, nil
	}
	return found, err
}

// order divides the tasks into p.Rounds. A task that was discarded because of a group member comes after that member, whose retry makes the
// task READY again. With IgnoreMembers the order is reversed: the task must get its own retry first, because if the member's retry made it
// READY, it would wait for its members again.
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

	// WaitsFor is the first thing that the task waits for after the retry, or nil.
	WaitsFor *string
	// SupersededBy is the newer task that had superseded this one, or nil.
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
		// The earlier retry of a group member has probably made this task READY again, so retry it only if it is still DISCARDED. By now it
		// may have run and failed again, and must not be retried twice. With a retention of 0 it may have been deleted.
		now, err := p.client.ListTasks(ctx, []pgqueue.TaskID{id})
		if err != nil || len(now) == 0 || now[0].Status != pgqueue.Discarded {
			return revived, err
		}
	}
	retried, err := p.client.RetryWith(ctx, id, p.options)
	// Count the task as retried if it is no longer DISCARDED: an earlier retry can also have made it READY indirectly, through a chain of
	// group members that are not in the plan.
	if errors.Is(err, pgqueue.ErrInvalidState) && !rejectedForFailureTask(err) && !p.rejected[id] && !p.options.IgnoreMembers && len(before.WaitsFor) > 0 {
		return revived, nil
	}
	return retried, err
}
