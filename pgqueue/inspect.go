package pgqueue

import (
	"context"
	"fmt"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// Task returns a task by its id, or ErrUnknownTask.
func (c *Client) Task(ctx context.Context, id TaskID) (*TaskInfo, error) {
	found, err := call(ctx, c, func(db gen.DB) ([]gen.TaskView, error) {
		return gen.GetTask(ctx, db, gen.GetTaskParams{TaskID: id, Namespace: &c.namespace})
	})
	return known(c, id, found, err)
}

// Result returns what has become of a task, without its payload, or ErrUnknownTask. Producers and workers may call it too.
func (c *Client) Result(ctx context.Context, id TaskID) (*TaskResult, error) {
	found, err := call(ctx, c, func(db gen.DB) ([]TaskResult, error) {
		return gen.GetResult(ctx, db, gen.GetResultParams{TaskID: id, Namespace: &c.namespace})
	})
	return known(c, id, found, err)
}

// TaskExplanation says what keeps a task from running, other than its start time.
type TaskExplanation struct {
	// WaitsFor has all reasons; TaskInfo.WaitsFor is the first. A settled task keeps those that a retry would have to check.
	WaitsFor []string
	// SupersededBy is the newer Latest task for which this one was discarded, or nil. Retrying a superseded task runs its old payload.
	SupersededBy *TaskID
}

// ExplainTask returns everything that a task waits for, or ErrUnknownTask.
func (c *Client) ExplainTask(ctx context.Context, id TaskID) (TaskExplanation, error) {
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.TaskExplanation, error) {
		return gen.ExplainTask(ctx, db, gen.ExplainTaskParams{TaskID: id, Namespace: &c.namespace})
	})
	found, err := known(c, id, rows, err)
	if err != nil {
		return TaskExplanation{}, err
	}
	return TaskExplanation{WaitsFor: found.WaitsFor, SupersededBy: found.SupersededBy}, nil
}

// known returns the one row that a task has, or ErrUnknownTask.
func known[T any](c *Client, id TaskID, found []T, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, &Error{Code: codeUnknownTask, Message: fmt.Sprintf("unknown task: there is no task %s in namespace %q", id, c.namespace), err: ErrUnknownTask}
	}
	return &found[0], nil
}

// ExpandID returns the id of the task whose id ends with this, as people type it. It reads the id of every task.
func (c *Client) ExpandID(ctx context.Context, ending string) (TaskID, error) {
	return call(ctx, c, func(db gen.DB) (TaskID, error) {
		return gen.ExpandID(ctx, db, gen.ExpandIDParams{Ending: ending, Namespace: &c.namespace})
	})
}

// Attempts returns the attempts of a task that did not succeed, oldest first.
func (c *Client) Attempts(ctx context.Context, id TaskID) ([]Attempt, error) {
	return call(ctx, c, func(db gen.DB) ([]Attempt, error) {
		return gen.ListAttempts(ctx, db, gen.ListAttemptsParams{TaskID: id, Namespace: &c.namespace})
	})
}

// TaskFilter says which tasks to look for. The zero value means all.
type TaskFilter struct {
	Statuses []TaskStatus
	TaskName string
	Queue    string
	// ActiveKey that a task was enqueued with. ExplainKey is quicker to tell who holds a key now.
	ActiveKey string
	// Error of the last attempt, as Errors has it, with # for numbers and ids.
	Error string
	// Payload is a part of the payload's text.
	Payload string
	// CreatedFrom is the first instant, CreatedBefore the first that does not count any more.
	CreatedFrom   time.Time
	CreatedBefore time.Time
}

// FindTasks looks for tasks, the newest first, and returns the ids of at most so many of them. One call looks at a bounded number of
// tasks, so a page may have fewer, or none: go on with NextID as before until it is nil. before is nil for the first page.
func (c *Client) FindTasks(ctx context.Context, filter TaskFilter, most int, before *TaskID) (TaskPage, error) {
	p := gen.FindTasksParams{
		TaskName: optional(filter.TaskName), Queue: optional(filter.Queue), ActiveKey: optional(filter.ActiveKey),
		Error: optional(filter.Error), Payload: optional(filter.Payload),
		CreatedFrom: optional(filter.CreatedFrom), CreatedBefore: optional(filter.CreatedBefore),
		MaxTasks: &most, Before: before, Namespace: &c.namespace,
	}
	for _, status := range filter.Statuses {
		p.Statuses = append(p.Statuses, string(status))
	}
	return call(ctx, c, func(db gen.DB) (TaskPage, error) { return gen.FindTasks(ctx, db, p) })
}

// ListTasks returns the tasks with these ids in a line each, in the order given. Ids without a task are left out.
func (c *Client) ListTasks(ctx context.Context, ids []TaskID) ([]TaskSummary, error) {
	return call(ctx, c, func(db gen.DB) ([]TaskSummary, error) {
		return gen.ListTasks(ctx, db, gen.ListTasksParams{TaskIDs: ids, Namespace: &c.namespace})
	})
}

// ExplainKey tells who holds a key, since when, and what would free it: one answer for each of the two keys that is not empty.
func (c *Client) ExplainKey(ctx context.Context, taskName, activeKey, windowKey string) ([]KeyExplanation, error) {
	return call(ctx, c, func(db gen.DB) ([]KeyExplanation, error) {
		return gen.ExplainKey(ctx, db, gen.ExplainKeyParams{
			TaskName: taskName, ActiveKey: optional(activeKey), WindowKey: optional(windowKey), Namespace: &c.namespace,
		})
	})
}

// Windows returns open window keys, those that end soonest first, of one task type or, with an empty name, of all.
func (c *Client) Windows(ctx context.Context, taskName string, most int) ([]OpenWindow, error) {
	return call(ctx, c, func(db gen.DB) ([]OpenWindow, error) {
		return gen.ListWindows(ctx, db, gen.ListWindowsParams{TaskName: optional(taskName), MaxWindows: &most, Namespace: &c.namespace})
	})
}

// TaskWindows returns the open window keys that answer with a task. It reads all that are open.
func (c *Client) TaskWindows(ctx context.Context, id TaskID) ([]OpenWindow, error) {
	return call(ctx, c, func(db gen.DB) ([]OpenWindow, error) {
		return gen.ListWindows(ctx, db, gen.ListWindowsParams{TaskID: &id, Namespace: &c.namespace})
	})
}

// Stats counts tasks by queue and state.
func (c *Client) Stats(ctx context.Context) ([]QueueStat, error) {
	return call(ctx, c, func(db gen.DB) ([]QueueStat, error) {
		return gen.QueueStats(ctx, db, gen.QueueStatsParams{Namespace: &c.namespace})
	})
}

// Retention returns how long tasks are kept after their end: first what holds in the whole namespace, then what is set for single queues
// and task types.
func (c *Client) Retention(ctx context.Context) ([]RetentionRule, error) {
	return call(ctx, c, func(db gen.DB) ([]RetentionRule, error) {
		return gen.ListRetention(ctx, db, gen.ListRetentionParams{Namespace: &c.namespace})
	})
}

// PreviewPrune counts what Prune would delete with the same options, by type and state. It does not support After, or the deprecated
// DiscardedRetention and LostRetention.
func (c *Client) PreviewPrune(ctx context.Context, options PruneOptions) (counts []Prunable, err error) {
	if options.Namespace, err = c.ownNamespace(options.Namespace); err != nil {
		return nil, err
	}
	if value(options.After) != (TaskID{}) {
		return nil, invalidArgument("PreviewPrune does not support After: it counts from the oldest task")
	}
	if options.DiscardedRetention != nil || options.LostRetention != nil {
		return nil, invalidArgument("PreviewPrune does not support DiscardedRetention or LostRetention: use FailedRetention")
	}
	p := gen.PreviewPruneParams{Retention: options.Retention, FailedRetention: options.FailedRetention, Namespace: options.Namespace}
	return call(ctx, c, func(db gen.DB) ([]Prunable, error) { return gen.PreviewPrune(ctx, db, p) })
}

// Workers returns the worker sessions with the number of tasks that run under each.
func (c *Client) Workers(ctx context.Context) ([]WorkerSession, error) {
	return call(ctx, c, func(db gen.DB) ([]WorkerSession, error) {
		return gen.ListWorkers(ctx, db, gen.ListWorkersParams{Namespace: &c.namespace})
	})
}

// Errors tells why tasks are FAILED or LOST: a row for each error, the most frequent first, of the newest 10,000 tasks that have had a failure. Errors that differ in numbers and ids
// alone are one. TaskFilter.Error finds the tasks of a row.
func (c *Client) Errors(ctx context.Context, options ErrorsOptions) (groups []ErrorGroup, err error) {
	if options.Namespace, err = c.ownNamespace(options.Namespace); err != nil {
		return nil, err
	}
	return call(ctx, c, func(db gen.DB) ([]ErrorGroup, error) { return gen.ListErrors(ctx, db, options) })
}

// Activity counts what happened, by queue, by type and by steps of time; see pgqueue.queue_activity. What is nil in the options takes its defaults: the last hour, by the minute.
func (c *Client) Activity(ctx context.Context, options ActivityOptions) (activity []Activity, err error) {
	if options.Namespace, err = c.ownNamespace(options.Namespace); err != nil {
		return nil, err
	}
	return call(ctx, c, func(db gen.DB) ([]Activity, error) { return gen.QueueActivity(ctx, db, options) })
}

// DiagnoseOptions say how far Diagnose looks; nil takes the defaults of pgqueue.diagnose. Unlike other calls it looks at all namespaces,
// and at the database itself, unless Namespace names one.
type DiagnoseOptions = gen.DiagnoseParams

// Diagnose looks for what makes the queue stand still, slow or large. The answer has the worst first, and what was found to be fine.
func (c *Client) Diagnose(ctx context.Context, options DiagnoseOptions) ([]Finding, error) {
	return call(ctx, c, func(db gen.DB) ([]Finding, error) { return gen.Diagnose(ctx, db, options) })
}
