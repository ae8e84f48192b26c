package retry

import (
	"context"
	"errors"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// countLinks looks up the failure task of each task in ids, and counts it in p.Compensated if it has started, or in p.Withdrawn if it is
// still waiting. It also adds to p.rejected each task that the database will not retry: its failure task is running, or has started and
// IgnoreFailureTask is not set, or it is itself the failure task of a task that has been retried.
func (p *Plan) countLinks(ctx context.Context, ids []pgqueue.TaskID) error {
	links, err := p.client.FailureLinks(ctx, ids)
	for _, link := range links {
		if link.Outdated || link.FailureTaskStatus == pgqueue.Running || link.FailureTaskStarted && !p.options.IgnoreFailureTask {
			p.rejected[link.TaskID] = true
		}
		if link.FailureTaskStarted {
			p.Compensated++
		} else if link.FailureTaskStatus == pgqueue.Ready {
			p.Withdrawn++
		}
	}
	return err
}

// CountFailureTasks returns how many of the tasks are failure tasks whose failed task has not been retried.
func CountFailureTasks(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) (n int, err error) {
	links, err := c.FailureLinks(ctx, ids)
	for _, link := range links {
		if link.FailedTaskID != nil && !link.Outdated {
			n++
		}
	}
	return n, err
}

func rejectedForFailureTask(err error) bool {
	rejected, ok := errors.AsType[*pgqueue.Error](err)
	return ok && rejected.Cause == "failure_task"
}
