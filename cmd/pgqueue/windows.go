package main

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newWindowsCommand(a *app) *cobra.Command {
	var name nonEmptyFlag
	limit := 100
	cmd := &cobra.Command{
		Use:   "windows",
		Short: "List open window keys in order of expiry",
		Example: `  pgqueue windows --name charge
  pgqueue windows --limit 10 --json`,
		Args: flagsOnly,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 1 || limit > 10000 {
				return usagef("--limit is %d, it must be from 1 to 10000", limit)
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error {
				windows, err := c.Windows(cmd.Context(), string(name), limit)
				if err != nil {
					return err
				}
				return a.printWindows(windows, limit)
			})
		},
	}
	cmd.Flags().Var(&name, "name", "only keys of this task type")
	cmd.Flags().IntVar(&limit, "limit", limit, "maximum `number` of keys, up to 10000")
	return cmd
}

// windowOut is the JSON form of a pgqueue.OpenWindow.
type windowOut struct {
	TaskName   string             `json:"task_name"`
	WindowKey  string             `json:"window_key"`
	TaskID     pgqueue.TaskID     `json:"task_id"`
	Status     pgqueue.TaskStatus `json:"status,omitempty"`
	AcceptedAt time.Time          `json:"accepted_at"`
	ExpiresAt  time.Time          `json:"expires_at"`
}

func (a *app) printWindows(windows []pgqueue.OpenWindow, limit int) error {
	rows := make([][]string, len(windows))
	for i, w := range windows {
		if a.json {
			if err := a.printJSON(windowOut(w)); err != nil {
				return err
			}
			continue
		}
		status := string(w.Status)
		if status == "" {
			status = "PRUNED"
		}
		rows[i] = []string{w.TaskID.String(), status, formatAge(time.Until(w.ExpiresAt)), w.TaskName, w.WindowKey}
	}
	switch {
	case a.json:
	case len(windows) == 0:
		a.note("no window is open")
	default:
		listing(a.out, []string{"ID", "STATUS", "ENDS IN", "TASK", "WINDOW KEY"}, rows)
		if len(windows) == limit {
			a.note("showing the next " + plural(int64(limit), "window") + " to expire; raise --limit for more")
		}
	}
	return nil
}
