package pgqueueui

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// target is a queue, task type or fairness key that can be paused.
type target struct {
	// Kind is "queue", "type" or "fairness". Forms and URLs use Kind as the parameter name and Name as its value, as in queue=mail.
	Kind, Name string
}

var targetNouns = map[string]string{"queue": "queue", "type": "task type", "fairness": "fairness key"}

func (t target) String() string { return targetNouns[t.Kind] + " " + t.Name }

// URL returns the address of the confirmation page for pausing or resuming the target. The argument do is "pause" or "resume".
func (t target) URL(do string) string {
	return "pause?" + url.Values{"do": {do}, t.Kind: {t.Name}}.Encode()
}

// page returns the address of the page that shows the target. For a fairness key, it repeats the search in the form's field "key".
func (t target) page(form url.Values) string {
	if t.Kind == "fairness" {
		return "fairness?" + url.Values{"key": form["key"]}.Encode()
	}
	return "?" + url.Values{t.Kind: {t.Name}}.Encode()
}

func (t target) filter() (f pgqueue.TaskFilter) {
	switch t.Kind {
	case "queue":
		f.Queue = t.Name
	case "type":
		f.TaskName = t.Name
	default:
		f.FairnessKey = t.Name
	}
	return f
}

// pauses lists the queues, task types and fairness keys that are currently paused. The list is read for each request and never cached,
// because it determines whether a page shows a Pause or a Resume button.
type pauses []target

func (s *Handler) pauses(ctx context.Context) (all pauses, err error) {
	found, err := s.client.Pauses(ctx)
	for _, p := range found {
		switch {
		case p.Queue != "":
			all = append(all, target{"queue", p.Queue})
		case p.TaskName != "":
			all = append(all, target{"type", p.TaskName})
		default:
			all = append(all, target{"fairness", p.FairnessKey})
		}
	}
	return all, err
}

// Has reports whether a target is paused.
func (p pauses) Has(kind, name string) bool { return slices.Contains(p, target{kind, name}) }

// pauseRequest returns the queue, task type or fairness key that a form names, and whether to pause or resume it.
func pauseRequest(form url.Values) (t target, pause bool, err error) {
	do := form.Get("do")
	if do != "pause" && do != "resume" {
		return t, false, unknownAction(do)
	}
	for _, kind := range []string{"queue", "type", "fairness"} {
		if name := form.Get(kind); name != "" {
			return target{kind, name}, do == "pause", nil
		}
	}
	return t, false, userError{http.StatusBadRequest, "The form does not name a queue, task type or fairness key to " + do + "."}
}

// promptData is the data of a page that confirms an action on something other than tasks.
type promptData struct {
	Description, Warning string
	// Path is the URL that the confirmation form posts to, and Fields are the values that it posts. Path is empty if the action would have
	// no effect.
	Path         string
	Fields       map[string]string
	Button, Back string
	// Reason is what the user entered, if the form is shown again.
	Reason string
	// Tasks are examples of the affected tasks.
	Tasks []pgqueue.TaskSummary
}

func (s *Handler) confirmPause(r *http.Request) (view, error) {
	t, pause, err := pauseRequest(r.Form)
	if err != nil {
		return view{}, err
	}
	paused, err := s.pauses(r.Context())
	if err != nil {
		return view{}, err
	}
	q := promptData{Back: "./" + t.page(r.Form), Button: "Resume " + t.String(), Description: "Its tasks can start again."}
	state := "not paused"
	if pause {
		state, q.Button = "already paused", "Pause "+t.String()
		q.Description = "None of its tasks starts until it is resumed. Running tasks continue, and new ones can still be enqueued."
	}
	if slices.Contains(paused, t) == pause {
		q.Description = "This would have no effect."
		return view{template: "ask", title: "The " + t.String() + " is " + state, data: q}, nil
	}
	q.Path, q.Fields, q.Reason = "pause", map[string]string{"do": r.Form.Get("do"), t.Kind: t.Name}, r.PostForm.Get("reason")
	if search := r.Form.Get("key"); search != "" {
		q.Fields["key"] = search
	}
	filter := t.filter()
	filter.Statuses, filter.TimeLimit = ready, bulk.PageTime
	page, err := s.client.FindTasks(r.Context(), filter, maxExamples, nil)
	if err != nil {
		return s.withProblem(view{template: "ask", title: q.Button + "?", data: q}, err)
	}
	if q.Tasks, err = s.client.ListTasks(r.Context(), page.TaskIDs); err != nil {
		return view{}, err
	}
	if len(q.Tasks) == 0 && page.NextID == nil {
		q.Warning = "No waiting task has this " + targetNouns[t.Kind] + ", so this has no effect until one does."
	}
	if _, tenant, _ := strings.Cut(t.Name, ":"); t.Kind == "fairness" && tenant == "*" {
		q.Fields["exact"], q.Tasks = "true", nil // the search has read the key as a class
		q.Warning = "This applies only to the key that is literally " + t.Name + ", not to all keys of that class."
	}
	return view{template: "ask", title: q.Button + "?", data: q}, nil
}

// changePause pauses or resumes a queue, task type or fairness key, and then redirects to the page that shows it.
func (s *Handler) changePause(r *http.Request) (view, error) {
	t, pause, err := pauseRequest(r.PostForm)
	if err != nil {
		return view{}, err
	}
	changed, err := s.setPaused(r.Context(), t, pause, checked(r.PostForm, "exact"))
	switch {
	case err != nil:
		return s.showAgain(r, s.confirmPause, err)
	case !changed:
		return view{location: t.page(r.Form) + "&" + unchanged}, nil
	}
	return view{location: t.page(r.Form)}, nil
}

func (s *Handler) setPaused(ctx context.Context, t target, pause, exact bool) (changed bool, err error) {
	if t.Kind != "queue" {
		filter := t.filter()
		tasks := pgqueue.PauseTarget{TaskName: filter.TaskName, FairnessKey: filter.FairnessKey, Exact: exact}
		if pause {
			return s.client.PauseTasks(ctx, tasks)
		}
		return s.client.ResumeTasks(ctx, tasks)
	}
	paused, err := s.pauses(ctx)
	switch {
	case err != nil || slices.Contains(paused, t) == pause:
		return false, err
	case pause:
		return true, s.client.PauseQueue(ctx, t.Name)
	}
	return true, s.client.ResumeQueue(ctx, t.Name)
}
