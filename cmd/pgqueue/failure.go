package main

import (
	"fmt"

	"github.com/pgqueue/pgqueue/internal/bulk"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// warnOfRetry prints a warning for each risk that w reports for a retry: a task has been superseded, so its payload is outdated; its
// failure task has not started and would be discarded; it is past its expiry; or its failure task may have undone its work. The last two
// warnings are omitted if options has the flags that deal with them.
func (a *app) warnOfRetry(w bulk.Warnings, options pgqueue.RetryOptions) {
	if w.Superseded > 0 {
		a.note("warning: a retry runs the old payload of " + plural(int64(w.Superseded), "superseded task"))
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

// warnOfFailureTasks warns if a cancel or discard would stop failure tasks.
func (a *app) warnOfFailureTasks(w bulk.Warnings, _ int) {
	if w.FailureTasks > 0 {
		a.note(fmt.Sprintf("warning: the selection includes %s, whose work, such as a refund, would remain undone. Use --name to select one type",
			plural(int64(w.FailureTasks), "failure task")))
	}
}

// printFailureLinks prints the ID and status of the failure task that was enqueued when t failed. If t is itself a failure task, it prints
// the ID of the task whose failure t handles.
func (a *app) printFailureLinks(t taskOut) {
	if t.FailureTaskID != nil {
		status := "pruned"
		if t.FailureTaskStatus != nil {
			status = string(*t.FailureTaskStatus)
		}
		a.printField("failure task", "%s, %s", t.FailureTaskID, status)
	}
	if t.FailedTaskID != nil && t.FailedTaskRetried {
		a.printWrappedField("failure of", t.FailedTaskID.String()+", which has been retried. This task cannot run again.")
	} else if t.FailedTaskID != nil {
		a.printField("failure of", "%s", t.FailedTaskID)
	}
}
