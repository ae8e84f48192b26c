package pgqueue_test

import (
	"context"
	"fmt"
	"log"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// Three tasks each count the sales of one month, in any order and on any workers. When all have succeeded, a fourth task receives their
// results.
func ExampleClient_EnqueueGroup() {
	ctx := context.Background()
	_, client := connect()
	count := pgqueue.Define("count_sales", pgqueue.TaskOptions[int]{Queue: "reports"})
	addUp := pgqueue.Define("add_up_sales", pgqueue.TaskOptions[string]{Queue: "reports"})

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, count, func(_ context.Context, t *pgqueue.Task[int]) error { return t.SetResult(100 * t.Args) })
	pgqueue.Handle(worker, addUp, func(ctx context.Context, t *pgqueue.Task[string]) error {
		months, err := pgqueue.GroupResults[int](ctx, client, t.ID)
		fmt.Println(t.Args, months)
		return err
	})

	months := count.Requests([]int{1, 2, 3})
	if _, err := client.EnqueueGroup(ctx, addUp.Request("first quarter"), months, pgqueue.GroupOptions{NeedsSuccess: true}); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: first quarter [100 200 300]
}
