package pgqueue_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Fetch struct {
	URL string `json:"url"`
}

var fetch = pgqueue.Define("fetch", pgqueue.TaskOptions[Fetch]{Queue: "web", MaxAttempts: 3, Timeout: time.Minute})

// A handler's return value decides the outcome of its task.
func ExampleHandle() {
	ctx := context.Background()
	_, client := connect()
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"web"}, Concurrency: 1, ExitWhenEmpty: true})
	pgqueue.Handle(worker, fetch, func(_ context.Context, t *pgqueue.Task[Fetch]) error {
		switch t.Args.URL {
		case "/ok":
			return t.SetResult(map[string]int{"bytes": 512}) // success, with a result
		case "/busy":
			return pgqueue.RetryAfter(time.Hour, errors.New("429 Too Many Requests")) // uses an attempt; retry in an hour
		case "/not-yet":
			return pgqueue.Snooze(time.Hour) // runs again in an hour, without using an attempt
		case "/gone":
			return pgqueue.Discard(errors.New("410 Gone")) // no retry
		}
		return errors.New("no answer") // uses an attempt; retry after the backoff
	})

	var ids []pgqueue.TaskID
	for _, url := range []string{"/ok", "/busy", "/not-yet", "/gone", "/silent"} {
		receipt, err := fetch.Enqueue(ctx, client, Fetch{URL: url})
		if err != nil {
			log.Fatal(err)
		}
		ids = append(ids, receipt.TaskID)
	}
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
	for _, id := range ids {
		task, err := client.Task(ctx, id)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(string(task.Payload), task.Status, task.Attempt)
	}
	// Output:
	// {"url": "/ok"} SUCCESSFUL 1
	// {"url": "/busy"} READY 1
	// {"url": "/not-yet"} READY 0
	// {"url": "/gone"} DISCARDED 1
	// {"url": "/silent"} READY 1
}

type Credit struct {
	Account int `json:"account"`
	Cents   int `json:"cents"`
}

// The handler's writes and the completion of its task commit together. If the task was reassigned meanwhile, nothing is written, so the
// account is credited once even if the handler runs twice.
func ExampleTask_CompleteTx() {
	ctx := context.Background()
	pool, client := connect()
	_, err := pool.Exec(ctx, "create table account (id int primary key, cents int); insert into account values (1, 0)")
	if err != nil {
		log.Fatal(err)
	}
	credit := pgqueue.Define("credit", pgqueue.TaskOptions[Credit]{Queue: "accounts"})
	if _, err := credit.Enqueue(ctx, client, Credit{Account: 1, Cents: 500}); err != nil {
		log.Fatal(err)
	}

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"accounts"}, ExitWhenEmpty: true})
	pgqueue.Handle(worker, credit, func(ctx context.Context, t *pgqueue.Task[Credit]) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "update account set cents = cents + $1 where id = $2", t.Args.Cents, t.Args.Account); err != nil {
				return err
			}
			return t.CompleteTx(ctx, tx)
		})
	})
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}

	var cents int
	if err := pool.QueryRow(ctx, "select cents from account").Scan(&cents); err != nil {
		log.Fatal(err)
	}
	fmt.Println(cents)
	// Output: 500
}

// Give each test its own namespace. It then sees no other test's tasks or keys, and its worker exits when its tasks are done.
func Example_testing() {
	ctx := context.Background()
	pool, _ := connect()
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Namespace: "test of the shop"})
	if err != nil {
		log.Fatal(err)
	}

	// This call represents the code under test, which enqueues a task.
	receipt, err := sendInvoice.Enqueue(ctx, client, SendInvoice{OrderID: 42})
	if err != nil {
		log.Fatal(err)
	}

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"billing"}, ExitWhenEmpty: true})
	pgqueue.Handle(worker, sendInvoice, func(context.Context, *pgqueue.Task[SendInvoice]) error { return nil })
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}

	task, err := client.Task(ctx, receipt.TaskID)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(task.Status)
	// Output: SUCCESSFUL
}
