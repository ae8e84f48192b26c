package retry

import (
	"context"
	"errors"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// countLinks looks up the tasks' failure tasks and counts them in p.Compensated and p.Withdrawn. It adds to p.rejected the tasks whose
// retry the database will reject because of such a link.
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
