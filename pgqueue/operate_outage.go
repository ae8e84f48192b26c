package pgqueue

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// WaitState is the reason why a READY task is waiting. A Blocked task can also be Retrying or Scheduled, and a Due one Retrying.
type WaitState string

// Values of [TaskFilter.WaitStates].
const (
	// Due tasks have reached their start time and are not blocked, so they wait only for a worker.
	Due WaitState = "DUE"
	// Retrying tasks have used an attempt and wait for the next, whether or not it is due.
	Retrying WaitState = "RETRYING"
	// Scheduled tasks wait for their first attempt to become due.
	Scheduled WaitState = "SCHEDULED"
	// Blocked tasks wait for something other than a worker, such as a resource key or a signal. "Blocked tasks" in the repository's
	// docs/concepts.md lists every reason.
	Blocked WaitState = "BLOCKED"
)

// WaitingCount counts the tasks of a queue in each WaitState except Due.
type WaitingCount struct {
	Retrying, Scheduled, Blocked int64
}

// CountWaiting counts retrying, scheduled and blocked tasks by queue. Use [TaskFilter.WaitStates] to list them.
func (c *Client) CountWaiting(ctx context.Context) (map[string]WaitingCount, error) {
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.WaitingCount, error) {
		return gen.CountWaiting(ctx, db, gen.CountWaitingParams{Namespace: &c.namespace})
	})
	if err != nil {
		return nil, err
	}
	counts := make(map[string]WaitingCount, len(rows))
	for _, r := range rows {
		counts[r.Queue] = WaitingCount{r.Retrying, r.Scheduled, r.Blocked}
	}
	return counts, nil
}

// CountBlocked counts the tasks that are due but blocked, by queue. [Client.Stats] includes them in Ready.
func (c *Client) CountBlocked(ctx context.Context) (map[string]int64, error) {
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.BlockedCount, error) {
		return gen.CountBlocked(ctx, db, gen.CountBlockedParams{Namespace: &c.namespace})
	})
	counts := make(map[string]int64, len(rows))
	for _, r := range rows {
		counts[r.Queue] = r.Due
	}
	return counts, err
}

// CausesOptions select the tasks and the page of [Client.Causes]. The zero value returns the first page for all tasks.
type CausesOptions struct {
	// Since selects tasks that last failed at or after this time.
	Since           time.Time
	TaskName, Queue string
	// Limit is the page size, and defaults to 50. Offset is the number of causes before the page.
	Limit, Offset int
	// MaxTasks limits how many retrying tasks, and how many failed ones, are read. It defaults to 10,000, and can be up to
	// 1,000,000.
	MaxTasks int
}

// Cause is a group of tasks whose last errors differ only in IDs, addresses or numbers other than status codes.
type Cause struct {
	// ID identifies the cause. Pass it as TaskFilter.Cause to find its tasks.
	ID string
	// Pattern is the error with # for the parts that vary. Example is the start of the error of LastTaskID.
	Pattern, Example string
	// Retrying and Failed count the tasks. Failed includes LOST tasks. It also includes tasks that were discarded after a failed attempt
	// because they expired or a newer task replaced them; see [ReasonSuperseded].
	Retrying, Failed  int64
	FirstAt, LastAt   time.Time
	TaskNames, Queues []string
	LastTaskID        TaskID
	// Discarded counts those of the Failed tasks that expired or were replaced.
	Discarded int64
}

// CausePage is a page of causes, most frequent first. If [CausesOptions.Offset] is past the last cause, all fields are zero.
type CausePage struct {
	Causes []Cause
	// Total is the number of causes on all pages.
	Total int
	// Truncated reports that MaxTasks was reached: counts are lower bounds, and causes may be missing.
	Truncated bool
}

// Causes groups retrying, FAILED and LOST tasks by the cause of their last error.
func (c *Client) Causes(ctx context.Context, options CausesOptions) (page CausePage, err error) {
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.ErrorCause, error) {
		return gen.ListCauses(ctx, db, gen.ListCausesParams{
			Since: optional(options.Since), TaskName: optional(options.TaskName), Queue: optional(options.Queue),
			MaxCauses: optional(options.Limit), Skip: optional(options.Offset), MaxTasks: optional(options.MaxTasks), Namespace: &c.namespace,
		})
	})
	for _, r := range rows {
		page.Total, page.Truncated = int(r.Causes), r.Truncated
		page.Causes = append(page.Causes, Cause{
			r.Cause, r.Pattern, r.Example, r.Retrying, r.Failed, r.FirstAt, r.LastAt, r.TaskNames, r.Queues, r.LastTaskID, r.Discarded,
		})
	}
	return page, err
}

// MaxSpread is the limit of [RunNowOptions.Spread].
const MaxSpread = 30 * 24 * time.Hour

// RunNowOptions control RunNow.
type RunNowOptions struct {
	// Spread distributes the tasks' due times evenly over this period, oldest task first, so that a recovering service is not flooded. A
	// task's new due time can then be later than its old one.
	Spread time.Duration
	// Delay postpones the start of the Spread period. The sum of Spread and Delay must not exceed MaxSpread.
	Delay time.Duration
	// TasksBefore and TotalTasks let several calls share one Spread period. They are the number of tasks in the earlier calls, and in all
	// of them.
	TasksBefore, TotalTasks int
	// OnResult, if set, is called for each task once its batch has committed. Returning an error stops RunNow.
	OnResult func(RunNowResult) error
}

// RunNowResult is what RunNow did to a task.
type RunNowResult struct {
	TaskID TaskID
	// Err is non-nil if the task was skipped. It is ErrUnknownTask, or ErrInvalidState if the task is not READY or another transaction has
	// locked it.
	Err error
	// RunAfter is when the task is due.
	RunAfter time.Time
	// WaitsFor is what still blocks the task, or nil.
	WaitsFor *string
	// Paused reports whether the task's queue is paused.
	Paused bool
	// Status is the task's status, or empty if the task does not exist.
	Status TaskStatus
}

// RunNow ends the backoff or delay of READY tasks, and returns the number of tasks that it applied to; see pgqueue.run_now.
// Dependencies, limits and pauses still apply. It commits in batches, so even if it returns an error, the tasks counted in done
// have been changed. It is safe to repeat.
func (c *Client) RunNow(ctx context.Context, ids []TaskID, options RunNowOptions) (done int, err error) {
	if err := checkUnit("Spread", options.Spread); err != nil {
		return 0, err
	}
	c.warnOfDelayUnit(ctx, "", "RunNowOptions", options.Delay)
	const batchSize = 500
	if options.Spread < 0 || options.Spread > MaxSpread {
		return 0, invalidArgument("Spread must be from 0 to 30 days")
	}
	if options.Delay < 0 || options.Delay > MaxSpread-options.Spread {
		return 0, invalidArgument("Delay must not be negative, or exceed 30 days together with Spread")
	}
	ids = slices.Compact(slices.SortedFunc(slices.Values(ids), func(a, b TaskID) int { return bytes.Compare(a[:], b[:]) }))
	total := cmp.Or(options.TotalTasks, options.TasksBefore+len(ids))
	if options.TasksBefore < 0 || total < options.TasksBefore+len(ids) {
		return 0, invalidArgument("TasksBefore must not be negative, and TotalTasks must include those tasks and this call's")
	}
	ctx = withSharedAuditEntry(ctx)
	for first := 0; first < len(ids); first += batchSize {
		batch := ids[first:min(first+batchSize, len(ids))]
		rows, err := auditedCall(ctx, c, func(db gen.DB) ([]gen.RunNowResult, error) {
			return gen.RunNow(ctx, db, gen.RunNowParams{
				TaskIDs: batch, Spread: &options.Spread, Delay: &options.Delay, Namespace: &c.namespace,
				TasksBefore: new(options.TasksBefore + first), TotalTasks: &total,
			})
		})
		for _, row := range rows {
			if row.RunAfter != nil {
				done++
			}
			if options.OnResult != nil && err == nil {
				err = options.OnResult(RunNowResult{row.TaskID, c.whySkipped(row), value(row.RunAfter), row.WaitsFor, row.Paused, row.Status})
			}
		}
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

func (c *Client) whySkipped(row gen.RunNowResult) error {
	state := string(row.Status) + ", not READY"
	switch {
	case row.RunAfter != nil:
		return nil
	case row.Status == "":
		return c.unknownTask(row.TaskID)
	case row.Status == Ready:
		state = "locked by another transaction"
	}
	return &Error{Code: "PQ009", Message: "invalid state: task " + row.TaskID.String() + " is " + state, err: ErrInvalidState}
}
