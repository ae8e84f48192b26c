package pgqueueui

import (
	"maps"
	"net/url"
	"slices"

	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// omission describes matches of a search that a bulk action leaves out. They are not counted, because they can be far more than it takes.
type omission struct {
	// Which completes "Any matches that". URL, if set, lists them.
	Which, Why, URL string
}

// omissions compares the filter of a search with the filter to which an action has narrowed it.
func omissions(what action, search url.Values, searched, taken pgqueue.TaskFilter) (all []omission) {
	candidates := searched.Statuses
	if len(candidates) == 0 {
		candidates = slices.Concat(repairable, running, []pgqueue.TaskStatus{pgqueue.Successful})
		if slices.Contains(taken.Statuses, states.Retrying) { // divide READY, which is first
			candidates = slices.Replace(candidates, 0, 1, states.Due, states.Scheduled, states.Blocked)
		}
	}
	var optional, impossible []pgqueue.TaskStatus
	for _, state := range candidates {
		switch {
		case slices.Contains(taken.Statuses, state):
		case states.Within(state, what.from...):
			optional = append(optional, state)
		default:
			impossible = append(impossible, state)
		}
	}
	add := func(left []pgqueue.TaskStatus, why string) {
		if len(left) == 0 {
			return
		}
		list := maps.Clone(search)
		list.Del("status")
		for _, state := range left {
			list.Add("status", string(state))
		}
		all = append(all, omission{"are " + joinWithOr(left), why, "tasks?" + list.Encode()})
	}
	const selectState = "To include them, select their state in the search."
	add(optional, selectState)
	add(impossible, what.Label+" does not apply to them.")
	if taken.AwaitedSignal != searched.AwaitedSignal {
		why := selectState
		if what.Name == "timeout" {
			why = "They have no wait to end."
		}
		all = append(all, omission{Which: "wait for no signal", Why: why})
	}
	if taken.OmitFailureTasks {
		all = append(all, omission{
			Which: "handle a failure", Why: "Failure tasks and their children are left alone, unless you search for them by name.",
		})
	}
	return all
}
