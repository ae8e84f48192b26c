package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// An order task charges the customer and ships the item. If it fails permanently, its OnFailure task refunds the charge.
// TestH4_OrdersUnderFaults allows each order only one or two attempts, so that faults make some orders LOST.
var (
	refundType = pgqueue.Define("refund", pgqueue.TaskOptions[int]{MaxAttempts: 100, Backoff: 10 * time.Millisecond})
	orderType  = pgqueue.Define("order", pgqueue.TaskOptions[int]{Backoff: 10 * time.Millisecond, OnFailure: refundType})

	errOutOfStock = errors.New("out of stock")
)

// shop has the handlers for orders and refunds, and simulates a payment provider. Charges commit independently of the task and are
// deduplicated by idempotency key. Shipments and refunds are not deduplicated, so a repeated one would leave a second row in chaos.ledger.
type shop struct{ pool *pgxpool.Pool }

const outOfStockEvery = 10

func (s shop) fulfill(ctx context.Context, t *pgqueue.Task[int]) error {
	_, err := pgqueue.Step(ctx, t, "charge", func(ctx context.Context, key string) (bool, error) {
		_, err := s.pool.Exec(ctx, "insert into chaos.payment values ($1, $2, true) on conflict do nothing", key, t.Args)
		return true, err
	})
	if err != nil {
		return err
	}
	if t.Args%outOfStockEvery == 0 && t.Attempt <= 2 { // a third attempt, after an operator's retry, finds the item in stock
		return errOutOfStock
	}
	return record(ctx, t, "ship")
}

func (s shop) refund(ctx context.Context, t *pgqueue.Task[int]) error {
	failure, err := t.Failure(ctx)
	if err != nil || failure.Saved("ship") {
		return err
	}
	// The order's charge may have succeeded without its step being saved, or may still be in flight. So try to insert a payment with
	// charged = false under the charge's idempotency key. If the insert succeeds, a charge that arrives later is a duplicate and does
	// nothing. If the key already exists, its row tells whether the order was charged.
	charged, err := pgqueue.Step(ctx, t, "void", func(ctx context.Context, _ string) (charged bool, err error) {
		err = s.pool.QueryRow(ctx, `insert into chaos.payment as p values ($1, $2, false)
			on conflict (key) do update set charged = p.charged returning charged`, failure.IdempotencyKey("charge"), t.Args).Scan(&charged)
		return charged, err
	})
	if err != nil || !charged {
		return err
	}
	return record(ctx, t, "refund")
}

func record(ctx context.Context, t *pgqueue.Task[int], effect string) error {
	_, err := pgqueue.StepTx(ctx, t, effect, func(ctx context.Context, tx pgx.Tx) (bool, error) {
		_, err := tx.Exec(ctx, "insert into chaos.ledger values ($1, $2)", t.Args, effect)
		return true, err
	})
	return err
}
