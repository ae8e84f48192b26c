package main

import (
	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
)

func newDeleteStepCommand(a *app) *cobra.Command {
	return a.deletion("step", "quote", "Delete a saved step, so that it runs again",
		`Deletes one saved step, so that the task's next attempt runs it again. The other
steps stay saved; pgqueue retry --start-over deletes them all.`, bulk.DeleteStep)
}
