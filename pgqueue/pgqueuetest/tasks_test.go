package pgqueuetest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

type order struct {
	ID int `json:"id"`
}

var (
	invoice = pgqueue.Define("invoice", pgqueue.TaskOptions[order]{UniqueWhileActive: func(o order) string {
		if o.ID == 0 {
			return ""
		}
		return fmt.Sprint(o.ID)
	}})
	reminder = pgqueue.Define("reminder", pgqueue.TaskOptions[order]{})
)

func TestRun(t *testing.T) {
	t.Parallel()
	failed := errors.New("no")
	for name, c := range map[string]struct {
		err     error
		options []pgqueue.EnqueueOption
		want    pgqueue.TaskStatus
	}{
		"good":         {nil, nil, pgqueue.Successful},
		"bad":          {failed, nil, pgqueue.Ready},
		"last attempt": {failed, []pgqueue.EnqueueOption{pgqueue.WithMaxAttempts(1)}, pgqueue.Failed},
		"discard":      {fmt.Errorf("so: %w", pgqueue.Discard(failed)), nil, pgqueue.Discarded},
		"snooze":       {pgqueue.Snooze(time.Minute), []pgqueue.EnqueueOption{pgqueue.WithMaxAttempts(1)}, pgqueue.Ready},
		"retry after":  {pgqueue.RetryAfter(time.Minute, failed), nil, pgqueue.Ready},
	} {
		got := Run(t, invoice, func(ctx context.Context, task *pgqueue.Task[order]) error {
			return errors.Join(task.SetProgress(ctx, "half"), task.Guard(ctx, nil), task.SetResult(task.Args.ID), task.CompleteTx(ctx, nil), c.err)
		}, order{42}, c.options...)
		if got.Status != c.want || !errors.Is(got.Err, c.err) || string(got.Result) != "42" || string(got.Progress) != `"half"` {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// D20: a handler's test fails for a pool in place of a transaction, as the handler would in a worker.
func TestRunRejectsAPool(t *testing.T) {
	t.Parallel()
	var pool *pgxpool.Pool
	errs := map[string]error{}
	RunBatch(t, reminder, func(ctx context.Context, b *pgqueue.Batch[order]) error {
		errs["Batch.Guard"], errs["Batch.CompleteTx"] = b.Guard(ctx, pool), b.CompleteTx(ctx, pool)
		errs["Task.Guard"], errs["Task.CompleteTx"] = b.Tasks[0].Guard(ctx, pool), b.Tasks[0].CompleteTx(ctx, pool)
		return nil
	}, []order{{1}})
	for _, method := range []string{"Batch.Guard", "Batch.CompleteTx", "Task.Guard", "Task.CompleteTx"} {
		if !errors.Is(errs[method], pgqueue.ErrInvalidArgument) {
			t.Errorf("%s returns %v", method, errs[method])
		}
	}
}

// A task that a test constructs directly supports every call that a handler makes.
func TestTaskByHand(t *testing.T) {
	t.Parallel()
	task := &pgqueue.Task[order]{Args: order{1}}
	if err := errors.Join(task.SetResult(1), task.SetProgress(t.Context(), 2), task.Guard(t.Context(), nil), task.CompleteTx(t.Context(), nil)); err != nil {
		t.Error(err)
	}
	if string(task.Result()) != "1" || string(task.Progress()) != "2" {
		t.Errorf("result %s, progress %s", task.Result(), task.Progress())
	}
}

func TestEnqueuedAndDrained(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	pool := New(t)
	client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{})
	if err != nil {
		t.Fatal(err)
	}
	tx, err := pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := invoice.EnqueueTx(t.Context(), client, tx, order{1}, pgqueue.WithQueue("billing")); err != nil {
		t.Fatal(err)
	}
	if task := RequireEnqueued(t, tx, invoice, order{1}); task.Queue != "billing" {
		t.Errorf("the task is in queue %s", task.Queue)
	}
	RequireNotEnqueued(t, pool, invoice)
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	RequireEnqueued(t, pool, invoice)
	for want, require := range map[string]func(t testing.TB){
		`no task reminder is enqueued`: func(t testing.TB) { RequireEnqueued(t, pool, reminder) },
		`no task invoice with {"id":2} is enqueued, but 1 with other arguments, such as {"id": 1}`: func(t testing.TB) { RequireEnqueued(t, pool, invoice, order{2}) },
		`task invoice with {"id":1} is enqueued: `:                                                 func(t testing.TB) { RequireNotEnqueued(t, pool, invoice, order{1}) },
		`the active_key computed by task type invoice is empty`:                                    func(t testing.TB) { Run(t, invoice, nil, order{0}) },
	} {
		if got := failure(t, require); !strings.Contains(got, want) {
			t.Errorf("the test fails with %q, want %q", got, want)
		}
	}

	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"billing", "default"}})
	pgqueue.Handle(worker, invoice, func(ctx context.Context, task *pgqueue.Task[order]) error {
		_, err := reminder.Enqueue(ctx, client, task.Args)
		return err
	})
	pgqueue.Handle(worker, reminder, func(context.Context, *pgqueue.Task[order]) error { return nil })
	for id := 1; id < 3; id++ {
		if _, err := invoice.Enqueue(t.Context(), client, order{id}); err != nil {
			t.Fatal(err)
		}
		Drain(t, worker)
		if task := RequireEnqueued(t, pool, reminder, order{id}); task.Status != pgqueue.Successful {
			t.Errorf("the reminder is %s", task.Status)
		}
	}
}

func TestRequireChecksEveryArgument(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	pool, pay := New(t), pgqueue.Define("pay", pgqueue.TaskOptions[float64]{})
	if _, err := pool.Exec(t.Context(), "select pgqueue.enqueue('pay', n) from jsonb_array_elements('[1, 2, 1e-7, 9.90]') n"); err != nil {
		t.Fatal(err)
	}
	if task := RequireEnqueued(t, pool, pay, 1, 2); string(task.Payload) != "1" {
		t.Errorf("got the task with %s, want that of the first argument", task.Payload)
	}
	RequireNotEnqueued(t, pool, pay, 3, 4)
	for want, require := range map[string]func(t testing.TB){
		"no task pay with 3 is": func(t testing.TB) { RequireEnqueued(t, pool, pay, 1, 3) },
		"task pay with 2 is":    func(t testing.TB) { RequireNotEnqueued(t, pool, pay, 3, 2) },
		"task pay with 1e-7 is": func(t testing.TB) { RequireNotEnqueued(t, pool, pay, 1e-7) },
		"task pay with 9.9 is":  func(t testing.TB) { RequireNotEnqueued(t, pool, pay, 9.9) },
	} {
		if got := failure(t, require); !strings.Contains(got, want) {
			t.Errorf("the test fails with %q, want %q", got, want)
		}
	}
}

func TestRequireInNamespaces(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	pool := New(t)
	enqueue := func(namespace string, taskType *pgqueue.TaskType[order]) {
		client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{Namespace: namespace})
		if err == nil {
			_, err = taskType.Enqueue(t.Context(), client, order{1})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	enqueue("shop", invoice)
	RequireEnqueued(t, InNamespace(pool, "shop"), invoice, order{1})
	RequireNotEnqueued(t, InNamespace(pool, "default"), invoice)
	RequireNotEnqueued(t, pool, reminder)
	for want, db := range map[string]pgqueue.DB{`is enqueued in namespace "shop"`: pool, "is enqueued: ": InNamespace(pool, "shop")} {
		if got := failure(t, func(t testing.TB) { RequireNotEnqueued(t, db, invoice) }); !strings.Contains(got, want) {
			t.Errorf("the test fails with %q, want %q", got, want)
		}
	}
	enqueue("default", reminder)
	RequireNotEnqueued(t, pool, invoice)
}

type failing struct {
	testing.TB

	words string
}

func (f *failing) Fatalf(format string, args ...any) {
	f.words = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failure returns the message with which test fails.
func failure(t *testing.T, test func(t testing.TB)) string {
	t.Helper()
	f := &failing{TB: t}
	done := make(chan struct{})
	go func() { defer close(done); test(f) }()
	<-done
	return f.words
}
