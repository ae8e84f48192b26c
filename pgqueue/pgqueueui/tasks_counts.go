package pgqueueui

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// stateCount adds display methods to a count that may be capped.
type stateCount pgqueue.StateCount

// Text formats the count.
func (c stateCount) Text() string {
	switch {
	case c.Capped && c.Tasks == 0:
		return "?"
	case c.Capped:
		return number(c.Tasks) + "+"
	}
	return number(c.Tasks)
}

// Hint explains a count that is not exact.
func (c stateCount) Hint() string {
	switch {
	case c.Capped && c.Tasks == 0:
		return "too many tasks to count"
	case c.Capped:
		return "at least this many"
	}
	return ""
}

// stateCounts has the number of tasks by state.
type stateCounts map[string]pgqueue.StateCount

// Capped reports whether any count is only a lower bound.
func (c stateCounts) Capped() bool {
	return slices.ContainsFunc(states.All, func(s pgqueue.TaskStatus) bool { return c[string(s)].Capped })
}

// total returns the number of tasks that are in any of the selected states, and whether the counts determine it.
func (c stateCounts) total(selected []pgqueue.TaskStatus) (n int64, known bool) {
	wants := func(s pgqueue.TaskStatus) bool {
		if s != pgqueue.Ready && states.Within(s, pgqueue.Ready) {
			return slices.Contains(selected, s) && !slices.Contains(selected, pgqueue.Ready)
		}
		return slices.Contains(selected, s) || len(selected) == 0 && s != states.Halting
	}
	if wants(states.Halting) && len(selected) > 1 || wants(states.Due) && wants(states.Retrying) ||
		wants(states.Blocked) && (wants(states.Retrying) || wants(states.Scheduled)) {
		return 0, false // a task can be in two of these states
	}
	for _, state := range states.All {
		if count, counted := c[string(state)]; wants(state) {
			if !counted || count.Capped {
				return 0, false
			}
			n += count.Tasks
		}
	}
	return n, true
}

// byState sums the counts of a queue, or of all queues for "".
func (c *counts) byState(queue string) stateCounts {
	sums := stateCounts{}
	for _, q := range c.Queues {
		if queue != "" && q.Queue != queue {
			continue
		}
		waiting := c.Waiting[q.Queue]
		for state, tasks := range map[pgqueue.TaskStatus]int64{
			pgqueue.Ready: q.Ready + q.Scheduled, pgqueue.Running: q.Running, pgqueue.Successful: q.Successful, pgqueue.Failed: q.Failed,
			pgqueue.Lost: q.Lost, pgqueue.Discarded: q.Discarded, states.Due: c.due(q),
			states.Retrying: waiting.Retrying, states.Scheduled: waiting.Scheduled, states.Blocked: waiting.Blocked,
		} {
			sums[string(state)] = pgqueue.StateCount{Tasks: sums[string(state)].Tasks + tasks}
		}
	}
	return sums
}

// countMatches sets d.Counts and d.Total, unless the search has a filter that counts cannot apply.
func (s *Handler) countMatches(ctx context.Context, d *tasksData, search url.Values) freshness {
	for name := range search {
		if name != "status" && name != "queue" && name != "name" {
			return freshness{}
		}
	}
	fresh := freshness{At: time.Now()}
	d.Counts, fresh.Err = s.client.CountStates(ctx, d.Filter.TaskName, d.Filter.Queue)
	canCountAll := d.Counts.Capped() && d.Filter.TaskName == "" // the overview's counts are not by task name
	if canCountAll && d.Form.Has("count") {
		fresh = s.countInFull(ctx, d)
	} else if canCountAll {
		query := maps.Clone(d.Form)
		query.Set("count", "all")
		d.CountURL = "tasks?" + query.Encode()
	}
	var known bool
	d.Total, known = d.Counts.total(d.Filter.Statuses)
	if cached, age := s.counts.peek(); !known && canCountAll && cached != nil {
		d.Total, _ = cached.byState(d.Filter.Queue).total(d.Filter.Statuses)
		fresh.At = age.At
	}
	return fresh
}

// countInFull replaces the capped counts with the overview's. Refreshing those reads every pending task, so the user has to ask for it.
func (s *Handler) countInFull(ctx context.Context, d *tasksData) freshness {
	full, fresh := s.counts.readWithin(ctx, requestTimeout/2)
	if full == nil {
		d.Counting = true
		return freshness{time.Now(), fresh.Err}
	}
	exact := full.byState(d.Filter.Queue)
	for state, count := range d.Counts {
		if count.Capped && state != string(states.Halting) {
			d.Counts[state] = exact[state]
		}
	}
	return fresh
}

// knownQueues returns the queues to suggest. The listed tasks and the overview's cache may have some that QueueNames misses.
func (s *Handler) knownQueues(ctx context.Context, listed []pgqueue.TaskSummary) ([]string, error) {
	names, err := s.client.QueueNames(ctx)
	for _, t := range listed {
		names = append(names, t.Queue)
	}
	if cached, _ := s.counts.peek(); cached != nil {
		for _, q := range cached.Queues {
			names = append(names, q.Queue)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}
