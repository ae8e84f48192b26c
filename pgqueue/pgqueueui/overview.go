package pgqueueui

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// overviewData is the data of the overview page.
type overviewData struct {
	selection

	// Activity is nil until the page has all its numbers. The page of a task type has no Counted, because those counts are not by type.
	Activity *activity
	Counted  *counts
	Findings []finding
	Pauses   pauses
	// Rows has one entry per queue. Shown holds the numbers of the selected queue, or the sum of all rows if no queue is selected.
	Rows  []queueRow
	Shown queueRow
	All   int // number of matching queues, including those left out of Rows to stay within maxListed

	states stateCounts // of the selection
}

// Count returns the number of the selection's tasks that are in a state.
func (d overviewData) Count(state pgqueue.TaskStatus) tasksOf {
	return tasksOf{stateCount(d.states[string(state)]), d.Queue, d.Type, state}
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
	var counted freshness
	d.Activity, counted = s.activities.of(d.selection).read(r.Context())
	if d.Type == "" {
		var age freshness
		d.Counted, age = s.counts.read(r.Context())
		counted = age.and(counted)
	}
	switch {
	case d.Activity == nil:
	case d.Type != "":
		d.arrangeType()
	case d.Counted == nil:
		d.Activity = nil
	default:
		d.arrange()
		d.Findings = slices.Concat(withOffers(d.Counted.Findings, d.Pauses), d.Counted.undeclaredQueues(d.Pauses))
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
	return view{template: "overview", title: title, data: d, counted: counted}, err
}

// Notices returns the pauses that the page must show in a separate notice. It omits those for which an entry of d.Findings already shows a
// Resume button.
func (d overviewData) Notices() pauses {
	return slices.DeleteFunc(slices.Clone(d.Pauses), func(t target) bool {
		resume := link{Label: "Resume", URL: t.URL("resume")}
		return slices.ContainsFunc(d.Findings, func(f finding) bool { return slices.Contains(f.Offers, resume) })
	})
}

// arrange fills in Rows, Shown, All and states, by joining the counts, activity and workers of each selected queue.
func (d *overviewData) arrange() {
	for _, stat := range d.Counted.Queues {
		row := queueRow{QueueStat: stat, rates: d.Activity.rates[stat.Queue]}
		i := slices.IndexFunc(d.Activity.Queues, func(a pgqueue.Activity) bool { return *a.Queue == stat.Queue })
		if i >= 0 {
			row.Recent = d.Activity.Queues[i]
		}
		if d.Queue != "" && d.Queue != stat.Queue {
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
		d.Shown.Waits, d.Shown.Workers = max(d.Shown.Waits, row.Waits), row.Workers
	}
	d.states = d.Counted.byState(d.Queue)
	d.Shown.Recent, d.Shown.rates = d.Activity.Total, d.Activity.rates[""]
	d.All = len(d.Rows)
	d.Rows = busiest(d.Rows, func(r queueRow) int64 {
		return r.Ready + r.Waiting.Blocked + r.Waiting.Retrying + r.Running + r.Recent.Created
	})
}

// arrangeType is arrange for the page of a task type, whose rows have only the activity.
func (d *overviewData) arrangeType() {
	for _, recent := range d.Activity.Queues {
		d.Rows = append(d.Rows, queueRow{QueueStat: pgqueue.QueueStat{Queue: *recent.Queue}, Recent: recent})
	}
	d.Shown.Recent, d.Shown.rates = d.Activity.Total, d.Activity.rates[""]
	d.states, d.All = d.Activity.states, len(d.Rows)
	d.Rows = busiest(d.Rows, func(r queueRow) int64 { return r.Recent.Created })
}

func (s *Handler) workers(r *http.Request) (view, error) {
	found, counted := s.counts.read(r.Context())
	return view{template: "workers", title: "Workers", data: struct{ Counted *counts }{found}, counted: counted}, nil
}
