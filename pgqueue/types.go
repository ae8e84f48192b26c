package pgqueue

import (
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// TaskID identifies a task: a UUID of version 7, which sorts by creation time.
type TaskID = uuid.UUID

// Result types of the SQL functions.
type (
	// TaskStatus is the state of a task.
	TaskStatus = gen.TaskStatus
	// Disposition reports whether an enqueue created, reused or replaced a task.
	Disposition = gen.Disposition
	// DuplicateMatch reports which key matched the existing task.
	DuplicateMatch = gen.DuplicateMatch
	// TaskInfo is a task as it is stored.
	// Fields of [gen.TaskView]: Namespace, ID, Name, Queue, Status, WaitsFor, Priority, Attempt, MaxAttempts, RunAfter, ScheduledAt, CreatedAt,
	// StartedAt, FinishedAt, CancelRequestedAt, LeaseID, LeaseNumber, Worker, LeaseExpiresAt, ActiveKey, Payload, Metadata, ResourceKeys, Policy,
	// Result, Progress.
	TaskInfo = gen.TaskView
	// TaskResult is a task's status and result.
	// Fields of [gen.TaskResult]: TaskID, Status, Result, Progress, Attempt, MaxAttempts, Worker, LastError, LastErrorType, LastErrorTrace,
	// RunAfter, CreatedAt, StartedAt, FinishedAt.
	TaskResult = gen.TaskResult
	// Attempt is an attempt that did not succeed.
	// Fields of [gen.Attempt]: Namespace, TaskID, LeaseNumber, Attempt, Outcome, Worker, StartedAt, FinishedAt, Error, ErrorType, ErrorTrace.
	Attempt = gen.Attempt
	// QueueStat counts the tasks of a queue.
	// Fields of [gen.QueueStat]: Queue, Ready, Scheduled, Running, Successful, Failed, Lost, Discarded, OldestReadyAt, Paused.
	QueueStat = gen.QueueStat
	// Retried is the result of Retry.
	// Fields of [gen.Retried]: TaskID, HoldsKey, KeyHolderID, WaitingTasks.
	Retried = gen.Retried
	// Pruned is the result of Prune.
	// Fields of [gen.Pruned]: Tasks, Windows, Locks, LastID.
	Pruned = gen.Pruned
	// Prunable counts tasks that Prune would delete.
	// Fields of [gen.Prunable]: TaskName, Status, Tasks.
	Prunable = gen.Prunable
	// RetentionRule sets how long finished tasks are kept.
	// Fields of [gen.RetentionRule]: TaskName, Queue, Retention, FailedRetention.
	RetentionRule = gen.RetentionRule
	// Reaped is the result of Reap.
	// Fields of [gen.Reaped]: Requeued, Lost, Discarded.
	Reaped = gen.Reaped
	// TaskPage is a page of FindTasks results.
	// Fields of [gen.TaskPage]: TaskIDs, NextID.
	TaskPage = gen.TaskPage
	// TaskSummary summarizes a task.
	// Fields of [gen.TaskSummary]: ID, Name, Queue, Status, WaitsFor, Priority, Attempt, MaxAttempts, RunAfter, CreatedAt, StartedAt, FinishedAt,
	// CancelRequestedAt, Worker, ActiveKey, PayloadStart, LastError.
	TaskSummary = gen.TaskSummary
	// KeyExplanation describes which task holds a key.
	// Fields of [gen.KeyExplanation]: Kind, TaskID, Status, Held, Since, Until, Worker, Explanation.
	KeyExplanation = gen.KeyExplanation
	// ScopeState holds the limits and usage of a resource key or class.
	// Fields of [gen.ScopeState]: Key, Capacity, Rate, Per, Running, Waiting, OpensAt, Holders.
	ScopeState = gen.ScopeState
	// ScheduleState is a schedule with its next run time and the result of its last run.
	// Fields of [gen.ScheduleState]: Name, Owner, Task, Cron, Zone, Every, CatchUp, Paused, NextAt, LastAt, LastTaskID, LastDisposition, Error,
	// Errors.
	ScheduleState = gen.ScheduleState
	// OpenWindow is a window key that has not expired.
	// Fields of [gen.OpenWindow]: TaskName, WindowKey, TaskID, Status, AcceptedAt, ExpiresAt.
	OpenWindow = gen.OpenWindow
	// WorkerSession is a worker's lease and its running tasks.
	// Fields of [gen.WorkerSession]: LeaseID, Worker, OpenedAt, RenewedAt, ExpiresAt, Expired, Running, Queues, TaskNames, Details, Tasks, LostAt.
	WorkerSession = gen.WorkerSession
	// Activity holds the throughput and latency of a queue or task type over a period.
	// Fields of [gen.Activity]: Queue, TaskName, At, Created, Successful, Unsuccessful, WaitedP50, WaitedP95, WaitedP99, RanP50, RanP95, RanP99.
	Activity = gen.Activity
	// ActivityOptions filter Client.Activity. Namespace must be nil or the client's.
	// Fields of [gen.QueueActivityParams]: Since, Step, Queue, TaskName, Namespace.
	ActivityOptions = gen.QueueActivityParams
	// ErrorGroup describes tasks that finished with the same error.
	// Fields of [gen.ErrorGroup]: Error, Tasks, FirstAt, LastAt, TaskNames, Queues, LastTaskID.
	ErrorGroup = gen.ErrorGroup
	// ErrorsOptions filter Client.Errors. Namespace must be nil or the client's.
	// Fields of [gen.ListErrorsParams]: Since, TaskName, Queue, Namespace.
	ErrorsOptions = gen.ListErrorsParams
	// Finding is the result of a Diagnose check.
	// Fields of [gen.Finding]: CheckName, Severity, Namespace, Description, Remedy.
	Finding = gen.Finding
	// Severity ranks a finding.
	Severity = gen.Severity
	// MemberResult is the outcome of a group member.
	// Fields of [gen.MemberResult]: TaskID, Name, Status, Result, Error.
	MemberResult = gen.MemberResult
	// SettledTask is the outcome of a finished task.
	// Fields of [gen.SettledTask]: TaskID, Status, Result, Error, ErrorType.
	SettledTask = gen.SettledTask
	// Adoption reports whether a pending task was assigned its key.
	// Fields of [gen.Adoption]: TaskID, ActiveKey, Adopted, HolderID, Error.
	Adoption = gen.Adoption
)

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
