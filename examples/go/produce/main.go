// Command produce places an order and enqueues its invoice in one transaction, so that both are committed or neither is.
//
// Usage: produce ORDER_ID REQUEST_ID, with DATABASE_URL in the environment.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/examples/go/invoice"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// placeOrder inserts the order, enqueues its invoice task and returns the receipt. Calls with the same requestID within a day get the same
// task. It tries up to 10 times if it conflicts with a concurrent transaction.
func placeOrder(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client, orderID int64, requestID string) (receipt pgqueue.Receipt, err error) {
	for range 10 {
		err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "insert into shop_order (id) values ($1) on conflict do nothing", orderID); err != nil {
				return err
			}
			// If pgqueue rejects the enqueue, the transaction is not aborted, so the order could still be committed without its invoice
			// task. Returning the error makes BeginFunc roll the order back.
			receipt, err = invoice.Write.EnqueueTx(ctx, client, tx, invoice.Args{OrderID: orderID}, pgqueue.WithWindowKey(requestID, 24*time.Hour))
			return err
		})
		if !wasSlower(err) {
			break
		}
	}
	return receipt, err
}

// wasSlower reports whether the transaction lost a race with another one, and should be retried. 40001 is a serialization failure, and
// 40P01 a deadlock.
func wasSlower(err error) bool {
	var server *pgconn.PgError
	return errors.Is(err, pgqueue.ErrRace) || errors.As(err, &server) && (server.Code == "40001" || server.Code == "40P01")
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: produce ORDER_ID REQUEST_ID")
	}
	orderID, err := strconv.ParseInt(os.Args[1], 10, 64)
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	if err != nil {
		log.Fatal(err)
	}
	for range 2 { // simulates a client that repeats its request after a lost response; both calls return the same task
		receipt, err := placeOrder(ctx, pool, client, orderID, os.Args[2])
		if err != nil {
			log.Fatalf("order %d is not placed: %v", orderID, err)
		}
		fmt.Println(receipt.Disposition, receipt.TaskID)
	}
}
