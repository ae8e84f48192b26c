//go:build unix

package excerpts_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func TestRemind(t *testing.T) {
	done := pgqueuetest.Run(t, sendReminder, remind, Order{ID: 42})
	if done.Status != pgqueue.Successful || string(done.Result) != `"reminded"` {
		t.Errorf("%s: %v", done.Status, done.Err)
	}
}

func exportPages(ctx context.Context, task *pgqueue.Task[[]string]) error {
	for i, page := range task.Args {
		render(page)
		if err := task.SetProgress(ctx, map[string]int{"done": i + 1, "of": len(task.Args)}); err != nil {
			return err
		}
	}
	return task.SetResult("export.pdf")
}

func TestProgress(t *testing.T) {
	done := pgqueuetest.Run(t, plain[[]string]("export"), exportPages, []string{"a", "b"})
	want(t, `{"done":2,"of":2} "export.pdf"`, strings.ReplaceAll(string(done.Progress), " ", ""), string(done.Result))
}

// untilSent returns a function that expects order 42, and a context that ends when it is called.
func untilSent(ctx context.Context, t *testing.T) (context.Context, func(context.Context, int64) error) {
	ctx, stop := context.WithCancelCause(ctx)
	t.Cleanup(func() { want(t, "sent 42", context.Cause(ctx)) })
	return ctx, func(_ context.Context, order int64) error {
		stop(fmt.Errorf("sent %d", order))
		return nil
	}
}

func TestFirstWorker(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, _ *pgqueue.Client) error {
		ctx, send := untilSent(ctx, t)
		client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
		if err != nil {
			return err
		}
		receipt, err := sendInvoice.Enqueue(ctx, client, SendInvoice{OrderID: 42})
		want(t, "CREATED <nil>", receipt.Disposition, err)
		worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 10})
		pgqueue.Handle(worker, sendInvoice, func(ctx context.Context, task *pgqueue.Task[SendInvoice]) error {
			return send(ctx, task.Args.OrderID)
		})
		return worker.Run(ctx) // until ctx is cancelled, then shuts down gracefully
	})
}

func TestStartAndShutDown(t *testing.T) {
	inDatabase(t, func(_ context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		var stop context.CancelFunc // a real signal would also stop the test server
		http.DefaultServeMux = http.NewServeMux()
		handleInvoice := func(context.Context, *pgqueue.Task[SendInvoice]) error {
			wantPage(t, http.DefaultServeMux, "/healthz", `"running":true`)
			stop()
			return nil
		}
		if _, err := sendInvoice.Enqueue(t.Context(), client, SendInvoice{}); err != nil {
			return err
		}
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 20})
		pgqueue.Handle(worker, sendInvoice, handleInvoice)
		http.Handle("GET /healthz", worker.HealthHandler())
		err := worker.Run(ctx)
		wantRows(t, pool, "select status from pgqueue.task_view", "(SUCCESSFUL)")
		return err
	})
}

func reported(next pgqueue.HandlerFunc) pgqueue.HandlerFunc {
	return func(ctx context.Context, task *pgqueue.Task[json.RawMessage]) error {
		err := next(ctx, task)
		if task.StatusAfter(err) == pgqueue.Failed {
			tracker.Report(err)
		}
		return err
	}
}

func TestMiddleware(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, _ *pgqueue.Client) error {
		client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Middleware: []pgqueue.Middleware{{Handle: reported}}})
		must(t, err)
		_, err = resize.Enqueue(ctx, client, "a", pgqueue.WithMaxAttempts(1))
		worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
		pgqueue.Handle(worker, resize, func(context.Context, *pgqueue.Task[string]) error { return ErrDeclined })
		pgqueuetest.Drain(t, worker)
		want(t, "declined", tracker.reported)
		return err
	})
}

func sendAll(ctx context.Context, batch *pgqueue.Batch[Mail]) error {
	errs, err := provider.SendMany(ctx, batch.Args())
	if err != nil {
		return err // the request failed, so all are retried
	}
	for i, task := range batch.Tasks {
		batch.Fail(task, errs[i])
	}
	return nil
}

func TestBatchOutcomes(t *testing.T) {
	done := pgqueuetest.RunBatch(t, plain[Mail]("mail"), sendAll, []Mail{"a", "b"})
	want(t, "READY SUCCESSFUL", done[0].Status, done[1].Status)
}

func TestBatchHandlers(t *testing.T) {
	inDatabase(t, func(ctx context.Context, _ *pgxpool.Pool, client *pgqueue.Client) error {
		type Document = int
		indexDocument := plain[Document]("index")
		var search struct {
			Index func(context.Context, []Document) error
		}
		indexed := 0
		search.Index = func(_ context.Context, documents []Document) error {
			indexed = len(documents)
			return nil
		}
		worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
		pgqueue.HandleBatch(worker, indexDocument, pgqueue.BatchConfig{Size: 500, Wait: time.Second},
			func(ctx context.Context, batch *pgqueue.Batch[Document]) error {
				return search.Index(ctx, batch.Args())
			})
		_, err := indexDocument.EnqueueMany(ctx, client, []Document{1, 2})
		pgqueuetest.Drain(t, worker)
		want(t, "2", indexed)
		return err
	})
}
