// Command order fulfills orders in steps: reserve, charge, wait for the payment webhook, pack each item in a child task, ship.
// An order that fails or is cancelled is refunded. The command exits when no task is due.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type order struct {
	ID    int64    `json:"order_id"`
	Items []string `json:"items"`
}

var (
	fulfillOrder = pgqueue.Define("fulfill_order", pgqueue.TaskOptions[order]{Queue: "orders", OnFailure: refundOrder})
	refundOrder  = pgqueue.Define("refund_order", pgqueue.TaskOptions[order]{Queue: "orders"})
	packItem     = pgqueue.Define("pack_item", pgqueue.TaskOptions[string]{Queue: "orders"})
)

// write executes statement, with the order's ID as $1, in the same transaction that records the named step as done. The statement therefore
// takes effect only once, even if the handler runs again.
func write(ctx context.Context, task *pgqueue.Task[order], step, statement string) error {
	_, err := pgqueue.StepTx(ctx, task, step, func(ctx context.Context, tx pgx.Tx) (int64, error) {
		tag, err := tx.Exec(ctx, statement, task.Args.ID)
		return tag.RowsAffected(), err
	})
	return err
}

func fulfill(ctx context.Context, task *pgqueue.Task[order]) error {
	if err := write(ctx, task, "reserve", "insert into shop_reservation (order_id) values ($1)"); err != nil {
		return err
	}
	if _, err := pgqueue.Step(ctx, task, "charge", charge); err != nil {
		return err
	}
	paid, err := pgqueue.AwaitSignal[bool](ctx, task, "paid", 24*time.Hour)
	if err != nil && !errors.Is(err, pgqueue.ErrSignalTimeout) {
		return err // If the signal has not arrived yet, AwaitSignal returns a special error. Returning that error suspends the task.
	}
	if !paid {
		return write(ctx, task, "release", "update shop_reservation set state = 'released' where order_id = $1")
	}
	packing, err := pgqueue.SpawnChildren[string](ctx, task, "pack", packItem.Requests(task.Args.Items)...)
	if err != nil {
		return err
	}
	parcels, err := packing.AwaitAll(ctx, 24*time.Hour)
	if errors.Is(err, pgqueue.ErrUnsuccessful) || errors.Is(err, pgqueue.ErrChildTimeout) {
		return pgqueue.Discard(err)
	} else if err != nil {
		return err
	}
	for _, parcel := range parcels {
		log.Printf("shipping %s", parcel.Result)
	}
	// Ship here rather than in the child tasks, because a child may still run after this task has failed and the order has been refunded.
	return write(ctx, task, "ship", "update shop_reservation set state = 'shipped' where order_id = $1")
}

// refund is the handler of refundOrder. The database enqueues that task when a fulfillOrder task ends without success (see OnFailure
// above), so refund runs even if the worker that ran fulfill was killed.
func refund(ctx context.Context, task *pgqueue.Task[order]) error {
	failure, err := task.Failure(ctx)
	if err != nil {
		return err
	}
	if failure.Saved("ship") || failure.Saved("release") {
		return nil // the order was shipped or its reservation was released, so there is nothing to undo
	}
	// The idempotency key identifies the charge even if its result was lost in a crash. If the order was never charged, the payment
	// provider does not know the key and ignores the refund.
	if _, err := pgqueue.Step(ctx, task, "refund", func(context.Context, string) (bool, error) {
		log.Printf("refunding the charge with idempotency key %s", failure.IdempotencyKey("charge"))
		return true, nil
	}); err != nil {
		return err
	}
	return write(ctx, task, "release", "update shop_reservation set state = 'refunded' where order_id = $1")
}

func pack(_ context.Context, task *pgqueue.Task[string]) error {
	if task.Args == "unicorn" {
		return pgqueue.Discard(errors.New("not in stock"))
	}
	return task.SetResult("a parcel with one " + task.Args)
}

// charge stands in for a payment provider, which would deduplicate requests by their Idempotency-Key header.
func charge(_ context.Context, idempotencyKey string) (string, error) {
	log.Printf("charging with idempotency key %s", idempotencyKey)
	return "ch_" + idempotencyKey, nil
}

func main() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	if err != nil {
		log.Fatal(err)
	}
	if err := client.Register(ctx, fulfillOrder); err != nil {
		log.Fatal(err)
	}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{ExitWhenEmpty: true})
	pgqueue.Handle(worker, fulfillOrder, fulfill)
	pgqueue.Handle(worker, refundOrder, refund)
	pgqueue.Handle(worker, packItem, pack)
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
