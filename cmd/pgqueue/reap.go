package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newReapCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "reap",
		Short: "Reclaim tasks from workers whose lease expired",
		Long: `Reclaims tasks from workers whose lease has expired. A task becomes READY if it
has attempts left, and LOST otherwise. A task with a longer lease of its own
waits for that. Workers do this automatically, so the command is only needed
when none is running.`,
		Example: `  pgqueue reap`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.reap(cmd.Context(), c) })
		},
	}
}

func (a *app) reap(ctx context.Context, c *pgqueue.Client) error {
	var total pgqueue.Reaped
	for {
		part, err := c.Reap(ctx)
		if err != nil {
			return err
		}
		total.Requeued += part.Requeued
		total.Lost += part.Lost
		total.Discarded += part.Discarded
		if part.Requeued+part.Lost+part.Discarded == 0 { // one call reaps a bounded batch, so repeat until none is left
			break
		}
	}
	if a.json {
		return a.printJSON(map[string]int64{"requeued": total.Requeued, "lost": total.Lost, "discarded": total.Discarded})
	}
	a.printf("%s back in the queue, %d lost, %d discarded\n", plural(total.Requeued, "task"), total.Lost, total.Discarded)
	return nil
}
