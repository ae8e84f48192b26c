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

var storeReading = pgqueue.Define("store_reading", pgqueue.TaskOptions[Reading]{})

func storeReadings(ctx context.Context, batch *pgqueue.Batch[Reading]) error {
	var rows [][]any
	for _, reading := range batch.Args() {
		rows = append(rows, []any{reading.Sensor, reading.Value})
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.CopyFrom(ctx, pgx.Identifier{"readings"}, []string{"sensor", "value"}, pgx.CopyFromRows(rows)); err != nil {
			return err
		}
		return batch.CompleteTx(ctx, tx)
	})
}

func setUpReadings(_ context.Context, worker *pgqueue.Worker) error {
	pgqueue.HandleBatch(worker, storeReading, pgqueue.BatchConfig{Size: 100, Wait: time.Second}, storeReadings)
	return nil
}

func submitReadings(ctx context.Context) error {
	var readings []Reading
	for sensor := range 250 {
		readings = append(readings, Reading{sensor, 21.5})
	}
	_, err := storeReading.EnqueueMany(ctx, client, readings)
	return err
}
