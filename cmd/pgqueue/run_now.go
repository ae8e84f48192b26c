package main

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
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
			name: "run-now", verb: "run", done: "DUE",
			action: func(*cobra.Command, string) (bulk.Action, error) {
				if spread < 0 || time.Duration(spread) > pgqueue.MaxSpread {
					return bulk.Action{}, usagef("--spread must be from 0 to 30d")
				}
				return bulk.RunNow(time.Duration(spread)), nil
			},
			describe: func(o *operationResult) {
				if spread > 0 {
					o.extra = "within " + spread.String()
				}
			},
		})
	cmd.Example = `  pgqueue run-now 1b2c3d4e
  pgqueue run-now --error-contains 'connection refused' --spread 5m --yes
  pgqueue run-now --status SCHEDULED --name send_invoice`
	cmd.Flags().Var(&spread, "spread", "make the tasks due evenly over this period")
	return cmd
}
