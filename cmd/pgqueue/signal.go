package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func newSignalCommand(a *app) *cobra.Command {
	var signal pgqueue.Signal
	var id string
	var options bulk.SignalOptions
	s := a.newSelection(operation{name: "signal", reruns: true, done: "SENT", describe: func(o *operationResult) {
		if o.Replaced {
			o.Done = "REPLACED"
		}
	}})
	cmd := &cobra.Command{
		Use:   "signal SIGNAL [VALUE]",
		Short: "Send a signal to tasks, or correct its value",
		Long: `Sends a named signal to a task, selected by --id, or by --name and --active-key.
VALUE is JSON, or - to read it from stdin; the default is null.

A signal is kept until the task waits for it. Repeating one changes nothing. The
command fails if the wait has timed out or the task succeeded without it.

With other filter flags, the command previews the matching tasks, asks for
confirmation and prints a summary. Without --status, a filter selects the tasks
that wait for SIGNAL.

--replace corrects a signal that was sent with a wrong value, and leaves tasks
without one alone. A filter then selects FAILED, LOST and RETRYING tasks. For a
task given by --id, or by --name and --active-key, it also replaces a timeout.`,
		Example: `  pgqueue signal approved --id 1b2c3d4e
  pgqueue signal paid '{"amount": 100}' --name order --active-key 42
  pgqueue signal restocked --name order --since 2h
  pgqueue signal paid true --id 1b2c3d4e --replace --retry`,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) < 1 || len(args) > 2 || args[0] == "" {
				return usagef("expected a signal name and an optional JSON value")
			}
			var ids []string
			if id != "" {
				ids = []string{id}
			}
			byKey := signal.TaskName != "" && signal.ActiveKey != ""
			filtered := s.filter.given() || s.all || s.filter.limit != 0
			oneTask := !filtered && (id != "" || byKey)
			if err := checkSignalTarget(cmd, oneTask, filtered); err != nil {
				return err
			}
			if err := checkIDs(ids); err != nil {
				return err
			}
			value := json.RawMessage("null")
			if len(args) == 2 {
				if value, err = a.jsonArgument("VALUE", args[1]); err != nil {
					return err
				}
			}
			signal.Name, signal.Value = args[0], value
			if oneTask && !s.dryRun && options == (bulk.SignalOptions{}) {
				return a.withClient(cmd.Context(), func(c *pgqueue.Client) error { return a.sendSignal(cmd.Context(), c, ids, signal) })
			}
			if s.filter.activeKey = nonEmptyFlag(signal.ActiveKey); signal.TaskName != "" {
				s.filter.names = typeNames{signal.TaskName}
			}
			if oneTask && byKey && !options.Replace {
				// A filter without statuses selects only the tasks that are waiting for the signal. Set the statuses, so that the active
				// key's holder is selected even if it is not waiting yet.
				s.filter.statuses = statuses{pgqueue.Ready, pgqueue.Running}
			} else if oneTask && byKey {
				s.filter.statuses = statuses{pgqueue.Ready, pgqueue.Failed, pgqueue.Lost}
			}
			if oneTask && byKey {
				s.ifNone = fmt.Errorf("no %s task of type %q has the active key %q", joinWithOr(s.filter.statuses), signal.TaskName, signal.ActiveKey)
			}
			options.Named = oneTask
			s.effect = func() string { return describeSignal(signal.Name, value, options.Replace) }
			return s.run(cmd, bulk.Signal(signal.Name, value, options), ids)
		},
	}
	cmd.Flags().StringVar(&id, "id", "", "the task's `ID` or ID suffix")
	cmd.Flags().StringVar(&signal.TaskName, "name", "", "only tasks of this `type`")
	cmd.Flags().StringVar(&signal.ActiveKey, "active-key", "", "with --name, the pending task that holds this `key`")
	cmd.Flags().BoolVar(&options.Replace, "replace", false, "replace a stored signal that has another value")
	cmd.Flags().BoolVar(&options.Retry, "retry", false, retryUsage)
	s.addFlags(cmd)
	return cmd
}

func describeSignal(name string, value json.RawMessage, replace bool) string {
	if replace {
		return fmt.Sprintf("The value of signal %q is replaced with %s.", name, excerpt(value))
	}
	return fmt.Sprintf("Each task gets signal %q with the value %s.", name, excerpt(value))
}

// checkSignalTarget validates --id, --name and --active-key. oneTask is true if these flags identify a single task. filtered is true if
// other filter flags are set.
//
// If oneTask is true, an unused flag may be empty: for example, --id "" is accepted together with --name and --active-key. If oneTask is
// false, the flags are part of a filter, and an empty value is an error, because an unset shell variable would silently make the filter
// match more tasks.
func checkSignalTarget(cmd *cobra.Command, oneTask, filtered bool) error {
	text := func(flag string) string { return cmd.Flag(flag).Value.String() }
	keyed := text("name")+text("active-key") != ""
	if text("id") != "" && (keyed || filtered) || text("id") == "" && !keyed && !filtered {
		return usagef("pass either --id, or --name and --active-key, or a filter")
	}
	for _, flag := range []string{"id", "name", "active-key"} {
		if !oneTask && cmd.Flags().Changed(flag) && text(flag) == "" {
			return usagef("--%s is empty", flag)
		}
	}
	return nil
}

// jsonArgument validates and returns the JSON in the command-line argument arg. If arg is "-", it reads the JSON from stdin.
func (a *app) jsonArgument(name, arg string) (text json.RawMessage, err error) {
	if text = withoutBOM([]byte(arg)); arg == "-" {
		if text, err = parse.Text(a.in); err != nil {
			return nil, err
		}
	}
	if err := parse.CheckJSON(text); err != nil {
		return nil, usagef("%s is not JSON: %v", name, err)
	}
	return text, nil
}

// withoutBOM removes the byte order mark that an argument such as "$(cat file)" has from its file.
func withoutBOM(arg []byte) []byte { return bytes.TrimPrefix(arg, []byte("\ufeff")) }

type signalOut struct {
	Disposition pgqueue.SignalDisposition `json:"disposition"`
	TaskID      pgqueue.TaskID            `json:"task_id"`
	Status      pgqueue.TaskStatus        `json:"status"`
}

// sendSignal sends the signal to one task and prints the result. The task is the one whose ID or ID suffix is in args or, if args is empty,
// the holder of signal.ActiveKey.
func (a *app) sendSignal(ctx context.Context, c *pgqueue.Client, args []string, signal pgqueue.Signal) error {
	ids, err := expandIDs(ctx, c, args)
	if err != nil {
		return err
	}
	if len(ids) > 0 {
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
		if r.Status != pgqueue.Successful && r.Status != pgqueue.Running {
			a.note("add --replace to send the signal in place of the timeout")
		}
		return fmt.Errorf("task %s no longer waits for signal %q", r.TaskID, signal.Name)
	}
	explained, err := c.ExplainSignal(ctx, r.TaskID, signal.Name, signal.Value)
	// ErrUnknownTask is expected: with a retention of 0, the task may already have finished and been deleted.
	if err != nil && !errors.Is(err, pgqueue.ErrUnknownTask) {
		// The signal is already stored, so report the error without failing the command.
		a.note("cannot check what the task waits for: " + explain(err).Message)
	}
	switch {
	case r.Disposition == pgqueue.SignalDuplicate && explained.Differs:
		a.note("warning: nothing was changed, because the task has this signal with another value; add --replace to correct it")
	case r.Disposition == pgqueue.SignalDuplicate:
		a.note("nothing was changed: the task already has this signal")
	case r.Status != pgqueue.Ready && r.Status != pgqueue.Running:
		a.note("warning: the task is " + string(r.Status) + " and receives the signal only if it is retried")
	case len(explained.Awaited) > 0:
		a.note("the task still waits for signal " + strings.Join(explained.Awaited, ", "))
	}
	return nil
}
