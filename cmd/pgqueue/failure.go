package main

import (
	"fmt"

	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// warnOfRetry prints a warning for each of these risks of a retry, if w counts any task that has it:
//   - The task was superseded by a newer one with the same key or replaced by a copy, so the retry would run an outdated payload.
//   - The task's failure task (see docs/guide/failures.md) has not started, and the retry would discard it.
//   - The task is past its expiry. This warning is omitted with --ignore-expiry.
//   - The task's failure task has started, and may have undone the task's work. This warning is omitted if both --ignore-failure-task and
//     --start-over are set.
func (a *app) warnOfRetry(w bulk.Warnings, options pgqueue.RetryOptions) {
	if w.Superseded > 0 {
		a.note("warning: a retry runs the old payload of " + plural(int64(w.Superseded), "superseded task") +
			", whose work a copy or a newer request has taken over")
	}
	if w.Withdrawn > 0 {
		a.note("a retry discards the failure task, which has not started, of " + plural(int64(w.Withdrawn), "task"))
	}
	if w.Expired > 0 && !options.IgnoreExpiry {
		a.note("warning: the expiry of " + plural(int64(w.Expired), "task") + " has passed. Those will be refused: they are retried only with --ignore-expiry")
	}
	if w.Compensated == 0 || options.IgnoreFailureTask && options.StartOver {
		return
	}
	consequence := "Those will be refused: they are retried only with --ignore-failure-task"
	if options.IgnoreFailureTask {
		consequence = "Without --start-over, a retry skips the saved steps, even if they were undone"
	}
	a.note(fmt.Sprintf("warning: a failure task may have undone the work of %s. %s", plural(int64(w.Compensated), "task"), consequence))
}

// warnOfOutdated prints a warning if a repair repeats LATEST tasks that newer ones have overtaken.
func (a *app) warnOfOutdated(tasks int) {
	if tasks > 0 {
		a.note("warning: the payload of " + plural(int64(tasks), "LATEST task") + " is outdated, and can overwrite the work of a newer task with the same key")
	}
}

// printFailureLinks prints the ID and status of t's failure task, which is the task that was enqueued to handle t's permanent failure (see
// docs/guide/failures.md). If t is itself a failure task, it prints the ID of the task that failed.
func (a *app) printFailureLinks(t taskOut) {
	if t.FailureTaskID != nil {
		status := "pruned"
		if t.FailureTaskStatus != nil {
			status = string(*t.FailureTaskStatus)
		}
		a.printField("failure task", "%s, %s", t.FailureTaskID, status)
	}
	if t.FailedTaskID != nil && t.FailedTaskRetried && t.SupersededBy == nil {
		a.printWrappedField("failure of", t.FailedTaskID.String()+", which has been retried. This task cannot run again.")
	} else if t.FailedTaskID != nil {
		a.printField("failure of", "%s", t.FailedTaskID)
	}
}
