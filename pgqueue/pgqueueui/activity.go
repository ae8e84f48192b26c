package pgqueueui

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	// chartMinutes is how many minutes the one-hour charts show. The current minute is incomplete and left out.
	chartMinutes = 59
	// rateMinutes is how many recent minutes the rates are averaged over.
	rateMinutes = 5
	// maxListed is the maximum number of queues, and of task types, on a page.
	maxListed = 200
)

// selection is the overview's filter: all tasks, one queue or one task type, over a period.
type selection struct {
	Queue, Type string
	Period      period
}

// activity is the throughput and latency of a selection over its period.
type activity struct {
	// Total, Queues and Types cover the whole period: overall, per queue and per type. Steps has one entry per time bucket, for the charts.
	Total         pgqueue.Activity
	Queues, Types []pgqueue.Activity
	Steps         []pgqueue.Activity
	// rates holds the tasks created and finished per minute, by queue name. The key "" holds the total of all queues.
	rates map[string]rates
	// states is set if a task type is selected.
	states stateCounts
}

type rates struct{ Created, Finished float64 }

func countActivity(ctx context.Context, client *pgqueue.Client, of selection) (*activity, error) {
	options := pgqueue.ActivityOptions{}
	if of.Queue != "" {
		options.Queue = &of.Queue
	}
	if of.Type != "" {
		options.TaskName = &of.Type
	}
	at := time.Now()
	read := func(p period) (*activity, error) {
		since := p.start(at)
		options.Since, options.Step = &since, &p.step
		rows, err := client.Activity(ctx, options)
		if err != nil {
			return nil, err
		}
		return arrange(at, p, rows), nil
	}
	hour, err := read(periods[0])
	if err == nil && of.Type != "" {
		hour.states, err = client.CountStates(ctx, of.Type, of.Queue)
	}
	if err != nil || of.Period == periods[0] {
		return hour, err
	}
	all, err := read(of.Period)
	if err != nil {
		return nil, err
	}
	// Rates always cover the last rateMinutes minutes, so take them from the one-hour period, which alone has one-minute buckets.
	all.rates, all.states = hour.rates, hour.states
	return all, nil
}

// arrange builds an activity from the rows of Client.Activity, for the period p that ends at the time "at". Each row is either a time
// bucket or a total: of a queue, of a task type or of all tasks. The rates in the result are valid only if p is the one-hour period.
func arrange(at time.Time, p period, rows []pgqueue.Activity) *activity {
	first := p.start(at)
	a := &activity{Steps: make([]pgqueue.Activity, p.steps()), rates: map[string]rates{}}
	for i := range a.Steps {
		start := first.Add(time.Duration(i) * p.step)
		a.Steps[i].At = &start
	}
	for _, row := range rows {
		switch {
		case row.At != nil:
			i := int(row.At.Sub(first) / p.step)
			if row.At.Before(first) || i >= len(a.Steps) {
				continue
			}
			queue := text(row.Queue)
			if queue == "" {
				a.Steps[i] = row
			}
			if i >= chartMinutes-rateMinutes {
				r := a.rates[queue]
				r.Created += float64(row.Created) / rateMinutes
				r.Finished += float64(row.Successful+row.Unsuccessful) / rateMinutes
				a.rates[queue] = r
			}
		case row.Queue != nil:
			a.Queues = append(a.Queues, row)
		case row.TaskName != nil:
			a.Types = append(a.Types, row)
		default:
			a.Total = row
		}
	}
	a.Types = busiest(a.Types, func(t pgqueue.Activity) int64 { return t.Created + t.Successful + t.Unsuccessful })
	return a
}

// busiest returns the maxListed entries with the largest size, in their original order.
func busiest[T any](all []T, size func(T) int64) []T {
	if len(all) <= maxListed {
		return all
	}
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(size(all[b]), size(all[a])) })
	slices.Sort(order[:maxListed])
	picked := make([]T, maxListed)
	for i := range picked {
		picked[i] = all[order[i]]
	}
	return picked
}
