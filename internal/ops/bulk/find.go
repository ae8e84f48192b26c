package bulk

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// PageTime is the time limit for one call of a search that a person is watching.
const PageTime = 20 * time.Millisecond

const (
	searchPageSize  = 10_000
	summaryPageSize = 1000
)

// MaxTasks is the most tasks that one action accepts. Its plan then fits in 1 GiB of memory.
const MaxTasks = 500_000

// ErrTooMany is the error for a selection of more than MaxTasks.
var ErrTooMany = fmt.Errorf("more than %d tasks are selected, which is the limit for one action", MaxTasks)

// Page is the result of one database call of a search. It can have no IDs although later pages do, because each call scans a bounded number
// of tasks.
type Page struct {
	IDs []pgqueue.TaskID
	// Total is the number of tasks found so far.
	Total int
	// Next is the cursor from which the search continues with older tasks, or nil if no older task can match.
	Next *pgqueue.TaskID
}

// Search finds up to limit tasks that match a filter, newest first, and passes them to the callback one Page at a time. A limit of 0 means
// all.
func Search(ctx context.Context, c *pgqueue.Client, filter pgqueue.TaskFilter, limit int, each func(Page) error) error {
	if limit == 0 {
		limit = math.MaxInt
	}
	filter.TimeLimit = PageTime
	size := searchPageSize
	if filter.Workflow != nil {
		size = math.MaxInt32 // each call reads the whole workflow
	}
	for page := (Page{}); page.Total < limit; {
		found, err := c.FindTasks(ctx, filter, min(limit-page.Total, size), page.Next)
		if err != nil {
			return err
		}
		page = Page{IDs: found.TaskIDs, Total: page.Total + len(found.TaskIDs), Next: found.NextID}
		if err := each(page); err != nil || page.Next == nil {
			return err
		}
	}
	return nil
}

// Find runs [Search] and returns the IDs from all its pages. progress, if not nil, is called with each page.
func Find(ctx context.Context, c *pgqueue.Client, filter pgqueue.TaskFilter, limit int, progress func(Page)) (ids []pgqueue.TaskID, err error) {
	err = Search(ctx, c, filter, limit, func(page Page) error {
		ids = append(ids, page.IDs...)
		if progress != nil {
			progress(page)
		}
		return nil
	})
	return ids, err
}

// Summaries loads the summaries of the tasks with these IDs, and passes them to the callback one page at a time.
func Summaries(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, each func([]pgqueue.TaskSummary) error) error {
	for page := range slices.Chunk(ids, summaryPageSize) {
		tasks, err := c.ListTasks(ctx, page)
		if err != nil {
			return err
		}
		if err := each(tasks); err != nil {
			return err
		}
	}
	return nil
}

func compareIDs(a, b pgqueue.TaskID) int { return bytes.Compare(a[:], b[:]) }

// oldestFirst returns the distinct IDs in order of creation.
func oldestFirst(ids []pgqueue.TaskID) []pgqueue.TaskID {
	return slices.Compact(slices.SortedFunc(slices.Values(ids), compareIDs))
}
