package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/internal/shrink"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newPruneCommand(a *app) *cobra.Command {
	var p pruneOptions
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Delete finished tasks past their retention",
		Long: `Deletes the namespace's finished tasks that are past their retention, with their
attempts, and removes expired windows and stale locks. It shows a count and asks
for confirmation. Pending tasks and open windows are never deleted.

Workers prune automatically. pgqueue stats shows the retention periods, and the
SQL function pgqueue.set_retention() changes them. --retention and
--failed-retention override them for this run only.`,
		Example: `  pgqueue prune --dry-run
  pgqueue prune --retention 12h --failed-retention 30d
  pgqueue prune --yes`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("retention") {
				p.options.Retention = (*time.Duration)(&p.retention)
			}
			if cmd.Flags().Changed("failed-retention") {
				p.options.FailedRetention = (*time.Duration)(&p.failedRetention)
			}
			switch {
			case p.retention < 0 || p.failedRetention < 0:
				return usagef("a retention must not be negative")
			case p.yes && p.dryRun:
				return errYesAndDryRun
			case a.json && !p.yes && !p.dryRun:
				return usagef("--json cannot prompt: add --yes to confirm, or --dry-run to count the tasks")
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.prune(cmd.Context(), c, p) })
		},
	}
	cmd.Flags().Var(&p.retention, "retention", "delete SUCCESSFUL tasks that finished at least this long ago")
	cmd.Flags().Var(&p.failedRetention, "failed-retention", "delete FAILED, LOST and DISCARDED tasks that finished at least this long ago")
	cmd.Flags().BoolVar(&p.dryRun, "dry-run", false, "only count the tasks")
	cmd.Flags().BoolVar(&p.yes, "yes", false, "skip the confirmation prompt")
	return cmd
}

// pruneOptions holds the flags of pgqueue prune.
type pruneOptions struct {
	retention, failedRetention duration
	options                    pgqueue.PruneOptions
	dryRun, yes                bool
}

func (a *app) prune(ctx context.Context, c *pgqueue.Client, p pruneOptions) error {
	start := time.Now()
	if !p.yes {
		if err := a.previewPrune(ctx, c, p); err != nil || p.dryRun {
			return err
		}
	}
	var total pgqueue.Pruned
	bar := a.newProgress(0)
	defer bar.end()
	size := shrink.DefaultSize
	timeout := func(ctx context.Context) (time.Duration, error) { return shrink.Timeout(ctx, a.pool) }
	for more := true; more; {
		var part pgqueue.Pruned
		err := shrink.Run(ctx, &size, timeout, func(size int) (err error) {
			options := p.options
			options.MaxTasks = &size
			options.Retention = adjustRetention(start, options.Retention)
			options.FailedRetention = adjustRetention(start, options.FailedRetention)
			part, more, err = c.PruneBatch(ctx, options)
			return err
		})
		if err != nil {
			bar.end()
			if total.Tasks > 0 {
				a.note(fmt.Sprintf("%s deleted before the error", plural(total.Tasks, "task")))
			}
			return err
		}
		total.Tasks += part.Tasks
		total.Windows += part.Windows
		total.Locks += part.Locks
		bar.show(plural(total.Tasks, "task")+" deleted", 0)
	}
	bar.end()
	if a.json {
		return a.printJSON(map[string]int64{"tasks": total.Tasks, "windows": total.Windows, "locks": total.Locks})
	}
	a.printf("deleted %s, %s, %s\n", plural(total.Tasks, "task"), plural(total.Windows, "expired window"), plural(total.Locks, "stale lock"))
	return nil
}

// adjustRetention returns retention plus the time since start, or nil if retention is nil. The cutoff time for deletion thus stays constant
// from batch to batch, so that prune deletes no task that was too young when the user saw the preview.
func adjustRetention(start time.Time, retention *time.Duration) *time.Duration {
	if retention == nil {
		return nil
	}
	longer := *retention + time.Since(start).Truncate(time.Millisecond) // the client rejects a retention between 0 and 1 ms
	return &longer
}

// previewPrune shows what prune would delete. It then asks for confirmation, unless --dry-run or --json is set or no task would be deleted.
func (a *app) previewPrune(ctx context.Context, c *pgqueue.Client, p pruneOptions) error {
	found, err := c.PreviewPrune(ctx, p.options)
	if err != nil {
		return err
	}
	counts := states.Counts{}
	var total int64
	for _, f := range found {
		if a.json {
			if err := a.printJSON(map[string]any{"name": f.TaskName, "status": f.Status, "tasks": f.Tasks}); err != nil {
				return err
			}
		}
		counts.Add(f.TaskName, f.Status, f.Tasks)
		total += f.Tasks
	}
	switch {
	case a.json:
		return nil
	case total == 0:
		a.note("no task is past its retention")
		return nil
	}
	a.printf("%s to delete:\n\n", plural(total, "task"))
	a.printCounts(counts)
	if p.dryRun {
		return nil
	}
	return a.confirm(ctx, fmt.Sprintf("\nDelete %s?", plural(total, "task")))
}

// foreverRetention is the retention above which tasks are shown as kept forever.
const foreverRetention = 50 * 365 * 24 * time.Hour

// printRetention prints how long finished tasks are kept.
func (a *app) printRetention(ctx context.Context, c *pgqueue.Client) error {
	if a.json {
		return nil
	}
	rules, err := c.Retention(ctx)
	if err != nil {
		return err
	}
	a.printf("\n")
	for _, r := range rules {
		var kept []string
		for _, k := range []struct {
			which string
			long  *time.Duration
		}{{"SUCCESSFUL tasks", r.Retention}, {"others", r.FailedRetention}} {
			switch {
			case k.long == nil:
			case *k.long == 0:
				kept = append(kept, k.which+" not at all")
			case *k.long > foreverRetention:
				kept = append(kept, k.which+" forever")
			default:
				kept = append(kept, k.which+" "+formatAge(*k.long))
			}
		}
		where := "kept after finishing"
		switch {
		case r.TaskName != nil:
			where = "  of type " + printable(*r.TaskName)
		case r.Queue != nil:
			where = "  in queue " + printable(*r.Queue)
		}
		a.printWrapped(where + ": " + strings.Join(kept, ", "))
	}
	return nil
}
