package pgqueueui

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// resultPage is a page of a search in either order.
type resultPage struct {
	ids []pgqueue.TaskID
	// The query parameter with the value cursor continues the search, which has reached the time searchedTo. All are zero at the end.
	parameter, cursor string
	searchedTo        time.Time
}

// findPage searches in the order that the query asks for. If the tasks cannot be sorted by due time, it returns the newest, and sets
// d.Unsorted to the reason.
func (s *Handler) findPage(ctx context.Context, d *tasksData, query url.Values) (resultPage, error) {
	switch {
	case query.Get("order") != "due":
	case slices.ContainsFunc(d.Filter.Statuses, hasNoDueOrder):
		d.Unsorted = "Only READY, DUE, SCHEDULED and RETRYING tasks can be sorted by due time."
	default:
		page, err := s.dueFirst(ctx, d.Filter, query.Get("after"))
		if refused := conn.ServerError(err); refused == nil || refused.Code != "54000" || query.Has("after") {
			d.ByDue = true
			return page, err
		}
		d.Unsorted = "There are too many queues, priorities and fairness keys to sort by due time. " +
			"Select a queue, a fairness key or only SCHEDULED."
	}
	return s.newestFirst(ctx, d.Filter, query.Get("before"))
}

func hasNoDueOrder(state pgqueue.TaskStatus) bool {
	return state == states.Blocked || !states.Within(state, pgqueue.Ready)
}

func (s *Handler) newestFirst(ctx context.Context, filter pgqueue.TaskFilter, cursor string) (resultPage, error) {
	var before *pgqueue.TaskID
	if cursor != "" {
		id, err := taskID(cursor)
		if err != nil {
			return resultPage{}, err
		}
		before = &id
	}
	filter.TimeLimit = bulk.PageTime
	page, err := s.client.FindTasks(ctx, filter, perPage, before)
	if err != nil || page.NextID == nil {
		return resultPage{ids: page.TaskIDs}, err
	}
	return resultPage{page.TaskIDs, "before", page.NextID.String(), time.Unix(page.NextID.Time().UnixTime())}, nil
}

// dueFirst's cursor is a due time in microseconds since 1970, an underscore and a task ID.
func (s *Handler) dueFirst(ctx context.Context, filter pgqueue.TaskFilter, cursor string) (resultPage, error) {
	var after *pgqueue.UpcomingCursor
	if cursor != "" {
		timeText, idText, _ := strings.Cut(cursor, "_")
		microseconds, badTime := strconv.ParseInt(timeText, 10, 64)
		id, badID := taskID(idText)
		if badTime != nil || badID != nil {
			return resultPage{}, userError{http.StatusBadRequest, strconv.Quote(cursor) + " is not a position in the list of tasks."}
		}
		after = &pgqueue.UpcomingCursor{RunAfter: time.UnixMicro(microseconds), TaskID: id}
	}
	ids, next, err := s.client.FindUpcoming(ctx, filter, perPage, after)
	if err != nil || next == nil {
		return resultPage{ids: ids}, err
	}
	return resultPage{ids, "after", strconv.FormatInt(next.RunAfter.UnixMicro(), 10) + "_" + next.TaskID.String(), next.RunAfter}, nil
}
