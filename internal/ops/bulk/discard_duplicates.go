package bulk

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const notDuplicateReason = "it is not a duplicate that is safe to discard"

// DiscardDuplicates discards the tasks that [pgqueue.Client.ListDuplicates] returns, and skips any others.
//
// The task that replaces a duplicate may be cancelled while the operator reads the preview, so Apply lists the duplicates again. The database
// would also discard a duplicate that someone has retried since then, so Apply reads each task's status just before a single call.
func DiscardDuplicates() Action {
	from := statuses(pgqueue.Failed, pgqueue.Lost)
	return Action{From: from, Default: from, effect: ends, onlyDuplicates: true, plan: func(_ context.Context, p *Plan) error {
		confirmed := p.refusal // checks only the status
		if !p.action.JustSelected {
			p.refusal, confirmed = p.duplicateRefusal(), p.duplicateRefusal()
		}
		p.many = &setBased{status: pgqueue.Discarded, call: func(ctx context.Context, ids []pgqueue.TaskID) ([]pgqueue.TaskID, error) {
			var listed []pgqueue.TaskID
			for _, id := range ids {
				// The call itself checks the status.
				if reason, err := confirmed(ctx, pgqueue.TaskSummary{ID: id, Status: pgqueue.Failed}); err != nil {
					return nil, err
				} else if reason == "" {
					listed = append(listed, id)
				}
			}
			return p.client.DiscardUnrelated(ctx, listed, from, false)
		}}
		p.each(func(ctx context.Context, id pgqueue.TaskID) (Result, error) {
			tasks, err := p.client.ListTasks(ctx, []pgqueue.TaskID{id})
			if len(tasks) == 0 {
				return Result{Outcome: Skipped, Reason: statusReason("")}, err
			}
			if reason, err := confirmed(ctx, tasks[0]); reason != "" || err != nil {
				return Result{Outcome: Skipped, Reason: reason, Status: tasks[0].Status}, err
			}
			return Result{Status: pgqueue.Discarded}, p.client.Discard(ctx, id)
		})
		return nil
	}}
}

// duplicateRefusal returns a function that says why DiscardDuplicates does not apply to a task, or returns "". It lists the plan's
// duplicates when it is first called.
func (p *Plan) duplicateRefusal() func(context.Context, pgqueue.TaskSummary) (string, error) {
	var once sync.Once
	var listed []pgqueue.TaskID
	var err error
	return func(ctx context.Context, t pgqueue.TaskSummary) (string, error) {
		once.Do(func() { listed, err = p.client.ListDuplicates(ctx, p.ids) })
		if _, found := slices.BinarySearchFunc(listed, t.ID, compareIDs); !found {
			return cmp.Or(statusRefusal(p.action.From, t), notDuplicateReason), err
		}
		return statusRefusal(p.action.From, t), nil
	}
}

// Select returns those results of a search that the action selects, in the same order. Only [DiscardDuplicates] leaves any out, because
// its condition is not part of a filter.
func (a Action) Select(ctx context.Context, c *pgqueue.Client, found []pgqueue.TaskID) ([]pgqueue.TaskID, error) {
	if !a.onlyDuplicates {
		return found, nil
	}
	listed, err := c.ListDuplicates(ctx, found)
	return slices.DeleteFunc(slices.Clone(found), func(id pgqueue.TaskID) bool {
		_, duplicate := slices.BinarySearchFunc(listed, id, compareIDs)
		return !duplicate
	}), err
}
