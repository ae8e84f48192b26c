package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/pgqueue"
)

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
			name: "retry", done: "RETRIED",
			action:   func(*cobra.Command, string) (bulk.Action, error) { return bulk.Retry(options), nil },
			warn:     func(w bulk.Warnings, _ int) { a.warnOfRetry(w, options) },
			searched: a.noteRetrying,
		})
	cmd.Example = examples("retry", pgqueue.Failed)
	cmd.Flags().BoolVar(&options.IgnoreMembers, "ignore-members", false, "do not wait for the members of a sealed group")
	cmd.Flags().BoolVar(&options.IgnoreExpiry, "ignore-expiry", false, "remove the expiry, so that a task past it can run")
	cmd.Flags().BoolVar(&options.StartOver, "start-over", false, "delete saved steps, signals and progress, so that all steps run again")
	cmd.Flags().BoolVar(&options.IgnoreFailureTask, "ignore-failure-task", false, "retry even if the task's failure task has started")
	return cmd
}

func examples(command string, status pgqueue.TaskStatus) string {
	return fmt.Sprintf(`  pgqueue %[1]s 1b2c3d4e
  pgqueue %[1]s --status %[2]s --name send_invoice --since 24h
  pgqueue %[1]s --queue billing --yes`, command, status)
}

// noteRetrying prints a note if the user gave no --status and the filter matches READY tasks that are waiting for an automatic retry. The
// user may expect pgqueue retry to run those tasks, but it selects only FAILED and LOST tasks.
func (a *app) noteRetrying(ctx context.Context, c *pgqueue.Client, filter pgqueue.TaskFilter) error {
	if filter.Statuses != nil {
		return nil
	}
	filter.Statuses = []pgqueue.TaskStatus{states.Retrying}
	retrying, err := c.FindTasks(ctx, filter, 1, nil)
	if len(retrying.TaskIDs) > 0 {
		a.note("matching tasks that are still retrying are left out; use pgqueue run-now for those")
	}
	return err
}

func newDiscardCommand(a *app) *cobra.Command {
	cmd := a.operation("Discard READY, FAILED or LOST tasks",
		`Marks each task DISCARDED. Discarding a READY task releases its active key. To
stop a RUNNING task, use pgqueue cancel.

A sequence continues without a discarded task. To continue one that a DISCARDED
task halts, pass that task's ID. With --workflow, failure tasks and their
children are left alone, unless --name selects them.`,
		operation{
			name: "discard", done: "DISCARDED", warn: a.warnOfFailureTasks,
			action: func(*cobra.Command, string) (bulk.Action, error) { return bulk.Discard(), nil },
		})
	cmd.Example = examples("discard", pgqueue.Ready)
	return cmd
}

func newCancelCommand(a *app) *cobra.Command {
	var force bool
	cmd := a.operation("Stop RUNNING tasks, discard READY ones",
		`Requests cancellation of each RUNNING task. Its worker sees the request at the
next heartbeat, and the task becomes DISCARDED, or SUCCESSFUL if it completes
first. A READY task is discarded immediately.

For a stuck handler, --force discards a RUNNING task immediately too. Its active
key and resource keys are released although the handler may still be running.
Use pgqueue retry to run the task again.

With --workflow, failure tasks and their children are left alone, unless --name
selects them.`,
		operation{
			name: "cancel", done: "DISCARDED", warn: a.warnOfFailureTasks,
			action: func(*cobra.Command, string) (bulk.Action, error) { return bulk.Cancel(force), nil },
			effect: func() string {
				if force {
					return "The tasks are discarded without waiting for their handlers."
				}
				return "READY tasks are discarded, and RUNNING ones are asked to stop."
			},
			describe: func(o *operationResult) {
				if o.Status == pgqueue.Running {
					o.Done, o.extra = "STOPPING", "still running; its worker will be notified"
				}
			},
		})
	cmd.Example = examples("cancel", pgqueue.Ready)
	cmd.Flags().BoolVar(&force, "force", false, "do not wait for the handler to stop")
	return cmd
}
