package pgqueue_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Export struct {
	Tenant int `json:"tenant"`
}

// At most two exports per tenant run concurrently, however many workers there are.
func ExampleClient_DeclareScope() {
	ctx := context.Background()
	_, client := connect()
	export := pgqueue.Define("export", pgqueue.TaskOptions[Export]{
		Queue:        "exports",
		ResourceKeys: func(a Export) []string { return []string{fmt.Sprintf("tenant:%d", a.Tenant)} },
	})
	if err := client.DeclareScope(ctx, pgqueue.ScopeOptions{Key: "tenant:*", Capacity: new(2)}); err != nil {
		log.Fatal(err)
	}
	for range 8 {
		if _, err := export.Enqueue(ctx, client, Export{Tenant: 42}); err != nil {
			log.Fatal(err)
		}
	}

	var done, running, tooMany atomic.Int32
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"exports"}, Concurrency: 10, ExitWhenEmpty: true})
	pgqueue.Handle(worker, export, func(context.Context, *pgqueue.Task[Export]) error {
		if running.Add(1) > 2 {
			tooMany.Add(1)
		}
		time.Sleep(10 * time.Millisecond)
		running.Add(-1)
		done.Add(1)
		return nil
	})
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println(done.Load(), "exports, too many at once:", tooMany.Load())
	// Output: 8 exports, too many at once: 0
}

// An API responds with "too many requests, try again in an hour". The handler snoozes its task and passes the API's resource key, so no
// task with that key starts for an hour. None of the tasks uses up an attempt.
func ExampleSnooze() {
	ctx := context.Background()
	_, client := connect()
	call := pgqueue.Define("call", pgqueue.TaskOptions[struct{}]{
		Queue:        "calls",
		ResourceKeys: func(struct{}) []string { return []string{"api:acme"} },
	})
	for range 3 {
		if _, err := call.Enqueue(ctx, client, struct{}{}); err != nil {
			log.Fatal(err)
		}
	}

	calls := 0
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"calls"}, ExitWhenEmpty: true})
	pgqueue.Handle(worker, call, func(context.Context, *pgqueue.Task[struct{}]) error {
		calls++
		return pgqueue.Snooze(time.Hour, "api:acme")
	})
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}

	scope, err := client.ExplainScope(ctx, "api:acme")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("calls:", calls, "closed for an hour:", time.Until(*scope.OpensAt).Round(time.Hour) == time.Hour)
	// Output: calls: 1 closed for an hour: true
}

type Withdraw struct {
	Account int `json:"account"`
	Cents   int `json:"cents"`
}

// The handler checks an account's balance and then updates it. The resource key lets only one task per account run at a time. Guard keeps
// that true for the whole transaction, even if the worker loses its lease and the task would otherwise be given to another worker.
func ExampleTask_Guard() {
	ctx := context.Background()
	pool, client := connect()
	_, err := pool.Exec(ctx, "create table balance (account int primary key, cents int); insert into balance values (1, 500)")
	if err != nil {
		log.Fatal(err)
	}
	withdraw := pgqueue.Define("withdraw", pgqueue.TaskOptions[Withdraw]{
		Queue:        "withdrawals",
		ResourceKeys: func(a Withdraw) []string { return []string{fmt.Sprintf("account:%d", a.Account)} },
	})
	for range 3 {
		if _, err := withdraw.Enqueue(ctx, client, Withdraw{Account: 1, Cents: 200}); err != nil {
			log.Fatal(err)
		}
	}

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"withdrawals"}, ExitWhenEmpty: true})
	pgqueue.Handle(worker, withdraw, func(ctx context.Context, t *pgqueue.Task[Withdraw]) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if err := t.Guard(ctx, tx); err != nil {
				return err
			}
			var cents int
			if err := tx.QueryRow(ctx, "select cents from balance where account = $1", t.Args.Account).Scan(&cents); err != nil {
				return err
			}
			if cents < t.Args.Cents {
				return pgqueue.Discard(errors.New("not enough money"))
			}
			_, err := tx.Exec(ctx, "update balance set cents = $2 where account = $1", t.Args.Account, cents-t.Args.Cents)
			return err
		})
	})
	if err := worker.Run(ctx); err != nil {
		log.Fatal(err)
	}

	var cents int
	if err := pool.QueryRow(ctx, "select cents from balance").Scan(&cents); err != nil {
		log.Fatal(err)
	}
	fmt.Println(cents)
	// Output: 100
}
