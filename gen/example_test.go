package gen_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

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

// An order and its task commit together. The transaction is repeated after a race, whether a statement or the commit reports it.
func Example_transaction() {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close(ctx)
	if _, err := conn.Exec(ctx, "create temporary table orders (id bigint)"); err != nil {
		log.Fatal(err)
	}

	var receipt gen.Receipt
	for {
		err = pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.Serializable}, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "insert into orders values (8)"); err != nil {
				return err
			}
			receipt, err = gen.EnqueueUnique(ctx, tx, gen.EnqueueUniqueParams{TaskName: "send_invoice", ActiveKey: new("order:8")})
			return err
		})
		if server, ok := errors.AsType[*pgconn.PgError](err); !ok || server.Code != "40001" {
			break
		}
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(receipt.Disposition)
	// Output: CREATED
}

// Repeating a request with its window key returns the first task. A different request with that key is a conflict.
func Example_conflict() {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close(ctx)

	for _, amount := range []string{"100", "100", "250"} {
		receipt, err := gen.Enqueue(ctx, conn, gen.EnqueueParams{
			TaskName: "charge", Payload: json.RawMessage(amount), WindowKey: new("request:9"), WindowLength: new(time.Hour),
		})
		switch server, ok := errors.AsType[*pgconn.PgError](err); {
		case ok && server.Code == "40001":
			fmt.Println("race: try again")
		case ok && server.Code == "PQ001":
			fmt.Println("conflict: reject the request")
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println(receipt.Disposition)
		}
	}
	// Output:
	// CREATED
	// REUSED
	// conflict: reject the request
}
