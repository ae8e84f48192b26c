package main

import (
	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newCancelCommand(a *app) *cobra.Command {
	var force bool
	cmd := a.operation("Stop RUNNING tasks, discard READY ones",
		`Requests cancellation of each RUNNING task. Its worker sees the request at the
next heartbeat, and the task becomes DISCARDED, or SUCCESSFUL if it completes
first. A READY task is discarded immediately.

For a stuck handler, --force discards a RUNNING task immediately too. Its active
key and resource keys are released although the handler may still be running.
Use pgqueue retry to run the task again.

A filter leaves failure tasks and their children alone, unless --name selects
them.`,
		operation{
			name: "cancel", done: "DISCARDED",
			action: func(*cobra.Command, string) (bulk.Action, error) { return bulk.Cancel(force), nil },
			effect: func() string {
				if force {
					return "The tasks are discarded without waiting for their handlers."
				}
				return "READY tasks are discarded, and RUNNING ones are asked to stop."
			},
			describe: func(o *operationResult) {
				if o.Status == pgqueue.Running {
					o.Done, o.extra = "STOPPING", "still running; its worker will be notified"
				}
			},
		})
	cmd.Example = examples("cancel", pgqueue.Ready)
	cmd.Flags().BoolVar(&force, "force", false, "do not wait for the handler to stop")
	return cmd
}
