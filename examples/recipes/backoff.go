package main

import (
	"context"
	"errors"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const mailAPI = "api:mail"

var sendMail = pgqueue.Define("send_mail", pgqueue.TaskOptions[string]{
	ResourceKeys: func(string) []string { return []string{mailAPI} },
})

func setUpMail(ctx context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, sendMail, func(ctx context.Context, task *pgqueue.Task[string]) error {
		err := messenger.SendMail(ctx, task.ID.String(), task.Args) // the ID is the idempotency key
		if limited, ok := errors.AsType[TooManyRequests](err); ok {
			return pgqueue.Snooze(limited.RetryAfter, mailAPI) // also delays all other tasks with this resource key
		}
		return err
	})
	// Declare the limits of the resource key. An undeclared key allows only one running task at a time.
	return client.DeclareScope(ctx, pgqueue.ScopeOptions{Key: mailAPI, Capacity: new(2), Rate: new(100), Per: new(time.Minute)})
}

func queueMail(ctx context.Context) error {
	_, err := sendMail.EnqueueMany(ctx, client, []string{"a@example.com", "b@example.com", "c@example.com", "d@example.com"})
	return err
}
