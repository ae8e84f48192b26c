package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Signup struct {
	EventID string `json:"event_id"` // the same each time the event is sent
	User    int    `json:"user"`
}

func subscriber(name string) *pgqueue.TaskType[Signup] {
	return pgqueue.Define(name, pgqueue.TaskOptions[Signup]{
		UniqueRequest: func(s Signup) string { return s.EventID },
		Window:        72 * time.Hour, // at least as long as the event can be sent again
		WindowKeyOnly: true,           // otherwise a repeat that differs would abort the caller's transaction
	})
}

var (
	openAccount = subscriber("open_account")
	grantCredit = subscriber("grant_credit")
	subscribers = []*pgqueue.TaskType[Signup]{openAccount, grantCredit}
)

// publishSignup enqueues one task for each subscriber, in the transaction that causes the event.
func publishSignup(ctx context.Context, tx pgx.Tx, event Signup) error {
	var requests []pgqueue.Request
	for _, s := range subscribers {
		requests = append(requests, s.Request(event))
	}
	_, err := client.EnqueueManyTx(ctx, tx, requests, pgqueue.BatchOptions{})
	return err
}

func setUpSubscribers(_ context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, openAccount, writeForUser("insert into accounts values ($1)"))
	pgqueue.Handle(worker, grantCredit, writeForUser("insert into credits values ($1, 10)"))
	return nil
}

// writeForUser returns a handler that runs statement for the event's user, and commits it together with the task.
func writeForUser(statement string) func(context.Context, *pgqueue.Task[Signup]) error {
	return func(ctx context.Context, task *pgqueue.Task[Signup]) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, statement, task.Args.User); err != nil {
				return err
			}
			return task.CompleteTx(ctx, tx)
		})
	}
}

// signUp stores a user and publishes the event. Both can be repeated.
func signUp(ctx context.Context, tx pgx.Tx, event Signup) error {
	if _, err := tx.Exec(ctx, "insert into users values ($1) on conflict do nothing", event.User); err != nil {
		return err
	}
	return publishSignup(ctx, tx, event)
}

// sendSignups sends one event twice.
func sendSignups(ctx context.Context) error {
	for range 2 {
		if err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return signUp(ctx, tx, Signup{"signup_1", 7}) }); err != nil {
			return err
		}
	}
	return nil
}
