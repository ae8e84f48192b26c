package pgqueueui

import (
	"cmp"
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

func (s *Handler) audit(r *http.Request) (view, error) {
	query := r.URL.Query()
	since, badSince := field(query, "since", timeOrAge)
	before, badBefore := field(query, "before", uuid.Parse)
	if err := cmp.Or(badSince, badBefore); err != nil {
		return view{}, err
	}
	entries, err := s.client.AuditLog(r.Context(), pgqueue.AuditFilter{
		Action: query.Get("action"), Actor: query.Get("actor"), Since: orZero(since), Before: orZero(before), Limit: perPage + 1,
	})
	if err != nil {
		return view{}, err
	}
	d := auditData{Form: r.URL.Query(), Entries: entries}
	if len(entries) > perPage {
		query.Set("before", entries[perPage-1].ID.String())
		d.Entries, d.Older = entries[:perPage], "audit?"+query.Encode()
	}
	return view{template: "audit", title: "Audit log", data: d}, nil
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
