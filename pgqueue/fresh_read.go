package pgqueue

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
)

const (
	freshReadTimeout = 2 * time.Second
	freshReadLimits  = "set local lock_timeout = '100ms'; set local statement_timeout = '2s'" //sql:connection
)

// freshRead tries to resolve the race error in raced, which an enqueue gets at REPEATABLE READ or SERIALIZABLE if the pending task that
// holds its active key has changed since the snapshot. It reads the key again on another connection at READ COMMITTED. If the same task
// still holds the key and is pending, it returns a receipt for that task. In every other case, including an exhausted pool or a blocking
// table lock, it returns nil in bounded time, and the caller reports ErrRace.
func (c *Client) freshRead(ctx context.Context, taskName string, raced gen.Receipt) *gen.Receipt {
	d := detailOf(string(raced.ErrorDetail))
	if d.FreshReadKey == nil || d.HolderID == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, freshReadTimeout)
	defer cancel()
	var found []gen.Receipt
	err := c.db.Transact(ctx, pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) (err error) {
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
