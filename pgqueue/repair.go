package pgqueue

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

const (
	// RepairChanged means that the task was changed.
	RepairChanged = gen.RepairOutcomeChanged
	// RepairUnchanged means that the task already had the requested state.
	RepairUnchanged = gen.RepairOutcomeUnchanged
	// RepairSkipped means that the repair does not apply to the task now.
	RepairSkipped = gen.RepairOutcomeSkipped
)

// SkipReason says why a bulk repair skipped a task.
type SkipReason string

// Values of [RepairResult.Reason].
const (
	SkipRunning    SkipReason = "running"     // the task is running
	SkipFinished   SkipReason = "finished"    // it has finished
	SkipUnknown    SkipReason = "unknown"     // it does not exist
	SkipLocked     SkipReason = "locked"      // another transaction has locked it
	SkipSuspended  SkipReason = "suspended"   // it sleeps, or waits for a signal or children
	SkipExpiry     SkipReason = "expiry"      // it would expire before the new start time
	SkipAttempts   SkipReason = "attempts"    // it has already used that many attempts
	SkipNotWaiting SkipReason = "not waiting" // it does not wait for that signal
)

var skipExplanations = map[SkipReason]string{
	SkipRunning:    "it is running",
	SkipFinished:   "it has finished",
	SkipUnknown:    "it does not exist",
	SkipLocked:     "another transaction has locked it",
	SkipSuspended:  "it sleeps or waits for a signal or children",
	SkipExpiry:     "it would expire before that time",
	SkipAttempts:   "it has already used that many attempts",
	SkipNotWaiting: "it does not wait for that signal",
}

// Explain returns the reason as a short phrase about the task, such as "it is running".
func (r SkipReason) Explain() string {
	if phrase, ok := skipExplanations[r]; ok {
		return phrase
	}
	return string(r)
}

// RepairResult is the result of a bulk repair for one task.
type RepairResult struct {
	TaskID  TaskID
	Outcome RepairOutcome
	// Reason is empty unless the task was skipped. After SkipLocked, another call may succeed.
	Reason SkipReason
	// Status is empty for an unknown task.
	Status TaskStatus
}

func repairResults(rows []gen.RepairResult, err error) ([]RepairResult, error) {
	if err != nil {
		return nil, err
	}
	results := make([]RepairResult, len(rows))
	for i, r := range rows {
		results[i] = RepairResult{TaskID: r.TaskID, Outcome: r.Outcome, Reason: SkipReason(value(r.Reason)), Status: r.Status}
	}
	return results, nil
}

// TaskChange has the new values for [Client.ChangeTasks]. A zero field keeps the task's value.
type TaskChange struct {
	Queue    string
	Priority *int
	// RunAfter is the new start time, and Delay the same from now. Set at most one.
	RunAfter time.Time
	Delay    *time.Duration
	// MaxAttempts includes the attempts that the task has used.
	MaxAttempts int
}

// ChangeTasks changes up to 10,000 tasks in one transaction, and returns a result for each, oldest first; see
// pgqueue.change_tasks.
//
// It applies to READY tasks. If change has no start time, it also applies to FAILED, LOST and DISCARDED tasks. Others are
// skipped, such as a task that has just started. With no IDs, it only validates change.
func (c *Client) ChangeTasks(ctx context.Context, ids []TaskID, change TaskChange) ([]RepairResult, error) {
	if err := checkText("Queue", change.Queue); err != nil {
		return nil, err
	}
	return repairResults(auditedCall(ctx, c, func(db gen.DB) ([]gen.RepairResult, error) {
		return gen.ChangeTasks(ctx, db, gen.ChangeTasksParams{
			TaskIDs: ids, Queue: optional(change.Queue), Priority: change.Priority, RunAfter: optional(change.RunAfter),
			Delay: change.Delay, MaxAttempts: optional(change.MaxAttempts), Namespace: &c.namespace,
		})
	}))
}

func checkText(what, text string) error {
	if text != cleanText(text) {
		return invalidArgument("%s must be valid UTF-8 without NUL", what)
	}
	return nil
}

// CopyOptions describe how a copy differs from its original. With neither Payload nor Patch, it has the same payload.
type CopyOptions struct {
	// Payload replaces the payload.
	Payload json.RawMessage
	// Patch is a JSON object whose top-level fields replace those of the payload.
	Patch json.RawMessage
	// Options is a JSON object that overrides the original's options. It has the fields of a pgqueue.enqueue_many item, such as
	// {"queue": "mail"}.
	Options json.RawMessage
	// DiscardOriginal discards a READY, FAILED or LOST original in the same transaction. That frees its active key for the copy,
	// which also takes the original's position in its sequence.
	DiscardOriginal bool
}

// CopyTask enqueues a copy of a task and links the two; see pgqueue.copy_task. The copy is deduplicated like any request, and repeating
// a call returns the first call's copy as Reused. It has none of the original's steps, so it repeats their work.
//
// It returns the errors of [Client.Enqueue], [ErrUnknownTask], or [ErrInvalidState] if the task is RUNNING, or if DiscardOriginal is
// set and another task has the copy's key. [ErrRace] means that an uncommitted enqueue has held one of the copy's keys for over two
// seconds.
func (c *Client) CopyTask(ctx context.Context, id TaskID, o CopyOptions) (Receipt, error) {
	if err := errors.Join(checkJSON("Payload", o.Payload), checkJSON("Patch", o.Patch), checkJSON("Options", o.Options)); err != nil {
		return Receipt{}, err
	}
	// If an uncommitted transaction holds one of the copy's keys, copy_task returns ErrRace, because it must not wait while it has the
	// original task locked. Retry here, where no lock is held.
	const firstPause, maxPause = 5 * time.Millisecond, 2 * time.Second
	for pause := firstPause; ; pause *= 2 {
		receipt, err := receiptOrError(auditedCall(ctx, c, func(db gen.DB) (gen.Receipt, error) {
			return gen.CopyTask(ctx, db, gen.CopyTaskParams{
				TaskID: id, Payload: o.Payload, Patch: o.Patch, Options: o.Options, DiscardOriginal: optional(o.DiscardOriginal),
				Namespace: &c.namespace,
			})
		}))
		if !errors.Is(err, ErrRace) || pause > maxPause || !sleep(ctx, jitter(pause)) {
			return receipt, err
		}
	}
}

// Copies returns the links in which a task is the original or the copy, oldest first.
func (c *Client) Copies(ctx context.Context, id TaskID) ([]CopyLink, error) {
	return call(ctx, c, func(db gen.DB) ([]CopyLink, error) {
		return gen.ListCopies(ctx, db, gen.ListCopiesParams{TaskID: id, Namespace: &c.namespace})
	})
}

// ExportTasks returns up to 10,000 tasks as requests, in input order, skipping unknown IDs; see pgqueue.export_tasks.
func (c *Client) ExportTasks(ctx context.Context, ids []TaskID) ([]ExportedTask, error) {
	return call(ctx, c, func(db gen.DB) ([]ExportedTask, error) {
		return gen.ExportTasks(ctx, db, gen.ExportTasksParams{TaskIDs: ids, Namespace: &c.namespace})
	})
}

// ScopeWarning helps to detect a mistyped resource key. It returns a warning if no pending task has the key, so that its limits
// have no effect, and otherwise "". It may have to read all pending tasks.
func (c *Client) ScopeWarning(ctx context.Context, key string) (string, error) {
	if err := checkText("key", key); err != nil {
		return "", err
	}
	warning, err := call(ctx, c, func(db gen.DB) (*string, error) {
		return gen.ScopeWarning(ctx, db, gen.ScopeWarningParams{Key: key, Namespace: &c.namespace})
	})
	return value(warning), err
}
