// Command consume runs a worker that writes invoices. It stops on SIGINT or SIGTERM. With --drain, it also stops when no task is due.
//
// Usage: consume [--drain], with DATABASE_URL in the environment.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/examples/go/invoice"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func main() {
	drain := flag.Bool("drain", false, "end when no task is due")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	if err != nil {
		log.Fatal(err)
	}
	// Each handler holds one of the pool's connections, so limit the concurrency to the pool's size. The worker opens separate connections
	// for its own calls.
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{
		Concurrency: int(pool.Config().MaxConns), ExitWhenEmpty: *drain,
	})
	pgqueue.Handle(worker, invoice.Write, func(ctx context.Context, task *pgqueue.Task[invoice.Args]) error {
		// Write the invoice and complete the task in one transaction. If this worker no longer owns the task, for example because its lease
		// expired, CompleteTx fails and the invoice is rolled back.
		return pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			log.Printf("invoice of order %d", task.Args.OrderID)
			_, err := tx.Exec(ctx, "insert into shop_invoice select $1, count(*) + 1 from shop_invoice on conflict (order_id) do nothing", task.Args.OrderID)
			if err != nil {
				return err
			}
			return task.CompleteTx(ctx, tx)
		})
	})
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
