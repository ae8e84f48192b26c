package pgqueueui

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"time"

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
}

// Previous and Next are the neighboring pages, or 0 at the ends.
func (d errorsData) Previous() int { return d.Page - 1 }
func (d errorsData) Next() int     { return (d.Page + 1) % (d.Pages + 1) }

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
	if found != nil {
		d.causes, d.Counted = *found, true
		d.Pages = max(1, (d.Total+causesPerPage-1)/causesPerPage)
		d.Page = min(page, d.Pages) // the list shrinks while it is open
		d.Causes = d.Causes[(d.Page-1)*causesPerPage : min(d.Page*causesPerPage, d.Total)]
	}
	return view{template: "errors", title: "Errors", data: d, counted: counted}, nil
}

// countCauses returns all causes of errors, without paging, because one page of them would cost the database just as much.
func countCauses(ctx context.Context, client *pgqueue.Client) (*causes, error) {
	found, err := client.Causes(ctx, pgqueue.CausesOptions{Limit: math.MaxInt32})
	return &found, err
}
