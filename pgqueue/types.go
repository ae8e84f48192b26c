package pgqueue

import (
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// TaskID identifies a task: a UUID of version 7, which sorts by creation time.
type TaskID = uuid.UUID

// Task states. Ready and Running tasks are pending and hold their active key. The others are finished (settled).
const (
	Ready      = gen.TaskStatusReady      // waiting to run: due, delayed, blocked or in retry backoff
	Running    = gen.TaskStatusRunning    // claimed by a worker
	Successful = gen.TaskStatusSuccessful // its handler succeeded
	Failed     = gen.TaskStatusFailed     // its last attempt returned an error
	Lost       = gen.TaskStatusLost       // its worker's lease expired during its last attempt
	Discarded  = gen.TaskStatusDiscarded  // ended by its handler, an operator or the queue; see DiscardReason
)

// Severities of the findings of [Client.Diagnose].
const (
	SeverityOK       = gen.SeverityOK       // no problem
	SeverityUnknown  = gen.SeverityUnknown  // the check could not run
	SeverityWarning  = gen.SeverityWarning  // performance or disk usage is affected, or soon will be
	SeverityCritical = gen.SeverityCritical // tasks are not running, or data is inconsistent
)

// Values of [Receipt.Disposition] and [Receipt.DuplicateMatch].
const (
	Created  = gen.DispositionCreated  // a new task was inserted
	Reused   = gen.DispositionReused   // an existing task was returned
	Replaced = gen.DispositionReplaced // a task that had not started got the new payload; see TaskOptions.Latest

	MatchActive = gen.DuplicateMatchActive // the active key matched
	MatchWindow = gen.DuplicateMatchWindow // the window key matched
	MatchBoth   = gen.DuplicateMatchBoth   // both keys matched
)

// Receipt is the result of an enqueue and describes the stored task. A REUSED task keeps its own payload, queue,
// priority and times. A REPLACED task has this call's payload.
type Receipt struct {
	TaskID      TaskID
	Disposition Disposition
	// DuplicateMatch is empty for a created task.
	DuplicateMatch DuplicateMatch
	// PolicyDrift reports that a window key matched, but the requested policy differs from the task's. For a Replaced task, it
	// reports that the requested sequence key was not applied.
	PolicyDrift bool
	// Warning is empty, unless the request got a key from its type's former template. The client logs each such text once.
	Warning string
	// Status and the following fields are zero if a window key matched a task that has been pruned.
	Status    TaskStatus
	Queue     string
	Priority  int
	RunAfter  time.Time
	Attempt   int
	CreatedAt time.Time
}

// Created reports whether the call created a new task.
func (r Receipt) Created() bool { return r.Disposition == Created }

func receiptFrom(g gen.Receipt) Receipt {
	r := Receipt{
		TaskID: value(g.TaskID), Disposition: g.Disposition, DuplicateMatch: g.DuplicateMatch, PolicyDrift: value(g.PolicyDrift),
		Status: g.Status, Queue: value(g.Queue), Priority: value(g.Priority), RunAfter: value(g.RunAfter),
		Attempt: value(g.Attempt), CreatedAt: value(g.CreatedAt),
	}
	if len(g.ErrorDetail) > 0 {
		r.Warning = detailOf(string(g.ErrorDetail)).Warning
	}
	return r
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
