package main

import (
	"context"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// sequencedType is the type of the tasks that have a sequence key. A task's payload is a number that identifies its sequence.
var sequencedType = pgqueue.Define("sequenced", pgqueue.TaskOptions[int]{})

// handleSequenced records in chaos.ran the order in which tasks run. The column "alone" is false if another task of the same sequence was
// running, which the handler detects with an advisory lock on the sequence's number. The row commits together with the task's completion.
// 5% of the attempts fail on purpose and record nothing.
func handleSequenced(ctx context.Context, t *pgqueue.Task[int], pool *pgxpool.Pool) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if err := t.Guard(ctx, tx); err != nil {
			return err
		}
		var alone bool
		err := tx.QueryRow(ctx, "insert into chaos.ran (task_id, alone) values ($1, pg_try_advisory_xact_lock(0, $2)) returning alone", t.ID, t.Args).
			Scan(&alone)
		if err != nil {
			return err
		}
		if alone && rand.IntN(100) < 5 {
			return errPlanned
		}
		return t.CompleteTx(ctx, tx)
	})
}
