package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
)

const retryUsage = "then retry each FAILED or LOST task, and end the backoff of a RETRYING one"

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

func newDeleteSignalCommand(a *app) *cobra.Command {
	return a.deletion("signal", "paid", "Delete a signal that was sent by mistake",
		`Deletes a stored signal, or the timeout of a wait for it, so that the task's
next attempt waits again. To correct a value, use pgqueue signal --replace.`, bulk.DeleteSignal)
}

func newDeleteStepCommand(a *app) *cobra.Command {
	return a.deletion("step", "quote", "Delete a saved step, so that it runs again",
		`Deletes one saved step, so that the task's next attempt runs it again. The other
steps stay saved; pgqueue retry --start-over deletes them all.`, bulk.DeleteStep)
}

func (a *app) deletion(noun, example, short, long string, action func(name string, retry bool) bulk.Action) *cobra.Command {
	var retry bool
	var target string
	name := "delete-" + noun
	cmd := a.operation(short, long+"\nWithout --status, a filter selects FAILED, LOST and RETRYING tasks.", operation{
		name: name, verb: "change", done: "CHANGED", operand: strings.ToUpper(noun),
		action: func(_ *cobra.Command, operand string) (bulk.Action, error) {
			target = operand
			return action(operand, retry), nil
		},
		effect:   func() string { return fmt.Sprintf("%s%s %q is deleted.", strings.ToUpper(noun[:1]), noun[1:], target) },
		describe: func(o *operationResult) { o.extra = noun + " deleted" },
	})
	cmd.Example = "  pgqueue " + name + " " + example + " 1b2c3d4e\n  pgqueue " + name + " " + example + " --name order --retry"
	cmd.Flags().BoolVar(&retry, "retry", false, retryUsage)
	return cmd
}
