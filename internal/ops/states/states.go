// Package states combines the task statuses with the states that explain why a READY task has not started, such as RETRYING. The CLI and
// the web UI offer both kinds in one list.
package states

import (
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// These wait states describe why a READY task has not started. They have the type TaskStatus only so that one list can hold both statuses
// and wait states. A task's status is never one of these values.
const (
	Due       = pgqueue.TaskStatus(pgqueue.Due)
	Retrying  = pgqueue.TaskStatus(pgqueue.Retrying)
	Scheduled = pgqueue.TaskStatus(pgqueue.Scheduled)
	Blocked   = pgqueue.TaskStatus(pgqueue.Blocked)
)

// Halting selects the FAILED, LOST and DISCARDED tasks that halt their sequences.
const Halting pgqueue.TaskStatus = "HALTING"

// All lists the states that the SQL function find_tasks can filter by.
var All = []pgqueue.TaskStatus{
	pgqueue.Ready, pgqueue.Running, pgqueue.Successful, pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded,
	Due, Retrying, Scheduled, Blocked, Halting,
}

// Within reports whether state is one of statuses. The wait states count as READY, because tasks in those states have the status
// READY. Halting counts as FAILED, because an action that accepts a FAILED task accepts any that halts its sequence.
func Within(state pgqueue.TaskStatus, statuses ...pgqueue.TaskStatus) bool {
	if state == Due || state == Retrying || state == Scheduled || state == Blocked {
		state = pgqueue.Ready
	}
	if state == Halting {
		state = pgqueue.Failed
	}
	return slices.Contains(statuses, state)
}

// Of returns the state to display for a task. A READY task is shown as blocked, retrying or scheduled if one of these applies.
func Of(t pgqueue.TaskSummary) pgqueue.TaskStatus {
	return OfNode(pgqueue.WaitNode{Status: t.Status, Suspended: t.WaitsFor != nil, Attempt: t.Attempt, RunAfter: t.RunAfter})
}

// OfNode is [Of] for a task in the graph of waits.
func OfNode(t pgqueue.WaitNode) pgqueue.TaskStatus {
	switch {
	case t.Status != pgqueue.Ready:
	case len(t.WaitsFor) > 0 || t.Suspended:
		return Blocked
	case t.Attempt > 0:
		return Retrying
	case time.Until(t.RunAfter) > 0:
		return Scheduled
	}
	return t.Status
}
