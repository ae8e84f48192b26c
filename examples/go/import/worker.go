package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// Part is the payload of one import task: the order IDs from consecutive lines of the file.
type Part struct {
	OrderIDs []int64 `json:"order_ids"`
}

var (
	importPart = pgqueue.Define("import_part", pgqueue.TaskOptions[Part]{Queue: "import"})
	addUp      = pgqueue.Define("add_up_import", pgqueue.TaskOptions[string]{Queue: "import"})
)

// newWorker returns a worker with the handlers of both task types. Any number of processes can run such a worker.
func newWorker(client *pgqueue.Client, pool *pgxpool.Pool) *pgqueue.Worker {
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, importPart, func(ctx context.Context, task *pgqueue.Task[Part]) error {
		placed, err := pool.Exec(ctx, "insert into shop_order (id) select unnest($1::bigint[]) on conflict do nothing", task.Args.OrderIDs)
		if err != nil {
			return err
		}
		return task.SetResult(placed.RowsAffected())
	})
	pgqueue.Handle(worker, addUp, func(ctx context.Context, task *pgqueue.Task[string]) error {
		placed, err := pgqueue.GroupResults[int](ctx, client, task.ID)
		if err != nil {
			return err
		}
		total := 0
		for _, n := range placed {
			total += n
		}
		return task.SetResult(fmt.Sprintf("%s: %d new orders in %d parts", task.Args, total, len(placed)))
	})
	return worker
}
