package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/states"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newRunNowCommand(a *app) *cobra.Command {
	var spread duration
	cmd := a.operation("End the backoff or delay of READY tasks",
		`Makes each task due now. Without --status, a filter selects RETRYING tasks.
Dependencies, resource key limits and pauses still apply. For FAILED tasks, use
pgqueue retry.

--spread makes the tasks due evenly over a period, oldest first, so that a
recovering service is not flooded. This can delay a task that was due sooner.`,
		operation{
			name: "run-now", verb: "run", takes: []pgqueue.TaskStatus{pgqueue.Ready}, unasked: []pgqueue.TaskStatus{states.Retrying},
			batch: func(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, report func(operated) error) error {
				_, err := c.RunNow(ctx, ids, pgqueue.RunNowOptions{Spread: time.Duration(spread), OnResult: func(r pgqueue.RunNowResult) error {
					if r.Err != nil {
						return report(operated{ID: r.TaskID, Error: new(explain(r.Err))})
					}
					if waits.Parse(r.WaitsFor).HasTimeout() {
						return report(operated{ID: r.TaskID, Done: "UNCHANGED", Status: pgqueue.Ready, RunAfter: &r.RunAfter, WaitsFor: r.WaitsFor})
					}
					return report(operated{
						ID: r.TaskID, Done: "DUE", Status: pgqueue.Ready, RunAfter: &r.RunAfter, WaitsFor: r.WaitsFor, Paused: r.Paused, within: time.Duration(spread),
					})
				}})
				return err
			},
		})
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if spread < 0 || time.Duration(spread) > pgqueue.MaxSpread {
			return usagef("--spread must be from 0 to 30d")
		}
		return nil
	}
	cmd.Example = `  pgqueue run-now 1b2c3d4e
  pgqueue run-now --error-contains 'connection refused' --spread 5m --yes
  pgqueue run-now --status SCHEDULED --name send_invoice`
	cmd.Flags().Var(&spread, "spread", "make the tasks due evenly over this period")
	return cmd
}
