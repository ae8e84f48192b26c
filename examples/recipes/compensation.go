package main

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Order struct {
	ID   int    `json:"id"`
	Item string `json:"item"`
}

var (
	refundOrder   = pgqueue.Define("refund_order", pgqueue.TaskOptions[Order]{MaxAttempts: 25})
	fulfillOrder  = pgqueue.Define("fulfill_order", pgqueue.TaskOptions[Order]{OnFailure: refundOrder})
	errOutOfStock = errors.New("out of stock")
)

func fulfill(ctx context.Context, task *pgqueue.Task[Order]) error {
	_, err := pgqueue.Step(ctx, task, "charge", func(ctx context.Context, key string) (bool, error) {
		return true, payments.Charge(ctx, key, task.Args.ID) // key is the idempotency key
	})
	if err != nil {
		return err
	}
	_, err = pgqueue.StepTx(ctx, task, "ship", func(ctx context.Context, tx pgx.Tx) (bool, error) {
		taken, err := tx.Exec(ctx, "update stock set units = units - 1 where item = $1 and units > 0", task.Args.Item)
		if err != nil {
			return false, err
		}
		if taken.RowsAffected() == 0 {
			return false, errOutOfStock
		}
		_, err = tx.Exec(ctx, "insert into shipments values ($1)", task.Args.ID)
		return true, err
	})
	if errors.Is(err, errOutOfStock) {
		return pgqueue.Discard(err) // a retry would not help
	}
	return err
}

func refund(ctx context.Context, task *pgqueue.Task[Order]) error {
	failure, err := task.Failure(ctx)
	if err != nil {
		return err
	}
	if failure.Saved("ship") {
		return nil // the order was shipped, and its worker died before reporting that
	}
	// Void by key, because a charge can succeed without its step being saved.
	return payments.Void(ctx, failure.IdempotencyKey("charge"))
}

func setUpOrders(ctx context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, fulfillOrder, fulfill)
	pgqueue.Handle(worker, refundOrder, refund)
	return client.Register(ctx, fulfillOrder) // required, because the database enqueues the refund
}

func placeOrders(ctx context.Context) error {
	_, err := fulfillOrder.EnqueueMany(ctx, client, []Order{{1, "book"}, {2, "lamp"}})
	return err
}
