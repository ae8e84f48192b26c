package pgqueue_test

import (
	"context"
	"fmt"
	"log"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// Each task in the chain starts after the previous one has succeeded.
func ExampleChain() {
	ctx := context.Background()
	_, client := connect()
	step := pgqueue.Define("order_step", pgqueue.TaskOptions[string]{Queue: "checkout"})

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, step, func(_ context.Context, t *pgqueue.Task[string]) error {
		fmt.Println(t.Args)
		return nil
	})

	chain := pgqueue.Chain(step.Request("reserve"), step.Request("pay"), step.Request("ship"))
	if _, err := client.EnqueueGraph(ctx, chain, pgqueue.GraphOptions{}); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// reserve
	// pay
	// ship
}

// Two encoding tasks run concurrently. The publishing task runs only if both succeed. The cleanup task runs even if the publishing task
// does not.
func ExampleGraph() {
	ctx := context.Background()
	_, client := connect()
	encode := pgqueue.Define("encode_video", pgqueue.TaskOptions[int]{Queue: "video"})
	publish := pgqueue.Define("publish_video", pgqueue.TaskOptions[string]{Queue: "video"})
	cleanUp := pgqueue.Define("delete_upload", pgqueue.TaskOptions[string]{Queue: "video"})

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, encode, func(_ context.Context, t *pgqueue.Task[int]) error {
		return t.SetResult(fmt.Sprintf("%dp.mp4", t.Args))
	})
	pgqueue.Handle(worker, publish, func(ctx context.Context, t *pgqueue.Task[string]) error {
		files, err := pgqueue.GroupResults[string](ctx, client, t.ID)
		fmt.Println("publish", t.Args, files)
		return err
	})
	pgqueue.Handle(worker, cleanUp, func(_ context.Context, t *pgqueue.Task[string]) error {
		fmt.Println("delete", t.Args)
		return nil
	})

	var graph pgqueue.Graph
	small := graph.Add(encode.Request(480))
	large := graph.Add(encode.Request(1080))
	published := graph.Add(publish.Request("intro"), small, large)
	graph.Finally(cleanUp.Request("intro.mov"), published)
	if _, err := client.EnqueueGraph(ctx, &graph, pgqueue.GraphOptions{}); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// publish intro [480p.mp4 1080p.mp4]
	// delete intro.mov
}
