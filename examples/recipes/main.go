// Recipes runs the code of docs/guide/recipes.md. It needs the tables of schema.sql.
//
//	recipes work [--slow]   run a worker for all recipes
//	recipes NAME            enqueue the tasks of one recipe, and wait until no task is pending
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

var (
	pool   *pgxpool.Pool
	client *pgqueue.Client
)

// A recipe has a part that runs in the worker at startup, and one that runs in the producer.
type recipe struct {
	setUp   func(context.Context, *pgqueue.Worker) error
	produce func(context.Context) error
}

var recipes = map[string]recipe{
	"webhook":      {setUpWebhook, deliverWebhooks},
	"subscribers":  {setUpSubscribers, sendSignups},
	"events":       {setUpEvents, publishEvents},
	"compensation": {setUpOrders, placeOrders},
	"fan-out":      {setUpReports, requestReport},
	"expiry":       {setUpCodes, requestCodes},
	"batching":     {setUpReadings, submitReadings},
	"back-off":     {setUpMail, queueMail},
	"tenants":      {setUpImports, startImports},
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 || args[0] != "work" && recipes[args[0]].produce == nil {
		return errors.New("usage: recipes work [--slow] | " + strings.Join(slices.Sorted(maps.Keys(recipes)), " | "))
	}
	var config pgqueue.Config
	if slices.Contains(args, "--slow") {
		config.Middleware = []pgqueue.Middleware{{Handle: slowly}}
	}
	if err := connect(ctx, config); err != nil {
		return err
	}
	if args[0] == "work" {
		return work(ctx)
	}
	if err := recipes[args[0]].produce(ctx); err != nil {
		return err
	}
	return waitUntilIdle(ctx)
}

func connect(ctx context.Context, config pgqueue.Config) error {
	poolConfig, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	poolConfig.MaxConns = 10 // one for each concurrent handler
	if pool, err = pgxpool.NewWithConfig(ctx, poolConfig); err != nil {
		return err
	}
	client, err = pgqueue.NewClient(ctx, pool, config)
	return err
}

func work(ctx context.Context) error {
	worker, err := newWorker(ctx)
	if err != nil {
		return err
	}
	return worker.Run(ctx)
}

func newWorker(ctx context.Context) (*pgqueue.Worker, error) {
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 10})
	for _, r := range recipes {
		if err := r.setUp(ctx, worker); err != nil {
			return nil, err
		}
	}
	return worker, nil
}

// slowly is a middleware that sleeps for a second before and after each handler. This leaves time to kill the worker before the handler
// runs, or before its outcome is reported.
func slowly(next pgqueue.HandlerFunc) pgqueue.HandlerFunc {
	return func(ctx context.Context, task *pgqueue.Task[json.RawMessage]) error {
		time.Sleep(time.Second)
		defer time.Sleep(time.Second)
		return next(ctx, task)
	}
}

func waitUntilIdle(ctx context.Context) error {
	for {
		queues, err := client.Stats(ctx)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(queues, func(q pgqueue.QueueStat) bool { return q.Ready+q.Scheduled+q.Running > 0 }) {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
}
