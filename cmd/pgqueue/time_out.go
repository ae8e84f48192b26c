package main

import (
	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
)

func newTimeOutCommand(a *app) *cobra.Command {
	cmd := a.operation("End waits for a signal with a timeout",
		`Ends each task's wait for a signal as if its deadline had passed. The handler
resumes with a timeout, and a signal that arrives later is rejected.
Without --status, a filter selects the tasks that wait for a signal.`,
		operation{name: "time-out", verb: "time out", done: "TIMED_OUT", action: func(cmd *cobra.Command, _ string) (bulk.Action, error) {
			name := cmd.Flag("awaited-signal").Value.String()
			if name == "*" {
				name = ""
			}
			return bulk.TimeOut(name), nil
		}})
	cmd.SuggestFor = []string{"timeout"}
	cmd.Example = `  pgqueue time-out 1b2c3d4e
  pgqueue time-out --awaited-signal paid --before 2d`
	return cmd
}
