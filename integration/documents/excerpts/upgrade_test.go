//go:build unix

package excerpts_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueotel"
	"github.com/pgqueue/pgqueue/sql"
)

// The new sides of the edits in docs/operate/upgrade-notes.md.
func TestEditsForEarlySchemas(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, _ *pgqueue.Client) error {
		telemetry, err := pgqueueotel.New(pgqueueotel.Config{})
		config := pgqueue.Config{Middleware: []pgqueue.Middleware{telemetry}}
		must(t, err)
		client, err := pgqueue.NewClient(ctx, pool, config)
		must(t, err)
		args := SendInvoice{OrderID: 42}
		request := sendInvoice.Request(args)
		receipt, err := client.Enqueue(ctx, request)
		must(t, err)

		var number int
		must(t, pool.QueryRow(ctx, "select lease_number from pgqueue.claim(pgqueue.open_lease('w'), '{billing}')").Scan(&number))
		_, err = pool.Exec(ctx, "select pgqueue.fail($1, $2, 'timeout', error_trace => $3);", receipt.TaskID, number, "trace")
		must(t, err)
		wantRows(t, pool, "select g.last_error_trace from pgqueue.task_view t, pgqueue.get_result(t.id) g", "(trace)")
		_, err = pool.Exec(ctx, "select pgqueue.prune('7 days', discarded_retention => '1 day');")
		must(t, err)

		since, step := time.Now().Add(-time.Hour), time.Hour
		rows, err := client.Activity(ctx, pgqueue.ActivityOptions{Since: &since, Step: &step})
		for _, row := range rows {
			if row.Queue != nil && row.At != nil {
				fmt.Println(*row.Queue, *row.At, row.WaitedP50, row.RanP50)
			}
		}
		must(t, err)

		type enqueuer interface {
			EnqueueTx(context.Context, pgqueue.DB, pgqueue.Request) (pgqueue.Receipt, error)
		}
		var snooze func(time.Duration, ...string) error = pgqueue.Snooze //nolint:staticcheck // the declared type is the example
		var _ enqueuer = client
		want(t, "true", pgqueue.IsSnooze(snooze(time.Second)))

		workers, err := client.Workers(ctx)
		must(t, err)
		a, b := workers[0], pgqueue.WorkerSession{}
		same := a.LeaseID == b.LeaseID
		want(t, "false", same)

		return pool.AcquireFunc(ctx, func(pooled *pgxpool.Conn) error {
			conn := pooled.Conn()
			left, err := sql.Uninstall(ctx, conn, nil)
			want(t, "[]", left)
			return err
		})
	})
}
