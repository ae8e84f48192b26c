package pgqueue

import (
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// WaitEdgeOptions select the links that [Client.WaitEdges] returns.
type WaitEdgeOptions struct {
	// Dependents returns the links that lead to the tasks, instead of those from them.
	Dependents bool
	// Transitive continues from the linked tasks, except along sequences.
	Transitive bool
	// MaxNeighbors limits the members or dependents that are read for one task, and the tasks of a transitive search. 0 means all.
	MaxNeighbors int
	// Succeeded also returns the links to members and children that have succeeded.
	Succeeded bool
}

// WaitEdges returns the links from tasks to those that they wait for; see pgqueue.list_waits.
func (c *Client) WaitEdges(ctx context.Context, ids []TaskID, options WaitEdgeOptions) ([]WaitEdge, error) {
	return call(ctx, c, func(db gen.DB) ([]WaitEdge, error) {
		return gen.ListWaits(ctx, db, gen.ListWaitsParams{
			TaskIDs: ids, Dependents: &options.Dependents, Transitive: &options.Transitive, MaxNeighbors: optional(options.MaxNeighbors),
			Succeeded: &options.Succeeded, Namespace: &c.namespace,
		})
	})
}

// WaitNodes returns what each task waits for and its present or former position in its sequence, in input order. It skips unknown IDs.
func (c *Client) WaitNodes(ctx context.Context, ids []TaskID) ([]WaitNode, error) {
	return callInPages(ctx, c, ids, func(db gen.DB, page []TaskID) ([]WaitNode, error) {
		return gen.ListWaitStates(ctx, db, gen.ListWaitStatesParams{TaskIDs: page, Namespace: &c.namespace})
	})
}

// DiscardUnrelated is [Client.DiscardMany] for the tasks in these statuses (READY, FAILED or LOST) whose order does not matter. It skips
// locked tasks; see the argument unrelated_statuses of pgqueue.discard_many.
func (c *Client) DiscardUnrelated(ctx context.Context, ids []TaskID, statuses []TaskStatus, cancel bool) ([]TaskID, error) {
	names := make([]string, len(statuses))
	for i, status := range statuses {
		names[i] = string(status)
	}
	return auditedCall(ctx, c, func(db gen.DB) ([]TaskID, error) {
		return gen.DiscardMany(ctx, db, gen.DiscardManyParams{TaskIDs: ids, Cancel: &cancel, UnrelatedStatuses: names, Namespace: &c.namespace})
	})
}

// DiscardMany discards those of the tasks that are READY in one transaction, so that none is released by the end of another, and returns
// their IDs. With cancel, they are recorded as cancelled.
func (c *Client) DiscardMany(ctx context.Context, ids []TaskID, cancel bool) ([]TaskID, error) {
	return auditedCall(ctx, c, func(db gen.DB) ([]TaskID, error) {
		return gen.DiscardMany(ctx, db, gen.DiscardManyParams{TaskIDs: ids, Cancel: &cancel, Namespace: &c.namespace})
	})
}
