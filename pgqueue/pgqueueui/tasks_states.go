package pgqueueui

import (
	"slices"

	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// stateChoice is a checkbox of the filter by state.
type stateChoice struct {
	State pgqueue.TaskStatus
	// Part means that it selects among the READY tasks.
	Part, Checked bool
	// Count is empty if the search cannot be counted. Hint explains a count that is not exact.
	Count, Hint string
}

// Choices returns READY, its parts, and the other states. It leaves out HALTING if that is known to have no tasks.
func (d tasksData) Choices() []stateChoice {
	var ready, others []stateChoice
	for _, state := range states.All {
		c := stateChoice{State: state, Checked: slices.Contains(d.Filter.Statuses, state)}
		if count, counted := d.Counts[string(state)]; counted {
			c.Count, c.Hint = stateCount(count).Text(), stateCount(count).Hint()
		}
		if states.Within(state, pgqueue.Ready) {
			c.Part = state != pgqueue.Ready
			ready = append(ready, c)
		} else if state != states.Halting || c.Count != "0" || c.Checked {
			others = append(others, c)
		}
	}
	return append(ready, others...)
}

// partOfReady returns the name that the pages give to a result of states.Of. That has READY for the tasks that are in no other part of READY.
func partOfReady(state pgqueue.TaskStatus) pgqueue.TaskStatus {
	if state == pgqueue.Ready {
		return states.Due
	}
	return state
}
