package main

import (
	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newDiscardCommand(a *app) *cobra.Command {
	cmd := a.operation("Discard READY, FAILED or LOST tasks",
		`Marks each task DISCARDED. Discarding a READY task releases its active key. To
stop a RUNNING task, use pgqueue cancel.

A sequence continues without a discarded task. To continue one that a DISCARDED
task halts, pass that task's ID. With --workflow, failure tasks and their
children are left alone, unless --name selects them.`,
		operation{
			name: "discard", done: "DISCARDED", warn: a.warnOfFailureTasks,
			action: func(*cobra.Command, string) (bulk.Action, error) { return bulk.Discard(), nil },
		})
	cmd.Example = examples("discard", pgqueue.Ready)
	return cmd
}
