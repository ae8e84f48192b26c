package pgqueue

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
)

// GroupOptions say when the last task of a group may start.
type GroupOptions struct {
	// NeedsSuccess discards the last task when a member ends in another way than SUCCESSFUL. A retry of that member lets it wait again. Otherwise it runs
	// in any case, and reads with GroupResults what became of the members.
	NeedsSuccess bool
}

// EnqueueGroup enqueues tasks and one more that starts when all of them have ended. All are committed together. The id of the last one is that of the group.
func (c *Client) EnqueueGroup(ctx context.Context, last Request, members []Request, options GroupOptions) (receipt Receipt, err error) {
	err = c.transact(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		receipt, err = c.EnqueueGroupTx(ctx, tx, last, members, options)
		return err
	})
	return receipt, err
}

// EnqueueGroupTx is EnqueueGroup in the caller's transaction. A refusal aborts it. Where last has an active key and its task exists already (REUSED), that task's group
// stays as it is, and no member is enqueued. Members cannot have a GroupID of their own. For more members than
// EnqueueMany takes, use OpenGroup and several batches.
func (c *Client) EnqueueGroupTx(ctx context.Context, tx DB, last Request, members []Request, options GroupOptions) (Receipt, error) {
	if err := checkBatchSize("members", len(members)); err != nil {
		return Receipt{}, err
	}
	for i := range members {
		if members[i].GroupID != (TaskID{}) {
			return Receipt{}, invalidArgument("member %d: GroupID (WithGroup) is set, but an enqueue joins only one group; set it on the last task instead", i+1)
		}
	}
	group, err := c.OpenGroupTx(ctx, tx, last)
	if err != nil || group.Disposition == Reused {
		return group, err
	}
	joining := make([]Request, len(members))
	for i, r := range members {
		r.GroupID = group.TaskID
		joining[i] = r
	}
	if _, err := c.EnqueueManyTx(ctx, tx, joining, BatchOptions{}); err != nil {
		return Receipt{}, err
	}
	return group, c.SealGroupTx(ctx, tx, group.TaskID, options)
}

// OpenGroup enqueues a task that waits for a group of others. They join it by Request.GroupID or WithGroup, until SealGroup says that it is complete. Use it where
// members come from several places; EnqueueGroup does all in one call. A group without members is an approval: its task starts when somebody seals it.
//
// With a GroupID, last also joins that group. A Replaced task keeps its members, and its group is open again.
func (c *Client) OpenGroup(ctx context.Context, last Request) (Receipt, error) {
	return c.throughOne(ctx, last, func(ctx context.Context, last Request) (Receipt, error) {
		return finish(call(ctx, c, func(db gen.DB) (gen.Receipt, error) { return c.openGroup(ctx, db, last) }))
	})
}

// OpenGroupTx is OpenGroup in the caller's transaction.
func (c *Client) OpenGroupTx(ctx context.Context, tx DB, last Request) (Receipt, error) {
	return c.throughOne(ctx, last, func(ctx context.Context, last Request) (Receipt, error) {
		receipt, err := c.openGroup(ctx, tx, last)
		return finish(receipt, c.txError(ctx, err))
	})
}

func (c *Client) openGroup(ctx context.Context, db gen.DB, last Request) (gen.Receipt, error) {
	task, err := last.itemJSON()
	if err != nil {
		return gen.Receipt{}, err
	}
	return gen.OpenGroup(ctx, db, gen.OpenGroupParams{Task: task, GroupID: optional(last.GroupID), Wait: new(!last.NoWait), Namespace: &c.namespace})
}

// SealGroup says that a group has all its members. Its task starts when they have ended, which may be now. Errors: ErrInvalidState for a group that is sealed already or
// unknown.
func (c *Client) SealGroup(ctx context.Context, id TaskID, options GroupOptions) error {
	_, err := call(ctx, c, func(db gen.DB) (struct{}, error) { return struct{}{}, c.sealGroup(ctx, db, id, options) })
	return err
}

// SealGroupTx is SealGroup in the caller's transaction.
func (c *Client) SealGroupTx(ctx context.Context, tx DB, id TaskID, options GroupOptions) error {
	return c.txError(ctx, c.sealGroup(ctx, tx, id, options))
}

func (c *Client) sealGroup(ctx context.Context, db gen.DB, id TaskID, options GroupOptions) error {
	return gen.SealGroup(ctx, db, gen.SealGroupParams{GroupID: id, NeedsSuccess: &options.NeedsSuccess, Namespace: &c.namespace})
}

// GroupResults returns what became of the members of a group, in the order in which they joined. id is that of the task that waits for them. They are kept for as long
// as it can run or be retried.
func (c *Client) GroupResults(ctx context.Context, id TaskID) ([]MemberResult, error) {
	return call(ctx, c, func(db gen.DB) ([]MemberResult, error) {
		return gen.GroupResults(ctx, db, gen.GroupResultsParams{GroupID: id, Namespace: &c.namespace})
	})
}

// GroupResults returns the values that the members of a group gave to SetResult, for the handler of the task that waits for them. A member that was not
// successful is ErrUnsuccessful; with GroupOptions.NeedsSuccess there is none.
func GroupResults[R any](ctx context.Context, c *Client, id TaskID) ([]R, error) {
	members, err := c.GroupResults(ctx, id)
	if err != nil {
		return nil, err
	}
	results := make([]R, len(members))
	for i, m := range members {
		if m.Status != Successful {
			return nil, fmt.Errorf("pgqueue: %w: %s of its group is %s: %s", ErrUnsuccessful, m.TaskID, m.Status, value(m.Error))
		}
		if m.Result == nil {
			continue
		}
		if err := json.Unmarshal(m.Result, &results[i]); err != nil {
			return nil, fmt.Errorf("pgqueue: decode the result of task %s: %w", m.TaskID, err)
		}
	}
	return results, nil
}
