package pgqueue

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// StateCount is the number of tasks in a state.
type StateCount struct {
	Tasks int64
	// Capped is true if counting stopped early, so that there may be more.
	Capped bool
}

// CountStates counts the tasks of each [TaskStatus] and [WaitState], and under "HALTING" those that halt their sequences. An empty taskName
// or queue matches all. Unlike [Client.Stats], it reads a bounded number of tasks.
func (c *Client) CountStates(ctx context.Context, taskName, queue string) (map[string]StateCount, error) {
	p := gen.CountStatesParams{TaskName: optional(taskName), Queue: optional(queue), Namespace: &c.namespace}
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.StateCount, error) { return gen.CountStates(ctx, db, p) })
	if err != nil {
		return nil, err
	}
	counts := make(map[string]StateCount, len(rows))
	for _, r := range rows {
		counts[r.State] = StateCount{r.Tasks, r.Capped}
	}
	return counts, nil
}

// QueueNames lists the queues that have tasks or statistics, or that a declared type, a due schedule or a worker names. Unlike
// [Client.Stats], it does not read the backlog, so it can miss a new queue whose tasks are all running or blocked.
func (c *Client) QueueNames(ctx context.Context) ([]string, error) {
	return call(ctx, c, func(db gen.DB) ([]string, error) {
		return gen.ListQueues(ctx, db, gen.ListQueuesParams{Namespace: &c.namespace})
	})
}

// UpcomingCursor is a position in the results of [Client.FindUpcoming]. It stays valid if its task changes or is deleted.
type UpcomingCursor struct {
	RunAfter time.Time
	TaskID   TaskID
}

// upcomingStep is how many more tasks FindUpcoming checks if the first ones do not fill the page.
const upcomingStep = 500

// FindUpcoming returns a page of matching READY tasks in the order in which they are due. It omits those that wait for another task, a
// limit, or a paused type or fairness key. limit is the page size, from 1 to 1,000. Each call checks a bounded number of tasks, so a page
// can be short or empty. Pass nil as after for the first page, and then the returned cursor, until that is nil.
//
// It fails with SQLSTATE 54000 if there are over 10,000 combinations of queue, priority and fairness key. Then select a queue, a fairness
// key or only [Scheduled] tasks.
func (c *Client) FindUpcoming(ctx context.Context, filter TaskFilter, limit int, after *UpcomingCursor) ([]TaskID, *UpcomingCursor, error) {
	search, err := c.searchParams(filter)
	if err != nil {
		return nil, nil, err
	}
	var found []TaskID
	for _, step := range []int{limit, upcomingStep} {
		candidates, matches, err := c.checkUpcoming(ctx, search, step, after)
		if err != nil {
			return nil, nil, err
		}
		for _, t := range candidates {
			after = &UpcomingCursor{t.RunAfter, t.TaskID}
			if slices.Contains(matches, t.TaskID) {
				found = append(found, t.TaskID)
			}
			if len(found) == limit {
				return found, after, nil
			}
		}
		if len(candidates) < step {
			return found, nil, nil
		}
	}
	return found, after, nil
}

// checkUpcoming returns the next n candidates for a search by due time, and the IDs of those that match it.
func (c *Client) checkUpcoming(
	ctx context.Context, search gen.FindTasksParams, n int, after *UpcomingCursor,
) ([]gen.UpcomingTask, []TaskID, error) {
	p := gen.ListUpcomingParams{
		Queue: search.Queue, FutureOnly: new(slices.Equal(search.Statuses, []string{string(Scheduled)})),
		MaxTasks: &n, Namespace: &c.namespace,
	}
	if slices.Equal(search.Statuses, []string{string(Due)}) {
		p.DueOnly = new(true)
	}
	if key := search.FairnessKey; key != nil && !strings.HasSuffix(*key, ":*") {
		p.FairnessKey = key
	}
	if after != nil {
		p.AfterTime, p.AfterID = &after.RunAfter, &after.TaskID
	}
	candidates, err := call(ctx, c, func(db gen.DB) ([]gen.UpcomingTask, error) { return gen.ListUpcoming(ctx, db, p) })
	if err != nil {
		return nil, nil, err
	}
	search.MaxTasks, search.Among = &n, make([]TaskID, len(candidates))
	for i, t := range candidates {
		search.Among[i] = t.TaskID
	}
	page, err := call(ctx, c, func(db gen.DB) (TaskPage, error) { return gen.FindTasks(ctx, db, search) })
	return candidates, page.TaskIDs, err
}
