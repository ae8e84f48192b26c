package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// preview prints how many of the plan's tasks there are of each type and state, and lists the first few tasks. It returns the number of
// tasks that the action can be applied to. total is the number of selected tasks, which the progress bar counts up to.
func (s *selection) preview(ctx context.Context, plan *bulk.Plan, total int) (int, error) {
	const shown = 5
	a := s.app
	p := a.newProgress(int64(total))
	v, err := plan.Preview(ctx, shown, func(done int) { p.show(fmt.Sprintf("%d of %d counted by type", done, total), int64(done)) })
	p.end()
	if err != nil {
		return 0, err
	}
	if v.Missing > 0 {
		a.note(plural(int64(v.Missing), "task") + " not found")
	}
	if v.Fit > 0 {
		a.printf("%s to %s:\n\n", plural(int64(v.Fit), "task"), s.verb)
		a.printCounts(v.Counts)
		if a.printf("\n"); v.Fit > shown {
			a.printf("First matches:\n\n")
		}
		a.printTasks(v.FitExamples)
	}
	if v.Unfit > 0 {
		if v.Fit > 0 {
			a.printf("\n")
		}
		a.printf("Cannot %s %s:\n\n", s.verb, plural(int64(v.Unfit), "task"))
		reasons := map[string]int{}
		for reason, n := range v.Reasons {
			reasons["because "+oneLine(reason)] += n
		}
		a.printTally(reasons, v.Unfit)
		a.printf("\n")
		a.printTasks(v.UnfitExamples)
	}
	if v.Fit > 0 && s.effect != nil {
		a.printf("\n")
		a.printWrapped(s.effect())
		a.printPayloadChange(s.change)
	}
	return v.Fit, nil
}

// printConsequences lists what the action will cause. Without a preview, it only warns of a destination that no worker serves.
func (s *selection) printConsequences(ctx context.Context, plan *bulk.Plan, preview bool) error {
	predict := plan.Unserved
	if preview {
		predict = plan.Consequences
	}
	all, err := predict(ctx)
	for i, c := range all {
		if c.Kind == bulk.Unserved {
			s.app.note("warning: " + c.String())
			continue
		}
		if i == 0 {
			s.app.printf("\nAs a result:\n")
		}
		s.app.printf("  %s\n", indent(s.app.wrapAt(oneLine(c.String()), 4), 4))
	}
	return err
}

// excerpt puts a JSON value on one line and shortens it, so that it fits into a sentence of a preview.
func excerpt(value []byte) string {
	const width = 200
	return shorten(oneLine(string(value)), width)
}

// printCounts prints a table of task counts, with a row for each task type, most frequent first, and a column for each state that occurs.
// With more than 10 types, the tenth row adds up all the remaining ones.
func (a *app) printCounts(counts map[string]map[pgqueue.TaskStatus]int64) {
	sum := func(of map[pgqueue.TaskStatus]int64) (total int64) {
		for _, n := range of {
			total += n
		}
		return total
	}
	names := slices.SortedFunc(maps.Keys(counts), func(x, y string) int {
		return cmp.Or(cmp.Compare(sum(counts[y]), sum(counts[x])), cmp.Compare(x, y))
	})
	const limit = 10
	if len(names) > limit {
		rest := fmt.Sprintf("(%d other types)", len(names)-limit+1)
		others := map[pgqueue.TaskStatus]int64{}
		for _, name := range names[limit-1:] {
			for status, n := range counts[name] {
				others[status] += n
			}
		}
		names = append(names[:limit-1], rest)
		counts[rest] = others
	}
	head, rows := []string{"TASK"}, make([][]string, len(names))
	for i, name := range names {
		rows[i] = []string{name}
	}
	for _, status := range allStatuses {
		if !slices.ContainsFunc(names, func(name string) bool { return counts[name][status] > 0 }) {
			continue
		}
		head = append(head, string(status))
		for i, name := range names {
			rows[i] = append(rows[i], strconv.FormatInt(counts[name][status], 10))
		}
	}
	table(a.out, head, rows)
}
