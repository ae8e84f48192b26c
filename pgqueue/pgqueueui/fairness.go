package pgqueueui

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// fairnessLists has a cached list of the fairness keys for each sort order. They are cached because listing the keys reads all pending
// tasks.
type fairnessLists map[string]*cache[[]pgqueue.FairnessStat]

func newFairnessLists(b *background, client *pgqueue.Client) fairnessLists {
	lists := fairnessLists{}
	for _, order := range []string{"backlog", "wait"} {
		lists[order] = newCache(b, func(ctx context.Context) (*[]pgqueue.FairnessStat, error) {
			keys, err := client.ListFairnessKeys(ctx, pgqueue.FairnessFilter{OrderBy: &order})
			return &keys, err
		})
	}
	return lists
}

type fairnessData struct {
	Keys    []pgqueue.FairnessStat
	Counted bool
	Notices pauses
	Order   string
}

func (s *Handler) fairness(r *http.Request) (view, error) {
	paused, err := s.pauses(r.Context())
	if err != nil {
		return view{}, err
	}
	data := fairnessData{Order: r.URL.Query().Get("sort"), Notices: slices.DeleteFunc(paused, func(t target) bool { return t.Kind != "fairness" })}
	if s.tenants[data.Order] == nil {
		data.Order = "backlog"
	}
	found, counted := s.tenants[data.Order].read(r.Context())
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
