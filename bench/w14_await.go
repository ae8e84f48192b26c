package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// awaitHold is how long handlers take in W14, so that the tasks do not all finish together.
const awaitHold = 100 * time.Millisecond

// W14: how soon a client that awaits many tasks learns that one has finished.
func workload14() workload {
	return workload{"W14", "awaited results", func(e *env) []group {
		return []group{{
			Name: "tasks that one client awaits, worked off by another process", rounds: e.latencyRounds,
			Variants: []variant{{Name: pgqueueName, run: func(ctx context.Context, _ int) (sample, error) { return e.awaitAll(ctx) }}},
		}}
	}}
}

func (e *env) awaitAll(ctx context.Context) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, pgqueueSystem(), 2)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	if err := q.load(ctx, e.awaited, false); err != nil {
		return s, err
	}
	rows, _ := pool.Query(ctx, "select id from pgqueue.task") // CollectRows returns the error
	ids, err := pgx.CollectRows(rows, pgx.RowTo[pgqueue.TaskID])
	if err != nil {
		return s, err
	}
	worker, err := startWorker(ctx, workerSpec{System: i.name, URL: i.url, Concurrency: workerConcurrency, Mark: e.awaited, Hold: awaitHold})
	if err != nil {
		return s, err
	}
	before, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	queries := pool.Stat().AcquireCount()
	client := q.(*pgqueueQueue).client
	returnedAt, failed := make([]time.Time, len(ids)), make([]error, len(ids))
	var waiting sync.WaitGroup
	for n, id := range ids {
		waiting.Go(func() {
			_, failed[n] = client.Await(ctx, id)
			returnedAt[n] = time.Now()
		})
	}
	if err := worker.begin(); err != nil {
		return s, err
	}
	waiting.Wait()
	took := time.Since(before.at)
	queries = pool.Stat().AcquireCount() - queries
	if s, err = e.since(ctx, before, len(ids), took); err != nil {
		return s, err
	}
	_, err = worker.end()
	if err := errors.Join(append(failed, err)...); err != nil {
		return s, err
	}
	late := make([]float64, len(ids))
	for n, id := range ids {
		var finished time.Time
		if err := pool.QueryRow(ctx, "select finished_at from pgqueue.task where id = $1", id).Scan(&finished); err != nil {
			return s, err
		}
		late[n] = returnedAt[n].Sub(finished).Seconds() * 1000
	}
	slices.Sort(late)
	s.Extra = map[string]float64{"p50_ms": percentile(late, 50), "p99_ms": percentile(late, 99), "queries_per_second": float64(queries) / took.Seconds()}
	return s, i.cleanUp(ctx, false)
}
