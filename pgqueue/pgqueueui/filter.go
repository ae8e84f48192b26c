package pgqueueui

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// filterFrom converts the query parameters of the search form to a task filter. It returns a userError for an invalid value.
func filterFrom(query url.Values) (pgqueue.TaskFilter, error) {
	payload, badPayload := jsonField(query, "payload_contains", "payload filter")
	metadata, badMetadata := jsonField(query, "metadata_contains", "metadata filter")
	since, badSince := field(query, "since", timeOrAge)
	until, badUntil := field(query, "until", timeOrAge)
	workflow, badWorkflow := field(query, "workflow", parse.ID)
	f := pgqueue.TaskFilter{
		TaskName: query.Get("name"), Queue: query.Get("queue"), ActiveKey: query.Get("key"),
		ResourceKey: query.Get("resource"), FairnessKey: query.Get("fairness"),
		AwaitedSignal: query.Get("signal"), SequenceKey: query.Get("sequence"), Workflow: workflow,
		Error: query.Get("error"), ErrorContains: query.Get("error_contains"), Cause: query.Get("cause"),
		Payload: query.Get("payload"), LoosePayload: query.Get("payload") != "",
		PayloadContains: payload, MetadataContains: metadata,
		CreatedFrom: orZero(since), CreatedBefore: orZero(until), DiscardReason: pgqueue.DiscardReason(query.Get("discard_reason")),
	}
	for _, text := range query["status"] {
		named, err := parse.Statuses(text, states.All)
		if err != nil {
			return f, userError{http.StatusBadRequest, "There is no status " + strconv.Quote(text) + ": " + err.Error() + "."}
		}
		f.Statuses = append(f.Statuses, named...)
	}
	if text := query.Get("created"); text != "" {
		i := slices.IndexFunc(ages, func(a creation) bool { return a.Value == text })
		if i < 0 {
			return f, userError{http.StatusBadRequest, "Invalid value " + strconv.Quote(text) + " for the creation time filter."}
		}
		if at := time.Now().Add(-ages[i].length); ages[i].older && (until == nil || at.Before(*until)) {
			f.CreatedBefore = at
		} else if !ages[i].older && at.After(f.CreatedFrom) {
			f.CreatedFrom = at
		}
	}
	return f, cmp.Or(badPayload, badMetadata, badSince, badUntil, badWorkflow)
}

// describeFilter describes a search in words, for confirmation pages and the audit log. It reads most conditions from query, but the
// statuses and AwaitedSignal from filter. A bulk action may have narrowed those two fields, so that they match only tasks that the action
// applies to. It omits the values of the fields in unrecorded.
func describeFilter(query url.Values, filter pgqueue.TaskFilter, unrecorded ...string) string {
	text := "status " + joinWithOr(filter.Statuses)
	query = maps.Clone(query)
	query.Set("signal", filter.AwaitedSignal)
	for _, name := range filterFields {
		if value := query.Get(name); value != "" && slices.Contains(unrecorded, name) {
			text += ", " + name + " (not recorded)"
		} else if value != "" {
			text += ", " + name + " " + strconv.Quote(value)
		}
	}
	return text
}

// filterFields are the query parameters of a search, other than status.
var filterFields = []string{
	"name", "queue", "key", "resource", "fairness", "signal", "sequence", "error", "error_contains", "cause", "payload", "payload_contains",
	"metadata_contains", "discard_reason", "created", "since", "until", "workflow",
}

// searchOf returns a copy of query with only the parameters that select tasks: status, and the filterFields that are not empty.
func searchOf(query url.Values) url.Values {
	search := maps.Clone(query)
	maps.DeleteFunc(search, func(name string, _ []string) bool {
		return name != "status" && (query.Get(name) == "" || !slices.Contains(filterFields, name))
	})
	return search
}

func timeOrAge(text string) (time.Time, error) {
	bound, err := parse.TimeOrAge(text, time.Local)
	return bound.From(time.Now()), err
}

func orZero[T any](p *T) T { return *cmp.Or(p, new(T)) }
