package pgqueueui

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	maxBulkActions  = 50 // how many bulk actions are kept in memory
	maxExamples     = 5
	bulkConcurrency = 4 // how many database calls one bulk action makes concurrently
	// bulkPhaseWait is how long an HTTP request that starts a background phase of a bulkAction waits for that phase to end. With few tasks,
	// the phase ends in that time, so the user sees the result without a progress page.
	bulkPhaseWait = 300 * time.Millisecond
)

// bulkAction is an action on all tasks that match a search. Its first phase finds the tasks. Once the user has confirmed, its second phase
// applies the action. Both run in the background, and outlive the HTTP requests that start them.
type bulkAction struct {
	start  time.Time
	filter pgqueue.TaskFilter

	mu sync.Mutex
	bulkProgress
	ids    []pgqueue.TaskID
	hashes bulk.Seen
	input  [sha256.Size]byte  // the hash of the form that started it
	stop   context.CancelFunc // cancels the phase that applies the action; nil until that phase has started
}

// bulkProgress is the progress of a bulk action, as shown to the user.
type bulkProgress struct {
	preview
	bulk.Totals

	ID string
	// Selection describes the search in words. Back is the URL of the search's results page.
	Selection, Back string
	Examples        []pgqueue.TaskSummary
	// Omissions and Unfit are the matches that the action leaves out. Unfit counts by reason those that only the preview has found.
	Omissions []omission
	Unfit     map[string]int
	// Counted is set once all matching tasks have been found, Started once the user has confirmed the action, and Ended once the action has
	// finished without an error.
	Counted, Started, Ended bool
	// Of the tasks that the action has changed, Waiting counts those that are still blocked, and Paused counts those in a paused queue.
	Waiting, Paused int
	// CopiedBefore counts those that had a copy already, and Doubled those that were retried beside the holder of their active key.
	CopiedBefore, Doubled int
	// Stopping counts those whose workers were asked to stop them.
	Stopping int
	Spread   time.Duration
	// Reasons counts the skipped and unchanged tasks by reason.
	Reasons map[string]int
	// Rejection is the error of the first task for which the action was rejected. Err says why the whole action stopped.
	Rejection, Err string
	// audited is Selection for the audit log, without the text of payloads.
	audited string
	// leftDuplicates is set if the action has skipped duplicates that are safe to discard.
	leftDuplicates bool
}

// Busy reports whether background work is in progress, so that the page must keep refreshing.
func (s bulkProgress) Busy() bool { return s.Err == "" && (!s.Counted || s.Started && !s.Ended) }

// prepareBulk creates a bulk action, starts the search for its tasks in the background, and redirects to the action's page. It changes no
// task.
func (s *Handler) prepareBulk(r *http.Request) (view, error) {
	query := r.URL.Query()
	what, err := actionNamed(query.Get("do"))
	if err != nil {
		return view{}, err
	}
	if what.Name == "cancel" && query.Get("workflow") != "" {
		// Cancelling only the running tasks of a workflow would start those that wait for them.
		what.from = slices.Concat(ready, running)
		what.defaults, what.Description = what.from, "READY tasks are discarded, and RUNNING ones are asked to stop."
	}
	unconfirmed, err := what.unconfirmed(false)
	if err != nil {
		return view{}, err
	}
	searched, err := s.allowedFilter(query)
	if err != nil {
		return view{}, err
	}
	if searched.DiscardReason != "" && slices.Contains(what.from, pgqueue.Discarded) && len(searched.Statuses) == 0 {
		searched.Statuses = []pgqueue.TaskStatus{pgqueue.Discarded} // "Discarded because" selects that state
	}
	filter := unconfirmed.Narrow(searched)
	if len(filter.Statuses) == 0 {
		return view{}, userError{http.StatusBadRequest, fmt.Sprintf("%s applies only to tasks that are %s.", what.Label, joinWithOr(what.from))}
	}
	if what.Name == "timeout" {
		filter.AwaitedSignal = cmp.Or(filter.AwaitedSignal, "*") // also if the search has states
	}
	b := &bulkAction{start: time.Now(), filter: filter, bulkProgress: bulkProgress{
		preview: preview{action: what, Why: query.Get("reason")}, ID: rand.Text(), Selection: describeFilter(query, filter),
		Back: "tasks?" + listQuery(query), Omissions: omissions(what, searchOf(query), searched, filter),
		Reasons: map[string]int{}, audited: describeFilter(query, filter, "payload", "payload_contains"),
	}}
	if what.Name == discardDuplicates.Name {
		b.Selection += ", only duplicates"
		b.audited += ", only duplicates"
	}
	s.storeBulk(b)
	s.runPhase(func() { s.find(b) })
	return view{location: "sweeps/" + b.ID}, nil
}

// runPhase starts a phase of a bulk action in the background, and waits up to bulkPhaseWait for it to end.
func (s *Handler) runPhase(phase func()) {
	ended := make(chan struct{})
	s.background.all.Go(func() {
		defer close(ended)
		phase()
	})
	select {
	case <-ended:
	case <-time.After(bulkPhaseWait):
	}
}

// storeBulk adds b to s.bulkActions. If that map already has maxBulkActions entries, it first evicts the oldest.
func (s *Handler) storeBulk(b *bulkAction) {
	s.bulkMu.Lock()
	defer s.bulkMu.Unlock()
	if len(s.bulkActions) >= maxBulkActions {
		oldest := b
		for _, stored := range s.bulkActions {
			if oldest == b || stored.start.Before(oldest.start) {
				oldest = stored
			}
		}
		delete(s.bulkActions, oldest.ID)
	}
	s.bulkActions[b.ID] = b
}

// lookUpBulk returns the bulk action that a request names, and a copy of its state.
func (s *Handler) lookUpBulk(r *http.Request) (b *bulkAction, state bulkProgress, err error) {
	s.bulkMu.Lock()
	b = s.bulkActions[r.PathValue("id")]
	s.bulkMu.Unlock()
	if b == nil {
		return nil, state, userError{http.StatusNotFound, "This bulk action has expired. Search again."}
	}
	b.locked(func() {
		state = b.bulkProgress
		state.Reasons = maps.Clone(state.Reasons)
	})
	return b, state, nil
}

func (s *Handler) showBulk(r *http.Request) (view, error) {
	_, state, err := s.lookUpBulk(r)
	if err != nil {
		return view{}, err
	}
	_, search, _ := strings.Cut(state.Back, "?")
	if !state.Started {
		state.offerDuplicates("sweeps", search)
	} else if state.Ended && state.leftDuplicates {
		state.OnlyDuplicates = duplicatesURL("sweeps", search, state.Why)
	}
	title := state.For(state.Count)
	if state.Counted && state.Count == 0 {
		title = state.Label + " would have no effect"
	} else if !state.Started {
		title = state.Question()
	} else if state.Skipping != nil {
		title = state.For(state.Skipping.Count)
	}
	return view{template: "bulk", title: title, data: state}, nil
}

// startOrStopBulk starts a bulk action that the user has confirmed, or stops it.
func (s *Handler) startOrStopBulk(r *http.Request) (view, error) {
	b, state, err := s.lookUpBulk(r)
	if err != nil {
		return view{}, err
	}
	back := view{location: "sweeps/" + state.ID}
	if r.PostForm.Get("do") == "stop" {
		b.locked(func() {
			if b.Started {
				b.stop()
			}
		})
		return back, nil
	}
	built, err := s.buildFromForm(r, state.action)
	if err != nil {
		return s.askAgain(r, err, s.showBulk)
	}
	spread, err := spreadOf(r.PostForm)
	if err != nil {
		return view{}, err
	}
	var ids []pgqueue.TaskID
	b.locked(func() {
		if !b.Started {
			ids = b.ids
		}
	})
	if v, err := s.reviewBulk(r, b, state, built, ids); err != nil {
		return s.askAgain(r, err, s.showBulk)
	} else if v.template != "" {
		return v, nil
	}
	if question, err := s.questionDestination(r, back.location, state.action, built, ids); err != nil || question.template != "" {
		return question, err
	}
	ctx, stop := context.WithCancel(pgqueue.WithAudit(s.background.ctx, auditOf(r)))
	input := sha256.Sum256([]byte(r.PostForm.Encode()))
	var first, differs bool
	b.locked(func() {
		if first = b.Counted && !b.Started; first {
			b.Started, b.Spread, b.stop, b.input, b.Why = true, spread, stop, input, auditOf(r).Reason
			if !built.SkipDuplicates || b.Name == "edit" && !checked(r.PostForm, "resume") {
				b.Skipping = nil
			}
		}
		differs = b.Started && b.input != input
	})
	if first {
		s.runPhase(func() {
			defer stop()
			s.apply(ctx, b, built)
		})
	} else {
		stop()
	}
	if differs {
		return view{}, userError{http.StatusConflict, "This action has already started with other input. Search again to apply the new one."}
	}
	return back, nil
}

// reviewBulk returns the form again if review demands that, and otherwise an empty view. Only a form that lists all its tasks has their
// hashes. In a larger selection some payload might always have changed, so such tasks are rejected one by one instead.
func (s *Handler) reviewBulk(r *http.Request, b *bulkAction, state bulkProgress, built bulk.Action, ids []pgqueue.TaskID) (view, error) {
	seen, err := s.seenIn(r.PostForm)
	if err != nil {
		return view{}, err
	}
	again, err := s.review(r, built, ids, seen)
	if again == nil {
		return view{}, err
	}
	if again.Stale {
		if err := s.previewBulk(r.Context(), b, state.action, ids, state.Step); err != nil {
			return view{}, err
		}
	}
	v, _, err := again.showIn(r, s.showBulk)
	return v, err
}

func (b *bulkAction) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// apply is the second phase of a bulk action. It applies the confirmed action (built) to the tasks in b.ids, records the progress and any
// error in b, and then expires the cached counts.
func (s *Handler) apply(ctx context.Context, b *bulkAction, built bulk.Action) {
	plan, err := bulk.Prepare(ctx, s.client, built, b.ids)
	if err == nil {
		record := func(result bulk.Result) error {
			b.locked(func() { b.record(result, s.explainInForm) })
			return nil
		}
		_, err = plan.Apply(ctx, bulk.Options{
			Selection: b.audited, Filter: &b.filter, Concurrency: bulkConcurrency, Seen: b.hashes, OnResult: record,
		})
	}
	s.expire()
	b.locked(func() {
		switch b.ids, b.hashes = nil, nil; {
		case err == nil:
			b.Ended, b.leftDuplicates = true, skippedDuplicates(plan)
		case ctx.Err() != nil:
			b.Err = "Stopped before the end. To continue, search again."
		default:
			b.Err = "Stopped by an error: " + s.options.Explain(err)
		}
	})
}

func (s *bulkProgress) record(result bulk.Result, explain func(error) string) {
	s.Add(result)
	switch result.Outcome {
	case bulk.Rejected:
		s.Rejection = cmp.Or(s.Rejection, explain(result.Err))
	case bulk.Changed:
		if result.WaitsFor != nil {
			s.Waiting++
		}
		if result.EarlierCopyID != nil {
			s.CopiedBefore++
		}
		if result.KeyHolderID != nil {
			s.Doubled++
		}
		if result.Paused {
			s.Paused++
		}
		if s.Name == "cancel" && result.Status == pgqueue.Running {
			s.Stopping++
		}
	default:
		s.Reasons[result.Reason]++
	}
}

// link is a button that leads to the preview of an action.
type link struct {
	Label, URL string
	Rare       bool
	// taskAction is the action's name if the button is for a single task, and otherwise empty.
	taskAction string
}

// bulkLinks returns a button for each bulk action that applies to a search's results.
func bulkLinks(search url.Values, filter pgqueue.TaskFilter) (all []link) {
	search = maps.Clone(search)
	for _, a := range actionsFor(filter.Statuses...) {
		search.Set("do", a.Name)
		if a.Name == "run" && len(filter.Statuses) == 0 {
			a.Label = "Run retrying now"
		} else if a.Name == "cancel" && search.Get("workflow") == "" {
			a.Label = "Cancel running"
		}
		awaited := filter.AwaitedSignal != "" && (a.Name == "signal" || a.Name == "timeout")
		all = append(all, link{Label: a.Label, URL: "sweeps?" + search.Encode(), Rare: a.Rare && !awaited})
	}
	return all
}

// export sends the tasks that match a search as a file, in the format that "pgqueue enqueue --ndjson" reads. An export is not limited by
// requestTimeout.
func (s *Handler) export(w http.ResponseWriter, r *http.Request) {
	if s.options.HidePayloads {
		s.fail(w, r, errHidden)
		return
	}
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
	if _, err := bulk.Export(r.Context(), s.client, ids, false, w, nil); err != nil {
		s.options.Logger.Warn("an export failed", "error", err)
		panic(http.ErrAbortHandler) // breaks the connection, so that a partial file does not look complete
	}
}
