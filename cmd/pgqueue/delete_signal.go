package main

import (
	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
)

func newDeleteSignalCommand(a *app) *cobra.Command {
	return a.deletion("signal", "paid", "Delete a signal that was sent by mistake",
		`Deletes a stored signal, or the timeout of a wait for it, so that the task's
next attempt waits again. To correct a value, use pgqueue signal --replace.`, bulk.DeleteSignal)
}
