package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newPauseCommand(a *app) *cobra.Command {
	return a.queueCommand("pause", "Pause queues",
		`Stops workers from claiming tasks in these queues until pgqueue resume. Running
tasks continue, and new tasks can still be enqueued.`, "PAUSED", (*pgqueue.Client).PauseQueue)
}

func newResumeCommand(a *app) *cobra.Command {
	return a.queueCommand("resume", "Resume paused queues",
		`Resumes these queues and wakes their workers.`, "RESUMED", (*pgqueue.Client).ResumeQueue)
}

func (a *app) queueCommand(name, short, long, done string, do func(*pgqueue.Client, context.Context, string) error) *cobra.Command {
	return &cobra.Command{
		Use:     name + " QUEUE...",
		Short:   short,
		Long:    long,
		Example: "  pgqueue " + name + " billing",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 || slices.Contains(args, "") {
				return usagef("expected at least one queue name")
			}
			return nil
		},
		ValidArgsFunction: func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return a.queueNames(cmd), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error {
				for _, queue := range args {
					if err := do(c, cmd.Context(), queue); err != nil {
						return err
					}
					if a.json {
						if err := a.printJSON(map[string]string{"queue": queue, "done": done}); err != nil {
							return err
						}
						continue
					}
					a.printf("%s %s\n", done, printable(queue))
				}
				return a.noteEmptyQueues(cmd.Context(), c, args)
			})
		},
	}
}

// noteEmptyQueues points out queues without tasks. Any name can be paused, so a typo would otherwise go unnoticed. It gives up if counting
// is slow.
func (a *app) noteEmptyQueues(ctx context.Context, c *pgqueue.Client, queues []string) error {
	const limit = 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	stats, err := c.Stats(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	} else if err != nil {
		return err
	}
	for _, queue := range queues {
		if !slices.ContainsFunc(stats, func(s pgqueue.QueueStat) bool {
			return s.Queue == queue && s.Ready+s.Scheduled+s.Running+s.Successful+s.Failed+s.Lost+s.Discarded > 0
		}) {
			a.note(fmt.Sprintf("queue %q has no tasks; check the name", queue))
		}
	}
	return nil
}
