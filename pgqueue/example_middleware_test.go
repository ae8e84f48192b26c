package pgqueue_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type loggerKey struct{}

// This example's middleware gives every handler a logger that names the handler's task. The example also reports a task's error, but only
// once the task has failed permanently.
func ExampleMiddleware() {
	ctx := context.Background()
	pool, _ := connect()
	logger := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == "task" {
			return slog.Attr{} // omit values that differ between runs
		}
		return a
	}}))
	named := func(next pgqueue.HandlerFunc) pgqueue.HandlerFunc {
		return func(ctx context.Context, task *pgqueue.Task[json.RawMessage]) error {
			return next(context.WithValue(ctx, loggerKey{}, logger.With("task", task.ID, "name", task.Name)), task)
		}
	}
	reported := func(next pgqueue.HandlerFunc) pgqueue.HandlerFunc {
		return func(ctx context.Context, task *pgqueue.Task[json.RawMessage]) error {
			err := next(ctx, task)
			if task.StatusAfter(err) == pgqueue.Failed {
				fmt.Println("reported:", err) // send it to your error tracker instead
			}
			return err
		}
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Middleware: []pgqueue.Middleware{{Handle: named}, {Handle: reported}}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}

	ship := pgqueue.Define("ship", pgqueue.TaskOptions[int]{Queue: "shipping", MaxAttempts: 1})
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 1})
	pgqueue.Handle(worker, ship, func(ctx context.Context, t *pgqueue.Task[int]) error {
		ctx.Value(loggerKey{}).(*slog.Logger).Info("shipping", "order", t.Args)
		return errors.New("the warehouse is closed")
	})
	if _, err := ship.Enqueue(ctx, client, 42); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// level=INFO msg=shipping name=ship order=42
	// reported: the warehouse is closed
}

type txKey struct{}

// Every handler runs in a transaction that also completes its task.
func ExampleMiddleware_transaction() {
	ctx := context.Background()
	pool, _ := connect()
	if _, err := pool.Exec(ctx, "create table shipment (order_id int primary key)"); err != nil {
		log.Fatal(err)
	}
	inTransaction := func(next pgqueue.HandlerFunc) pgqueue.HandlerFunc {
		return func(ctx context.Context, task *pgqueue.Task[json.RawMessage]) error {
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				if err := next(context.WithValue(ctx, txKey{}, tx), task); err != nil {
					return err // rolls back the handler's writes
				}
				return task.CompleteTx(ctx, tx)
			})
		}
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Middleware: []pgqueue.Middleware{{Handle: inTransaction}}, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}

	pack := pgqueue.Define("pack", pgqueue.TaskOptions[int]{Queue: "packing", MaxAttempts: 1})
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, pack, func(ctx context.Context, t *pgqueue.Task[int]) error {
		if _, err := ctx.Value(txKey{}).(pgx.Tx).Exec(ctx, "insert into shipment values ($1)", t.Args); err != nil {
			return err
		}
		if t.Args == 13 {
			return errors.New("out of stock")
		}
		return nil
	})
	if _, err := pack.EnqueueMany(ctx, client, []int{12, 13}); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	var shipped []int
	if err := pool.QueryRow(ctx, "select array_agg(order_id) from shipment").Scan(&shipped); err != nil {
		log.Fatal(err)
	}
	fmt.Println(shipped)
	// Output: [12]
}

// A task is enqueued in a database/sql transaction. GORM, Bun, ent and sqlc can use such transactions too.
func ExampleSQLTx() {
	ctx := context.Background()
	pool, client := connect()
	db := stdlib.OpenDBFromPool(pool)
	defer db.Close()

	tx, err := db.BeginTx(ctx, &sql.TxOptions{})
	if err != nil {
		log.Fatal(err)
	}
	receipt, err := sendInvoice.EnqueueTx(ctx, client, pgqueue.SQLTx(tx), SendInvoice{OrderID: 77})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.Disposition)
	if err := tx.Rollback(); err != nil { // the task is rolled back too
		log.Fatal(err)
	}
	_, err = client.Task(ctx, receipt.TaskID)
	fmt.Println(errors.Is(err, pgqueue.ErrUnknownTask))
	// Output:
	// CREATED
	// true
}
