//go:build unix

// Package excerpts_test runs the Go fragments of the manual. TestEveryBlockIsRun, in the parent directory, checks that the pages show this
// code. The tests share the fake services and the default ServeMux, so they do not run in parallel.
package excerpts_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func TestMain(m *testing.M) { os.Exit(pgqueuetest.Main(m, pgqueuetest.Options{})) }

func TestPlaceOrder(t *testing.T) {
	pool := pgqueuetest.New(t)
	client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{})
	must(t, err)
	receipt, err := writeInvoice.Enqueue(t.Context(), client, Order{ID: 42})
	must(t, err)
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, writeInvoice, remind)
	defer func() {
		wantRows(t, pool, "select id, status from pgqueue.task_view", fmt.Sprintf("(%s,SUCCESSFUL)", receipt.TaskID))
	}()
	pgqueuetest.RequireEnqueued(t, pool, writeInvoice, Order{ID: 42})
	pgqueuetest.RequireNotEnqueued(t, pool, sendReminder)
	outcomes := pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{}) // runs due tasks, including those they enqueue
	if outcomes.Count(pgqueue.Successful) != 1 {
		t.Errorf("outcomes: %+v", outcomes)
	}
}

// inDatabase calls example with a new database, and fails the test if it returns an error.
func inDatabase(t *testing.T, example func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error) {
	t.Helper()
	slow.Long(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pool := pgqueuetest.New(t)
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	must(t, err)
	_, err = pool.Exec(ctx, "create table orders (id bigint, amount numeric)")
	must(t, err)
	must(t, example(ctx, pool, client))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// want compares values with their expected text, in which spaces separate them.
func want(t *testing.T, text string, values ...any) {
	t.Helper()
	if got := strings.TrimSpace(fmt.Sprintln(values...)); got != text {
		t.Errorf("got %s, want %s", got, text)
	}
}

// wantRows compares a query's sorted rows with their expected text.
func wantRows(t *testing.T, pool *pgxpool.Pool, query, text string) {
	t.Helper()
	var got string
	must(t, pool.QueryRow(t.Context(), `select string_agg(r::text, ' ' order by r::text collate "C") from (`+query+") r").Scan(&got))
	want(t, text, got)
}

func wantPage(t *testing.T, handler http.Handler, path, text string) {
	t.Helper()
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	if !strings.Contains(response.Body.String(), text) {
		t.Errorf("%s lacks %q:\n%s", path, text, response.Body)
	}
}
