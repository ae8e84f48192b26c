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

// One transaction stores up to 500 readings and completes their tasks. An invalid reading is discarded without affecting the others.
func ExampleHandleBatch() {
	ctx := context.Background()
	pool, client := connect()
	if _, err := pool.Exec(ctx, "create table reading (kelvin int)"); err != nil {
		log.Fatal(err)
	}
	store := pgqueue.Define("store_reading", pgqueue.TaskOptions[int]{Queue: "readings"})

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.HandleBatch(worker, store, pgqueue.BatchConfig{Size: 500, Wait: time.Second}, func(ctx context.Context, batch *pgqueue.Batch[int]) error {
		var valid []int
		for _, task := range batch.Tasks {
			if task.Args < 0 {
				batch.Fail(task, pgqueue.Discard(errors.New("below absolute zero")))
			} else {
				valid = append(valid, task.Args)
			}
		}
		fmt.Println("storing", valid)
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "insert into reading select unnest($1::int[])", valid); err != nil {
				return err
			}
			return batch.CompleteTx(ctx, tx)
		})
	})

	if _, err := store.EnqueueMany(ctx, client, []int{290, -4, 293}); err != nil {
		log.Fatal(err)
	}
	if err := worker.RunUntilEmpty(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: storing [290 293]
}
