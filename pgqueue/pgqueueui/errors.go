package pgqueueui

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/halts"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const causesPerPage = 25

type causes = pgqueue.CausePage

type errorsData struct {
	causes

	Counted bool
	// Page numbers start at 1.
	Page, Pages int
	// Expired counts the tasks that expired in the last hour.
	Expired []pgqueue.ExpiredCount
	Halted  halts.Count
}

// Previous and Next return the numbers of the neighboring pages, or 0 if there is no such page.
func (d errorsData) Previous() int { return d.Page - 1 }
func (d errorsData) Next() int     { return (d.Page + 1) % (d.Pages + 1) }

// StillFailed returns the number of a cause's tasks that are FAILED or LOST.
func (errorsData) StillFailed(c pgqueue.Cause) int64 { return c.Failed - c.Discarded }

func (s *Handler) errors(r *http.Request) (view, error) {
	page, err := parse.Int(cmp.Or(r.URL.Query().Get("page"), "1"))
	if err != nil || page < 1 {
		return view{}, userError{http.StatusBadRequest, "The page must be a positive number."}
	}
	var d errorsData
	found, counted := s.causes.read(r.Context())
	if counted.Err == nil {
		d.Expired, counted.Err = s.client.CountExpired(r.Context(), time.Time{})
	}
	if counted.Err == nil {
		d.Halted, counted.Err = countHalts(r.Context(), s.client)
	}
	if found != nil {
		d.causes, d.Counted = *found, true
		d.Pages = max(1, (d.Total+causesPerPage-1)/causesPerPage)
		d.Page = min(page, d.Pages) // the list may have shrunk since the browser got the link to this page
		d.Causes = d.Causes[(d.Page-1)*causesPerPage : min(d.Page*causesPerPage, d.Total)]
	}
	return view{template: "errors", title: "Errors", data: d, counted: counted}, nil
}

// countCauses returns all causes of errors. The web UI splits them into pages itself, because the database would do as much work for one
// page as for the whole list.
func countCauses(ctx context.Context, client *pgqueue.Client) (*causes, error) {
	found, err := client.Causes(ctx, pgqueue.CausesOptions{Limit: math.MaxInt32})
	return &found, err
}
