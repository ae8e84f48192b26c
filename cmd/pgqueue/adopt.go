package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func newAdoptCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "adopt TASK",
		Short: "Assign active keys to tasks that predate their declaration",
		Long: `Assigns active keys to pending tasks that were enqueued before their type was
declared. If several tasks have the same key, the oldest gets it and the others
are listed. They still run unless you discard them. The command is safe to
repeat.

If the type is declared with LATEST, the key instead goes to the task that a
later request has to follow: a running one, or else the one that would start
last. The others can still run after a newer payload, for example if they fail.
To rule that out, discard them and enqueue the current payload.`,
		Example: `  pgqueue adopt send_invoice`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return usagef("expected one task type")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.adopt(cmd.Context(), c, args[0]) })
		},
	}
}

// adoptionOut is the JSON form of a pgqueue.Adoption.
type adoptionOut struct {
	TaskID    pgqueue.TaskID  `json:"task_id"`
	ActiveKey *string         `json:"active_key"`
	Adopted   bool            `json:"adopted"`
	HolderID  *pgqueue.TaskID `json:"holder_id"`
	Error     *string         `json:"error"`
}

func (a *app) adopt(ctx context.Context, c *pgqueue.Client, task string) error {
	adoptions, err := c.AdoptPending(ctx, task)
	if err != nil {
		return err
	}
	var adopted int64
	var others [][]string
	for _, o := range adoptions {
		if a.json {
			if err := a.printJSON(adoptionOut(o)); err != nil {
				return err
			}
			continue
		}
		switch {
		case o.Adopted:
			adopted++
		case o.HolderID != nil:
			others = append(others, []string{o.TaskID.String(), o.HolderID.String(), value(o.ActiveKey)})
		default:
			others = append(others, []string{o.TaskID.String(), "-", value(o.Error)})
		}
	}
	switch {
	case a.json:
		return nil
	case len(adoptions) == 0:
		a.note("no pending task lacks its key")
		return nil
	}
	a.printf("%s took their key, %d without one\n", plural(adopted, "task"), len(others))
	if len(others) > 0 {
		listing(a.out, []string{"TASK WITHOUT ITS KEY", "HELD BY", "KEY"}, others)
	}
	return nil
}
