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
	mostSweeps    = 50 // that are kept
	examples      = 5
	pageOfSweep   = 10_000
	callsOfSweeps = 4 // at once
)

// sweep does an action to all tasks that match a search: it looks for them, waits for the reader's word, and goes through them. Nobody's browser has to wait.
type sweep struct {
	action

	filter pgqueue.TaskFilter
	began  time.Time

	mu sync.Mutex
	sweepState
	ids []pgqueue.TaskID
}

// sweepState is what the reader sees.
type sweepState struct {
	// Back leads to the tasks that it is about.
	Back     string
	Found    int
	Examples []pgqueue.TaskSummary
	Warnings warnings
	// Counted, Started and Ended are the steps that it has gone.
	Counted, Started, Ended bool
	Changed, Refused        int
	// Waiting counts the changed tasks that cannot start yet.
	Waiting int
	// Paused counts those in a paused queue.
	Paused int
	Spread time.Duration
	// Refusal is the first, Err what broke it off.
	Refusal, Err string
}

// sweepData is a sweep as a page.
type sweepData struct {
	action
	sweepState

	ID string
}

// Waits tells whether there is more to come by itself.
func (d sweepData) Waits() bool { return d.Err == "" && (!d.Counted || d.Started && !d.Ended) }

// Tried is how many of the tasks it has gone through.
func (d sweepData) Tried() int { return d.Changed + d.Refused }

// beginSweep looks for tasks to do something to. It changes nothing yet.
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

// keepSweep gives a sweep an id, and forgets the oldest where there are many.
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

// startSweep has the reader's word.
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

// change writes down how far it is.
func (o *sweep) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

// count finds the tasks, and some of them as examples.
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

// links lead from a search to what can be done to all that it finds.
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
