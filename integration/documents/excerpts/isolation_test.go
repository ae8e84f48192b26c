//go:build unix

package excerpts_test

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// request stands for both the pool and the task type in the manual's retry loop, so that the loop runs with any level and order.
type request struct {
	pool     *pgxpool.Pool
	level    pgx.TxIsoLevel
	order    int64
	enqueued func()
}

func (r request) BeginTx(ctx context.Context, _ pgx.TxOptions) (pgx.Tx, error) {
	return r.pool.BeginTx(ctx, pgx.TxOptions{IsoLevel: r.level})
}

func (r request) EnqueueTx(ctx context.Context, client *pgqueue.Client, tx pgx.Tx, _ SendInvoice) (pgqueue.Receipt, error) {
	defer r.enqueued()
	if _, err := tx.Exec(ctx, "insert into orders values ($1)", r.order); err != nil {
		return pgqueue.Receipt{}, err
	}
	return sendInvoice.EnqueueTx(ctx, client, tx, SendInvoice{OrderID: r.order})
}

func (r request) commit(ctx context.Context, client *pgqueue.Client) (err error) {
	pool, sendInvoice := r, r
	for {
		err = pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
			_, err := sendInvoice.EnqueueTx(ctx, client, tx, SendInvoice{OrderID: 42})
			return err
		})
		server, ok := errors.AsType[*pgconn.PgError](err)
		if retry := errors.Is(err, pgqueue.ErrRace) || ok && server.Code == "40001"; !retry {
			break
		}
	}
	return err
}

// I6: the loop commits each request of concurrent producers once. All first attempts of a round enqueue before any of them commits.
func TestI6_RetryLoopWithDistinctKeys(t *testing.T) {
	slow.Test(t)
	const producers, rounds = 4, 25
	for _, level := range []pgx.TxIsoLevel{pgx.ReadCommitted, pgx.RepeatableRead, pgx.Serializable} {
		t.Run(string(level), func(t *testing.T) {
			pool := pgqueuetest.New(t)
			client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{})
			must(t, err)
			_, err = pool.Exec(t.Context(), "create table orders (id bigint)")
			must(t, err)
			for round := range int64(rounds) {
				var enqueued sync.WaitGroup
				enqueued.Add(producers)
				results := make(chan error, producers)
				for p := range int64(producers) {
					r := request{pool, level, round*producers + p, sync.OnceFunc(func() { enqueued.Done(); enqueued.Wait() })}
					go func() {
						defer r.enqueued() // in case no transaction began
						results <- r.commit(t.Context(), client)
					}()
				}
				for range producers {
					must(t, <-results)
				}
			}
			wantRows(t, pool, `select count(*), count(distinct o.id), count(distinct t.id)
				from orders o full join pgqueue.task_view t on t.active_key = 'order:' || o.id`, "(100,100,100)")
		})
	}
}
