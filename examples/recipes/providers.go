package main

import (
	"context"
	"fmt"
	"time"
)

// The providers stand in for external services that accept an idempotency key. They keep their state in tables, outside the handlers'
// transactions, so that it survives a killed worker.
var (
	payments  paymentProvider
	messenger messageProvider
)

type paymentProvider struct{}

// Charge does nothing if the key was charged or voided before.
func (paymentProvider) Charge(ctx context.Context, key string, order int) error {
	_, err := pool.Exec(ctx, "insert into provider_charges values ($1, $2, 'charged') on conflict do nothing", key, order)
	return err
}

// Void cancels the charge with the given key. If that charge has not arrived yet, a later Charge with the key does nothing.
func (paymentProvider) Void(ctx context.Context, key string) error {
	_, err := pool.Exec(ctx, "insert into provider_charges values ($1, null, 'voided') on conflict (key) do update set state = 'voided'", key)
	return err
}

// TooManyRequests is an HTTP 429 response with its Retry-After header.
type TooManyRequests struct{ RetryAfter time.Duration }

func (e TooManyRequests) Error() string {
	return fmt.Sprintf("too many requests: retry after %s", e.RetryAfter)
}

type messageProvider struct{}

// SendSMS does nothing if the key was used before.
func (messageProvider) SendSMS(ctx context.Context, key, phone, code string) error {
	_, err := pool.Exec(ctx, "insert into provider_sms values ($1, $2, $3) on conflict do nothing", key, phone, code)
	return err
}

// SendMail does nothing if the key was used before. It rejects the second request that it ever receives.
func (messageProvider) SendMail(ctx context.Context, key, to string) error {
	var request int
	if err := pool.QueryRow(ctx, "select nextval('provider_mail_requests')").Scan(&request); err != nil {
		return err
	}
	if request == 2 {
		return TooManyRequests{RetryAfter: time.Second}
	}
	_, err := pool.Exec(ctx, "insert into provider_mail values ($1, $2) on conflict do nothing", key, to)
	return err
}
