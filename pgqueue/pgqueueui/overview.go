package pgqueueui

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// maxSelections limits the number of entries in activities.cached, which has one for each filter of the overview page that a user has
// viewed. If the map is full, it is cleared before another entry is added.
const maxSelections = 100

// activities holds a cache of the throughput and latency for each selection (queue or task type, and period) that a user has viewed.
type activities struct {
	background *background
	client     *pgqueue.Client

	mu     sync.Mutex
	cached map[selection]*cache[activity]
}

func (a *activities) of(s selection) *cache[activity] {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.cached[s] == nil {
		if len(a.cached) >= maxSelections {
			clear(a.cached)
		}
		a.cached[s] = newCache(a.background, func(ctx context.Context) (*activity, error) { return countActivity(ctx, a.client, s) })
	}
	return a.cached[s]
}

// overviewData is the data of the overview page.
type overviewData struct {
	selection

	Counted  *counts // nil until both the task counts and Activity have been loaded
	Activity *activity
	Findings []finding
	Pauses   pauses
	// Rows has one entry per queue. Shown holds the numbers of the selected queue, or the sum of all rows if no queue is selected. Even if
	// a task type is selected, the current task counts in both fields include tasks of all types.
	Rows  []queueRow
	Shown queueRow
	All   int // number of matching queues, including those left out of Rows to stay within maxListed
}

// queueRow holds a queue's current task counts, its rates per minute and its activity in the selected period.
type queueRow struct {
	pgqueue.QueueStat
	rates

	Recent  pgqueue.Activity
	Waiting pgqueue.WaitingCount
	Waits   time.Duration // how long the oldest due task has waited
	Workers []string
}

func (s *Handler) overview(r *http.Request) (view, error) {
	query := r.URL.Query()
	chosenPeriod, err := parsePeriod(query.Get("period"))
	if err != nil {
		return view{}, err
	}
	d := overviewData{selection: selection{query.Get("queue"), query.Get("type"), chosenPeriod}}
	if d.Pauses, err = s.pauses(r.Context()); err != nil {
		return view{}, err
	}
	var counted, activityAge freshness
	d.Counted, counted = s.counts.read(r.Context())
	d.Activity, activityAge = s.activities.of(d.selection).read(r.Context())
	if d.Counted == nil || d.Activity == nil {
		d.Counted = nil // the page needs both the counts and the activity, so show it as still loading
	} else {
		d.arrange()
		d.Findings = withOffers(d.Counted.Findings, d.Pauses)
	}
	title := "Queues"
	if chosen := cmp.Or(d.Queue, d.Type); chosen != "" {
		title = chosen
	} else if userOf(r).AllowWrite {
		err = s.dropStaleOffers(r.Context(), d.Findings)
	} else {
		for i := range d.Findings {
			d.Findings[i].ReadOnly = true
		}
	}
	return view{template: "overview", title: title, data: d, counted: counted.and(activityAge)}, err
}

// Notices returns the pauses that the page must show in a separate notice. It omits those for which an entry of d.Findings already shows a
// Resume button.
func (d overviewData) Notices() pauses {
	return slices.DeleteFunc(slices.Clone(d.Pauses), func(t target) bool {
		resume := link{Label: "Resume", URL: t.URL("resume")}
		return slices.ContainsFunc(d.Findings, func(f finding) bool { return slices.Contains(f.Offers, resume) })
	})
}

// arrange fills in Rows, Shown and All, by joining the counts, activity and workers of each selected queue.
func (d *overviewData) arrange() {
	for _, stat := range d.Counted.Queues {
		row := queueRow{QueueStat: stat, rates: d.Activity.rates[stat.Queue]}
		i := slices.IndexFunc(d.Activity.Queues, func(a pgqueue.Activity) bool { return *a.Queue == stat.Queue })
		if i >= 0 {
			row.Recent = d.Activity.Queues[i]
		}
		if d.Type != "" && i < 0 || d.Queue != "" && d.Queue != stat.Queue {
			continue
		}
		row.Waiting = d.Counted.Waiting[stat.Queue]
		row.Ready = d.Counted.due(stat)
		if stat.OldestReadyAt != nil {
			row.Waits = d.Counted.At.Sub(*stat.OldestReadyAt)
		}
		for _, w := range d.Counted.Workers {
			if w.Serves(stat.Queue) {
				row.Workers = append(row.Workers, w.Worker)
			}
		}
		d.Rows = append(d.Rows, row)
		d.Shown.add(row)
	}
	d.Shown.Recent, d.Shown.rates = d.Activity.Total, d.Activity.rates[""]
	d.All = len(d.Rows)
	d.Rows = busiest(d.Rows, func(r queueRow) int64 {
		return r.Ready + r.Waiting.Blocked + r.Waiting.Retrying + r.Running + r.Recent.Created
	})
}

func (q *queueRow) add(other queueRow) {
	q.Ready += other.Ready
	q.Waiting.Retrying += other.Waiting.Retrying
	q.Waiting.Scheduled += other.Waiting.Scheduled
	q.Waiting.Blocked += other.Waiting.Blocked
	q.Running += other.Running
	q.Waits = max(q.Waits, other.Waits)
	q.Workers = other.Workers
}

func (s *Handler) workers(r *http.Request) (view, error) {
	found, counted := s.counts.read(r.Context())
	return view{template: "workers", title: "Workers", data: struct{ Counted *counts }{found}, counted: counted}, nil
}
