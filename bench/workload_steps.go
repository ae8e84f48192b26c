package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	stepsPerTask = 5
	fiveSteps    = "five-step tasks, from enqueue to completion"
	bareSteps    = "five bare inserts"
)

// stepRunner starts n tasks and returns when all are complete.
type stepRunner func(ctx context.Context, n int) error

// stepSystem is a system that this workload uses to run tasks of five steps each, with the worker in the benchmark's own process.
type stepSystem struct {
	system
	start func(ctx context.Context, pool *pgxpool.Pool) (run stepRunner, stop func() error, err error)
	table string // the table in which the system stores one row per step
}

// stepsWorkload measures what steps cost, and how much tasks that wait for a signal slow down other tasks.
func stepsWorkload() workload {
	return workload{"steps", func(e *env) []group {
		steps := group{Name: fiveSteps, rounds: e.slowRounds}
		for _, s := range []stepSystem{{pgqueueSystem(), startPgqueueSteps, "pgqueue.step"}, dbosSystem(false), dbosSystem(true), bareStepSystem()} {
			steps.Variants = append(steps.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) { return e.runSteps(ctx, s) }})
		}
		others := group{Name: fmt.Sprintf("%d tasks while as many wait for a signal", e.waiting), rounds: e.slowRounds}
		for _, waiting := range []int{e.waiting, 0} {
			s, name := pgqueueSystem(), pgqueueName
			if waiting == 0 {
				name += baselineSuffix
			}
			s.install = withSuspended(s.install, waiting)
			cell := workCell{system: s, label: " steps " + name, tasks: e.waiting, mark: 1000, keep: true, vacuum: true, archiveLast: true}
			others.Variants = append(others.Variants, e.workVariant(name, cell))
		}
		return []group{steps, others}
	}}
}

func withSuspended(install func(context.Context, *pgx.Conn) error, tasks int) func(context.Context, *pgx.Conn) error {
	return func(ctx context.Context, conn *pgx.Conn) error {
		if err := install(ctx, conn); err != nil {
			return err
		}
		return batches(tasks, func(from, to int) error {
			_, err := conn.Exec(ctx, fmt.Sprintf(`do $$ declare v_lease uuid := pgqueue.open_lease('bench'); begin
				perform pgqueue.enqueue_arrays(array_fill('%s'::text, array[%d]));
				perform pgqueue.snooze_many(array_agg(c.id), array_agg(c.lease_number), array_agg(w.delay))
				from pgqueue.claim(v_lease, max_tasks => %[2]d) c, pgqueue.await_signal(c.id, c.lease_number, 'paid', '1 day') w;
				perform pgqueue.close_lease(v_lease);
			end $$`, taskName, to-from))
			return err
		})
	}
}

func (e *env) runSteps(ctx context.Context, system stepSystem) (s sample, err error) {
	const warm = 200
	tasks := e.slowTasks / 10
	i, err := e.instance(ctx, system.system, fmt.Sprint(" steps ", len(e.instances))) // a new database each time
	if err != nil {
		return s, err
	}
	if err := e.checkpoint(ctx); err != nil {
		return s, err
	}
	pool, err := openPool(ctx, i.url, workerConnections)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	run, stop, err := system.start(ctx, pool)
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	if err := run(ctx, warm); err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	if err := run(ctx, tasks); err != nil {
		return s, err
	}
	if s, err = e.since(ctx, start, tasks, time.Since(start.at)); err != nil {
		return s, err
	}
	var saved int
	if err = pool.QueryRow(ctx, "select count(*) from "+system.table).Scan(&saved); err == nil && saved != stepsPerTask*(warm+tasks) {
		err = fmt.Errorf("%d steps were saved for %d tasks", saved, warm+tasks)
	}
	return s, err
}

// startEach calls f with the numbers 0 to n-1, at most workerConcurrency at a time, and waits for all calls.
func startEach(n int, f func(number int) error) error {
	var all errgroup.Group
	all.SetLimit(workerConcurrency)
	for number := range n {
		all.Go(func() error { return f(number) })
	}
	return all.Wait()
}

// untilComplete waits until the SQL query in pending returns no rows. unhandled counts the tasks whose handlers have not yet returned. The
// query is not run until that count has reached 0, so that polling the database does not slow the handlers.
func untilComplete(ctx context.Context, pool *pgxpool.Pool, unhandled *atomic.Int64, pending string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for busy := true; ; {
		if unhandled.Load() <= 0 {
			if err := pool.QueryRow(ctx, "select exists ("+pending+")").Scan(&busy); err != nil || !busy {
				return err
			}
		}
		if err := pause(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
}

func startPgqueueSteps(ctx context.Context, pool *pgxpool.Pool) (stepRunner, func() error, error) {
	q, err := openPgqueue(ctx, pool)
	if err != nil {
		return nil, nil, err
	}
	var unhandled atomic.Int64
	worker := pgqueue.NewWorker(q.client, pgqueue.WorkerConfig{Concurrency: workerConcurrency})
	pgqueue.Handle(worker, plainOrder, func(ctx context.Context, task *pgqueue.Task[order]) (err error) {
		defer unhandled.Add(-1)
		for n := 0; n < stepsPerTask && err == nil; n++ {
			_, err = pgqueue.Step(ctx, task, strconv.Itoa(n), func(context.Context, string) (int, error) { return n, nil })
		}
		return err
	})
	working, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- worker.Run(working) }()
	run := func(ctx context.Context, n int) error {
		unhandled.Store(int64(n))
		if err := startEach(n, func(number int) error { return q.enqueuePlain(ctx, number) }); err != nil {
			return err
		}
		return untilComplete(ctx, pool, &unhandled, "select from pgqueue.task where status <> 'SUCCESSFUL'")
	}
	return run, func() error { cancel(); return <-ended }, nil
}

func bareStepSystem() stepSystem {
	install := func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "create table step (task bigint, name text, result jsonb, primary key (task, name))")
		return err
	}
	start := func(_ context.Context, pool *pgxpool.Pool) (stepRunner, func() error, error) {
		var last atomic.Int64
		return func(ctx context.Context, tasks int) error {
			return startEach(tasks, func(int) (err error) {
				for id, n := last.Add(1), 0; n < stepsPerTask && err == nil; n++ {
					_, err = pool.Exec(ctx, "insert into step values ($1, $2, $3)", id, strconv.Itoa(n), n)
				}
				return err
			})
		}, func() error { return nil }, nil
	}
	return stepSystem{system{name: bareSteps, install: install}, start, "step"}
}
