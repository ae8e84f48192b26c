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
	// RepairSkipped means that the task could not be changed; see [RepairResult.Reason].
	RepairSkipped = gen.RepairOutcomeSkipped
)

// SkipReason is the reason why a bulk repair, such as [Client.ChangeTasks], skipped a task.
type SkipReason string

// Values of [RepairResult.Reason].
const (
	SkipRunning    SkipReason = "running"     // the task is running
	SkipFinished   SkipReason = "finished"    // the task has finished
	SkipUnknown    SkipReason = "unknown"     // the task does not exist
	SkipLocked     SkipReason = "locked"      // another transaction has locked the task
	SkipSuspended  SkipReason = "suspended"   // the task is sleeping, or waiting for a signal or for child tasks
	SkipExpiry     SkipReason = "expiry"      // the task would expire before the new start time
	SkipAttempts   SkipReason = "attempts"    // the task has already used at least the new MaxAttempts
	SkipNotWaiting SkipReason = "not waiting" // the task is not waiting for the signal passed to Client.TimeOutSignals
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

// RepairResult is the result for one task of a bulk repair, such as [Client.ChangeTasks].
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
	// RunAfter is the new start time. Delay instead gives the start time relative to now. Set at most one of them.
	RunAfter time.Time
	Delay    *time.Duration
	// MaxAttempts is the new attempt limit. Attempts that the task has already used count toward it.
	MaxAttempts int
}

// ChangeTasks changes up to 10,000 tasks in one transaction, and returns a result for each, oldest first; see pgqueue.change_tasks.
//
// It applies to READY tasks. If change sets neither RunAfter nor Delay, it also applies to FAILED, LOST and DISCARDED tasks. All other
// tasks are skipped, including any that has just started running. If ids is empty, ChangeTasks only validates change.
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

// CopyOptions describe how the copy that [Client.CopyTask] makes differs from the original task. If neither Payload nor Patch is set, the
// copy has the original's payload.
type CopyOptions struct {
	// Payload replaces the payload.
	Payload json.RawMessage
	// Patch is a JSON object whose top-level fields replace those of the payload.
	Patch json.RawMessage
	// Options is a JSON object that overrides the original's options. It has the fields of a pgqueue.enqueue_many item, such as
	// {"queue": "mail"}.
	Options json.RawMessage
	// DiscardOriginal discards the original task in the same transaction, if it is READY, FAILED or LOST. That frees the original's active
	// key for the copy. If the original is in a sequence, the copy takes its position there.
	DiscardOriginal bool
}

// CopyTask enqueues a copy of a task and links the two; see pgqueue.copy_task. The copy is deduplicated like any other enqueue, and
// repeating a call returns the first call's copy as Reused. The copy has none of the original's saved steps, so it repeats their work.
//
// CopyTask returns the errors of [Client.Enqueue], and [ErrUnknownTask] if the task does not exist. [ErrRace] means that an uncommitted
// enqueue has held one of the copy's keys for over two seconds. CopyTask returns [ErrInvalidState] in these cases:
//   - The task is RUNNING, or waits for the members of its group.
//   - The copy would already have expired.
//   - DiscardOriginal is set, and another task has the copy's key.
//   - DiscardOriginal is set, but an earlier call made the same copy without it, and the original is still READY, FAILED or LOST.
func (c *Client) CopyTask(ctx context.Context, id TaskID, o CopyOptions) (Receipt, error) {
	if err := errors.Join(checkJSON("Payload", o.Payload), checkJSON("Patch", o.Patch), checkJSON("Options", o.Options)); err != nil {
		return Receipt{}, err
	}
	// If an uncommitted transaction holds one of the copy's keys, copy_task returns ErrRace. It cannot wait for the key, because it has
	// locked the original task and could deadlock. Wait and retry here instead, where no lock is held.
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

// Copies returns the links that [Client.CopyTask] has recorded between the given task and its original or its copies, oldest first.
func (c *Client) Copies(ctx context.Context, id TaskID) ([]CopyLink, error) {
	return call(ctx, c, func(db gen.DB) ([]CopyLink, error) {
		return gen.ListCopies(ctx, db, gen.ListCopiesParams{TaskID: id, Namespace: &c.namespace})
	})
}

// ExportTasks returns the payload and options of up to 10,000 tasks, in the format that pgqueue.enqueue_many accepts. The results are in
// the order of ids, and unknown IDs are skipped. See pgqueue.export_tasks.
func (c *Client) ExportTasks(ctx context.Context, ids []TaskID) ([]ExportedTask, error) {
	return call(ctx, c, func(db gen.DB) ([]ExportedTask, error) {
		return gen.ExportTasks(ctx, db, gen.ExportTasksParams{TaskIDs: ids, Namespace: &c.namespace})
	})
}

// ScopeWarning helps to detect a mistyped resource key. If no pending task has the key, the key's limits have no effect, and ScopeWarning
// returns a warning. Otherwise it returns "". It may have to read all pending tasks.
func (c *Client) ScopeWarning(ctx context.Context, key string) (string, error) {
	if err := checkText("key", key); err != nil {
		return "", err
	}
	warning, err := call(ctx, c, func(db gen.DB) (*string, error) {
		return gen.ScopeWarning(ctx, db, gen.ScopeWarningParams{Key: key, Namespace: &c.namespace})
	})
	return value(warning), err
}
