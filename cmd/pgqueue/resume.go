package main

import (
	"github.com/spf13/cobra"
)

func newResumeCommand(a *app) *cobra.Command {
	return a.pauseCommand("resume", "Resume paused queues, task types or fairness keys",
		`Resumes these queues, task types or fairness keys, and wakes their workers.
pgqueue pauses lists what is paused.`, "RESUMED", false)
}
