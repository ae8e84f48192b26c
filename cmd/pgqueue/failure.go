package main

import (
	"context"
	"fmt"

	"github.com/pgqueue/pgqueue/internal/retry"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// warnOfRetry says what a retry does about the failure tasks of its tasks.
func (s *sweep) warnOfRetry(plan *retry.Plan) {
	if plan.Withdrawn > 0 {
		s.app.note("a retry discards the failure task, which has not started, of " + plural(int64(plan.Withdrawn), "task"))
	}
	if plan.Compensated == 0 || s.retry.IgnoreFailureTask && s.retry.StartOver {
		return
	}
	consequence := "Those will be refused: they are retried only with --ignore-failure-task"
	if s.retry.IgnoreFailureTask {
		consequence = "Without --start-over, a retry skips the saved steps, even if they were undone"
	}
	s.app.note(fmt.Sprintf("warning: a failure task may have undone the work of %s. %s", plural(int64(plan.Compensated), "task"), consequence))
}

// warnOfFailureTasks warns if a cancel or discard would stop failure tasks.
func (s *sweep) warnOfFailureTasks(ctx context.Context, ids []pgqueue.TaskID) error {
	n, err := retry.CountFailureTasks(ctx, s.client, ids)
	if n > 0 {
		s.app.note(fmt.Sprintf("warning: the selection includes %s, whose work, such as a refund, would remain undone. Use --name to select one type",
			plural(int64(n), "failure task")))
	}
	return err
}

// printFailureLinks names a task's failure task, and the task that it is the failure task of.
func (a *app) printFailureLinks(t taskOut) {
	if t.FailureTaskID != nil {
		status := "pruned"
		if t.FailureTaskStatus != nil {
			status = string(*t.FailureTaskStatus)
		}
		a.fact("failure task", "%s, %s", t.FailureTaskID, status)
	}
	if t.FailedTaskID != nil && t.FailedTaskRetried {
		a.sentences("failure of", t.FailedTaskID.String()+", which has been retried. This task cannot run again.")
	} else if t.FailedTaskID != nil {
		a.fact("failure of", "%s", t.FailedTaskID)
	}
}
