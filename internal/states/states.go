// Package states lets the CLI and the web UI offer task statuses and wait states as one list.
package states

import (
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// The wait states, which say why a READY task has not started. They are typed as statuses so that one list can hold both, but no task has a
// wait state as its status.
const (
	Retrying  = pgqueue.TaskStatus(pgqueue.Retrying)
	Scheduled = pgqueue.TaskStatus(pgqueue.Scheduled)
	Blocked   = pgqueue.TaskStatus(pgqueue.Blocked)
)

// All are the states that find_tasks accepts.
var All = []pgqueue.TaskStatus{
	pgqueue.Ready, pgqueue.Running, pgqueue.Successful, pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded, Retrying, Scheduled, Blocked,
}

// Within reports whether state is one of statuses. A wait state counts as READY, which is the status of its tasks.
func Within(state pgqueue.TaskStatus, statuses ...pgqueue.TaskStatus) bool {
	if state == Retrying || state == Scheduled || state == Blocked {
		state = pgqueue.Ready
	}
	return slices.Contains(statuses, state)
}
