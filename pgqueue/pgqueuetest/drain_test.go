package pgqueuetest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// delayedWorker enqueues a reminder task and an invoice task, both due in an hour. It returns a worker that handles only the reminder.
func delayedWorker(t *testing.T, pool *pgxpool.Pool, handler func(context.Context, *pgqueue.Task[order]) error) *pgqueue.Worker {
	t.Helper()
	client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{})
	if err != nil {
		t.Fatal(err)
	}
	for _, taskType := range []*pgqueue.TaskType[order]{reminder, invoice} {
		if _, err := taskType.Enqueue(t.Context(), client, order{1}, pgqueue.WithDelay(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(w, reminder, handler)
	return w
}

func TestDrainWithDelayedTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, inTransaction := range []bool{false, true} {
		pool, busy, runs := New(t), errors.New("busy"), 0
		w := delayedWorker(t, pool, func(ctx context.Context, task *pgqueue.Task[order]) error {
			switch runs++; runs {
			case 1:
				return pgqueue.Snooze(time.Hour)
			case 2:
				return pgqueue.RetryAfter(time.Minute, busy)
			case 3:
				panic("boom")
			}
			if err := task.SetResult("sent"); err != nil || !inTransaction {
				return err
			}
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return task.CompleteTx(ctx, tx) })
		})
		if got := DrainWith(t, w, DrainOptions{}); len(got) != 0 {
			t.Fatalf("ran before it was due: %+v", got)
		}
		due := RequireEnqueued(t, pool, invoice).RunAfter
		got := DrainWith(t, w, DrainOptions{Delayed: true, AllowPanics: true, MaxRounds: 4})
		if len(got) != 4 || got.Count(pgqueue.Ready) != 3 || got.Count(pgqueue.Successful) != 1 ||
			!got[0].Snoozed || got[0].Delay != time.Hour || !errors.Is(got[1].Err, busy) || got[1].Delay != time.Minute ||
			got[2].Stack == "" || got[3].Err != nil || string(got[3].Result) != `"sent"` {
			t.Errorf("outcomes: %+v", got)
		}
		if !RequireEnqueued(t, pool, invoice).RunAfter.Equal(due) {
			t.Error("a task of another worker was rescheduled")
		}
	}
}

func TestDrainWithFailsTheTest(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for want, handler := range map[string]func(context.Context, *pgqueue.Task[order]) error{
		"panic: boom":    func(context.Context, *pgqueue.Task[order]) error { panic("boom") },
		"after 2 rounds": func(context.Context, *pgqueue.Task[order]) error { return pgqueue.Snooze(time.Hour) },
	} {
		w := delayedWorker(t, New(t), handler)
		if got := failure(t, func(t testing.TB) { DrainWith(t, w, DrainOptions{Delayed: true, MaxRounds: 2}) }); !strings.Contains(got, want) {
			t.Errorf("failure %q, want %q", got, want)
		}
	}
}
