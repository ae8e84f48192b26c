package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Event struct {
	Customer int    `json:"customer"`
	Kind     string `json:"kind"`
}

var applyEvent = pgqueue.Define("apply_event", pgqueue.TaskOptions[Event]{
	SequenceKey: func(e Event) string { return fmt.Sprintf("customer:%d", e.Customer) },
})

func setUpEvents(_ context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, applyEvent, func(ctx context.Context, task *pgqueue.Task[Event]) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, "insert into applied_events (customer, kind) values ($1, $2)", task.Args.Customer, task.Args.Kind)
			if err != nil {
				return err
			}
			return task.CompleteTx(ctx, tx)
		})
	})
	return nil
}

func publishEvents(ctx context.Context) error {
	for _, event := range []Event{{1, "opened"}, {2, "opened"}, {1, "upgraded"}, {2, "closed"}, {1, "closed"}} {
		if _, err := applyEvent.Enqueue(ctx, client, event); err != nil {
			return err
		}
	}
	return nil
}
