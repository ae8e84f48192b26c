package pgqueueui

// This file performs an action on tasks that were selected by ID, and reports its results.

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// actionResult is the result of an action for one task.
type actionResult struct {
	bulk.Result

	Error string
	Waits waits.Reason
}

// Changed reports whether the action had an effect on the task.
func (o actionResult) Changed() bool { return o.Outcome == bulk.Changed }

// operatedData is the data of the page that shows the results of an action on tasks that were selected by ID.
type operatedData struct {
	Results []actionResult
	// Back is the URL of the list. OnlyDuplicates, if set, leads to discarding the duplicates that the action has skipped.
	Back, OnlyDuplicates string
}

func (s *Handler) operate(r *http.Request) (view, error) {
	c, err := selected(r.PostForm)
	if err != nil {
		return view{}, err
	}
	built, err := s.buildFromForm(r, c.what)
	if err != nil {
		return s.askAgain(r, err, s.confirm)
	}
	seen, err := s.seenIn(r.PostForm)
	if err != nil {
		return view{}, err
	}
	if again, err := s.review(r, built, c.ids, seen); err != nil {
		return s.askAgain(r, err, s.confirm)
	} else if again != nil {
		v, _, err := again.showIn(r, s.confirm)
		return v, err
	}
	if question, err := s.questionDestination(r, "operate", c.what, built, c.ids); err != nil || question.template != "" {
		return question, err
	}
	v, err := s.perform(r, c, built, seen)
	if err != nil {
		return s.askAgain(r, err, s.confirm)
	}
	return v, nil
}

// perform applies a confirmed action. It returns an error only if it has changed nothing.
func (s *Handler) perform(r *http.Request, c chosen, built bulk.Action, seen bulk.Seen) (view, error) {
	moved, filter, err := c.recheck(r.Context(), s.client)
	if err != nil {
		return view{}, err
	}
	plan, err := bulk.Prepare(r.Context(), s.client, built, c.ids)
	if err != nil {
		return view{}, err
	}
	d := operatedData{Back: listURL(r.PostForm)}
	skipped := url.Values{searchField: r.PostForm[searchField]}
	wrongInput := 0
	record := func(result bulk.Result) error {
		row := actionResult{Result: result, Waits: waits.Parse(result.WaitsFor)}
		if result.Outcome == bulk.Rejected {
			row.Error = s.explainInForm(result.Err)
		}
		if isWrongInput(result.Err) {
			wrongInput++
		}
		if plan.SkipReason(result.ID) != "" {
			skipped.Add("id", result.ID.String())
		}
		d.Results = append(d.Results, row)
		return nil
	}
	totals, err := plan.Apply(r.Context(), bulk.Options{InputOrder: true, Seen: seen, Filter: filter, OnResult: record})
	if err != nil && len(d.Results) == 0 {
		return view{}, err
	} else if wrongInput > 0 && wrongInput == len(d.Results) {
		return view{}, d.Results[0].Err
	}
	for _, m := range moved {
		result := bulk.Result{ID: m.Task.ID, Outcome: bulk.Skipped, Reason: m.Reason}
		totals.Add(result)
		d.Results = append(d.Results, actionResult{Result: result})
	}
	if skippedDuplicates(plan) && skipped.Has("id") {
		d.OnlyDuplicates = duplicatesURL("operate", skipped.Encode(), auditOf(r).Reason)
	}
	title := fmt.Sprintf("%s: %d done%s", c.what.Label, totals.Changed, unchangedText(totals))
	if err != nil {
		title = fmt.Sprintf("%s stopped after %s: %s", c.what.Label, tasksText(totals.Tried()), s.options.Explain(err))
	} else if len(d.Results) == 1 {
		if location := d.Results[0].taskPage(c.what); location != "" {
			return view{location: location}, nil
		}
	}
	return view{template: "operated", title: title, data: d}, nil
}

// cancelledWhileWaiting is the value of the query parameter "done" after Cancel has ended a task that was not running.
const cancelledWhileWaiting = "cancelled"

// doneText returns the message for a value of the query parameter "done", or "" if there is none.
func doneText(done string) string {
	if done == cancelledWhileWaiting {
		return "The task was cancelled. It was not running, so it has ended at once."
	} else if what, err := actionNamed(done); err == nil {
		return what.Done
	}
	return ""
}

// taskPage returns the URL to redirect to after an action on a single task. That is the task's page, or the copy's page if the action
// copied the task. A query parameter makes the page report the result in a short message. taskPage returns "" if the result needs a longer
// explanation.
func (o actionResult) taskPage(what action) string {
	if what.Name == "run" && o.Outcome == bulk.Unchanged {
		return "tasks/" + o.ID.String() + "?" + unchanged + "=waiting"
	}
	if !o.Changed() || o.Paused || len(o.Awaited) > 0 {
		return ""
	}
	query := url.Values{"done": {what.Name}}
	if what.Name == "cancel" && o.Status == pgqueue.Discarded { // it had no worker to ask
		query.Set("done", cancelledWhileWaiting)
	}
	if o.EarlierCopyID != nil {
		query.Set("earlier", o.EarlierCopyID.String())
	}
	if o.KeyHolderID != nil {
		query.Set("beside", o.KeyHolderID.String())
	}
	return "tasks/" + cmp.Or(o.CopyID, &o.ID).String() + "?" + query.Encode()
}

// unchangedText formats the counts of the tasks that an action did not change, such as ", 2 skipped". Callers append it to the count of
// changed tasks.
func unchangedText(t bulk.Totals) (text string) {
	for _, count := range []struct {
		n    int
		name string
	}{{t.Unchanged, "without effect"}, {t.Skipped, "skipped"}, {t.Rejected, "rejected"}} {
		if count.n > 0 {
			text += ", " + number(count.n) + " " + count.name
		}
	}
	return text
}
