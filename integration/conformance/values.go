package main

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// passOn stores its payload, which is any JSON value, as a step and as progress. It returns all the values that it has received.
func passOn(ctx context.Context, t *pgqueue.Task[json.RawMessage]) error {
	kept, err := pgqueue.Step(ctx, t, "keep", func(context.Context, string) (json.RawMessage, error) { return t.Args, nil })
	if err != nil {
		return err
	}
	if err := t.SetProgress(ctx, t.Args); err != nil {
		return err
	}
	signal, err := pgqueue.AwaitSignal[json.RawMessage](ctx, t, "go", time.Hour)
	if err != nil {
		return err
	}
	return t.SetResult([]json.RawMessage{t.Args, t.Metadata, kept, signal, t.Progress()})
}

// session changes the session of a transactional step if its payload is "dirty". Otherwise it returns what it finds of those changes.
func session(ctx context.Context, t *task) error {
	found, err := pgqueue.StepTx(ctx, t, "session", func(ctx context.Context, tx pgx.Tx) (found string, err error) {
		if t.Args == "dirty" {
			_, err = tx.Exec(ctx, "set app.tenant = 'a'; set work_mem = '77MB'; create temp table leftover (); select pg_advisory_lock(63)")
			return "", err
		}
		err = tx.QueryRow(ctx, `select concat(current_setting('app.tenant', true), nullif(current_setting('work_mem') = '77MB', false),
			to_regclass('pg_temp.leftover'))`).Scan(&found)
		return found, err
	})
	if err != nil {
		return err
	}
	return t.SetResult(found)
}

// swallow inserts its payload into the table effect, ignores a statement that fails, and returns normally. With the payload "step", it does
// so in a transactional step. With "complete", it uses its task's transaction, and completes the task before the statement. With
// "transaction", it does not; a Go handler commits that transaction itself, so it returns the error of the commit. With "nothing",
// no statement fails.
func swallow(pool *pgxpool.Pool) func(context.Context, *task) error {
	return func(ctx context.Context, t *task) error {
		work := func(ctx context.Context, tx pgx.Tx) (_ any, err error) {
			if _, err = tx.Exec(ctx, "insert into effect (payload) values ($1)", t.Args); err == nil && t.Args == "complete" {
				err = t.CompleteTx(ctx, tx)
			}
			if t.Args != "nothing" {
				_, _ = tx.Exec(ctx, "select 1 / 0")
			}
			return nil, err
		}
		if t.Args == "step" {
			_, err := pgqueue.StepTx(ctx, t, "swallow", work)
			return err
		}
		err := pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			_, err := work(ctx, tx)
			return err
		})
		if t.Args == "complete" && errors.Is(err, pgx.ErrTxCommitRollback) {
			return nil
		}
		return err
	}
}
