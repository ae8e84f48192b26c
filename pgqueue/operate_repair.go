package pgqueue

import (
	"context"
	"encoding/json"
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
	c.warnOfDelayUnit(ctx, "", "TaskChange.Delay", value(change.Delay))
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

// PayloadEdit is a change to a payload, for [Client.EditTask]. Set exactly one of Payload, Patch and MergePatch.
type PayloadEdit struct {
	// Payload replaces the payload.
	Payload json.RawMessage
	// Patch is a JSON object whose top-level fields replace those of the payload, with all that they contain.
	Patch json.RawMessage
	// MergePatch is a JSON Merge Patch (RFC 7396), which must be an object. Nested objects are merged, null removes a member, and any other
	// value replaces the old one.
	MergePatch json.RawMessage
	// OldPayloadHash, if set, is a hash from [Client.Payloads]. The call returns [ErrInvalidState] if the payload has changed since.
	OldPayloadHash []byte
}

// EditTask changes the payload of a task in place; see pgqueue.edit_task. The task keeps everything else, including its status, steps,
// position in a sequence and links to other tasks. changed is false if it has that payload already.
//
// EditTask returns [ErrInvalidState] if the task is RUNNING or SUCCESSFUL, or if the edit would change a key that the database took from
// the payload. Keys that a Go function computed stay as they are. To change a key, use [Client.CopyTask].
func (c *Client) EditTask(ctx context.Context, id TaskID, edit PayloadEdit) (changed bool, err error) {
	stored, err := c.encodeEdit(ctx, id, edit)
	if err != nil {
		return false, err
	}
	return auditedCall(ctx, c, func(db gen.DB) (bool, error) {
		return gen.EditTask(ctx, db, gen.EditTaskParams{
			TaskID: id, Payload: stored.Payload, Patch: stored.Patch, MergePatch: stored.MergePatch, OldPayloadHash: stored.OldPayloadHash,
			Namespace: &c.namespace,
		})
	})
}

// ExplainEdits tells whether [Client.EditTask] would accept the new payload, for up to 10,000 tasks. The results are in the order of ids,
// and unknown IDs are skipped. See pgqueue.explain_edits.
func (c *Client) ExplainEdits(ctx context.Context, ids []TaskID, edit PayloadEdit) ([]EditExplanation, error) {
	refuse := func(e *EditExplanation, message, reason string) {
		e.Unchanged, e.Refusal, e.Reason = false, &message, &reason
	}
	return explainEdit(ctx, c, ids, edit, refuse, func(db gen.DB, ids []TaskID, stored PayloadEdit) ([]EditExplanation, error) {
		return gen.ExplainEdits(ctx, db, gen.ExplainEditsParams{
			TaskIDs: ids, Payload: stored.Payload, Patch: stored.Patch, MergePatch: stored.MergePatch, Namespace: &c.namespace,
		})
	})
}

// Payloads returns the payload of each task with its hash, in input order, skipping unknown IDs. With hashesOnly, the payloads are nil.
// It decodes those for which the client's codec has a key. See pgqueue.list_payloads.
func (c *Client) Payloads(ctx context.Context, ids []TaskID, hashesOnly bool) ([]TaskPayload, error) {
	all, err := callInPages(ctx, c, ids, func(db gen.DB, page []TaskID) ([]TaskPayload, error) {
		return gen.ListPayloads(ctx, db, gen.ListPayloadsParams{TaskIDs: page, HashesOnly: &hashesOnly, Namespace: &c.namespace})
	})
	for i := range all {
		c.codec.reveal(&all[i].Payload)
	}
	return all, err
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
