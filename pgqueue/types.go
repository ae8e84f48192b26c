package pgqueue

import (
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// TaskID identifies a task: a UUID of version 7, which sorts by creation time.
type TaskID = uuid.UUID

// What the database's functions return.
type (
	// TaskStatus is the state of a task.
	TaskStatus = gen.TaskStatus
	// Disposition tells whether an enqueue created a task.
	Disposition = gen.Disposition
	// DuplicateMatch tells which key found the existing task.
	DuplicateMatch = gen.DuplicateMatch
	// TaskInfo is a task as it is stored.
	TaskInfo = gen.TaskView
	// TaskResult is what has become of a task.
	TaskResult = gen.TaskResult
	// Attempt is an attempt that did not succeed.
	Attempt = gen.Attempt
	// QueueStat counts the tasks of a queue.
	QueueStat = gen.QueueStat
	// Retried is the answer to Retry.
	Retried = gen.Retried
	// Pruned is the answer to Prune.
	Pruned = gen.Pruned
	// Prunable counts tasks that Prune would delete.
	Prunable = gen.Prunable
	// RetentionRule tells how long tasks are kept.
	RetentionRule = gen.RetentionRule
	// Reaped is the answer to Reap.
	Reaped = gen.Reaped
	// TaskPage is the answer to FindTasks.
	TaskPage = gen.TaskPage
	// TaskSummary is a task in a line.
	TaskSummary = gen.TaskSummary
	// KeyExplanation tells who holds a key.
	KeyExplanation = gen.KeyExplanation
	// ScopeState tells what a resource key, or a class of them, allows and holds up.
	ScopeState = gen.ScopeState
	// ScheduleState is a schedule, its next time, and what came of the last one.
	ScheduleState = gen.ScheduleState
	// OpenWindow is a window key that answers for a request.
	OpenWindow = gen.OpenWindow
	// WorkerSession is a lease, and what runs under it.
	WorkerSession = gen.WorkerSession
	// Activity counts what happened in a queue, or to a task type, within a time.
	Activity = gen.Activity
	// ActivityOptions narrow Activity down. Namespace must be nil or the client's.
	ActivityOptions = gen.QueueActivityParams
	// ErrorGroup are tasks that ended with the same error.
	ErrorGroup = gen.ErrorGroup
	// ErrorsOptions narrow Errors down. Namespace must be nil or the client's.
	ErrorsOptions = gen.ListErrorsParams
	// Finding is what a check of Diagnose found.
	Finding = gen.Finding
	// Severity tells how bad a finding is.
	Severity = gen.Severity
	// MemberResult is what became of a member of a group.
	MemberResult = gen.MemberResult
	// SettledTask is what came of a task that has ended.
	SettledTask = gen.SettledTask
	// Adoption tells whether a pending task could take its key.
	Adoption = gen.Adoption
)

// The states of a task. Ready and Running are pending: the task holds its active key. The others are settled.
const (
	Ready      = gen.TaskStatusReady
	Running    = gen.TaskStatusRunning
	Successful = gen.TaskStatusSuccessful
	Failed     = gen.TaskStatusFailed
	Lost       = gen.TaskStatusLost
	Discarded  = gen.TaskStatusDiscarded
)

// How bad a finding of Diagnose is.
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

// Receipt is the answer to an enqueue. It describes the stored task: of a REUSED one the queue, priority and times are those it
// was created with, and the payload of this call was discarded. A REPLACED one has the payload of this call.
type Receipt struct {
	TaskID      TaskID
	Disposition Disposition
	// DuplicateMatch is empty for a created task.
	DuplicateMatch DuplicateMatch
	// PolicyDrift tells that a window key matched, but this call asked for another policy than the task has.
	PolicyDrift bool
	// Status is empty, and what follows is zero, for a task that its window key still answers for but that was pruned.
	Status    TaskStatus
	Queue     string
	Priority  int
	RunAfter  time.Time
	Attempt   int
	CreatedAt time.Time
}

// Created tells whether the call made a new task.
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
