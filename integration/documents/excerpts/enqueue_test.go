//go:build unix

package excerpts_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func TestTaskOptions(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		type (
			Shop   struct{ ID int }
			Import struct{ Account int }
		)
		var syncShop = pgqueue.Define("sync", pgqueue.TaskOptions[Shop]{
			UniqueWhileActive: func(s Shop) string { return fmt.Sprintf("shop:%d", s.ID) },
			Latest:            true,
			Delay:             10 * time.Second,
			DelayAtMost:       time.Minute,
		})
		var importAccount = pgqueue.Define("import", pgqueue.TaskOptions[Import]{
			ResourceKeys: func(a Import) []string { return []string{fmt.Sprintf("account:%d", a.Account)} },
		})
		type Event struct{ CustomerID int }
		var applyEvent = pgqueue.Define("apply_event", pgqueue.TaskOptions[Event]{
			SequenceKey: func(e Event) string { return fmt.Sprintf("customer:%d", e.CustomerID) },
		})
		var sendInvoice = pgqueue.Define("send_invoice", pgqueue.TaskOptions[SendInvoice]{
			MaxAttempts: 5, Backoff: 30 * time.Second, MaxBackoff: 10 * time.Minute, Timeout: 2 * time.Minute,
		})
		var dispositions []any
		for _, request := range []pgqueue.Request{syncShop.Request(Shop{1}), syncShop.Request(Shop{1})} {
			receipt, err := client.Enqueue(ctx, request)
			must(t, err)
			dispositions = append(dispositions, receipt.Disposition)
		}
		want(t, "CREATED REPLACED", dispositions...)
		want(t, "[account:1] customer:3",
			importAccount.Request(Import{1}).ResourceKeys, applyEvent.Request(Event{3}).SequenceKey)
		_, err := sendInvoice.Enqueue(ctx, client, SendInvoice{})
		want(t, "5", pgqueuetest.RequireEnqueued(t, pool, sendInvoice).MaxAttempts)
		return err
	})
}

func TestDelay(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		receipt, err := sendReminder.Enqueue(ctx, client, Order{ID: 42}, pgqueue.WithQueue("mail"), pgqueue.WithDelay(24*time.Hour))
		must(t, err)
		task := pgqueuetest.RequireEnqueued(t, pool, sendReminder)
		want(t, "CREATED mail 24h0m0s", receipt.Disposition, task.Queue, task.RunAfter.Sub(task.CreatedAt).Round(time.Hour))

		_, err = sendReminder.Enqueue(ctx, client, Order{ID: 43})
		worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"mail", "default"}})
		pgqueue.Handle(worker, sendReminder, remind)
		outcomes := pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{Delayed: true})
		if outcomes.Count(pgqueue.Successful) != 2 || outcomes.Count(pgqueue.Failed) != 0 {
			t.Errorf("outcomes: %+v", outcomes)
		}
		return err
	})
}

func TestExpiry(t *testing.T) {
	inDatabase(t, func(ctx context.Context, _ *pgxpool.Pool, client *pgqueue.Client) error {
		type Code struct{ ValidUntil time.Time }
		code := Code{time.Now().AddDate(-1, 0, 0)}
		var sendCode = pgqueue.Define("send_code", pgqueue.TaskOptions[Code]{ExpiresAfter: 5 * time.Minute})

		receipt, err := sendCode.Enqueue(ctx, client, code, pgqueue.WithExpiresAt(code.ValidUntil)) // overrides the type
		must(t, err)
		expired, err := client.PastExpiry(ctx, []pgqueue.TaskID{receipt.TaskID})
		want(t, "1", len(expired))
		return err
	})
}

func TestTransactions(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "insert into orders values ($1, $2)", 44, 9.90); err != nil {
				return err
			}
			_, err := sendInvoice.EnqueueTx(ctx, client, tx, SendInvoice{OrderID: 44})
			return err
		})
		wantRows(t, pool, "select active_key from pgqueue.task_view", "(order:44)")
		return err
	})
}

func TestDeduplication(t *testing.T) {
	inDatabase(t, func(ctx context.Context, _ *pgxpool.Pool, client *pgqueue.Client) error {
		for _, want := range []pgqueue.Disposition{pgqueue.Created, pgqueue.Reused} {
			receipt, err := sendInvoice.Enqueue(ctx, client, SendInvoice{OrderID: 42})
			if err != nil || receipt.Disposition != want {
				t.Fatalf("got %s and the error %v, want %s", receipt.Disposition, err, want)
			}
		}
		return nil
	})
}

func TestRegister(t *testing.T) {
	inDatabase(t, func(ctx context.Context, _ *pgxpool.Pool, client *pgqueue.Client) error {
		err := client.Register(ctx, sendInvoice)
		_, keyless := client.Enqueue(ctx, plain[int]("send_invoice").Request(1))
		want(t, "true", strings.Contains(fmt.Sprint(keyless), "key"))
		return err
	})
}

func TestSchedules(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		type Report struct{ Kind string }
		report := plain[Report]("report")
		err := client.Schedules(ctx, "reports",
			report.Schedule(pgqueue.ScheduleOptions{Name: "sales", Cron: "0 9 * * mon-fri", Zone: "Europe/Berlin"}, Report{"sales"}),
			report.Schedule(pgqueue.ScheduleOptions{Name: "stock", Every: 4 * time.Hour}, Report{"stock"}),
		)
		wantRows(t, pool, "select name from pgqueue.list_schedules()", "(sales) (stock)")
		return err
	})
}
