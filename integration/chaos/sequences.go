package main

import (
	"context"
	"math/rand/v2"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// sequencedType's argument is the number of its sequence.
var sequencedType = pgqueue.Define("sequenced", pgqueue.TaskOptions[int]{})

// handleSequenced fails 5% of its attempts. The others record the order in which they ran, and whether another task of their sequence was
// running, in a guarded transaction.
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
