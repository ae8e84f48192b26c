package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/pgqueue"
)

var (
	featureTask = pgqueue.Define("task", pgqueue.TaskOptions[int]{})
	batchTask   = pgqueue.Define("batch", pgqueue.TaskOptions[int]{})
	parentTask  = pgqueue.Define("parent", pgqueue.TaskOptions[int]{})
	followTask  = pgqueue.Define("follow", pgqueue.TaskOptions[int]{UniqueWhileActive: strconv.Itoa, Latest: true})
)

func (c featureCase) declare(ctx context.Context, pool *pgxpool.Pool) error {
	for _, call := range c.setup {
		if _, err := pool.Exec(ctx, "select pgqueue."+call); err != nil {
			return err
		}
	}
	return nil
}

// load enqueues that many tasks, in batches of 1,000.
func (c featureCase) load(ctx context.Context, pool *pgxpool.Pool, tasks int) error {
	for first := 0; first < tasks; first += 1000 {
		_, err := pool.Exec(ctx, `select count(*) from pgqueue.enqueue_many((
			select jsonb_agg(jsonb_build_object('task_name', 'task', 'payload', i) || jsonb_build_object(`+c.fields+`))
			from (select $2::integer) s (n), generate_series($1::integer, least($1 + 1000, n) - 1) i))`, first, tasks)
		if err != nil {
			return err
		}
	}
	return nil
}

// runFeatureFleet runs workers that share featureSlots until measure returns. It calls started for each task, with its time in the queue.
func (i *instance) runFeatureFleet(
	ctx context.Context, c featureCase, workers int, started func(wait time.Duration), measure func(context.Context) error,
) error {
	running, shared := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(shared)
	defer stop()
	for n := range workers {
		running.Go(func() error { return c.work(working, i.url, (featureSlots+n)/workers, started) })
	}
	running.Go(func() error {
		defer stop()
		return measure(shared)
	})
	return running.Wait()
}

// work runs one worker with its own pool and default settings until ctx ends.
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
	run := func(ctx context.Context, task *pgqueue.Task[int]) error {
		started(time.Since(task.CreatedAt))
		return pause(ctx, featureTaskTime)
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: slots})
	pgqueue.Handle(w, featureTask, run)
	pgqueue.Handle(w, followTask, func(ctx context.Context, task *pgqueue.Task[int]) error {
		if _, err := followTask.Enqueue(ctx, client, task.Args); err != nil {
			return err
		}
		return run(ctx, task)
	})
	pgqueue.Handle(w, parentTask, func(ctx context.Context, task *pgqueue.Task[int]) error {
		children, err := pgqueue.SpawnChildren[struct{}](ctx, task, "children", featureTask.Requests(make([]int, 9))...)
		if err != nil {
			return err
		}
		if _, err := children.AwaitAll(ctx, time.Hour); err != nil {
			return err
		}
		return run(ctx, task)
	})
	if strings.Contains(c.fields, "'batch'") { // a batch handler costs a claim of its own, which the other cases must not pay for
		pgqueue.HandleBatch(w, batchTask, pgqueue.BatchConfig{Size: 10}, func(ctx context.Context, batch *pgqueue.Batch[int]) error {
			for _, task := range batch.Tasks {
				started(time.Since(task.CreatedAt))
			}
			return pause(ctx, featureTaskTime)
		})
	}
	return w.Run(ctx)
}

// checkLimits returns an error if the finished tasks have ever exceeded the capacity or rate of a resource key. A claim reads the clock
// before it sees a slot freed, so a task counts as running only for featureTaskTime before its end.
func checkLimits(ctx context.Context, pool *pgxpool.Pool) error {
	var exceeded []string
	err := pool.QueryRow(ctx, `select array_agg(p.key) from (
		select u.key, max(u.running) as running, max(u.used) as used from (
			select k as key, count(*) over (partition by k order by t.finished_at range $1::interval preceding) as running,
				sum(coalesce((t.policy -> 'resource_costs' -> k)::integer, 1))
					over (partition by k order by t.started_at range interval '0.999999 seconds' preceding) as used
			from pgqueue.task_view t, unnest(t.resource_keys) k where t.status = 'SUCCESSFUL') u
		group by u.key) p, pgqueue.explain_scope(p.key) s
		where p.running > s.capacity or p.used > s.rate`, featureTaskTime).Scan(&exceeded)
	if err == nil && exceeded != nil {
		err = fmt.Errorf("the limits of %v were exceeded", exceeded)
	}
	return err
}
