package retry

import (
	"context"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// checkFailureTasks looks up the failure task of each task in ids. A failure task is enqueued when another task fails permanently (see
// docs/guide/failures.md). checkFailureTasks increments p.Compensated for each failure task that has started, and p.Withdrawn for each that is
// still waiting to start.
//
// It also records the retries that the database will reject because of a failure task, in p.rejected and p.withdrawnBy.
func (p *Plan) checkFailureTasks(ctx context.Context, ids []pgqueue.TaskID) error {
	links, err := p.client.FailureLinks(ctx, ids)
	for _, link := range links {
		switch {
		case link.Outdated:
			p.rejected[link.TaskID] = "it is a failure task that was withdrawn or replaced"
		case link.FailureTaskStatus == pgqueue.Running:
			p.rejected[link.TaskID] = "its failure task is running"
		case link.FailureTaskStarted && !p.options.IgnoreFailureTask:
			p.rejected[link.TaskID] = "its failure task has started"
		}
		if link.FailureTaskStarted {
			p.Compensated++
		} else if link.FailureTaskStatus == pgqueue.Ready {
			p.Withdrawn++
		}
	}
	p.withdrawnBy = map[pgqueue.TaskID]pgqueue.TaskID{}
	planned := map[pgqueue.TaskID]bool{}
	for _, link := range links {
		planned[link.TaskID] = p.rejected[link.TaskID] == ""
	}
	for _, link := range links {
		if link.FailedTaskID != nil && planned[*link.FailedTaskID] {
			p.withdrawnBy[link.TaskID] = *link.FailedTaskID
		}
	}
	return err
}
