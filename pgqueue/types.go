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
	// Fields of [gen.TaskView]: Namespace, ID, Name, Queue, Status, WaitsFor, Priority, Attempt, MaxAttempts, RunAfter, ScheduledAt, CreatedAt,
	// StartedAt, FinishedAt, CancelRequestedAt, LeaseID, LeaseNumber, Worker, LeaseExpiresAt, ActiveKey, Payload, Metadata, ResourceKeys, Policy,
	// Result, Progress.
	TaskInfo = gen.TaskView
	// TaskResult is what has become of a task.
	// Fields of [gen.TaskResult]: TaskID, Status, Result, Progress, Attempt, MaxAttempts, Worker, LastError, LastErrorType, LastErrorTrace,
	// RunAfter, CreatedAt, StartedAt, FinishedAt.
	TaskResult = gen.TaskResult
	// Attempt is an attempt that did not succeed.
	// Fields of [gen.Attempt]: Namespace, TaskID, LeaseNumber, Attempt, Outcome, Worker, StartedAt, FinishedAt, Error, ErrorType, ErrorTrace.
	Attempt = gen.Attempt
	// QueueStat counts the tasks of a queue.
	// Fields of [gen.QueueStat]: Queue, Ready, Scheduled, Running, Successful, Failed, Lost, Discarded, OldestReadyAt, Paused.
	QueueStat = gen.QueueStat
	// Retried is the answer to Retry.
	// Fields of [gen.Retried]: TaskID, HoldsKey, KeyHolderID, WaitingTasks.
	Retried = gen.Retried
	// Pruned is the answer to Prune.
	// Fields of [gen.Pruned]: Tasks, Windows, Locks, LastID.
	Pruned = gen.Pruned
	// Prunable counts tasks that Prune would delete.
	// Fields of [gen.Prunable]: TaskName, Status, Tasks.
	Prunable = gen.Prunable
	// RetentionRule tells how long tasks are kept.
	// Fields of [gen.RetentionRule]: TaskName, Queue, Retention, FailedRetention.
	RetentionRule = gen.RetentionRule
	// Reaped is the answer to Reap.
	// Fields of [gen.Reaped]: Requeued, Lost, Discarded.
	Reaped = gen.Reaped
	// TaskPage is the answer to FindTasks.
	// Fields of [gen.TaskPage]: TaskIDs, NextID.
	TaskPage = gen.TaskPage
	// TaskSummary is a task in a line.
	// Fields of [gen.TaskSummary]: ID, Name, Queue, Status, WaitsFor, Priority, Attempt, MaxAttempts, RunAfter, CreatedAt, StartedAt, FinishedAt,
	// CancelRequestedAt, Worker, ActiveKey, PayloadStart, LastError.
	TaskSummary = gen.TaskSummary
	// KeyExplanation tells who holds a key.
	// Fields of [gen.KeyExplanation]: Kind, TaskID, Status, Held, Since, Until, Worker, Explanation.
	KeyExplanation = gen.KeyExplanation
	// ScopeState tells what a resource key, or a class of them, allows and holds up.
	// Fields of [gen.ScopeState]: Key, Capacity, Rate, Per, Running, Waiting, OpensAt, Holders.
	ScopeState = gen.ScopeState
	// ScheduleState is a schedule, its next time, and what came of the last one.
	// Fields of [gen.ScheduleState]: Name, Owner, Task, Cron, Zone, Every, CatchUp, Paused, NextAt, LastAt, LastTaskID, LastDisposition, Error,
	// Errors.
	ScheduleState = gen.ScheduleState
	// OpenWindow is a window key that answers for a request.
	// Fields of [gen.OpenWindow]: TaskName, WindowKey, TaskID, Status, AcceptedAt, ExpiresAt.
	OpenWindow = gen.OpenWindow
	// WorkerSession is a lease, and what runs under it.
	// Fields of [gen.WorkerSession]: LeaseID, Worker, OpenedAt, RenewedAt, ExpiresAt, Expired, Running, Queues, TaskNames, Details, Tasks, LostAt.
	WorkerSession = gen.WorkerSession
	// Activity counts what happened in a queue, or to a task type, within a time.
	// Fields of [gen.Activity]: Queue, TaskName, At, Created, Successful, Unsuccessful, WaitedP50, WaitedP95, WaitedP99, RanP50, RanP95, RanP99.
	Activity = gen.Activity
	// ActivityOptions narrow Activity down. Namespace must be nil or the client's.
	// Fields of [gen.QueueActivityParams]: Since, Step, Queue, TaskName, Namespace.
	ActivityOptions = gen.QueueActivityParams
	// ErrorGroup are tasks that ended with the same error.
	// Fields of [gen.ErrorGroup]: Error, Tasks, FirstAt, LastAt, TaskNames, Queues, LastTaskID.
	ErrorGroup = gen.ErrorGroup
	// ErrorsOptions narrow Errors down. Namespace must be nil or the client's.
	// Fields of [gen.ListErrorsParams]: Since, TaskName, Queue, Namespace.
	ErrorsOptions = gen.ListErrorsParams
	// Finding is what a check of Diagnose found.
	// Fields of [gen.Finding]: CheckName, Severity, Namespace, Description, Remedy.
	Finding = gen.Finding
	// Severity tells how bad a finding is.
	Severity = gen.Severity
	// MemberResult is what became of a member of a group.
	// Fields of [gen.MemberResult]: TaskID, Name, Status, Result, Error.
	MemberResult = gen.MemberResult
	// SettledTask is what came of a task that has ended.
	// Fields of [gen.SettledTask]: TaskID, Status, Result, Error, ErrorType.
	SettledTask = gen.SettledTask
	// Adoption tells whether a pending task could take its key.
	// Fields of [gen.Adoption]: TaskID, ActiveKey, Adopted, HolderID, Error.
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
