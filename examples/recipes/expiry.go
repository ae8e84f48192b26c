package main

import (
	"context"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type LoginCode struct {
	Phone string `json:"phone"`
	Code  string `json:"code"`
}

var sendCode = pgqueue.Define("send_code", pgqueue.TaskOptions[LoginCode]{
	ExpiresAfter: 5 * time.Minute,  // no attempt starts later
	Timeout:      10 * time.Second, // limits an attempt that starts just in time
})

func setUpCodes(_ context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, sendCode, func(ctx context.Context, task *pgqueue.Task[LoginCode]) error {
		return messenger.SendSMS(ctx, task.ID.String(), task.Args.Phone, task.Args.Code) // the ID is the idempotency key
	})
	return nil
}

func requestCodes(ctx context.Context) error {
	if _, err := sendCode.Enqueue(ctx, client, LoginCode{"555-0101", "1111"}); err != nil {
		return err
	}
	// This code is already out of date, as if the workers had been down.
	_, err := sendCode.Enqueue(ctx, client, LoginCode{"555-0102", "2222"}, pgqueue.WithExpiresAt(time.Now().Add(-time.Minute)))
	return err
}
