package pgqueue_test

import (
	"context"
	"log"
	"os"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func TestMain(m *testing.M) {
	os.Exit(pgqueuetest.Main(m, pgqueuetest.Options{URLEnv: "DATABASE_URL"}))
}

// connect does the same setup as the package example.
func connect() (*pgxpool.Pool, *pgqueue.Client) {
	connectOnce.Do(func() {
		ctx := context.Background()
		config, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
		if err != nil {
			log.Fatal(err)
		}
		config.MaxConns = 10 // one connection for each handler that a worker runs concurrently by default
		if pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
			log.Fatal(err)
		}
		if client, err = pgqueue.NewClient(ctx, pool, pgqueue.Config{}); err != nil {
			log.Fatal(err)
		}
	})
	return pool, client
}

var (
	connectOnce sync.Once
	pool        *pgxpool.Pool
	client      *pgqueue.Client
)
