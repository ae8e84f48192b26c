package bulk

import (
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// maxReasons bounds the distinct reasons of a preview, because the database's messages can quote a task's values.
const maxReasons = 10

// refusals has the reason for each of some tasks. Its zero value is empty.
type refusals struct {
	index   map[pgqueue.TaskID]int
	reasons []string
}

// add records a reason, unless it is empty.
func (r *refusals) add(id pgqueue.TaskID, reason string) {
	if reason == "" {
		return
	}
	if len(r.reasons) >= maxReasons && !slices.Contains(r.reasons, reason) {
		reason = "another reason"
	}
	if !slices.Contains(r.reasons, reason) {
		r.reasons = append(r.reasons, reason)
	}
	if r.index == nil {
		r.index = map[pgqueue.TaskID]int{}
	}
	r.index[id] = slices.Index(r.reasons, reason)
}

func (r *refusals) reason(id pgqueue.TaskID) string {
	if i, found := r.index[id]; found {
		return r.reasons[i]
	}
	return ""
}

func (r *refusals) has(id pgqueue.TaskID) bool { return r.reason(id) != "" }

// statusRefusal returns the reason for a task whose status is not one of from, and otherwise "".
func statusRefusal(from []pgqueue.TaskStatus, t pgqueue.TaskSummary) string {
	if slices.Contains(from, t.Status) {
		return ""
	}
	return statusReason(t.Status)
}
