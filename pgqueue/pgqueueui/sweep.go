package pgqueueui

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/internal/states"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	mostSweeps    = 50 // bulk actions kept in memory
	examples      = 5
	pageOfSweep   = 10_000
	callsOfSweeps = 4 // concurrent database calls per bulk action
)

// sweep is a bulk action on all tasks that match a search. It finds the tasks, waits for the user to confirm, and then applies the action.
// Both phases run in the background, so no HTTP request waits for them.
type sweep struct {
	action

	filter pgqueue.TaskFilter
	began  time.Time

	mu sync.Mutex
	sweepState
	ids []pgqueue.TaskID
}

// sweepState is the progress of a bulk action, as shown to the user.
type sweepState struct {
	// Back is the URL of the search that selected the tasks.
	Back     string
	Found    int
	Examples []pgqueue.TaskSummary
	Warnings warnings
	// Counted, Started and Ended mark the phases: all tasks found, confirmed by the user, and finished without an error.
	Counted, Started, Ended bool
	Changed, Refused        int
	// Waiting counts the changed tasks that cannot start yet.
	Waiting int
	// Paused counts those in a paused queue.
	Paused int
	Spread time.Duration
	// Refusal is the first rejection of a task. Err is the error that stopped the whole action.
	Refusal, Err string
}

// sweepData is the data of a bulk action's page.
type sweepData struct {
	action
	sweepState

	ID string
}

// Waits reports whether background work is in progress, so that the page must keep refreshing.
func (d sweepData) Waits() bool { return d.Err == "" && (!d.Counted || d.Started && !d.Ended) }

// Tried returns the number of tasks processed so far.
func (d sweepData) Tried() int { return d.Changed + d.Refused }

// beginSweep starts the search for the tasks of a bulk action. It changes no task.
func (s *Handler) beginSweep(r *http.Request) (view, error) {
	if err := s.writable("tasks"); err != nil {
		return view{}, err
	}
	query := r.URL.Query()
	what, err := actionOf(query)
	if err != nil {
		return view{}, err
	}
	if what.Spreads() && !query.Has("status") {
		query.Set("status", string(states.Retrying)) // scheduled tasks run early only on request
	}
	filter, err := filterFrom(query)
	if err != nil {
		return view{}, err
	}
	if filter.Statuses == nil {
		filter.Statuses = what.From
	}
	filter.Statuses = slices.DeleteFunc(slices.Clone(filter.Statuses), func(status pgqueue.TaskStatus) bool { return !states.Within(status, what.From...) })
	if len(filter.Statuses) == 0 {
		return view{}, failure{http.StatusBadRequest, fmt.Sprintf("%s applies only to tasks that are %s.", what.Label, either(what.From))}
	}
	query.Del("do")
	one := &sweep{action: what, filter: filter, began: time.Now(), sweepState: sweepState{Back: "tasks?" + query.Encode()}}
	id := s.keepSweep(one)
	s.background.all.Go(func() { one.count(s.background.ctx, s) })
	return view{location: "sweeps/" + id}, nil
}

// keepSweep stores a bulk action under a random ID. At mostSweeps, it evicts the oldest.
func (s *Handler) keepSweep(one *sweep) string {
	s.sweepsMu.Lock()
	defer s.sweepsMu.Unlock()
	if len(s.sweeps) >= mostSweeps {
		oldest := ""
		for id, kept := range s.sweeps {
			if oldest == "" || kept.began.Before(s.sweeps[oldest].began) {
				oldest = id
			}
		}
		delete(s.sweeps, oldest)
	}
	id := rand.Text()
	s.sweeps[id] = one
	return id
}

func (s *Handler) sweepOf(r *http.Request) (*sweep, error) {
	if err := s.writable("tasks"); err != nil {
		return nil, err
	}
	s.sweepsMu.Lock()
	defer s.sweepsMu.Unlock()
	if one := s.sweeps[r.PathValue("id")]; one != nil {
		return one, nil
	}
	return nil, failure{http.StatusNotFound, "This bulk action has expired. Search again."}
}

func (s *Handler) sweep(r *http.Request) (view, error) {
	one, err := s.sweepOf(r)
	if err != nil {
		return view{}, err
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	title := one.For(one.Found)
	if !one.Started {
		title += "?"
	}
	return view{template: "sweep", title: title, data: sweepData{one.action, one.sweepState, r.PathValue("id")}}, nil
}

// startSweep runs the action after the user confirms.
func (s *Handler) startSweep(r *http.Request) (view, error) {
	one, err := s.sweepOf(r)
	if err != nil {
		return view{}, err
	}
	if err := r.ParseForm(); err != nil {
		return view{}, failure{http.StatusBadRequest, "The form cannot be read: " + err.Error()}
	}
	form := r.PostForm
	spread, err := spreadOf(form)
	if err != nil {
		return view{}, err
	}
	one.mu.Lock()
	defer one.mu.Unlock()
	if one.Counted && !one.Started {
		one.Started, one.Spread = true, spread
		s.background.all.Go(func() { one.run(s.background.ctx, s, form) })
	}
	return view{location: "sweeps/" + r.PathValue("id")}, nil
}

// change updates the state under the lock.
func (o *sweep) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

// count finds the matching tasks, and loads the examples and warnings for the confirmation page.
func (o *sweep) count(ctx context.Context, s *Handler) {
	some, err := o.find(ctx, s.client)
	var p prepared
	if err == nil {
		p, err = o.prepare(ctx, s.client, o.ids, nil)
	}
	o.change(func() {
		o.Examples, o.Warnings, o.Counted = some, p.warnings, err == nil
		if err != nil {
			o.Err = s.options.Explain(err)
		}
	})
}

func (o *sweep) find(ctx context.Context, client *pgqueue.Client) ([]pgqueue.TaskSummary, error) {
	var before *pgqueue.TaskID
	for {
		page, err := client.FindTasks(ctx, o.filter, pageOfSweep, before)
		if err != nil {
			return nil, err
		}
		o.change(func() {
			o.ids = append(o.ids, page.TaskIDs...)
			o.Found = len(o.ids)
		})
		if before = page.NextID; before == nil {
			return client.ListTasks(ctx, o.ids[:min(examples, len(o.ids))])
		}
	}
}

// run applies the action and records its progress.
func (o *sweep) run(ctx context.Context, s *Handler, form url.Values) {
	err := s.apply(ctx, order{o.action, o.ids}, form, callsOfSweeps, func(result operated) { o.change(func() { o.add(result) }) })
	o.change(func() {
		if o.Ended = err == nil; err != nil {
			o.Err = fmt.Sprintf("Stopped after changing %s: %s", tasksText(o.Changed), s.options.Explain(err))
		}
	})
}

func (s *sweepState) add(result operated) {
	if result.Err != "" {
		s.Refused++
		s.Refusal = cmp.Or(s.Refusal, result.Err)
		return
	}
	s.Changed++
	if result.Waits.Kind != waits.None {
		s.Waiting++
	}
	if result.Paused {
		s.Paused++
	}
}

func concurrently(ctx context.Context, round []pgqueue.TaskID, concurrency int, do func(pgqueue.TaskID)) {
	ids := make(chan pgqueue.TaskID)
	var calls sync.WaitGroup
	for range concurrency {
		calls.Go(func() {
			for id := range ids {
				do(id)
			}
		})
	}
	for _, id := range round {
		if ctx.Err() != nil {
			break
		}
		ids <- id
	}
	close(ids)
	calls.Wait()
}

// links returns the URLs of the bulk actions that apply to a search's results.
func links(query url.Values, statuses []pgqueue.TaskStatus) (all []link) {
	query = maps.Clone(query)
	for _, name := range []string{"before", "found", "shown", "looks", "id"} {
		query.Del(name)
	}
	for _, a := range actionsFor(statuses...) {
		query.Set("do", a.Name)
		if a.Spreads() && len(statuses) == 0 {
			a.Label = "Run retrying now"
		}
		all = append(all, link{a.Label, "sweeps?" + query.Encode()})
	}
	return all
}

type link struct{ Label, URL string }
