package pgqueueui

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// fairnessSearch selects and sorts the fairness keys. Each search is cached, because listing the keys reads all pending tasks.
type fairnessSearch struct{ Order, Contains string }

func (f fairnessSearch) list(ctx context.Context, client *pgqueue.Client) (*[]pgqueue.FairnessStat, error) {
	filter := pgqueue.FairnessFilter{OrderBy: &f.Order}
	if f.Contains != "" {
		filter.KeyContains = &f.Contains
	}
	keys, err := client.ListFairnessKeys(ctx, filter)
	return &keys, err
}

type fairnessData struct {
	fairnessSearch

	Keys    []pgqueue.FairnessStat
	Counted bool
	Notices pauses
}

func (s *Handler) fairness(r *http.Request) (view, error) {
	paused, err := s.pauses(r.Context())
	if err != nil {
		return view{}, err
	}
	data := fairnessData{
		fairnessSearch: fairnessSearch{"backlog", strings.TrimSpace(r.URL.Query().Get("key"))},
		Notices:        slices.DeleteFunc(paused, func(t target) bool { return t.Kind != "fairness" }),
	}
	if r.URL.Query().Get("sort") == "wait" {
		data.Order = "wait"
	}
	if !utf8.ValidString(data.Contains) || strings.ContainsFunc(data.Contains, unicode.IsControl) {
		return s.withProblem(view{template: "fairness", title: "Fairness", data: data},
			userError{http.StatusBadRequest, "A fairness key is text without control characters."})
	}
	found, counted := s.tenants.of(data.fairnessSearch).read(r.Context())
	if found != nil {
		data.Keys, data.Counted = *found, true
	}
	return view{template: "fairness", title: "Fairness", data: data, counted: counted}, nil
}

// isClass reports whether a search would treat a fairness key as a wildcard, such as "tenant:*", which matches a whole class of keys. Pages
// do not link such a key to a search, because the search and any bulk action on its results would include the tasks of other keys.
func isClass(key string) bool {
	_, rest, _ := strings.Cut(key, ":")
	return rest == "*"
}
