package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Reading struct {
	Sensor int     `json:"sensor"`
	Value  float64 `json:"value"`
}

var storeReading = pgqueue.Define("store_reading", pgqueue.TaskOptions[Reading]{MaxAttempts: 3})

func storeReadings(ctx context.Context, batch *pgqueue.Batch[Reading]) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if copyReadings(ctx, tx, batch.Args()...) != nil {
			// Returning the error would fail every task. Store the readings one by one, so that only the bad ones fail.
			for _, task := range batch.Tasks {
				batch.Fail(task, copyReadings(ctx, tx, task.Args))
			}
		}
		return batch.CompleteTx(ctx, tx)
	})
}

// copyReadings uses a savepoint, so tx can continue after an error.
func copyReadings(ctx context.Context, tx pgx.Tx, readings ...Reading) error {
	var rows [][]any
	for _, reading := range readings {
		rows = append(rows, []any{reading.Sensor, reading.Value})
	}
	return pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error {
		_, err := tx.CopyFrom(ctx, pgx.Identifier{"readings"}, []string{"sensor", "value"}, pgx.CopyFromRows(rows))
		return err
	})
}

func setUpReadings(_ context.Context, worker *pgqueue.Worker) error {
	pgqueue.HandleBatch(worker, storeReading, pgqueue.BatchConfig{Size: 100, Wait: time.Second}, storeReadings)
	return nil
}

func submitReadings(ctx context.Context) error {
	readings := []Reading{{-1, 21.5}} // the table rejects this one
	for sensor := range 250 {
		readings = append(readings, Reading{sensor, 21.5})
	}
	_, err := storeReading.EnqueueMany(ctx, client, readings)
	return err
}
