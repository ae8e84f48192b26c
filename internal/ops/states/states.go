// Package states combines the task statuses with the states that explain why a READY task has not started, such as RETRYING. The CLI and
// the web UI offer both kinds in one list.
package states

import (
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// These wait states describe why a READY task has not started. They have the type TaskStatus only so that one list can hold both statuses
// and wait states. A task's status is never one of these values.
const (
	Retrying  = pgqueue.TaskStatus(pgqueue.Retrying)
	Scheduled = pgqueue.TaskStatus(pgqueue.Scheduled)
	Blocked   = pgqueue.TaskStatus(pgqueue.Blocked)
)

// All lists the states that the SQL function find_tasks can filter by.
var All = []pgqueue.TaskStatus{
	pgqueue.Ready, pgqueue.Running, pgqueue.Successful, pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded, Retrying, Scheduled, Blocked,
}

// Within reports whether state is one of statuses. Retrying, Scheduled and Blocked count as READY, because tasks in those states have the
// status READY.
func Within(state pgqueue.TaskStatus, statuses ...pgqueue.TaskStatus) bool {
	if state == Retrying || state == Scheduled || state == Blocked {
		state = pgqueue.Ready
	}
	return slices.Contains(statuses, state)
}
