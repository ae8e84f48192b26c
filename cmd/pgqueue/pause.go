package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newPauseCommand(a *app) *cobra.Command {
	return a.pauseCommand("pause", "Pause queues, task types or fairness keys",
		`Stops workers from claiming tasks in these queues until pgqueue resume. Running
tasks continue, and new tasks can still be enqueued.

--name pauses a task type instead, and --fairness-key one tenant, in all queues.`, "PAUSED", true)
}

// pausable identifies a queue, a task type or a fairness key. Exactly one of queue, TaskName and FairnessKey is set.
type pausable struct {
	pgqueue.PauseTarget

	queue string
}

func pausableOf(p pgqueue.Pause) pausable { return pausable{p.PauseTarget, p.Queue} }

// parts returns p's kind for messages (such as "task type"), the same kind as a JSON field name (such as "task_name"), and the name of the
// queue, task type or fairness key.
func (p pausable) parts() (kind, field, name string) {
	switch {
	case p.TaskName != "":
		return "task type", "task_name", p.TaskName
	case p.FairnessKey != "":
		return "fairness key", "fairness_key", p.FairnessKey
	}
	return "queue", "queue", p.queue
}

func (p pausable) String() string {
	kind, _, name := p.parts()
	return fmt.Sprintf("%s %q", kind, name)
}

func (p pausable) filter(statuses ...pgqueue.TaskStatus) pgqueue.TaskFilter {
	return pgqueue.TaskFilter{Statuses: statuses, Queue: p.queue, TaskName: p.TaskName, FairnessKey: p.FairnessKey}
}

func (p pausable) set(ctx context.Context, c *pgqueue.Client, paused, exact bool) (err error) {
	p.Exact = exact
	switch {
	case p.queue != "" && paused:
		err = c.PauseQueue(ctx, p.queue)
	case p.queue != "":
		err = c.ResumeQueue(ctx, p.queue)
	case paused:
		_, err = c.PauseTasks(ctx, p.PauseTarget)
	default:
		_, err = c.ResumeTasks(ctx, p.PauseTarget)
	}
	return err
}

func pausables(queues, names, keys []string) (all []pausable, err error) {
	for _, queue := range queues {
		all = append(all, pausable{queue: queue})
	}
	for _, name := range names {
		all = append(all, pausable{PauseTarget: pgqueue.PauseTarget{TaskName: name}})
	}
	for _, key := range keys {
		all = append(all, pausable{PauseTarget: pgqueue.PauseTarget{FairnessKey: key}})
	}
	switch {
	case len(all) == 0 || slices.Contains(all, pausable{}):
		return nil, usagef("expected at least one queue name, --name TYPE or --fairness-key KEY")
	case len(all) != max(len(queues), len(names), len(keys)):
		// Reject a mix of queues, types and keys. The user probably means only the tasks that match all of them, but the command would
		// pause the whole queue, the whole type and the whole key.
		return nil, usagef("pass queues, --name or --fairness-key, not several of them: a task type or fairness key is paused in all queues")
	}
	return all, nil
}

func (a *app) pauseCommand(name, short, long, done string, paused bool) *cobra.Command {
	var names, keys []string
	var dryRun, exact bool
	cmd := &cobra.Command{
		Use:   name + " [QUEUE...]",
		Short: short,
		Long:  long,
		Example: fmt.Sprintf(`  pgqueue %[1]s billing
  pgqueue %[1]s --name send_invoice
  pgqueue %[1]s --fairness-key tenant:13`, name),
		ValidArgsFunction: func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return a.queueNames(cmd), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			targets, err := pausables(args, names, keys)
			if err != nil {
				return err
			}
			return a.withClient(ctx, func(c *pgqueue.Client) error {
				before, err := c.Pauses(ctx)
				if err != nil {
					return err
				}
				// possibleTypos collects the targets whose names may be misspelled, for noteUnused to check. When pausing, that is every
				// target. When resuming, it is only the targets that were not paused, because a name that matches an existing pause is not
				// a typo.
				var possibleTypos []pausable
				for _, target := range targets {
					if dryRun {
						err = a.previewPause(ctx, c, target)
					} else if err = target.set(ctx, c, paused, exact); err == nil {
						err = a.printPaused(target, done)
					}
					if err != nil {
						return err
					}
					was := slices.ContainsFunc(before, func(p pgqueue.Pause) bool { return pausableOf(p) == target })
					if was && paused {
						a.note("no effect: " + target.String() + " was already paused")
					} else if !was && !paused {
						a.note("no effect: " + target.String() + " was not paused; see pgqueue pauses")
					}
					if paused || !was {
						possibleTypos = append(possibleTypos, target)
					}
				}
				return a.noteUnused(ctx, c, possibleTypos)
			})
		},
	}
	cmd.Flags().StringArrayVar(&names, "name", nil, "a task `type`; repeat for several")
	cmd.Flags().StringArrayVar(&keys, "fairness-key", nil, "a fairness `key`; repeat for several")
	cmd.Flags().BoolVar(&exact, "exact", false, "take a fairness key such as tenant:* as one key; a class cannot be paused")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "count the READY tasks that it applies to, without changing anything")
	return cmd
}

func (a *app) printPaused(p pausable, done string) error {
	kind, _, name := p.parts()
	if a.json {
		return a.printJSON(struct {
			Done        string `json:"done"`
			Queue       string `json:"queue,omitempty"`
			TaskName    string `json:"task_name,omitempty"`
			FairnessKey string `json:"fairness_key,omitempty"`
		}{done, p.queue, p.TaskName, p.FairnessKey})
	}
	if p.queue == "" {
		done += " " + kind
	}
	a.printf("%s %s\n", done, printable(name))
	return nil
}

func (a *app) previewPause(ctx context.Context, c *pgqueue.Client, p pausable) error {
	var ready int64
	err := a.search(ctx, c, p.filter(pgqueue.Ready), 0, func(ids []pgqueue.TaskID) error {
		ready += int64(len(ids))
		return nil
	})
	if err != nil {
		return err
	}
	if _, field, name := p.parts(); a.json {
		return a.printJSON(map[string]any{field: name, "ready": ready})
	}
	a.printf("%s has %s\n", printable(p.String()), plural(ready, "READY task"))
	return nil
}

// noteUnused prints a note for each target that has no tasks, because its name may be misspelled. The database would not report the typo,
// since it accepts any name for a pause or a fairness weight. noteUnused gives up without an error after 2 s.
func (a *app) noteUnused(ctx context.Context, c *pgqueue.Client, targets []pausable) error {
	const limit = 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, target := range targets {
		ids, err := bulk.Find(ctx, c, target.filter(pgqueue.Ready, pgqueue.Running), 1, nil)
		if err == nil && len(ids) == 0 {
			ids, err = bulk.Find(ctx, c, target.filter(), 1, nil)
		}
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			return nil
		case err != nil:
			return err
		case len(ids) == 0:
			a.note(target.String() + " has no tasks; check the name")
		}
	}
	return nil
}
