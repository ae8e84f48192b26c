package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newFairnessCommand(a *app) *cobra.Command {
	var queue, order string
	limit := 20
	cmd := &cobra.Command{
		Use:   "fairness",
		Short: "Show the backlog and wait of each fairness key",
		Long: `Lists the fairness keys with the largest backlog or the longest wait.

READY counts due tasks, including the BLOCKED ones, which wait for something
other than a worker. The command reads all pending tasks.`,
		Example: `  pgqueue fairness
  pgqueue fairness --queue imports --sort wait`,
		Args: flagsOnly,
		RunE: func(cmd *cobra.Command, _ []string) error {
			filter := pgqueue.FairnessFilter{OrderBy: &order, MaxKeys: &limit}
			switch {
			case order != "backlog" && order != "wait":
				return usagef("--sort is %q, it must be backlog or wait", order)
			case limit < 1 || limit > 1000:
				return usagef("--limit is %d, it must be from 1 to 1000", limit)
			case queue != "":
				filter.Queue = &queue
			case cmd.Flags().Changed("queue"):
				return usagef("--queue is empty")
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.listFairness(cmd.Context(), c, filter) })
		},
	}
	cmd.Flags().StringVar(&queue, "queue", "", "only the queue with this `name`")
	cmd.Flags().StringVar(&order, "sort", "backlog", "`order` of the keys: backlog or wait")
	cmd.Flags().Var((*integer)(&limit), "limit", "maximum `number` of keys to list, up to 1000")
	return cmd
}

type fairnessOut struct {
	Queue              string   `json:"queue"`
	Key                *string  `json:"key"`
	Weight             int      `json:"weight"`
	Ready              int64    `json:"ready"`
	Blocked            int64    `json:"blocked"`
	Scheduled          int64    `json:"scheduled"`
	Running            int64    `json:"running"`
	LongestWaitSeconds *float64 `json:"longest_wait_seconds"`
}

func (a *app) listFairness(ctx context.Context, c *pgqueue.Client, filter pgqueue.FairnessFilter) error {
	stats, err := c.ListFairnessKeys(ctx, filter)
	if err != nil {
		return err
	}
	rows := make([][]string, len(stats))
	for i, s := range stats {
		out := fairnessOut{s.Queue, s.Key, s.Weight, s.Ready, s.Blocked, s.Scheduled, s.Running, nil}
		key, wait := "(no key)", "-"
		if s.Key != nil {
			key = *s.Key
		}
		if s.LongestWait != nil {
			wait, out.LongestWaitSeconds = formatAge(*s.LongestWait), new(s.LongestWait.Seconds())
		}
		rows[i] = []string{key, s.Queue, fmt.Sprint(s.Weight), fmt.Sprint(s.Ready), fmt.Sprint(s.Blocked), fmt.Sprint(s.Scheduled), fmt.Sprint(s.Running), wait}
		if a.json {
			if err := a.printJSON(out); err != nil {
				return err
			}
		}
	}
	switch {
	case a.json:
	case len(stats) == 0 && filter.Queue != nil:
		a.note(fmt.Sprintf("no pending task in queue %q has a fairness key", *filter.Queue))
	case len(stats) == 0:
		a.note("no pending task has a fairness key")
	default:
		writeColumns(a.out, []string{"KEY", "QUEUE", "WEIGHT", "READY", "BLOCKED", "SCHEDULED", "RUNNING", "LONGEST WAIT"}, rows, 0, 2)
		if len(stats) == *filter.MaxKeys {
			a.note("showing the first " + plural(int64(len(stats)), "key") + "; raise --limit for more")
		}
	}
	return nil
}
