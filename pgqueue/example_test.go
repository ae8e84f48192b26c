package pgqueue_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type SendInvoice struct {
	OrderID int64 `json:"order_id"`
}

// UniqueWhileActive allows each order at most one waiting or running send_invoice task.
var sendInvoice = pgqueue.Define("send_invoice", pgqueue.TaskOptions[SendInvoice]{
	Queue:             "billing",
	UniqueWhileActive: func(a SendInvoice) string { return fmt.Sprintf("order:%d", a.OrderID) },
})

// A complete program: it enqueues the same task twice, and runs a worker.
func Example() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	if err != nil {
		log.Fatal(err)
	}

	for range 2 {
		receipt, err := sendInvoice.Enqueue(ctx, client, SendInvoice{OrderID: 1001})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(receipt.Disposition, receipt.Status)
	}

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{
		Queues:        []string{"billing"},
		Concurrency:   4,    // if handlers use the pool, it needs at least this many connections
		ExitWhenEmpty: true, // otherwise Run continues until ctx ends
	})
	pgqueue.Handle(worker, sendInvoice, func(_ context.Context, t *pgqueue.Task[SendInvoice]) error {
		fmt.Println("invoice for order", t.Args.OrderID)
		return nil
	})
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// CREATED READY
	// REUSED READY
	// invoice for order 1001
}
