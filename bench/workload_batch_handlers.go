package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	batchedCalls = "pgqueue, HandleBatch"
	callTime     = 50 * time.Millisecond
	callSize     = 500
	callSlots    = 2
)

// batchHandlersWorkload measures the throughput of a batch handler, compared with a plain handler. Each handler call takes callTime on
// average, however many tasks it receives.
func batchHandlersWorkload() workload {
	return workload{"batch-handlers", func(e *env) []group {
		g := group{Name: fmt.Sprintf("calls of about %s at concurrency %d, with one task or %d", callTime, callSlots, callSize), rounds: e.slowRounds}
		for _, name := range []string{pgqueueName, batchedCalls} {
			g.Variants = append(g.Variants, variant{Name: name, run: func(ctx context.Context, _ int) (sample, error) {
				return e.drainInCalls(ctx, name == batchedCalls)
			}})
		}
		return []group{g}
	}}
}

// drainInCalls measures a worker with a batch handler or a plain one, from its start until its last outcome is committed. The batch handler
// gets callSize times as many tasks, so that both are called equally often.
func (e *env) drainInCalls(ctx context.Context, batched bool) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, pgqueueSystem(), 2)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	working, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	tasks, written := e.tasks/callSize*2, 0
	if batched {
		tasks *= callSize
	}
	var ended time.Time
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: quietLogger(), Middleware: []pgqueue.Middleware{{
		Written: func(_ context.Context, _ string, outcomes int, _ time.Duration, err error) {
			if err != nil {
				return
			}
			if written += outcomes; written == tasks {
				ended = time.Now()
				stop()
			}
		},
	}}})
	if err != nil {
		return s, err
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: callSlots})
	var calls atomic.Int64
	call := func() error { return pause(ctx, tasktime.Draw(callTime, int(calls.Add(1)))) }
	if batched {
		config := pgqueue.BatchConfig{Size: callSize, Wait: time.Second}
		pgqueue.HandleBatch(w, plainOrder, config, func(context.Context, *pgqueue.Batch[order]) error { return call() })
	} else {
		pgqueue.Handle(w, plainOrder, func(context.Context, *pgqueue.Task[order]) error { return call() })
	}
	if err := errors.Join(q.load(ctx, tasks), i.vacuum(ctx)); err != nil {
		return s, err
	}
	before, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	if err := w.Run(working); err != nil {
		return s, err
	}
	if s, err = e.since(ctx, before, written, ended.Sub(before.at)); err != nil {
		return s, err
	}
	if c, err := q.count(ctx); err != nil || c != (counts{0, tasks}) {
		return s, errors.Join(err, fmt.Errorf("of %d tasks, %d are pending and %d successful", tasks, c.pending, c.settled))
	}
	return s, i.cleanUp(ctx, false)
}
