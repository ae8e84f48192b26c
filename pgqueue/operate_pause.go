package pgqueue

import (
	"context"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// PauseTarget selects the tasks of one type or one fairness key. Set exactly one of the two.
type PauseTarget struct {
	TaskName, FairnessKey string
	// Exact takes a FairnessKey such as "tenant:*" as one key. Otherwise it is rejected, because a class of keys cannot be paused.
	Exact bool
}

// PauseTasks stops claims of a task type or fairness key in all queues, until ResumeTasks; see pgqueue.pause_tasks. It also applies to
// tasks that are enqueued later. Running tasks continue. changed is false if the target was paused already.
func (c *Client) PauseTasks(ctx context.Context, t PauseTarget) (changed bool, err error) {
	if err := checkText("TaskName or FairnessKey", t.TaskName+t.FairnessKey); err != nil {
		return false, err
	}
	return auditedCall(ctx, c, func(db gen.DB) (bool, error) {
		return gen.PauseTasks(ctx, db, gen.PauseTasksParams{
			TaskName: optional(t.TaskName), FairnessKey: optional(t.FairnessKey), Exact: optional(t.Exact), Namespace: &c.namespace,
		})
	})
}

// ResumeTasks ends a pause that [Client.PauseTasks] started. changed is false if the target was not paused.
func (c *Client) ResumeTasks(ctx context.Context, t PauseTarget) (changed bool, err error) {
	if err := checkText("TaskName or FairnessKey", t.TaskName+t.FairnessKey); err != nil {
		return false, err
	}
	return auditedCall(ctx, c, func(db gen.DB) (bool, error) {
		return gen.ResumeTasks(ctx, db, gen.ResumeTasksParams{
			TaskName: optional(t.TaskName), FairnessKey: optional(t.FairnessKey), Exact: optional(t.Exact), Namespace: &c.namespace,
		})
	})
}

// Pause is a paused task type, fairness key or queue.
type Pause struct {
	PauseTarget
	// Queue is set for a paused queue. PauseTarget is then empty.
	Queue    string
	PausedAt time.Time
	// Waiting is the number of tasks that this pause blocks, counted up to 10,000. It is 0 for a queue.
	Waiting int64
}

// Pauses lists the paused queues, task types and fairness keys.
func (c *Client) Pauses(ctx context.Context) ([]Pause, error) {
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.TaskPause, error) {
		return gen.ListPauses(ctx, db, gen.ListPausesParams{Namespace: &c.namespace})
	})
	pauses := make([]Pause, len(rows))
	for i, r := range rows {
		pauses[i] = Pause{
			PauseTarget: PauseTarget{TaskName: value(r.TaskName), FairnessKey: value(r.FairnessKey)},
			Queue:       value(r.Queue), PausedAt: r.PausedAt, Waiting: r.Waiting,
		}
	}
	return pauses, err
}
