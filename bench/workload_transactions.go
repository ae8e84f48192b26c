package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// transactionsWorkload measures the throughput of transactions that each insert an application's row and enqueue a task.
func transactionsWorkload() workload {
	return workload{"transactions", func(e *env) []group {
		p := producers{8, 8}
		g := group{Name: "an insert and an enqueue in one transaction, " + p.String(), rounds: e.rounds}
		for _, s := range e.available([]system{pgqueueSystem(), insertsOnlySystem(), riverSystem(), graphileSystem()}) {
			c := newKeysCell(withApplicationWrite(s), p)
			c.label = " transactions"
			g.Variants = append(g.Variants, e.enqueueVariant(c))
		}
		return []group{g}
	}}
}

// txQueue is a queue that can enqueue in the caller's transaction.
type txQueue interface {
	queue
	enqueueTx(ctx context.Context, tx pgx.Tx, number int) (created bool, err error)
}

// withApplicationWrite returns s changed so that each single enqueue runs in a transaction that also inserts a row into an application's
// table.
func withApplicationWrite(s system) system {
	open := s.open
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := open(ctx, pool)
		if err != nil {
			return nil, err
		}
		inTx, ok := q.(txQueue)
		if !ok {
			return nil, fmt.Errorf("%s cannot enqueue in a transaction", s.name)
		}
		_, err = pool.Exec(ctx, "drop table if exists orders; create table orders (number bigint primary key, customer text not null, note text not null)")
		return applicationQueue{inTx, pool}, err
	}
	return s
}

type applicationQueue struct {
	txQueue

	pool *pgxpool.Pool
}

func (q applicationQueue) enqueue(ctx context.Context, number int) (created bool, err error) {
	err = pgx.BeginFunc(ctx, q.pool, func(tx pgx.Tx) error {
		o := newOrder(number)
		_, err := tx.Exec(ctx, "insert into orders values ($1, $2, $3)", o.Number, o.Customer, o.Note)
		if err == nil {
			created, err = q.enqueueTx(ctx, tx, number)
		}
		return err
	})
	return created, err
}
