package pgqueue

import (
	"context"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

const (
	freshReadTimeout = 2 * time.Second
	freshReadLimits  = "set local lock_timeout = '100ms'; set local statement_timeout = '2s'" //sql:connection
)

// freshRead tries to spare the caller an ErrRace. At REPEATABLE READ or SERIALIZABLE, an enqueue fails with that error if the pending task
// that holds its active key has changed since the transaction's snapshot. raced is the receipt of such an enqueue.
//
// freshRead reads the key again on another connection at READ COMMITTED. If the same task still holds the key and is pending, it returns a
// receipt for that task. Otherwise it returns nil, and the caller reports ErrRace. It also returns nil if the read fails or times out, for
// example because the pool is exhausted or a table is locked.
func (c *Client) freshRead(ctx context.Context, taskName string, raced gen.Receipt) *gen.Receipt {
	d := detailOf(string(raced.ErrorDetail))
	if d.FreshReadKey == nil || d.HolderID == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, freshReadTimeout)
	defer cancel()
	var found []gen.Receipt
	err := c.db.Read(ctx, func(tx gen.DB) (err error) {
		if _, err := tx.Exec(ctx, freshReadLimits); err != nil {
			return err
		}
		found, err = gen.PendingHolder(ctx, tx, gen.PendingHolderParams{TaskName: taskName, ActiveKey: *d.FreshReadKey, Namespace: &c.namespace})
		return err
	})
	if err != nil {
		c.log.Debug("fresh read", "task", taskName, "error", err)
		return nil
	}
	if len(found) == 1 && found[0].TaskID != nil && *found[0].TaskID == *d.HolderID {
		return &found[0]
	}
	return nil
}
