//go:build unix

package excerpts_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

var sqlOrGoBlock = regexp.MustCompile("(?ms)^```(sql|go)\n(.*?)^```$")

// TestReadme runs the SQL and Go of README.md from top to bottom, on one database.
func TestReadme(t *testing.T) {
	slow.Test(t)
	page, err := os.ReadFile("../../../README.md")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pool := pgqueuetest.New(t)
	fragments := []func(context.Context, *testing.T, *pgxpool.Pool){readmeWorker, readmeGeneratedClient}
	for _, block := range sqlOrGoBlock.FindAllStringSubmatch(string(page), -1) {
		if block[1] == "sql" {
			readmeSQL(ctx, t, pool, block[2])
			continue
		}
		if len(fragments) == 0 {
			t.Fatalf("no function runs this block:\n%s", block[2])
		}
		fragments[0](ctx, t, pool)
		fragments = fragments[1:]
	}
	wantRows(t, pool, "select active_key, status from pgqueue.task_view", "(order:42,SUCCESSFUL) (order:43,READY)")
}

// readmeSQL runs a statement per line, and checks the dispositions that the comments promise.
func readmeSQL(ctx context.Context, t *testing.T, pool *pgxpool.Pool, block string) {
	for line := range strings.Lines(block) {
		statement, comment, _ := strings.Cut(line, ";")
		if strings.HasPrefix(statement, "select disposition ") {
			var disposition string
			must(t, pool.QueryRow(ctx, statement).Scan(&disposition))
			want(t, strings.Trim(comment, "- \n"), disposition)
			continue
		}
		_, err := pool.Exec(ctx, statement, pgx.QueryExecModeSimpleProtocol)
		must(t, err)
	}
}

func readmeWorker(ctx context.Context, t *testing.T, pool *pgxpool.Pool) {
	ctx, send := untilSent(ctx, t)
	type SendInvoice struct {
		OrderID int64 `json:"order_id"`
	}

	var sendInvoice = pgqueue.Define("send_invoice", pgqueue.TaskOptions[SendInvoice]{
		UniqueWhileActive: func(a SendInvoice) string { return fmt.Sprintf("order:%d", a.OrderID) },
	})

	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{}) // pool is a *pgxpool.Pool
	must(t, err)
	receipt, err := sendInvoice.Enqueue(ctx, client, SendInvoice{OrderID: 42}) // or EnqueueTx, in your transaction
	must(t, err)
	want(t, "REUSED", receipt.Disposition)
	fmt.Println(receipt.TaskID, receipt.Disposition)

	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 50})
	pgqueue.Handle(w, sendInvoice, func(ctx context.Context, t *pgqueue.Task[SendInvoice]) error {
		return send(ctx, t.Args.OrderID)
	})
	err = w.Run(ctx) // shuts down gracefully when ctx ends
	must(t, err)
}

func readmeGeneratedClient(ctx context.Context, t *testing.T, pool *pgxpool.Pool) {
	receipt, err := gen.EnqueueUnique(ctx, pool, gen.EnqueueUniqueParams{
		TaskName: "send_invoice", Payload: json.RawMessage(`{"order_id": 43}`), ActiveKey: new("order:43"),
	})
	want(t, "CREATED <nil>", receipt.Disposition, err)
}
