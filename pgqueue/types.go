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
	Ready      = gen.TaskStatusReady
	Running    = gen.TaskStatusRunning
	Successful = gen.TaskStatusSuccessful
	Failed     = gen.TaskStatusFailed
	Lost       = gen.TaskStatusLost
	Discarded  = gen.TaskStatusDiscarded
)

// Severities of Diagnose findings.
const (
	SeverityOK       = gen.SeverityOK
	SeverityUnknown  = gen.SeverityUnknown
	SeverityWarning  = gen.SeverityWarning
	SeverityCritical = gen.SeverityCritical
)

// Outcomes of an enqueue.
const (
	Created  = gen.DispositionCreated
	Reused   = gen.DispositionReused
	Replaced = gen.DispositionReplaced

	MatchActive = gen.DuplicateMatchActive
	MatchWindow = gen.DuplicateMatchWindow
	MatchBoth   = gen.DuplicateMatchBoth
)

// Receipt is the result of an enqueue and describes the stored task. A REUSED task keeps its own payload, queue,
// priority and times. A REPLACED task has this call's payload.
type Receipt struct {
	TaskID      TaskID
	Disposition Disposition
	// DuplicateMatch is empty for a created task.
	DuplicateMatch DuplicateMatch
	// PolicyDrift reports that a window key matched, but the requested policy differs from the task's.
	PolicyDrift bool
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
	return Receipt{
		TaskID: value(g.TaskID), Disposition: g.Disposition, DuplicateMatch: g.DuplicateMatch, PolicyDrift: value(g.PolicyDrift),
		Status: g.Status, Queue: value(g.Queue), Priority: value(g.Priority), RunAfter: value(g.RunAfter),
		Attempt: value(g.Attempt), CreatedAt: value(g.CreatedAt),
	}
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
