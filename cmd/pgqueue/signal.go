package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newSignalCommand(a *app) *cobra.Command {
	var signal pgqueue.Signal
	var id string
	cmd := &cobra.Command{
		Use:   "signal SIGNAL [VALUE]",
		Short: "Send a signal to a task",
		Long: `Sends a named signal to a task, selected by --id, or by --name and --active-key.
VALUE is JSON, or - to read it from stdin; the default is null.

A signal is kept until the task waits for it. Repeating one changes nothing. The
command fails if the wait has timed out or the task succeeded without it.`,
		Example: `  pgqueue signal approved --id 1b2c3d4e
  pgqueue signal paid '{"amount": 100}' --name order --active-key 42`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) < 1 || len(args) > 2 {
				return usagef("expected a signal name and an optional JSON value")
			}
			if byKey := id == ""; byKey != (signal.TaskName != "") || byKey != (signal.ActiveKey != "") {
				return usagef("pass either --id, or --name and --active-key")
			}
			if err := checkIDs([]string{id}); id != "" && err != nil {
				return err
			}
			if signal.Name = args[0]; len(args) == 2 {
				if signal.Value, err = a.signalValue(args[1]); err != nil {
					return err
				}
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.sendSignal(cmd.Context(), c, id, signal) })
		},
	}
	cmd.Flags().StringVar(&id, "id", "", "the task's `ID` or ID suffix")
	cmd.Flags().StringVar(&signal.TaskName, "name", "", "with --active-key, the task's `type`")
	cmd.Flags().StringVar(&signal.ActiveKey, "active-key", "", "the pending task that holds this `key`")
	return cmd
}

func (a *app) signalValue(arg string) (text json.RawMessage, err error) {
	if text = []byte(arg); arg == "-" {
		if text, err = parse.Text(a.in); err != nil {
			return nil, err
		}
	}
	if offset, cause := parse.JSONError(text); cause != "" {
		return nil, usagef("VALUE is not JSON: %s, at byte %d", cause, offset+1)
	}
	return text, nil
}

type signalOut struct {
	Disposition pgqueue.SignalDisposition `json:"disposition"`
	TaskID      pgqueue.TaskID            `json:"task_id"`
	Status      pgqueue.TaskStatus        `json:"status"`
}

func (a *app) sendSignal(ctx context.Context, c *pgqueue.Client, id string, signal pgqueue.Signal) error {
	if id != "" {
		ids, err := wholeIDs(ctx, c, []string{id})
		if err != nil {
			return err
		}
		signal.TaskID = ids[0]
	}
	r, err := c.Signal(ctx, signal)
	if err != nil {
		return err
	}
	if !a.json {
		a.printf("%s %s\n", r.Disposition, r.TaskID)
	} else if err := a.printJSON(signalOut(r)); err != nil {
		return err
	}
	if r.Disposition == pgqueue.SignalTooLate {
		return fmt.Errorf("task %s no longer waits for signal %q", r.TaskID, signal.Name)
	}
	if r.Disposition == pgqueue.SignalSent && r.Status != pgqueue.Ready && r.Status != pgqueue.Running {
		a.note("warning: the task is " + string(r.Status) + " and receives the signal only if it is retried")
	}
	return nil
}
