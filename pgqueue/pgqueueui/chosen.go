package pgqueueui

// This file reads the tasks that a form names, and keeps an action from those that have left the state in which the user saw them.

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// searchField has the query of the list in which the tasks were ticked.
const searchField = "search"

// chosen is an action on tasks that were selected by ID.
type chosen struct {
	what action
	ids  []pgqueue.TaskID
	// shown has the state with which the page showed each task, if it showed one.
	shown map[pgqueue.TaskID]pgqueue.TaskStatus
}

// selected returns the action that a form names in "do", and the distinct tasks in "id". Each value is "ID" or "ID:STATE".
func selected(form url.Values) (c chosen, err error) {
	if c.what, err = actionNamed(form.Get("do")); err != nil {
		return c, err
	}
	c.shown = map[pgqueue.TaskID]pgqueue.TaskStatus{}
	for _, value := range form["id"] {
		text, state, hasState := strings.Cut(value, ":")
		id, err := taskID(text)
		if err != nil {
			return c, err
		}
		if !slices.Contains(c.ids, id) {
			c.ids = append(c.ids, id)
		}
		if hasState {
			c.shown[id] = pgqueue.TaskStatus(state)
		}
	}
	if len(c.ids) == 0 {
		return c, userError{http.StatusBadRequest, "No task was selected."}
	}
	return c, nil
}

// ineligible is a task that an action leaves out.
type ineligible struct {
	Task   pgqueue.TaskSummary
	Reason string
}

// dropMoved removes those of the tasks from c.ids that are in another state than was shown, and returns them.
func (c *chosen) dropMoved(tasks []pgqueue.TaskSummary) (moved []ineligible) {
	for _, t := range tasks {
		if shown, found := c.shown[t.ID]; found && hasMoved(t, shown) {
			moved = append(moved, ineligible{t, fmt.Sprintf("it was %s when you selected it, and is %s now", shown, stateOf(t))})
			c.ids = slices.DeleteFunc(c.ids, func(id pgqueue.TaskID) bool { return id == t.ID })
		}
	}
	return moved
}

// hasMoved reports whether a task has left the state that was shown. It has not if it is merely still waiting to start: its start time has
// come, or a resource key or a pause holds it back.
func hasMoved(t pgqueue.TaskSummary, shown pgqueue.TaskStatus) bool {
	switch now := stateOf(t); {
	case now == shown, now == states.Due && shown == states.Scheduled:
		return false
	case now == states.Blocked && states.Within(shown, pgqueue.Ready):
		kind := waits.Parse(t.WaitsFor).Kind
		return kind != waits.Key && kind != waits.Pause
	}
	return true
}

// recheck reads the tasks and calls dropMoved. With the filter, the transaction that acts checks the statuses of the others again. The
// filter is nil unless the page showed states.
func (c *chosen) recheck(ctx context.Context, client *pgqueue.Client) (moved []ineligible, _ *pgqueue.TaskFilter, _ error) {
	if len(c.shown) == 0 {
		return nil, nil, nil
	}
	tasks, err := client.ListTasks(ctx, c.ids)
	moved = c.dropMoved(tasks)
	statuses := map[pgqueue.TaskStatus]bool{}
	for _, t := range tasks {
		if slices.Contains(c.ids, t.ID) {
			statuses[t.Status] = true
		}
	}
	return moved, &pgqueue.TaskFilter{Statuses: slices.Sorted(maps.Keys(statuses))}, err
}

// stateOf returns the state with which the pages show a task.
func stateOf(t pgqueue.TaskSummary) pgqueue.TaskStatus { return partOfReady(states.Of(t)) }

// listQuery returns the parameters of query that determine the list of the search page.
func listQuery(query url.Values) string {
	list := searchOf(query)
	if order := query.Get("order"); order != "" {
		list.Set("order", order)
	}
	return list.Encode()
}

// Search returns the value of searchField.
func (d tasksData) Search() string { return listQuery(d.Form) }

// listURL returns the URL of the list from which a form's tasks were selected.
func listURL(form url.Values) string {
	query, _ := url.ParseQuery(form.Get(searchField)) // the parameters that can be read are better than none
	return strings.TrimSuffix("tasks?"+listQuery(query), "?")
}
