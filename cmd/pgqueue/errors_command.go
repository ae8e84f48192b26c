package main

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newErrorsCommand(a *app) *cobra.Command {
	var name, queue filled
	var since moment
	cmd := &cobra.Command{
		Use:   "errors",
		Short: "Group failed tasks by error",
		Long: `Groups FAILED and LOST tasks by their last error, most frequent first. Numbers
and IDs in an error are replaced by #. Pass an error to pgqueue retry --error to
retry only its tasks. Covers the newest 10,000 tasks that have had a failure.`,
		Example: `  pgqueue errors --since 24h
  pgqueue retry --error 'dial tcp #.#.#.#:#: connect: connection refused'`,
		Args: flagsOnly,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error {
				// It knows how to count an age from the server's clock.
				filter, err := a.taskFilter(cmd.Context(), &filterFlags{since: since})
				if err != nil {
					return err
				}
				return a.listErrors(cmd.Context(), c, pgqueue.ErrorsOptions{Since: given(filter.CreatedFrom), TaskName: given(string(name)), Queue: given(string(queue))})
			})
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.Var(&name, "name", "only tasks of this type")
	flags.Var(&queue, "queue", "only tasks in this queue")
	flags.Var(&since, "since", "only tasks that finished since this age (2h, 7d) or time (2030-01-31T09:00:00Z)")
	complete(cmd, "queue", a.queueNames)
	return cmd
}

// given is nil for what was left out.
func given[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return &v
}

// errorOut is an error and its tasks as JSON.
type errorOut struct {
	Error      string         `json:"error"`
	Tasks      int64          `json:"tasks"`
	FirstAt    time.Time      `json:"first_at"`
	LastAt     time.Time      `json:"last_at"`
	TaskNames  []string       `json:"task_names"`
	Queues     []string       `json:"queues"`
	LastTaskID pgqueue.TaskID `json:"last_task_id"`
}

func (a *app) listErrors(ctx context.Context, c *pgqueue.Client, options pgqueue.ErrorsOptions) error {
	groups, err := c.Errors(ctx, options)
	if err != nil {
		return err
	}
	rows := make([][]string, len(groups))
	for i, g := range groups {
		if a.json {
			if err := a.printJSON(errorOut(g)); err != nil {
				return err
			}
			continue
		}
		rows[i] = []string{strconv.FormatInt(g.Tasks, 10), age(time.Since(g.FirstAt)), age(time.Since(g.LastAt)), strings.Join(g.TaskNames, " "), g.Error}
	}
	switch {
	case a.json:
	case len(groups) == 0:
		a.note("no task has failed")
	default:
		listing(a.out, []string{"TASKS", "FIRST", "LAST", "TYPES", "ERROR"}, rows)
	}
	return nil
}
