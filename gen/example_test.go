package gen_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func TestMain(m *testing.M) {
	os.Exit(pgqueuetest.Main(m, pgqueuetest.Options{URLEnv: "DATABASE_URL"}))
}

// A complete program: it enqueues the same task twice, and then calls the two maintenance functions, which find nothing to do.
func Example() {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL")) // a pool or a transaction works too
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close(ctx)

	for range 2 {
		receipt, err := gen.EnqueueUnique(ctx, conn, gen.EnqueueUniqueParams{
			TaskName: "send_invoice", Payload: json.RawMessage(`{"order_id": 7}`), ActiveKey: new("order:7"),
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(receipt.Disposition)
	}

	reaped, err := gen.ReapLost(ctx, conn, gen.ReapLostParams{})
	if err != nil {
		log.Fatal(err)
	}
	released, err := gen.ReleaseStale(ctx, conn, gen.ReleaseStaleParams{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(reaped.Requeued, "requeued,", released, "released")
	// Output:
	// CREATED
	// REUSED
	// 0 requeued, 0 released
}
