package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var (
	featureTask = pgqueue.Define("task", pgqueue.TaskOptions[timedPayload]{})
	batchTask   = pgqueue.Define("batch", pgqueue.TaskOptions[timedPayload]{})
	parentTask  = pgqueue.Define("parent", pgqueue.TaskOptions[timedPayload]{})
	followTask  = pgqueue.Define("follow", pgqueue.TaskOptions[timedPayload]{
		UniqueWhileActive: func(p timedPayload) string { return strconv.Itoa(p.Number) }, Latest: true,
	})
)

func (c featureCase) declare(ctx context.Context, pool *pgxpool.Pool) error {
	for _, call := range c.limit.setup {
		if _, err := pool.Exec(ctx, "select pgqueue."+call); err != nil {
			return err
		}
	}
	return nil
}

// load enqueues that many tasks of the given mean time, in batches of 1,000.
func (c featureCase) load(ctx context.Context, pool *pgxpool.Pool, mean time.Duration, tasks int) error {
	for first := 0; first < tasks; first += 1000 {
		_, err := pool.Exec(ctx, `select count(*) from pgqueue.enqueue_many((
			select jsonb_agg(jsonb_build_object('task_name', 'task', 'payload', $3::jsonb -> (i - $1::integer)) || jsonb_build_object(`+c.fields+`))
			from (select $2::integer) s (n), generate_series($1::integer, least($1 + 1000, n) - 1) i))`, first, tasks, timedPayloads(mean, first, 1000))
		if err != nil {
			return err
		}
	}
	return nil
}

// run starts the workers one by one on the pool's database, calls measure once all have a lease, and then stops them. Workers in Go call
// started for each task, with its time in the queue.
func (f busyFleet) run(ctx context.Context, pool *pgxpool.Pool, started func(wait time.Duration), measure func(context.Context) error) error {
	running, shared := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(shared)
	defer stop()
	running.Go(func() error {
		for n := range f.workers {
			running.Go(func() error { return f.work(working, pool.Config().ConnString(), (f.slots+n)/f.workers, started) })
			if err := pause(shared, busyStartGap); err != nil {
				return err
			}
		}
		if f.river == nil { // River has no leases
			if err := awaitWorkers(shared, pool, f.workers); err != nil {
				return err
			}
		}
		defer stop()
		return measure(shared)
	})
	return running.Wait()
}

func awaitWorkers(ctx context.Context, pool *pgxpool.Pool, workers int) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for found := 0; found < workers; {
		err := pause(ctx, 100*time.Millisecond)
		if err == nil {
			err = pool.QueryRow(ctx, "select count(*) from pgqueue.list_workers()").Scan(&found)
		}
		if err != nil {
			return fmt.Errorf("%d of %d workers have started: %w", found, workers, err)
		}
	}
	return nil
}

// work runs one Go worker with its own pool and default settings until ctx ends.
func (c featureCase) work(ctx context.Context, url string, slots int, started func(wait time.Duration)) error {
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return err
	}
	defer pool.Close()
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: quietLogger()})
	if err != nil {
		return err
	}
	run := func(ctx context.Context, task *pgqueue.Task[timedPayload]) error {
		started(time.Since(task.CreatedAt))
		return pause(ctx, task.Args.duration())
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: slots})
	pgqueue.Handle(w, featureTask, run)
	pgqueue.Handle(w, followTask, func(ctx context.Context, task *pgqueue.Task[timedPayload]) error {
		if _, err := followTask.Enqueue(ctx, client, task.Args); err != nil {
			return err
		}
		return run(ctx, task)
	})
	pgqueue.Handle(w, parentTask, func(ctx context.Context, task *pgqueue.Task[timedPayload]) error {
		requests := featureTask.Requests(timedPayloads(busyTaskTime, 9*task.Args.Number, 9))
		children, err := pgqueue.SpawnChildren[struct{}](ctx, task, "children", requests...)
		if err != nil {
			return err
		}
		if _, err := children.AwaitAll(ctx, time.Hour); err != nil {
			return err
		}
		return run(ctx, task)
	})
	if strings.Contains(c.fields, "'batch'") { // a batch handler costs a claim of its own, which the other cases must not pay for
		pgqueue.HandleBatch(w, batchTask, pgqueue.BatchConfig{Size: 10}, func(ctx context.Context, batch *pgqueue.Batch[timedPayload]) error {
			var total time.Duration
			for _, task := range batch.Tasks {
				started(time.Since(task.CreatedAt))
				total += task.Args.duration()
			}
			return pause(ctx, total/time.Duration(len(batch.Tasks)))
		})
	}
	return w.Run(ctx)
}

// checkLimits returns an error if the finished tasks have ever exceeded the capacity or rate of a resource key. A claim reads the clock
// before it sees a slot freed, so a task counts as running only for the time that it slept before its end. In a batch, that is at least
// the shortest time that a task can have.
func checkLimits(ctx context.Context, pool *pgxpool.Pool) error {
	var exceeded []string
	err := pool.QueryRow(ctx, `select array_agg(p.key) from (
		select u.key, max(u.running) as running, max(u.used) as used from (
			select k as key, sum(e.change) over (partition by k order by e.at) as running,
				sum(coalesce((t.policy -> 'resource_costs' -> k)::integer, 1)) filter (where e.change = 1)
					over (partition by k order by t.started_at range interval '0.999999 seconds' preceding) as used
			from pgqueue.task_view t, unnest(t.resource_keys) k, lateral (values
				(t.finished_at - case t.name when 'batch' then $1 else (t.payload -> 'ms')::integer * interval '1 ms' end, 1),
				(t.finished_at, -1)) e (at, change)
			where t.status = 'SUCCESSFUL') u
		group by u.key) p, pgqueue.explain_scope(p.key) s
		where p.running > s.capacity or p.used > s.rate`, time.Duration((1-tasktime.Spread)*float64(busyTaskTime))).Scan(&exceeded)
	if err == nil && exceeded != nil {
		err = fmt.Errorf("the limits of %v were exceeded", exceeded)
	}
	return err
}
