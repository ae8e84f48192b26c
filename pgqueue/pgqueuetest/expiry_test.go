package pgqueuetest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var code = pgqueue.Define("code", pgqueue.TaskOptions[order]{ExpiresAfter: time.Hour, UniquePayload: true})

func TestExpiryWithoutADatabase(t *testing.T) {
	t.Parallel()
	busy := errors.New("busy")
	for name, c := range map[string]struct {
		returns error
		want    pgqueue.TaskStatus
	}{
		"a retry in time":   {pgqueue.RetryAfter(time.Minute-1, busy), pgqueue.Ready},
		"a retry too late":  {pgqueue.RetryAfter(time.Minute, busy), pgqueue.Discarded},
		"a snooze too late": {pgqueue.Snooze(time.Minute), pgqueue.Discarded},
	} {
		task := NewTask(t, code, func(context.Context, *pgqueue.Task[order]) error { return c.returns }, order{1})
		task.Advance(59 * time.Minute)
		if got := task.Run(); got.Status != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}

	runs := 0
	task := NewTask(t, code, func(ctx context.Context, task *pgqueue.Task[order]) error {
		runs++
		return pgqueue.Sleep(ctx, task, "nap", 2*time.Hour)
	}, order{1})
	if got := task.Run(); got.Status != pgqueue.Ready {
		t.Errorf("a sleep, which may be ended early: %+v", got)
	}
	task.Advance(time.Hour)
	if got := task.Run(); got.Status != pgqueue.Discarded || runs != 1 {
		t.Errorf("after the expiry: %+v, %d runs", got, runs)
	}
}

func TestExpire(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	pool := New(t)
	client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := code.Enqueue(t.Context(), client, order{1}); err != nil {
		t.Fatal(err)
	}
	Expire(t, pool, RequireEnqueued(t, pool, code))
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(w, code, func(context.Context, *pgqueue.Task[order]) error { return nil })
	if ran, task := DrainWith(t, w, DrainOptions{Delayed: true}), RequireEnqueued(t, pool, code); len(ran) > 0 || task.Status != pgqueue.Discarded {
		t.Errorf("the task is %s after the attempts %+v", task.Status, ran)
	}
}
