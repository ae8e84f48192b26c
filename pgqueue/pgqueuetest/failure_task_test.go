package pgqueuetest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

var (
	refundOrder  = pgqueue.Define("refund", pgqueue.TaskOptions[int]{})
	fulfillOrder = pgqueue.Define("fulfill", pgqueue.TaskOptions[int]{MaxAttempts: 1, OnFailure: refundOrder})
)

func TestFailureTask(t *testing.T) {
	t.Parallel()
	type order = *pgqueuetest.Task[int]
	for want, c := range map[string]struct {
		shipping error
		end      func(order) pgqueuetest.Outcome
	}{
		`FAILED charge "ch_1" shipped false`:    {errors.New("out of stock"), order.Run},
		`DISCARDED charge "ch_1" shipped false`: {pgqueue.Discard(errors.New("out of stock")), order.Run},
		`LOST charge "" shipped false`:          {nil, func(o order) pgqueuetest.Outcome { return o.Crash("charge") }},
		`LOST charge "ch_1" shipped true`:       {nil, order.Lose},
	} {
		var key, got string
		task := pgqueuetest.NewTask(t, fulfillOrder, func(ctx context.Context, task *pgqueue.Task[int]) error {
			if _, err := pgqueue.Step(ctx, task, "charge", func(_ context.Context, k string) (string, error) {
				key = k
				return "ch_1", nil
			}); err != nil {
				return err
			}
			_, err := pgqueue.Step(ctx, task, "ship", func(context.Context, string) (bool, error) { return true, c.shipping })
			return err
		}, 42)
		ended := c.end(task)
		done := pgqueuetest.NewFailureTask(task, refundOrder, func(ctx context.Context, task *pgqueue.Task[int]) error {
			failure, err := task.Failure(ctx)
			if err != nil {
				return err
			}
			if task.Args != 42 || failure.TaskID != ended.TaskID || failure.Error != ended.Err.Error() || failure.IdempotencyKey("charge") != key {
				t.Errorf("task %d got %+v", task.Args, failure)
			}
			var charge string
			_, err = failure.Step("charge", &charge)
			got = fmt.Sprintf("%s charge %q shipped %t", failure.Status, charge, failure.Saved("ship"))
			return err
		}).Run()
		if done.Status != pgqueue.Successful || got != want {
			t.Errorf("got %s (%v), want %s", got, done.Err, want)
		}
	}
}

func TestOnFailureIsChecked(t *testing.T) {
	t.Parallel()
	limited := pgqueue.Define("limited", pgqueue.TaskOptions[int]{ResourceKeys: func(int) []string { return nil }})
	for want, options := range map[string]pgqueue.TaskOptions[int]{
		"the same ones":   {OnFailure: pgqueue.Define("text", pgqueue.TaskOptions[string]{})},
		"define that":     {OnFailure: (*pgqueue.TaskType[int])(nil)},
		"needs OnFailure": {OnFailureDiscarded: true},
		"resource_keys":   {OnFailure: limited},
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("Define panics with %q, want %q in it", got, want)
				}
			}()
			pgqueue.Define("order", options)
		}()
	}
}
