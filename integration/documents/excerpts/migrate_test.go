//go:build unix

package excerpts_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// The jobs that the guide moves from River are duplicates of what Go producers have enqueued, whether or not they register the type.
func TestMigrateFromRiver(t *testing.T) {
	var sendInvoice = pgqueue.Define("send_invoice", pgqueue.TaskOptions[SendInvoice]{
		UniqueWhileActive: func(a SendInvoice) string { return fmt.Sprintf("order:%d", a.OrderID) },
		ActiveKeyTemplate: "order:{$.order_id}",
	})
	page, err := os.ReadFile("../../../docs/guide/migrate.md")
	must(t, err)
	blocks := regexp.MustCompile("(?s)(?:```sql|<!-- beforehand)(.*?)(?:```|-->)").FindAllStringSubmatch(string(page), 3)
	declare, oldQueue, move := blocks[0][1], blocks[1][1], blocks[2][1]
	for _, registered := range [][]pgqueue.Definition{nil, {sendInvoice}} {
		inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
			_, err := pool.Exec(ctx, oldQueue+declare+`insert into river_job (kind, args) values ('send_invoice', '{"order_id": 2}')`)
			must(t, err)
			must(t, client.Register(ctx, registered...))
			_, err = sendInvoice.Enqueue(ctx, client, SendInvoice{OrderID: 1})
			must(t, err)
			_, err = pool.Exec(ctx, move)
			wantRows(t, pool, "select active_key from pgqueue.task_view", "(order:1) (order:2)")
			return err
		})
	}
}
