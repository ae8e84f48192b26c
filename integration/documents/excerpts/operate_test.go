//go:build unix

package excerpts_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueotel"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueprom"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestAudit(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		ctx = pgqueue.WithAudit(ctx, pgqueue.Audit{Actor: "ada", Reason: "the provider is down"})
		err := client.PauseQueue(ctx, "mail")
		wantRows(t, pool, "select actor, action from pgqueue.list_audit()", "(ada,pause_queue)")
		return err
	})
}

func TestRepairs(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		_, err := writeInvoice.Enqueue(ctx, client, Order{}, pgqueue.WithQueue("mails"))
		must(t, err)
		ctx = pgqueue.WithBulkAction(ctx, "queue mails") // one audit entry
		filter := pgqueue.TaskFilter{Queue: "mails", Statuses: []pgqueue.TaskStatus{pgqueue.Ready}}
		var page pgqueue.TaskPage
		for more := true; more; more = page.NextID != nil {
			if page, err = client.FindTasks(ctx, filter, 2000, page.NextID); err != nil {
				return err
			}
			if _, err = client.ChangeTasks(ctx, page.TaskIDs, pgqueue.TaskChange{Queue: "mail"}); err != nil {
				return err
			}
		}
		wantRows(t, pool, "select queue from pgqueue.task_view", "(mail)")
		return err
	})
}

func TestCancelByKey(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		const send = "select pgqueue.enqueue('send_reminder', active_key => 'order:43', on_duplicate => 'LATEST');"
		_, err := pool.Exec(ctx, send+"select pgqueue.claim(pgqueue.open_lease('w'));"+send)
		must(t, err)
		filter := pgqueue.TaskFilter{TaskName: "send_reminder", ActiveKey: "order:43"}
		filter.Statuses = []pgqueue.TaskStatus{pgqueue.Ready, pgqueue.Running}
		var page pgqueue.TaskPage
		for more := true; more; more = page.NextID != nil {
			if page, err = client.FindTasks(ctx, filter, 100, page.NextID); err != nil {
				return err
			}
			for _, id := range page.TaskIDs {
				if _, err := client.Cancel(ctx, id); err != nil && !errors.Is(err, pgqueue.ErrInvalidState) {
					return err
				}
			}
		}
		wantRows(t, pool, "select count(*) from pgqueue.task_view where cancel_requested_at is not null", "(2)")
		return nil
	})
}

func TestHTTPHandlers(t *testing.T) {
	inDatabase(t, func(_ context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		http.DefaultServeMux = http.NewServeMux()
		mux, signedIn := http.DefaultServeMux, func(next http.Handler) http.Handler { return next }
		http.Handle("GET /metrics", pgqueueprom.Handler(pool, pgqueueprom.Config{}))
		wantPage(t, mux, "/metrics", "pgqueue_up 1")
		ui := pgqueueui.New(client, pgqueueui.Options{AllowWrite: true})
		mux.Handle("/queue/", signedIn(http.StripPrefix("/queue", ui)))
		wantPage(t, mux, "/queue/", "Queues")

		type account struct {
			Email  string
			OnCall bool
		}
		currentAccount := func(*http.Request) (account, error) { return account{}, ErrDeclined }
		page := pgqueueui.New(client, pgqueueui.Options{
			Identify: func(r *http.Request) (pgqueueui.User, error) {
				account, err := currentAccount(r) // an error denies the request, and its message is shown
				return pgqueueui.User{Name: account.Email, AllowWrite: account.OnCall}, err
			},
		})
		wantPage(t, page, "/", "declined")
		return nil
	})
}

// wantWorking checks that a task of the client succeeds on the worker.
func wantWorking(t *testing.T, client *pgqueue.Client, worker *pgqueue.Worker) {
	t.Helper()
	_, err := sendReminder.Enqueue(t.Context(), client, Order{})
	must(t, err)
	pgqueue.Handle(worker, sendReminder, remind)
	want(t, "1", pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{}).Count(pgqueue.Successful))
}

func TestTelemetry(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, _ *pgqueue.Client) error {
		telemetry, err := pgqueueotel.New(pgqueueotel.Config{})
		must(t, err)
		client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Middleware: []pgqueue.Middleware{telemetry}})
		must(t, err)
		wantWorking(t, client, echoWorker(client))
		return nil
	})
}

// The tests of failovers, Citus and poolers have such servers. Here the same settings must work on an ordinary one.
func TestFailoverAndRouter(t *testing.T) {
	inDatabase(t, func(ctx context.Context, other *pgxpool.Pool, _ *pgqueue.Client) error {
		url := other.Config().ConnString()
		config, err := pgxpool.ParseConfig(url)
		if err != nil {
			return err
		}
		config.BeforeConnect = pgqueue.ReloadCredentials
		pgqueue.ConfigureFailover(config)
		pool, err := pgxpool.NewWithConfig(ctx, config)
		must(t, err)
		defer pool.Close()
		router, err := pgqueue.NewRouter(pool, pgqueue.RouterConfig{})
		if err != nil {
			return err
		}
		defer router.Close()
		client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Namespace: "shop", Router: router})
		must(t, err)
		wantWorking(t, client, echoWorker(client))
		return nil
	})
}

func TestSeparateListener(t *testing.T) {
	inDatabase(t, func(ctx context.Context, other *pgxpool.Pool, _ *pgqueue.Client) error {
		poolerURL, directURL := other.Config().ConnString(), other.Config().ConnString()
		pool, err := pgxpool.New(ctx, poolerURL) // postgres://app@pgbouncer:6432/app
		must(t, err)
		defer pool.Close()
		direct, err := pgx.ParseConfig(directURL) // postgres://app@db:5432/app
		must(t, err)
		client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
		must(t, err)
		worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{ListenConfig: direct})
		wantWorking(t, client, worker)
		return nil
	})
}
