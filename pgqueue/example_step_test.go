package pgqueue_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// The handler runs twice, before and after the signal, but charges only once.
func ExampleStep() {
	ctx := context.Background()
	_, client := connect()
	fulfill := pgqueue.Define("fulfill", pgqueue.TaskOptions[int]{Queue: "fulfillment"})

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, fulfill, func(ctx context.Context, task *pgqueue.Task[int]) error {
		charge, err := pgqueue.Step(ctx, task, "charge", func(context.Context, string) (string, error) {
			fmt.Println("charging order", task.Args) // real code would pass this callback's string argument to the payment provider as an idempotency key
			return "ch_1", nil
		})
		if err != nil {
			return err
		}
		approver, err := pgqueue.AwaitSignal[string](ctx, task, "approved", 24*time.Hour)
		if err != nil {
			return err // if the signal has not arrived yet, returning this error suspends the task
		}
		fmt.Println(charge, "approved by", approver)
		return nil
	})

	receipt, err := fulfill.Enqueue(ctx, client, 42)
	if err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println("sending the signal")
	if _, err := client.Signal(ctx, pgqueue.Signal{TaskID: receipt.TaskID, Name: "approved", Value: "sales"}); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// charging order 42
	// sending the signal
	// ch_1 approved by sales
}

// The parent task does not count toward the worker's concurrency while it waits for its children, so a concurrency of 1 is enough.
func ExampleSpawnChildren() {
	ctx := context.Background()
	_, client := connect()
	album := pgqueue.Define("album", pgqueue.TaskOptions[[]string]{Queue: "albums"})
	thumbnail := pgqueue.Define("thumbnail", pgqueue.TaskOptions[string]{Queue: "albums"})

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 1})
	pgqueue.Handle(worker, thumbnail, func(_ context.Context, task *pgqueue.Task[string]) error {
		return task.SetResult("small-" + task.Args)
	})
	pgqueue.Handle(worker, album, func(ctx context.Context, task *pgqueue.Task[[]string]) error {
		children, err := pgqueue.SpawnChildren[string](ctx, task, "thumbnails", thumbnail.Requests(task.Args)...)
		if err != nil {
			return err
		}
		finished, err := children.AwaitAll(ctx, time.Hour)
		if err != nil {
			return err // if the children have not finished yet, returning this error suspends the task
		}
		for _, child := range finished {
			fmt.Println(child.Result)
		}
		return nil
	})

	if _, err := album.Enqueue(ctx, client, []string{"beach.jpg", "hills.jpg"}); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// small-beach.jpg
	// small-hills.jpg
}
