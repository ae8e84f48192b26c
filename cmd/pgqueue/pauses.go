package main

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type pauseOut struct {
	Queue       string    `json:"queue,omitempty"`
	TaskName    string    `json:"task_name,omitempty"`
	FairnessKey string    `json:"fairness_key,omitempty"`
	PausedAt    time.Time `json:"paused_at"`
	// Waiting is the number of tasks that the pause blocks. It is nil for a paused queue, whose tasks are not counted.
	Waiting *int64 `json:"waiting,omitempty"`
}

func newPausesCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "pauses",
		Short: "List paused queues, task types and fairness keys",
		Long: `Lists everything that pgqueue pause has paused. WAITING counts up to 10000 tasks
that a pause holds back. For those of a queue, see pgqueue stats.`,
		Example: "  pgqueue pauses",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.listPauses(cmd.Context(), c) })
		},
	}
}

func (a *app) listPauses(ctx context.Context, c *pgqueue.Client) error {
	pauses, err := c.Pauses(ctx)
	if err != nil {
		return err
	}
	rows := make([][]string, len(pauses))
	for i, p := range pauses {
		kind, _, name := pausableOf(p).parts()
		out, waiting := pauseOut{p.Queue, p.TaskName, p.FairnessKey, p.PausedAt, nil}, "-"
		if p.Queue == "" {
			out.Waiting, waiting = &p.Waiting, strconv.FormatInt(p.Waiting, 10)
		}
		rows[i] = []string{name, kind, formatAge(time.Since(p.PausedAt)), waiting}
		if a.json {
			if err := a.printJSON(out); err != nil {
				return err
			}
		}
	}
	switch {
	case a.json:
	case len(pauses) == 0:
		a.note("nothing is paused")
	default:
		writeColumns(a.out, []string{"NAME", "KIND", "PAUSED FOR", "WAITING"}, rows, 0, 2)
	}
	return nil
}
