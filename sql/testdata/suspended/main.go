// Command suspended runs the due tasks of type "order", and prints each step that they execute. It uses only the API of schema 13, so that
// it builds against every later release.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func handle(ctx context.Context, task *pgqueue.Task[string]) error {
	step := func(name string, failure error) (string, error) {
		return pgqueue.Step(ctx, task, name, func(_ context.Context, key string) (string, error) {
			fmt.Println(task.Args, name)
			return key, failure
		})
	}
	_, err := step("charge", nil)
	if err != nil {
		return err
	}
	outcome := "slept"
	switch task.Args {
	case "sleep":
		err = pgqueue.Sleep(ctx, task, "pause", time.Hour)
	case "fallback":
		if _, err := step("card", errors.New("declined")); err == nil {
			return errors.New("the card's error is lost")
		}
		err = pgqueue.Sleep(ctx, task, "pause", time.Hour)
	default:
		if outcome, err = pgqueue.AwaitSignal[string](ctx, task, "paid", time.Hour); errors.Is(err, pgqueue.ErrSignalTimeout) {
			outcome, err = "timed out", nil
		}
	}
	if err != nil {
		return err
	}
	if _, err := step("ship", nil); err != nil {
		return err
	}
	return task.SetResult([]string{outcome})
}

func main() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 1})
	pgqueue.Handle(worker, pgqueue.Define("order", pgqueue.TaskOptions[string]{}), handle)
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
}
