package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// operationResult is the output of an operation for one task.
type operationResult struct {
	ID          pgqueue.TaskID     `json:"id"`
	Done        string             `json:"done,omitempty"`
	Status      pgqueue.TaskStatus `json:"status,omitempty"`
	KeyHolderID *pgqueue.TaskID    `json:"key_holder_id,omitempty"`
	// WaitingTasks is the number of tasks that wait for a group of which this task is a member. Only pgqueue retry sets it.
	WaitingTasks int64           `json:"waiting_tasks,omitempty"`
	WaitsFor     *string         `json:"waits_for,omitempty"`
	SupersededBy *pgqueue.TaskID `json:"superseded_by,omitempty"`
	Error        *problem        `json:"error,omitempty"`
	RunAfter     *time.Time      `json:"run_after,omitempty"`
	Paused       bool            `json:"paused,omitempty"`
	// Reason says why the task was not changed, if Done is SKIPPED or UNCHANGED.
	Reason   string          `json:"reason,omitempty"`
	CopyID   *pgqueue.TaskID `json:"copy_id,omitempty"`
	Replaced bool            `json:"replaced,omitempty"`
	Retried  bool            `json:"retried,omitempty"`
	Awaited  []string        `json:"awaited,omitempty"`
	// EarlierCopyID is a copy that the task had already.
	EarlierCopyID *pgqueue.TaskID `json:"earlier_copy_id,omitempty"`

	// extra is a remark from the operation's describe hook.
	extra string
}

func (op operation) output(r bulk.Result) operationResult {
	o := operationResult{
		ID: r.ID, Done: op.done, Status: r.Status, KeyHolderID: r.KeyHolderID, WaitingTasks: r.WaitingTasks, WaitsFor: r.WaitsFor,
		SupersededBy: r.SupersededBy, RunAfter: r.RunAfter, Paused: r.Paused, Reason: r.Reason, CopyID: r.CopyID, Replaced: r.Replaced,
		Retried: r.Resumed, Awaited: r.Awaited, EarlierCopyID: r.EarlierCopyID,
	}
	switch r.Outcome {
	case bulk.Rejected:
		return operationResult{ID: r.ID, Error: new(explain(r.Err))}
	case bulk.Skipped:
		o.Done = "SKIPPED"
	case bulk.Unchanged:
		o.Done = "UNCHANGED"
	case bulk.Changed:
		if op.describe != nil {
			op.describe(&o)
		}
	}
	return o
}

// remark returns the notes on the result that are printed after the task's ID, starting with ": ", or "" if there are none.
func (o operationResult) remark() string {
	var remarks []string
	if o.extra != "" {
		remarks = append(remarks, o.extra)
	}
	if o.Paused {
		remarks = append(remarks, "its queue is paused")
	}
	if o.Reason != "" {
		remarks = append(remarks, o.Reason)
	} else if o.WaitsFor != nil {
		remarks = append(remarks, "waits for "+waits.Parse(o.WaitsFor).String())
	}
	if o.SupersededBy != nil {
		remarks = append(remarks, "runs an old payload")
	}
	if o.Retried {
		remarks = append(remarks, "retried")
	}
	if o.KeyHolderID != nil {
		remarks = append(remarks, fmt.Sprintf("in addition to %s, a newer task that holds its key", o.KeyHolderID))
	} else if o.WaitingTasks > 0 {
		remarks = append(remarks, "awaited by "+plural(o.WaitingTasks, "task"))
	}
	if o.CopyID != nil && *o.CopyID != o.ID {
		remarks = append(remarks, "copy "+o.CopyID.String())
	}
	if o.EarlierCopyID != nil {
		remarks = append(remarks, "in addition to the earlier copy "+o.EarlierCopyID.String())
	}
	if len(o.Awaited) > 0 {
		remarks = append(remarks, "still waits for signal "+strings.Join(o.Awaited, ", "))
	}
	if remarks == nil {
		return ""
	}
	return ": " + strings.Join(remarks, "; ")
}
