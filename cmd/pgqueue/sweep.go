package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/states"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// sweep does an operation to the tasks that a filter finds.
type sweep struct {
	operation
	app    *app
	client *pgqueue.Client

	filter           filterFlags
	all, dryRun, yes bool
}

// run looks for the tasks, unless they are given, and goes on as far as the flags and the person at the terminal allow.
func (s *sweep) run(ctx context.Context, ids []pgqueue.TaskID) error {
	if len(ids) == 0 {
		var err error
		if ids, err = s.find(ctx); err != nil || len(ids) == 0 {
			return err
		}
	}
	if s.dryRun && s.app.json {
		return summaries(ctx, s.client, ids, s.app.printTaskLines)
	}
	if !s.yes {
		if err := s.preview(ctx, ids); err != nil {
			return err
		}
	}
	if s.ends {
		if err := s.warnOfFailureTasks(ctx, ids); err != nil {
			return err
		}
	}
	rounds, err := s.prepare(ctx, ids)
	if err != nil || s.dryRun {
		return err
	}
	if !s.yes {
		if err := s.app.confirm(ctx, fmt.Sprintf("\n%s%s %s?", strings.ToUpper(s.verb[:1]), s.verb[1:], plural(int64(len(ids)), "task"))); err != nil {
			return err
		}
	}
	return s.each(ctx, rounds, len(ids))
}

// find returns the tasks that the flags select.
func (s *sweep) find(ctx context.Context) (ids []pgqueue.TaskID, err error) {
	filter, err := s.app.taskFilter(ctx, &s.filter)
	if err != nil {
		return nil, err
	}
	if filter.Statuses == nil {
		filter.Statuses = s.unasked
	}
	err = s.app.search(ctx, s.client, filter, s.filter.limit, func(found []pgqueue.TaskID) error {
		ids = append(ids, found...)
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case len(ids) == 0:
		s.app.noMatch(filter)
	case len(ids) == s.filter.limit:
		s.app.note(fmt.Sprintf("the search stopped at the newest %d; more tasks may match", len(ids)))
	}
	if s.retry == nil || len(s.filter.statuses) > 0 {
		return ids, nil
	}
	filter.Statuses = []pgqueue.TaskStatus{states.Retrying}
	retrying, err := s.client.FindTasks(ctx, filter, 1, nil)
	if len(retrying.TaskIDs) > 0 {
		s.app.note("matching tasks that are still retrying are left out; use pgqueue run-now for those")
	}
	return ids, err
}

// each does it to every task in a call of its own, several at once, and sums up.
func (s *sweep) each(ctx context.Context, rounds [][]pgqueue.TaskID, total int) error {
	t := tally{total: total, outcomes: map[string]int{}}
	p := s.app.newProgress(int64(total))
	defer p.end()
	var mu sync.Mutex
	report := func(o operated) error {
		mu.Lock()
		defer mu.Unlock()
		t.add(o)
		p.show(fmt.Sprintf("%d of %d tasks", t.tried, t.total), int64(t.tried))
		if s.app.json {
			return s.app.printJSON(o)
		}
		return nil
	}
	var err error
	for _, round := range rounds {
		if err = s.round(ctx, round, report); err != nil {
			break
		}
	}
	p.end()
	if !s.app.json {
		t.print(s.app)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil || t.refused == 0 {
		return err
	}
	if s.app.json {
		return errSilent // each has its line
	}
	return fmt.Errorf("%d of %s failed", t.refused, plural(int64(t.total), "task"))
}

// round applies the operation to tasks concurrently.
func (s *sweep) round(ctx context.Context, ids []pgqueue.TaskID, report func(operated) error) error {
	if s.batch != nil {
		return s.inOrder(ctx, ids, report)
	}
	calls, going := errgroup.WithContext(ctx)
	calls.SetLimit(int(s.app.pool.Config().MaxConns))
	for _, id := range ids {
		calls.Go(func() error {
			if going.Err() != nil {
				return nil
			}
			// A call that is broken off may have been carried out all the same, and would be missing in the sum.
			o, err := s.try(context.WithoutCancel(ctx), id)
			if err != nil {
				return err
			}
			return report(o)
		})
	}
	return calls.Wait()
}
