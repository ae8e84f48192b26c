package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/ops/states"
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

// printCounts prints a table of task counts by type and state.
func (a *app) printCounts(counts states.Counts) {
	t := counts.Table()
	rows := make([][]string, len(t.Rows))
	for i, row := range t.Rows {
		rows[i] = []string{row.TaskName}
		for _, n := range row.Tasks {
			rows[i] = append(rows[i], strconv.FormatInt(n, 10))
		}
	}
	table(a.out, append([]string{"TASK"}, texts(t.States)...), rows)
}
