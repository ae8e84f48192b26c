package pgqueueui

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/internal/retry"
	"github.com/pgqueue/pgqueue/internal/states"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// action is something that an operator can do to a task.
type action struct {
	Name  string
	Label string
	// Means says what it will do, Done what it has done.
	Means string
	Done  string
	// From are the states that a task may be in.
	From []pgqueue.TaskStatus
	// do is nil for retry and run, which need all tasks first; see prepare.
	do func(*pgqueue.Client, context.Context, pgqueue.TaskID) error
}

var actions = map[string]action{
	"retry": {
		"retry", "Retry", "Each task becomes READY, with its stored payload and at least one more attempt.", "The task was retried.",
		[]pgqueue.TaskStatus{pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded},
		nil,
	},
	"run": {
		"run", "Run now", "Each task becomes due, ending its backoff or delay. Dependencies, limits and pauses still apply.", "The task is due now.",
		[]pgqueue.TaskStatus{pgqueue.Ready},
		nil,
	},
	"discard": {
		"discard", "Discard", "Each task becomes DISCARDED: it will not run, and its active key is released.", "The task was discarded.",
		[]pgqueue.TaskStatus{pgqueue.Ready, pgqueue.Failed, pgqueue.Lost},
		(*pgqueue.Client).Discard,
	},
	"cancel": {
		"cancel", "Cancel", "The worker is notified at its next heartbeat. The task becomes DISCARDED, or SUCCESSFUL if it completes first.",
		"The worker was asked to stop the task.", []pgqueue.TaskStatus{pgqueue.Running},
		func(c *pgqueue.Client, ctx context.Context, id pgqueue.TaskID) error {
			_, err := c.Cancel(ctx, id)
			return err
		},
	},
}

// Spreads reports whether the action is "Run now", which can spread its tasks over a period.
func (a action) Spreads() bool { return a.Name == "run" }

// For names the action on a number of tasks.
func (a action) For(tasks int) string {
	if a.Spreads() {
		return "Run " + tasksText(tasks) + " now"
	}
	return a.Label + " " + tasksText(tasks)
}

func spreadOf(form url.Values) (time.Duration, error) {
	spread, err := field(form, "spread", parse.Duration)
	if spread != nil && (*spread < 0 || *spread > pgqueue.MaxSpread) {
		err = failure{http.StatusBadRequest, "The period must be from 0 to 30 days."}
	}
	return orZero(spread), err
}

// apply performs the action on tasks with up to this many concurrent calls. A task that is rejected, because it has changed meanwhile, does not stop it.
func (s *Handler) apply(ctx context.Context, o order, form url.Values, concurrency int, report func(operated)) error {
	defer s.counts.expire()
	defer s.causes.expire()
	explained := func(result operated, err error) {
		if err != nil {
			result.Err = s.options.Explain(err)
		}
		report(result)
	}
	if o.Spreads() {
		spread, err := spreadOf(form)
		if err != nil {
			return err
		}
		_, err = s.client.RunNow(ctx, o.ids, pgqueue.RunNowOptions{Spread: spread, OnResult: func(r pgqueue.RunNowResult) error {
			explained(operated{ID: r.TaskID, Waits: waits.Parse(r.WaitsFor), Paused: r.Paused}, r.Err)
			return nil
		}})
		return err
	}
	p, err := o.prepare(ctx, s.client, o.ids, form)
	if err != nil {
		return err
	}
	for _, round := range p.rounds {
		concurrently(ctx, round, concurrency, func(id pgqueue.TaskID) {
			done, err := p.do(id)
			explained(operated{ID: id, Beside: done.KeyHolderID, Waits: waits.Parse(done.WaitsFor)}, err)
		})
	}
	return ctx.Err()
}

// warnings count the tasks that need a note before an action is confirmed; see retry.Plan. FailureTasks would be cancelled or discarded.
type warnings struct{ Superseded, Dependent, Compensated, Withdrawn, FailureTasks int }

// prepared is an action that is ready to be applied to its tasks, round by round.
type prepared struct {
	rounds   [][]pgqueue.TaskID
	warnings warnings
	do       func(pgqueue.TaskID) (retry.Result, error)
}

// prepare changes nothing. form is the submitted confirmation, or nil before it.
func (a action) prepare(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, form url.Values) (prepared, error) {
	if a.Spreads() {
		return prepared{}, nil
	}
	if a.do != nil {
		stopped, err := retry.CountFailureTasks(ctx, c, ids)
		do := func(id pgqueue.TaskID) (retry.Result, error) { return retry.Result{}, a.do(c, ctx, id) }
		return prepared{[][]pgqueue.TaskID{ids}, warnings{FailureTasks: stopped}, do}, err
	}
	plan, err := retry.Prepare(ctx, c, ids, pgqueue.RetryOptions{
		IgnoreMembers: form.Get("ignore_members") == "true", StartOver: form.Get("start_over") == "true",
		IgnoreFailureTask: form.Get("ignore_failure_task") == "true",
		IgnoreExpiry:      form.Get("ignore_expiry") == "true",
	})
	if err != nil {
		return prepared{}, err
	}
	notes := warnings{Superseded: plan.Superseded, Dependent: plan.Dependent, Compensated: plan.Compensated, Withdrawn: plan.Withdrawn}
	return prepared{plan.Rounds, notes, func(id pgqueue.TaskID) (retry.Result, error) { return plan.Do(ctx, id) }}, nil
}

// actionsFor lists what can be done to tasks that are in one of these states, or in any where none is named.
func actionsFor(statuses ...pgqueue.TaskStatus) []action {
	var fit []action
	for _, name := range []string{"run", "retry", "discard", "cancel"} {
		fits := func(status pgqueue.TaskStatus) bool { return states.Within(status, actions[name].From...) }
		if len(statuses) == 0 || slices.ContainsFunc(statuses, fits) {
			fit = append(fit, actions[name])
		}
	}
	return fit
}

// actionOf reads which action a form or an address asks for.
func actionOf(form url.Values) (action, error) {
	what, found := actions[form.Get("do")]
	if !found {
		return what, failure{http.StatusBadRequest, fmt.Sprintf("There is no action %q.", form.Get("do"))}
	}
	return what, nil
}

// order is an action and the tasks that it is meant for.
type order struct {
	action
	ids []pgqueue.TaskID
}

func (s *Handler) order(form url.Values) (o order, err error) {
	if err := s.writable("tasks"); err != nil {
		return o, err
	}
	if o.action, err = actionOf(form); err != nil {
		return o, err
	}
	for _, text := range form["id"] {
		id, err := taskID(text)
		if err != nil {
			return o, err
		}
		o.ids = append(o.ids, id)
	}
	if len(o.ids) == 0 {
		return o, failure{http.StatusBadRequest, "No task was selected."}
	}
	return o, nil
}

// confirmData asks whether an order is meant.
type confirmData struct {
	action
	Fit, Unfit []pgqueue.TaskSummary
	Warnings   warnings
	// Beside is a newer task that holds the key of the only one.
	Beside *pgqueue.TaskID
}

// fits reports whether an action accepts a task. Discard also accepts a DISCARDED task that halts its sequence.
func (s *Handler) fits(ctx context.Context, a action, t pgqueue.TaskSummary) (bool, error) {
	if a.Name != "discard" || t.Status != pgqueue.Discarded {
		return slices.Contains(a.From, t.Status), nil
	}
	place, err := s.client.ExplainSequence(ctx, t.ID)
	return place != nil && place.Halts, err
}

func (s *Handler) confirm(r *http.Request) (view, error) {
	o, err := s.order(r.URL.Query())
	if err != nil {
		return view{}, err
	}
	tasks, err := s.client.ListTasks(r.Context(), o.ids)
	if err != nil {
		return view{}, err
	}
	p, err := o.prepare(r.Context(), s.client, o.ids, nil)
	if err != nil {
		return view{}, err
	}
	d := confirmData{action: o.action, Warnings: p.warnings}
	for _, t := range tasks {
		fits, err := s.fits(r.Context(), o.action, t)
		if err != nil {
			return view{}, err
		}
		if fits {
			d.Fit = append(d.Fit, t)
		} else {
			d.Unfit = append(d.Unfit, t)
		}
	}
	if o.Name == "retry" && len(d.Fit) == 1 && d.Fit[0].ActiveKey != nil {
		keys, err := s.client.ExplainKey(r.Context(), d.Fit[0].Name, *d.Fit[0].ActiveKey, "")
		if err != nil {
			return view{}, err
		}
		if keys[0].Held {
			d.Beside = keys[0].TaskID
		}
	}
	return view{template: "confirm", title: o.For(len(d.Fit)) + "?", data: d}, nil
}

// operated is what came of an order for one task.
type operated struct {
	ID     pgqueue.TaskID
	Err    string
	Waits  waits.Reason
	Paused bool
	Beside *pgqueue.TaskID
}

func (s *Handler) operate(r *http.Request) (view, error) {
	if err := r.ParseForm(); err != nil {
		return view{}, failure{http.StatusBadRequest, "The form cannot be read: " + err.Error()}
	}
	o, err := s.order(r.PostForm)
	if err != nil {
		return view{}, err
	}
	var results []operated
	failed := 0
	err = s.apply(r.Context(), o, r.PostForm, 1, func(result operated) {
		results = append(results, result)
		if result.Err != "" {
			failed++
		}
	})
	if err != nil && len(results) == 0 {
		return view{}, err
	} else if err != nil {
		return view{template: "operated", title: fmt.Sprintf("%s stopped after %s: %s", o.Label, tasksText(len(results)), s.options.Explain(err)), data: results}, nil
	}
	if len(o.ids) == 1 && failed == 0 && !results[0].Paused {
		query := url.Values{"done": {o.Name}}
		if results[0].Beside != nil {
			query.Set("beside", results[0].Beside.String())
		}
		return view{location: "tasks/" + o.ids[0].String() + "?" + query.Encode()}, nil
	}
	return view{template: "operated", title: fmt.Sprintf("%s: %d done, %d rejected", o.Label, len(results)-failed, failed), data: results}, nil
}

func tasksText(n int) string {
	if n == 1 {
		return "1 task"
	}
	return number(n) + " tasks"
}

func either(statuses []pgqueue.TaskStatus) string {
	text := string(statuses[0])
	for i, status := range statuses[1:] {
		if i == len(statuses)-2 {
			text += " or " + string(status)
		} else {
			text += ", " + string(status)
		}
	}
	return text
}
