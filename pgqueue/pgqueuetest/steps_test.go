package pgqueuetest_test

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

var approval = pgqueue.Define("approval", pgqueue.TaskOptions[int]{})

func approve(ctx context.Context, task *pgqueue.Task[int]) error {
	n, err := pgqueue.StepTx(ctx, task, "ask", func(ctx context.Context, tx pgx.Tx) (n int, err error) {
		err = tx.QueryRow(ctx, "select 1").Scan(&n)
		return n, err
	})
	if err != nil {
		return err
	}
	if err := pgqueue.Sleep(ctx, task, "pause", time.Minute); err != nil {
		return err
	}
	answer, err := pgqueue.AwaitSignal[int](ctx, task, "answer", time.Hour)
	if err != nil {
		return err
	}
	return task.SetResult(n + answer)
}

func TestTaskKeepsStepsAndSignals(t *testing.T) {
	task := pgqueuetest.NewTask(t, approval, approve, 0)
	if o := task.Run(); o.Err == nil || o.Snoozed {
		t.Fatalf("StepTx without a pool: %+v", o)
	}
	task.SaveStep("ask", 40)
	for _, left := range []time.Duration{time.Minute, time.Hour, 59 * time.Minute} {
		if o := task.Run(); !o.Snoozed || o.Delay != left {
			t.Fatalf("%+v, want a wait of %s", o, left)
		}
		task.Advance(time.Minute)
	}
	if first, second := task.Signal("answer", 2), task.Signal("answer", 3); first != pgqueue.SignalSent || second != pgqueue.SignalDuplicate {
		t.Errorf("signals: %s, %s", first, second)
	}
	if o := task.Run(); string(o.Result) != "42" || !slices.Equal(task.Steps(), []string{"ask", "pause", "answer"}) {
		t.Errorf("%+v, steps %q", o, task.Steps())
	}
}

func TestTaskTimesOut(t *testing.T) {
	task := pgqueuetest.NewTask(t, approval, approve, 0)
	task.UsePool(pgqueuetest.New(t))
	task.Advance(task.Run().Delay)
	task.Advance(task.Run().Delay)
	if late, o := task.Signal("answer", 2), task.Run(); late != pgqueue.SignalTooLate || !errors.Is(o.Err, pgqueue.ErrSignalTimeout) {
		t.Errorf("%s, %+v", late, o)
	}
}

func TestDroppedSuspensionStillSuspends(t *testing.T) {
	o := pgqueuetest.Run(t, approval, func(ctx context.Context, task *pgqueue.Task[int]) error {
		suspended := pgqueue.Sleep(ctx, task, "pause", time.Hour)
		if _, err := pgqueue.Step(ctx, task, "refund", func(context.Context, string) (int, error) { return 0, nil }); !errors.Is(err, suspended) {
			t.Errorf("a step after the suspension returned %v", err)
		}
		return nil
	}, 0)
	if !o.Snoozed {
		t.Errorf("%+v", o)
	}
}

func TestDrainEndsSleepsButKeepsWaits(t *testing.T) {
	slow.Test(t)
	client, err := pgqueue.NewClient(t.Context(), pgqueuetest.New(t), pgqueue.Config{})
	if err != nil {
		t.Fatal(err)
	}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, approval, approve)
	if _, err := approval.Enqueue(t.Context(), client, 0, pgqueue.WithMaxAttempts(1)); err != nil {
		t.Fatal(err)
	}
	if o := pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{Delayed: true}); len(o) != 2 || o[1].Delay != time.Hour {
		t.Fatalf("%+v", o)
	}
	o := pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{TimeOutSignals: true})
	if len(o) != 1 || !errors.Is(o[0].Err, pgqueue.ErrSignalTimeout) {
		t.Fatalf("%+v", o)
	}
}

func TestSavedStepSQLNeedsNoDatabase(t *testing.T) {
	task := pgqueuetest.NewTask(t, approval, func(ctx context.Context, task *pgqueue.Task[int]) error {
		n, err := pgqueue.StepSQL(ctx, task, nil, "count", func(context.Context, *sql.Tx) (int, error) { return 1, nil })
		if err != nil {
			return err
		}
		return task.SetResult(n)
	}, 0)
	if o := task.Run(); !errors.Is(o.Err, pgqueue.ErrInvalidArgument) || o.Status != pgqueue.Ready {
		t.Errorf("without a saved step: %+v", o)
	}
	task.SaveStep("count", 7)
	if o := task.Run(); o.Err != nil || string(o.Result) != "7" {
		t.Errorf("with a saved step: %+v", o)
	}
}
