package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/retry"
	"github.com/pgqueue/pgqueue/internal/states"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// operation is what a command does to each of several tasks.
type operation struct {
	name string
	// verb replaces name in sentences.
	verb string
	// takes are the states that it is for; unasked are those that it takes where no state was asked for.
	takes, unasked []pgqueue.TaskStatus
	do             func(context.Context, *pgqueue.Client, pgqueue.TaskID) (operated, error)
	// ends is set for an operation that keeps tasks from running.
	ends bool
	// retry is set instead of do for a retry; see sweep.prepare.
	retry *pgqueue.RetryOptions
	// batch is set instead of do for an operation that takes all tasks together.
	batch func(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, report func(operated) error) error
}

func newRetryCommand(a *app) *cobra.Command {
	var options pgqueue.RetryOptions
	cmd := a.operation("Run FAILED, LOST or DISCARDED tasks again",
		`Makes each task READY, with at least one more attempt. Without --status, a
filter selects FAILED and LOST tasks. For tasks in backoff, use pgqueue run-now.

A task runs with its stored payload, even if a newer task has superseded it. If
a newer task holds its active key, both run. A task that was waiting for others
keeps its dependencies and its start time. Tasks that were discarded because of
a retried task wait for it again.

A retry discards the task's failure task if that has not started. If it has, it
may have undone the task's work, and the retry needs --ignore-failure-task.

A task that is past its expiry is retried only with --ignore-expiry.`,
		operation{
			name: "retry", takes: []pgqueue.TaskStatus{pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded},
			unasked: []pgqueue.TaskStatus{pgqueue.Failed, pgqueue.Lost}, retry: &options,
		})
	cmd.Flags().BoolVar(&options.IgnoreMembers, "ignore-members", false, "do not wait for the members of a sealed group")
	cmd.Flags().BoolVar(&options.IgnoreExpiry, "ignore-expiry", false, "remove the expiry, so that a task past it can run")
	cmd.Flags().BoolVar(&options.StartOver, "start-over", false, "delete saved steps, signals and progress, so that all steps run again")
	cmd.Flags().BoolVar(&options.IgnoreFailureTask, "ignore-failure-task", false, "retry even if the task's failure task has started")
	return cmd
}

// prepare returns the tasks in rounds, each of which must finish before the next. For a retry it also sets do.
func (s *sweep) prepare(ctx context.Context, ids []pgqueue.TaskID) ([][]pgqueue.TaskID, error) {
	if s.retry == nil {
		return [][]pgqueue.TaskID{ids}, nil
	}
	plan, err := retry.Prepare(ctx, s.client, ids, *s.retry)
	if err != nil {
		return nil, err
	}
	if plan.Superseded > 0 {
		s.app.note("warning: a retry runs the old payload of " + plural(int64(plan.Superseded), "superseded task"))
	}
	s.warnOfRetry(plan)
	s.do = func(ctx context.Context, _ *pgqueue.Client, id pgqueue.TaskID) (operated, error) {
		r, err := plan.Do(ctx, id)
		return operated{
			ID: id, Done: "RETRIED", Status: pgqueue.Ready, KeyHolderID: r.KeyHolderID, WaitingTasks: r.WaitingTasks,
			WaitsFor: r.WaitsFor, SupersededBy: r.SupersededBy,
		}, err
	}
	return plan.Rounds, nil
}

func newDiscardCommand(a *app) *cobra.Command {
	takes := []pgqueue.TaskStatus{pgqueue.Ready, pgqueue.Failed, pgqueue.Lost}
	return a.operation("Discard READY, FAILED or LOST tasks",
		`Marks each task DISCARDED. Discarding a READY task releases its active key. To
stop a RUNNING task, use pgqueue cancel.

A sequence continues without a discarded task. To continue one that a DISCARDED
task halts, pass that task's ID.`,
		operation{name: "discard", ends: true, takes: takes, unasked: takes, do: func(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) (operated, error) {
			return operated{ID: id, Done: "DISCARDED", Status: pgqueue.Discarded}, c.Discard(ctx, id)
		}})
}

func newCancelCommand(a *app) *cobra.Command {
	takes := []pgqueue.TaskStatus{pgqueue.Ready, pgqueue.Running}
	var force bool
	cmd := a.operation("Stop RUNNING tasks, discard READY ones",
		`Requests cancellation of each RUNNING task. Its worker sees the request at the
next heartbeat, and the task becomes DISCARDED, or SUCCESSFUL if it completes
first. A READY task is discarded immediately.

For a stuck handler, --force discards a RUNNING task immediately too. Its active
key and resource keys are released although the handler may still be running.
Use pgqueue retry to run the task again.`,
		operation{name: "cancel", ends: true, takes: takes, unasked: takes, do: func(ctx context.Context, c *pgqueue.Client, id pgqueue.TaskID) (operated, error) {
			if force {
				return operated{ID: id, Done: "DISCARDED", Status: pgqueue.Discarded}, c.ForceCancel(ctx, id)
			}
			status, err := c.Cancel(ctx, id)
			if status == pgqueue.Running {
				return operated{ID: id, Done: "STOPPING", Status: status}, err
			}
			return operated{ID: id, Done: "DISCARDED", Status: status}, err
		}})
	cmd.Flags().BoolVar(&force, "force", false, "do not wait for the handler to stop")
	return cmd
}

// operation is the command that does it, to tasks by id or to those that a filter finds.
func (a *app) operation(short, long string, op operation) *cobra.Command {
	op.verb = cmp.Or(op.verb, op.name)
	how := "concurrently (tune\nwith pool_max_conns=16 in the URL)"
	if op.batch != nil {
		how = "in batches, each in\nits own transaction,"
	}
	s := sweep{app: a, operation: op}
	cmd := &cobra.Command{
		Use:   op.name + " [ID...]",
		Short: short,
		Long: long + `

Pass IDs or ID suffixes to get one line of output per task. With filter flags
instead, the command previews the matching tasks, asks for confirmation, acts on
exactly those tasks and prints a summary. It processes them ` + how + ` and continues after errors. The exit code is
1 if the operation failed for any task.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(checkIDs(args), s.check(len(args) > 0)); err != nil {
				return err
			}
			return a.withClient(cmd.Context(), func(c *pgqueue.Client) error {
				s.client = c
				ids, err := wholeIDs(cmd.Context(), c, args)
				if err != nil {
					return err
				}
				if len(ids) > 0 && !s.dryRun {
					return s.eachID(cmd.Context(), ids)
				}
				return s.run(cmd.Context(), ids)
			})
		},
	}
	cmd.Example = fmt.Sprintf(`  pgqueue %[1]s 1b2c3d4e
  pgqueue %[1]s --status %[2]s --name send_invoice --since 24h
  pgqueue %[1]s --queue billing --yes`, op.name, op.takes[0])
	a.addFilter(cmd, &s.filter)
	cmd.Flags().BoolVar(&s.all, "all", false, "select all eligible tasks")
	cmd.Flags().BoolVar(&s.dryRun, "dry-run", false, "preview the tasks without changing them")
	cmd.Flags().BoolVar(&s.yes, "yes", false, "skip the confirmation prompt")
	return cmd
}

var errYesAndDryRun = usagef("--yes and --dry-run are mutually exclusive")

// check refuses what could be meant in two ways.
func (s *sweep) check(byID bool) error {
	filtered := s.filter.given() || s.all || s.filter.limit != 0
	switch {
	case byID && filtered:
		return usagef("pass IDs or a filter, not both")
	case !byID && !s.filter.given() && !s.all:
		return usagef("expected at least one task ID, a filter such as --status %s, or --all", s.unasked[0])
	case s.filter.limit < 0:
		return errNegativeLimit
	case s.yes && s.dryRun:
		return errYesAndDryRun
	case !byID && s.app.json && !s.yes && !s.dryRun:
		return usagef("--json cannot prompt: add --yes to confirm, or --dry-run to list the tasks")
	}
	for _, status := range s.filter.statuses {
		if !states.Within(status, s.takes...) {
			return usagef("--status: %s applies to %s tasks, not %s", s.name, either(s.takes), status)
		}
	}
	return nil
}

func either(all []pgqueue.TaskStatus) string {
	last := len(all) - 1
	if last == 0 {
		return string(all[0])
	}
	return strings.Join(texts(all[:last]), ", ") + " or " + string(all[last])
}

// operated is what came of one id.
type operated struct {
	ID          pgqueue.TaskID     `json:"id"`
	Done        string             `json:"done,omitempty"`
	Status      pgqueue.TaskStatus `json:"status,omitempty"`
	KeyHolderID *pgqueue.TaskID    `json:"key_holder_id,omitempty"`
	// WaitingTasks is how many tasks wait for this one in their group.
	WaitingTasks int64           `json:"waiting_tasks,omitempty"`
	WaitsFor     *string         `json:"waits_for,omitempty"`
	SupersededBy *pgqueue.TaskID `json:"superseded_by,omitempty"`
	Error        *problem        `json:"error,omitempty"`
	RunAfter     *time.Time      `json:"run_after,omitempty"`
	Paused       bool            `json:"paused,omitempty"`

	within time.Duration // the period of --spread
}

// remark is what else there is to say of a task to which it was done.
func (o operated) remark() string {
	var remarks []string
	if o.within > 0 {
		remarks = append(remarks, "within "+o.within.String())
	}
	if o.Paused {
		remarks = append(remarks, "its queue is paused")
	}
	if o.WaitsFor != nil {
		remarks = append(remarks, "waits for "+printable(waits.Parse(o.WaitsFor).String()))
	}
	if o.SupersededBy != nil {
		remarks = append(remarks, "runs an old payload")
	}
	switch {
	case o.KeyHolderID != nil:
		remarks = append(remarks, fmt.Sprintf("in addition to %s, a newer task that holds its key", o.KeyHolderID))
	case o.WaitingTasks > 0:
		remarks = append(remarks, "awaited by "+plural(o.WaitingTasks, "task"))
	case o.Done == "STOPPING":
		remarks = append(remarks, "still running; its worker will be notified")
	}
	if remarks == nil {
		return ""
	}
	return ": " + strings.Join(remarks, "; ")
}

// try does it to one task. A refusal is part of the answer; an error is one that the next task would meet as well.
func (s *sweep) try(ctx context.Context, id pgqueue.TaskID) (operated, error) {
	o, err := s.do(ctx, s.client, id)
	switch {
	case err == nil:
		return o, nil
	case isRefusal(err):
		p := explain(err)
		return operated{ID: id, Error: &p}, nil
	}
	return o, err
}

// inOrder applies the operation to tasks sequentially.
func (s *sweep) inOrder(ctx context.Context, ids []pgqueue.TaskID, report func(operated) error) error {
	if s.batch != nil {
		return s.batch(ctx, s.client, ids, report)
	}
	for _, id := range ids {
		if err := ctx.Err(); err != nil {
			return err
		}
		o, err := s.try(ctx, id)
		if err != nil {
			return err
		}
		if err := report(o); err != nil {
			return err
		}
	}
	return nil
}

// eachID does it to one task after the other, with a line of output for each.
func (s *sweep) eachID(ctx context.Context, ids []pgqueue.TaskID) error {
	rounds, err := s.prepare(ctx, ids)
	if err != nil {
		return err
	}
	failed := false
	report := func(o operated) error {
		failed = failed || o.Error != nil
		switch {
		case s.app.json:
			return s.app.printJSON(o)
		case o.Error != nil:
			writeProblem(s.app.errOut, *o.Error)
		default:
			line := fmt.Sprintf("%s %s%s", o.Done, o.ID, o.remark())
			if isTerminal(s.app.out) {
				line = indent(wrap(line, s.app.readingWidth()-2, 0), 2)
			}
			s.app.printf("%s\n", line)
		}
		return nil
	}
	if err := s.inOrder(ctx, slices.Concat(rounds...), report); err != nil {
		return err
	}
	if failed {
		return errSilent
	}
	return nil
}
