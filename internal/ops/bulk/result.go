package bulk

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Outcome describes what an action did to a task.
type Outcome int

const (
	// Changed means that the action was performed.
	Changed Outcome = iota
	// Unchanged means that there was nothing to do.
	Unchanged
	// Skipped means that the action does not apply to the task now, usually because it has started or ended since it was selected.
	Skipped
	// Rejected means that the action failed for this task alone.
	Rejected
)

// Result is the outcome for one task, with the details that the action provides.
type Result struct {
	ID      pgqueue.TaskID
	Outcome Outcome
	// Reason explains Skipped and Unchanged. It contains no IDs, so that results can be grouped by it.
	Reason string
	// Err is set for Rejected, and for Skipped if the database raised an error.
	Err error
	// Status is the task's status afterwards, if known.
	Status pgqueue.TaskStatus

	// WaitsFor is what still blocks the task after Retry or RunNow.
	WaitsFor *string
	// Paused and RunAfter are set by RunNow; see pgqueue.RunNowResult.
	Paused   bool
	RunAfter *time.Time
	// KeyHolderID, SupersededBy and WaitingTasks are set by Retry; see retry.Result. KeyHolderID is also set with Resumed.
	KeyHolderID, SupersededBy *pgqueue.TaskID
	WaitingTasks              int64
	// CopyID is the task that Copy enqueued, or the existing task that already holds the copy's key.
	CopyID *pgqueue.TaskID
	// EarlierCopyID is a copy that the task had before Copy made this one, and that stays as it is.
	EarlierCopyID *pgqueue.TaskID
	// Replaced means that Signal replaced a stored signal's value, or that Copy replaced the payload of the READY task that holds the
	// copy's active key (see pgqueue.Replaced).
	Replaced bool
	// Resumed means that after changing a signal or step, the action also retried the task or ended its backoff; see SignalOptions.Retry.
	Resumed bool
	// Awaited lists the signals that the task still waits for after the action Signal has been applied.
	Awaited []string

	// locked means that the task was skipped because another transaction has locked it, so it is worth a second try.
	locked bool
	// postponed means that the task has been edited, and that its retry and its final result follow; see changeWaiting.
	postponed bool
}

// Totals count results by outcome.
type Totals struct{ Changed, Unchanged, Skipped, Rejected int }

// Add counts a result.
func (t *Totals) Add(r Result) {
	switch r.Outcome {
	case Changed:
		t.Changed++
	case Unchanged:
		t.Unchanged++
	case Skipped:
		t.Skipped++
	case Rejected:
		t.Rejected++
	}
}

// Tried returns the number of tasks on which the action was tried, whatever the outcome.
func (t Totals) Tried() int { return t.Changed + t.Unchanged + t.Skipped + t.Rejected }

// IsRejection reports whether an error concerns only one task, so that it makes sense to continue with the next.
func IsRejection(err error) bool {
	if _, ok := errors.AsType[*pgqueue.Error](err); ok {
		return !errors.Is(err, pgqueue.ErrStandby)
	}
	server := conn.ServerError(err)
	if server == nil {
		return false
	}
	switch server.Code[:2] {
	case "22", "40", "55": // the SQLSTATE classes of invalid data (22), rollbacks such as deadlocks (40), and lock timeouts and the like (55)
		return true
	}
	return server.Code == "57014" // a statement timeout
}

// wrongStatus returns the task status reported in err if err rejects an operation because of that status, and otherwise "".
func wrongStatus(err error) pgqueue.TaskStatus {
	var detail struct{ Status pgqueue.TaskStatus }
	rejection, ok := errors.AsType[*pgqueue.Error](err)
	if !ok || !errors.Is(err, pgqueue.ErrInvalidState) || json.Unmarshal([]byte(rejection.Detail), &detail) != nil {
		return ""
	}
	return detail.Status
}

// rejectedResult returns the result for a task whose call failed with err: Skipped if the task has the wrong status or does not exist, and
// otherwise Rejected.
func rejectedResult(id pgqueue.TaskID, err error) Result {
	r := Result{ID: id, Outcome: Rejected, Err: err, Status: wrongStatus(err)}
	if r.Status != "" || errors.Is(err, pgqueue.ErrUnknownTask) {
		r.Outcome, r.Reason = Skipped, statusReason(r.Status)
	}
	return r
}

const lockedReason = "another transaction has locked it"

// statusReason returns the Reason for a task that was skipped because of its status. An empty status means that the task does not exist.
func statusReason(status pgqueue.TaskStatus) string {
	if status == "" {
		return "it does not exist"
	}
	return "it is " + string(status)
}
