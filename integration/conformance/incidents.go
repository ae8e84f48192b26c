package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// hog is like wait, but holds every connection of the application's pool.
func hog(pool *pgxpool.Pool) func(context.Context, *task) error {
	return func(ctx context.Context, t *task) error {
		for range pool.Stat().MaxConns() {
			conn, err := pool.Acquire(ctx)
			if err != nil {
				return err
			}
			defer conn.Release()
		}
		return wait(ctx, t)
	}
}

// own makes every kind of call about its own task, and runs no SQL of the application. It waits for the signal "go", and ends like parent.
func own(ctx context.Context, t *task) error {
	if _, err := t.Failure(ctx); !errors.Is(err, pgqueue.ErrInvalidState) {
		return errors.Join(errors.New("want ErrInvalidState from Failure"), err)
	}
	if err := errors.Join(t.SetProgress(ctx, t.Args), t.ReportUsage(ctx, "llm", 3), announce(ctx, t, "first", "")); err != nil {
		return err
	}
	if err := pgqueue.Sleep(ctx, t, "nap", time.Millisecond); err != nil {
		return err
	}
	if _, err := pgqueue.AwaitSignal[string](ctx, t, "go", time.Hour); err != nil {
		return err
	}
	return parent(ctx, t)
}

// record inserts its payload into the table effect, reports a usage of 3 for the key "llm" and completes, all during one transaction.
func record(pool *pgxpool.Pool) func(context.Context, *task) error {
	return func(ctx context.Context, t *task) error {
		return pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "insert into effect (payload) values ($1)", t.Args); err != nil {
				return err
			}
			if err := t.ReportUsage(ctx, "llm", 3); err != nil {
				return err
			}
			return t.CompleteTx(ctx, tx)
		})
	}
}

// bug fails by a programming mistake.
func bug(_ context.Context, t *task) error {
	var user map[string]any
	return t.SetResult(user["email"].(string))
}
