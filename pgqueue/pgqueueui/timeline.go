package pgqueueui

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/envelope"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// event is an entry in a task's timeline.
type event struct {
	At    time.Time
	Title string
	// Status is the task's status after the event. It determines the event's color.
	Status pgqueue.TaskStatus
	// Took is the duration of an attempt that has ended.
	Took   *time.Duration
	Worker string
	Note   string
	Error  string
	// ErrorType is the class of the error, if the worker reported one.
	ErrorType string
	Trace     string
	// Log is the end of what the handler logged in the failed attempt that has this leaseNumber.
	Log         string
	leaseNumber int
	// Value is a step's result or a signal's value, truncated if it is long.
	Value string
	// Step is the name of the stored step or signal that the event shows. Delete is the name of the UI action that deletes it, if any.
	Step, Delete string
}

// Ahead reports whether the event is in the future.
func (e event) Ahead() bool { return time.Until(e.At) > 0 }

// timeline lists the events of task t in chronological order. The attempts parameter holds only unsuccessful attempts, so the event for a
// running or successful attempt is built from t.
func timeline(t *pgqueue.TaskInfo, attempts []pgqueue.Attempt, steps []pgqueue.StepInfo, expiry pgqueue.Expiry) []event {
	events := []event{{At: t.CreatedAt, Title: "Created"}}
	for _, a := range attempts {
		e := event{At: a.FinishedAt, Status: pgqueue.TaskStatus(a.Outcome), Worker: text(a.Worker), Error: text(a.Error), ErrorType: text(a.ErrorType), Trace: text(a.ErrorTrace)}
		e.leaseNumber = a.LeaseNumber
		switch e.Status {
		case pgqueue.Lost:
			e.Title = fmt.Sprintf("Attempt %d lost", a.Attempt)
			e.Note = "The worker missed its heartbeats and its lease expired."
		case pgqueue.Discarded:
			e.Title = fmt.Sprintf("Attempt %d discarded", a.Attempt)
		default:
			e.Title = fmt.Sprintf("Attempt %d failed", a.Attempt)
		}
		if a.StartedAt != nil {
			e.At, e.Took = *a.StartedAt, took(*a.StartedAt, a.FinishedAt)
		}
		if len(steps) > 0 {
			e.At = a.FinishedAt // sort the attempt after the steps that it saved
		}
		events = append(events, e)
	}
	if t.CancelRequestedAt != nil && t.Status == pgqueue.Running {
		events = append(events, event{At: *t.CancelRequestedAt, Title: "Cancellation requested", Status: pgqueue.Discarded, Note: "The worker is notified at its next heartbeat."})
	}
	last := currentEvent(t)
	if expiry.Expired {
		last.Title, last.Note = "Expired", "No attempt could start any more, so it was discarded."
	}
	for _, s := range steps {
		events = append(events, stepEvent(s))
	}
	if len(steps) > 0 && t.FinishedAt != nil {
		last.At = *t.FinishedAt // sort the final event after the steps that the last attempt saved
	}
	events = append(events, last)
	slices.SortStableFunc(events, func(a, b event) int { return a.At.Compare(b.At) })
	return events
}

func stepEvent(s pgqueue.StepInfo) (e event) {
	const shown = 500
	e.Title, e.At = waits.DescribeStep(s)
	overdue := s.State == gen.StepStateWaiting && s.Deadline != nil && time.Until(*s.Deadline) <= 0
	switch e.Step = s.Name; {
	case s.Kind == gen.StepKindSignal && (overdue || s.State == gen.StepStateTimedOut):
		// The wait for a signal has timed out. Offer to delete its step, so that the handler can wait again. The action is delete-step
		// rather than delete-signal, because delete-signal removes a timed-out step only if AwaitSignal created it, not if AwaitAnySignal
		// did.
		e.Delete = "delete-step"
	case s.State == gen.StepStateWaiting || s.Kind == gen.StepKindChildren:
	case s.Kind == gen.StepKindSignal:
		e.Delete = "delete-signal"
	default:
		e.Delete = "delete-step"
	}
	if message, failed := waits.StepError(s); failed {
		e.Error = message
	} else if value := waits.StepValue(s); len(value) > shown {
		e.Value = strings.ToValidUTF8(string(value[:shown]), "") + "…"
	} else {
		e.Value = string(value)
	}
	return e
}

// currentEvent describes the task's current state, as the last entry of its timeline.
func currentEvent(t *pgqueue.TaskInfo) event {
	switch t.Status {
	case pgqueue.Ready:
		e := event{At: t.RunAfter, Status: t.Status, Title: fmt.Sprintf("Waits for a worker, attempt %d of %d", t.Attempt+1, t.MaxAttempts)}
		if reason := waits.Parse(t.WaitsFor); reason.OfGroup() {
			e.Title = fmt.Sprintf("Waits for its group, attempt %d of %d", t.Attempt+1, t.MaxAttempts)
			e.Note = reason.Describe(t.Status)
		} else if reason.HasTimeout() || reason.Kind == waits.Sleep {
			e.Title = fmt.Sprintf("Waits for %s until", reason)
		} else if reason.Kind != waits.None {
			e.Title = fmt.Sprintf("Waits for %s, attempt %d of %d", reason, t.Attempt+1, t.MaxAttempts)
		} else if e.Ahead() {
			e.Title = fmt.Sprintf("Due for attempt %d of %d", t.Attempt+1, t.MaxAttempts)
		} else if worker, _ := envelope.SplitPolicy(t.Policy); worker != "" {
			e.Title = fmt.Sprintf("Waits for %s, attempt %d of %d", worker, t.Attempt+1, t.MaxAttempts)
		}
		return e
	case pgqueue.Running:
		e := event{At: instant(t.StartedAt), Status: t.Status, Title: fmt.Sprintf("Attempt %d of %d running", t.Attempt, t.MaxAttempts), Worker: text(t.Worker)}
		if t.LeaseExpiresAt != nil && time.Until(*t.LeaseExpiresAt) < 0 {
			e.Note = "The worker missed its heartbeats: the lease expired " + ago(*t.LeaseExpiresAt) + ", and the task will be reclaimed."
		}
		return e
	case pgqueue.Successful:
		e := event{At: instant(t.StartedAt), Status: t.Status, Title: fmt.Sprintf("Attempt %d succeeded", t.Attempt), Worker: text(t.Worker)}
		if t.StartedAt != nil && t.FinishedAt != nil {
			e.Took = took(*t.StartedAt, *t.FinishedAt)
		}
		return e
	}
	title := map[pgqueue.TaskStatus]string{pgqueue.Failed: "Failed permanently", pgqueue.Lost: "Lost permanently", pgqueue.Discarded: "Discarded"}[t.Status]
	if t.Status == pgqueue.Discarded && t.CancelRequestedAt != nil {
		title = "Cancelled"
	}
	return event{At: instant(t.FinishedAt), Status: t.Status, Title: title, Note: waits.Parse(t.WaitsFor).Describe(t.Status)}
}

func took(from, to time.Time) *time.Duration {
	d := to.Sub(from)
	return &d
}

func text(p *string) string {
	if p == nil {
		return ""
	}
	return *p
}

func instant(p *time.Time) time.Time {
	if p == nil {
		return time.Time{}
	}
	return *p
}
