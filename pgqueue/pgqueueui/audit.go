package pgqueueui

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// auditData is a page of the audit log.
type auditData struct {
	Form    url.Values
	Entries []pgqueue.AuditEntry
	// Older is the URL of the next page, or empty on the last.
	Older string
}

// auditActions lists the SQL functions that write to the audit log.
var auditActions = []string{
	"adopt_pending", "cancel", "change_tasks", "close_scope", "copy_task", "declare_schedule", "declare_schedules", "declare_scope",
	"declare_task", "delete_namespace", "delete_signal", "delete_step", "discard", "edit_task", "end_schedule", "forget_window",
	"grant_admin", "grant_producer", "grant_reader", "grant_worker", "pause_queue", "pause_schedule", "pause_tasks", "prune",
	"recount_tasks", "replace_originals", "replace_signal", "reschedule", "restore_declaration", "resume_queue", "resume_schedule",
	"resume_tasks", "retry", "revoke_grants", "run_now", "run_schedule_now", "seal_group", "send_signal", "set_audit_retention",
	"set_fairness_weight", "set_retention", "share_keys", "time_out_signals", "withdraw_release",
}

// Action returns the action that the search selects, or "".
func (d auditData) Action() string { return strings.ToLower(strings.TrimSpace(d.Form.Get("action"))) }

// Actions returns the choices for the filter. They include Action, which may be one that only another release records.
func (d auditData) Actions() []string {
	if d.Action() == "" || slices.Contains(auditActions, d.Action()) {
		return auditActions
	}
	return append([]string{d.Action()}, auditActions...)
}

func (s *Handler) audit(r *http.Request) (view, error) {
	d := auditData{Form: r.URL.Query()}
	err := s.searchAudit(r.Context(), &d)
	return s.withProblem(view{template: "audit", title: "Audit log", data: d, foundNothing: len(d.Entries) == 0}, err)
}

// searchAudit sets d.Entries and d.Older for the search in d.Form.
func (s *Handler) searchAudit(ctx context.Context, d *auditData) (err error) {
	since, badSince := field(d.Form, "since", timeOrAge)
	before, badBefore := field(d.Form, "before", uuid.Parse)
	if err := cmp.Or(badSince, badBefore); err != nil {
		return err
	}
	d.Entries, err = s.client.AuditLog(ctx, pgqueue.AuditFilter{
		Action: d.Action(), Actor: d.Form.Get("actor"), Since: orZero(since), Before: orZero(before), Limit: perPage + 1,
	})
	if len(d.Entries) > perPage {
		query := maps.Clone(d.Form)
		query.Set("before", d.Entries[perPage-1].ID.String())
		d.Entries, d.Older = d.Entries[:perPage], "audit?"+query.Encode()
	}
	return err
}

// entryData is an entry of the audit log with a page of the tasks that it changed.
type entryData struct {
	pgqueue.AuditEntry

	Tasks []pgqueue.AuditedTask
	// Next is the number of tasks to skip to reach the next page, or 0 if this is the last page.
	Next int64
}

func (s *Handler) auditEntry(r *http.Request) (view, error) {
	id, err := uuid.Parse(r.PathValue("id"))
	if err != nil || id == uuid.Nil {
		return view{}, userError{http.StatusBadRequest, strconv.Quote(r.PathValue("id")) + " is not the ID of an audit entry."}
	}
	skip, err := field(r.URL.Query(), "skip", parse.Int)
	if err != nil {
		return view{}, err
	}
	found, err := s.client.AuditLog(r.Context(), pgqueue.AuditFilter{ID: id})
	if err != nil {
		return view{}, err
	}
	if len(found) == 0 {
		return view{}, userError{http.StatusNotFound, "The audit log has no such entry. It may be past its retention."}
	}
	d, first := entryData{AuditEntry: found[0]}, int64(orZero(skip))
	if d.Tasks, err = s.client.AuditedTasks(r.Context(), id, first, perPage); err != nil {
		return view{}, err
	}
	if first+perPage < d.Count {
		d.Next = first + perPage
	}
	return view{template: "entry", title: d.Action, data: d}, nil
}

// arguments formats the arguments of an audit log entry, a JSON object, as "name: value" pairs. Any other JSON is returned as it is.
func arguments(object json.RawMessage) string {
	var values map[string]json.RawMessage
	if json.Unmarshal(object, &values) != nil {
		return string(object)
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, name+": "+string(values[name]))
	}
	return strings.Join(pairs, ", ")
}

// copyOf returns the ID of the copy that an action has made of a task, or "" if it has made none.
func copyOf(task pgqueue.AuditedTask) (string, error) {
	var call struct {
		CopyID string `json:"copy_id"`
	}
	err := json.Unmarshal(task.Arguments, &call)
	return call.CopyID, err
}
