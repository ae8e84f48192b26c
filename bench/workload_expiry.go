package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// arrivalInterval is the time between the tasks that this workload enqueues behind the expired ones.
const arrivalInterval = 20 * time.Millisecond

// liveTask is the task type of this workload. An unexpired task has its enqueue time in the payload's Sent field. The expired tasks have no
// Sent field, which is how the handler recognizes them.
var liveTask = pgqueue.Define(taskName, pgqueue.TaskOptions[struct{ Sent time.Time }]{})

// expiryWorkload starts workers on a queue whose whole backlog has expired, while new tasks arrive behind that backlog.
func expiryWorkload() workload {
	return workload{"expiry", func(e *env) []group {
		name := fmt.Sprintf("%d tasks that expired together, in front of live ones", e.pending)
		return []group{{Name: name, rounds: 1, Variants: []variant{{Name: pgqueueName, run: e.expireBacklog}}}}
	}}
}

// expiryRun holds the counters of an expiry run: how many unexpired tasks were sent and started, and how many expired tasks wrongly started
// (stale). longestWait is the longest time from enqueue to start of an unexpired task.
type expiryRun struct {
	sent, started, stale atomic.Int64
	mu                   sync.Mutex
	longestWait          time.Duration
}

func (r *expiryRun) handle(_ context.Context, task *pgqueue.Task[struct{ Sent time.Time }]) error {
	if task.Args.Sent.IsZero() {
		r.stale.Add(1)
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.longestWait = max(r.longestWait, time.Since(task.Args.Sent))
	r.started.Add(1)
	return nil
}

// expireBacklog measures how fast workers discard an expired backlog, and the longest time that a new, unexpired task waits meanwhile.
func (e *env) expireBacklog(ctx context.Context, _ int) (s sample, err error) {
	i, err := e.instance(ctx, pgqueueSystem(), "")
	if err != nil {
		return s, err
	}
	err = errors.Join(i.empty(ctx), loadKeys(ctx, i, e.pending, "", 0, `{"expires_at": "2000-01-01Z"}`), i.vacuum(ctx), e.checkpoint(ctx))
	if err != nil {
		return s, err
	}
	pool, _, err := i.connect(ctx, workerConnections)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	if err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	var run expiryRun
	var workers sync.WaitGroup
	working, stop := context.WithCancel(ctx)
	defer stop()
	errs := make([]error, keyWorkers)
	for n := range errs {
		w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
		pgqueue.Handle(w, liveTask, run.handle)
		workers.Go(func() {
			defer stop()
			errs[n] = w.Run(working)
		})
	}
	err = run.produce(working, client, pool, e.pending)
	elapsed := time.Since(start.at)
	stop()
	workers.Wait()
	if err := errors.Join(append(errs, err)...); err != nil {
		return s, err
	}
	if s, err = e.since(ctx, start, e.pending, elapsed); err != nil {
		return s, err
	}
	if stale := run.stale.Load(); stale > 0 {
		return s, fmt.Errorf("%d expired tasks started", stale)
	}
	s.Extra = map[string]float64{"longest_wait_ms": run.longestWait.Seconds() * 1000}
	return s, i.empty(ctx)
}

// produce enqueues an unexpired task every arrivalInterval until each of the backlog's expired tasks has been discarded or has wrongly
// started. It then waits until all the tasks that it enqueued have started.
func (r *expiryRun) produce(ctx context.Context, client *pgqueue.Client, pool *pgxpool.Pool, backlog int) error {
	ticker := time.NewTicker(arrivalInterval)
	defer ticker.Stop()
	for removed := int64(0); removed < int64(backlog) || r.started.Load() < r.sent.Load(); <-ticker.C {
		if removed >= int64(backlog) {
			if err := ctx.Err(); err != nil {
				return err
			}
			continue
		}
		if _, err := liveTask.Enqueue(ctx, client, struct{ Sent time.Time }{time.Now()}); err != nil {
			return err
		}
		if r.sent.Add(1)%10 == 0 {
			if err := pool.QueryRow(ctx, "select coalesce(sum(tasks), 0)::bigint from pgqueue.count_expired()").Scan(&removed); err != nil {
				return err
			}
			removed += r.stale.Load()
		}
	}
	return nil
}
