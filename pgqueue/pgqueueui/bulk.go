package pgqueueui

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/internal/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	maxJobs        = 50 // bulk actions kept in memory
	examples       = 5
	jobConcurrency = 4 // database calls at a time
	// jobPatience is how long a request waits for the phase that it has started, so that a small job needs no progress page.
	jobPatience = 300 * time.Millisecond
)

// job is a bulk action on all tasks that match a search. It finds the tasks, waits for the user to confirm, and then applies the action.
// Both phases run in the background and outlive their requests.
type job struct {
	began time.Time

	mu sync.Mutex
	jobState
	ids  []pgqueue.TaskID
	stop context.CancelFunc // set once it has started
}

// jobState is the progress of a job, as shown to the user.
type jobState struct {
	preview
	bulk.Totals

	ID string
	// Selection is the search in words, and Back its URL.
	Selection, Back string
	Examples        []pgqueue.TaskSummary
	// Counted, Started and Ended mark the phases: all tasks found, confirmed by the user, and finished without an error.
	Counted, Started, Ended bool
	// Waiting counts the changed tasks that cannot start yet, and Paused those in a paused queue.
	Waiting, Paused int
	Spread          time.Duration
	// Reasons counts the skipped and unchanged tasks by reason.
	Reasons map[string]int
	// Rejection is the first error of a task. Err says why the whole action stopped.
	Rejection, Err string
}

// Busy reports whether background work is in progress, so that the page must keep refreshing.
func (s jobState) Busy() bool { return s.Err == "" && (!s.Counted || s.Started && !s.Ended) }

// beginJob starts the search for the tasks of a bulk action. It changes no task.
func (s *Handler) beginJob(r *http.Request) (view, error) {
	query := r.URL.Query()
	what, err := actionNamed(query.Get("do"))
	if err != nil {
		return view{}, err
	}
	unconfirmed, err := what.unconfirmed()
	if err != nil {
		return view{}, err
	}
	filter, err := filterFrom(query)
	if err != nil {
		return view{}, err
	}
	if filter = unconfirmed.Narrow(filter); len(filter.Statuses) == 0 {
		return view{}, failure{http.StatusBadRequest, fmt.Sprintf("%s applies only to tasks that are %s.", what.Label, either(what.from))}
	}
	query.Del("do")
	j := &job{began: time.Now(), jobState: jobState{
		preview: preview{action: what}, ID: rand.Text(), Selection: describeFilter(query, filter), Back: "tasks?" + query.Encode(),
		Reasons: map[string]int{},
	}}
	s.keepJob(j)
	s.runPhase(func() { s.find(j, unconfirmed, filter) })
	return view{location: "sweeps/" + j.ID}, nil
}

// runPhase starts a phase of a job, and waits briefly for its end.
func (s *Handler) runPhase(phase func()) {
	ended := make(chan struct{})
	s.background.all.Go(func() {
		defer close(ended)
		phase()
	})
	select {
	case <-ended:
	case <-time.After(jobPatience):
	}
}

// keepJob stores a job. At maxJobs, it evicts the oldest.
func (s *Handler) keepJob(j *job) {
	s.jobsMu.Lock()
	defer s.jobsMu.Unlock()
	if len(s.jobs) >= maxJobs {
		oldest := j
		for _, kept := range s.jobs {
			if oldest == j || kept.began.Before(oldest.began) {
				oldest = kept
			}
		}
		delete(s.jobs, oldest.ID)
	}
	s.jobs[j.ID] = j
}

// jobOf returns the job that a request names, and a copy of its state.
func (s *Handler) jobOf(r *http.Request) (j *job, state jobState, err error) {
	s.jobsMu.Lock()
	j = s.jobs[r.PathValue("id")]
	s.jobsMu.Unlock()
	if j == nil {
		return nil, state, failure{http.StatusNotFound, "This bulk action has expired. Search again."}
	}
	j.locked(func() {
		state = j.jobState
		state.Reasons = maps.Clone(state.Reasons)
	})
	return j, state, nil
}

func (s *Handler) job(r *http.Request) (view, error) {
	_, state, err := s.jobOf(r)
	if err != nil {
		return view{}, err
	}
	title := state.For(state.Count)
	if state.Counted && state.Count == 0 {
		title = state.Label + " would have no effect"
	} else if !state.Started {
		title += "?"
	}
	return view{template: "bulk", title: title, data: state}, nil
}

// changeJob starts a job that the user has confirmed, or stops it.
func (s *Handler) changeJob(r *http.Request) (view, error) {
	j, state, err := s.jobOf(r)
	if err != nil {
		return view{}, err
	}
	back := view{location: "sweeps/" + state.ID}
	if r.PostForm.Get("do") == "stop" {
		j.locked(func() {
			if j.Started {
				j.stop()
			}
		})
		return back, nil
	}
	built, err := s.confirmed(r, state.action)
	if err != nil {
		return view{}, err
	}
	spread, err := spreadOf(r.PostForm)
	if err != nil {
		return view{}, err
	}
	ctx, stop := context.WithCancel(pgqueue.WithAudit(s.background.ctx, auditOf(r)))
	first := false
	j.locked(func() {
		if first = j.Counted && !j.Started; first {
			j.Started, j.Spread, j.stop = true, spread, stop
		}
	})
	if first {
		s.runPhase(func() {
			defer stop()
			s.apply(ctx, j, built)
		})
	} else {
		stop()
	}
	return back, nil
}

func (j *job) locked(f func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	f()
}

// find is the first phase: it finds the matching tasks and previews the action.
func (s *Handler) find(j *job, unconfirmed bulk.Action, filter pgqueue.TaskFilter) {
	if err := s.findAndPreview(s.background.ctx, j, unconfirmed, filter); err != nil {
		j.locked(func() { j.Err = s.options.Explain(err) })
	}
}

func (s *Handler) findAndPreview(ctx context.Context, j *job, unconfirmed bulk.Action, filter pgqueue.TaskFilter) error {
	ids, err := bulk.Find(ctx, s.client, filter, 0, func(page bulk.Page) { j.locked(func() { j.Count = page.Total }) })
	if err != nil {
		return err
	}
	some, err := s.client.ListTasks(ctx, ids[:min(examples, len(ids))])
	if err != nil {
		return err
	}
	plan, err := bulk.Prepare(ctx, s.client, unconfirmed, ids)
	if err != nil {
		return err
	}
	signal := filter.AwaitedSignal
	if signal == "*" {
		signal = ""
	}
	p, err := s.preview(ctx, j.action, plan, ids, signal)
	if err != nil {
		return err
	}
	j.locked(func() { j.preview, j.Examples, j.ids, j.Counted = p, some, ids, true })
	return nil
}

// apply is the second phase: it applies the action and records its progress.
func (s *Handler) apply(ctx context.Context, j *job, built bulk.Action) {
	plan, err := bulk.Prepare(ctx, s.client, built, j.ids)
	if err == nil {
		_, err = plan.Apply(ctx, bulk.Options{Selection: j.Selection, Concurrency: jobConcurrency, OnResult: func(result bulk.Result) error {
			j.locked(func() { j.record(result, s.options.Explain) })
			return nil
		}})
	}
	s.expire()
	j.locked(func() {
		switch j.ids = nil; {
		case err == nil:
			j.Ended = true
		case ctx.Err() != nil:
			j.Err = "Stopped before the end. To continue, search again."
		default:
			j.Err = "Stopped by an error: " + s.options.Explain(err)
		}
	})
}

func (s *jobState) record(result bulk.Result, explain func(error) string) {
	s.Add(result)
	switch result.Outcome {
	case bulk.Rejected:
		s.Rejection = cmp.Or(s.Rejection, explain(result.Err))
	case bulk.Changed:
		if result.WaitsFor != nil {
			s.Waiting++
		}
		if result.Paused {
			s.Paused++
		}
	default:
		s.Reasons[result.Reason]++
	}
}

// link is a button that leads to the preview of an action.
type link struct {
	Label, URL string
	Rare       bool
}

// bulkLinks returns the bulk actions that apply to a search's results.
func bulkLinks(search url.Values, filter pgqueue.TaskFilter) (all []link) {
	search = maps.Clone(search)
	for _, a := range actionsFor(filter.Statuses...) {
		search.Set("do", a.Name)
		if a.Name == "run" && len(filter.Statuses) == 0 {
			a.Label = "Run retrying now"
		}
		awaited := filter.AwaitedSignal != "" && (a.Name == "signal" || a.Name == "timeout")
		all = append(all, link{a.Label, "sweeps?" + search.Encode(), a.Rare && !awaited})
	}
	return all
}

// export downloads the tasks that match a search, in the format that pgqueue enqueue --ndjson reads. It has no time limit.
func (s *Handler) export(w http.ResponseWriter, r *http.Request) {
	filter, err := filterFrom(r.URL.Query())
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ids, err := bulk.Find(r.Context(), s.client, filter, 0, nil)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Content-Disposition", `attachment; filename="tasks.ndjson"`)
	if _, err := bulk.Export(r.Context(), s.client, ids, w, nil); err != nil {
		s.options.Logger.Warn("an export failed", "error", err)
		panic(http.ErrAbortHandler) // breaks the connection, so that a partial file does not look complete
	}
}
