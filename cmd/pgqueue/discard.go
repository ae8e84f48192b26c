package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newDiscardCommand(a *app) *cobra.Command {
	var duplicates bool
	cmd := a.operation("Discard READY, FAILED or LOST tasks",
		`Marks each task DISCARDED. Discarding a READY task releases its active key. To
stop a RUNNING task, use pgqueue cancel. To undo a discard, use pgqueue retry
with the tasks' IDs, or with --status DISCARDED and a filter.

The filter --duplicates selects the FAILED and LOST tasks that pgqueue retry
skips, except those that may still be needed, such as children without a key. Do
not use it if you reuse a key for different work, such as tenant:7 for each
day's report.

A sequence continues without a discarded task. To continue one that a DISCARDED
task halts, pass that task's ID. A filter leaves failure tasks and their
children alone, unless --name selects them.`,
		operation{
			name: "discard", done: "DISCARDED", duplicates: &duplicates,
			action: func(*cobra.Command, string) (bulk.Action, error) {
				if duplicates {
					return bulk.DiscardDuplicates(), nil
				}
				return bulk.Discard(), nil
			},
		})
	cmd.Example = examples("discard", pgqueue.Ready) + "\n  pgqueue discard --queue billing --duplicates"
	return cmd
}

// findDuplicates is findAll for the filter --duplicates. The limit applies to the duplicates, which are often the oldest matches.
func (s *selection) findDuplicates(ctx context.Context, c *pgqueue.Client, action bulk.Action, limit int) ([]pgqueue.TaskID, error) {
	found, err := s.findWithinLimit(ctx, c, 0)
	if err != nil {
		return nil, err
	}
	ids, err := action.Select(ctx, c, found)
	if err != nil {
		return nil, err
	}
	if kept := len(found) - len(ids); kept > 0 {
		s.app.note("keeping " + plural(int64(kept), "matching task") + " whose work may still be needed; see pgqueue retry --dry-run")
	}
	if limit > 0 && len(ids) > limit {
		s.app.note(fmt.Sprintf("selecting the newest %d of %d duplicates", limit, len(ids)))
		ids = ids[:limit]
	}
	return ids, nil
}
