package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"github.com/riverqueue/river/rivertype"
)

const riverMinCooldown = river.FetchCooldownMin

type riverOptions struct {
	cooldown time.Duration // minimum time between insert notifications, and between fetches
	window   time.Duration // if set, jobs are unique for this period instead of while pending
	untraced bool          // if set, unique jobs are inserted without trace metadata
}

func riverSystem() system { return riverWith(riverName, riverOptions{}) }

// riverTunedSystem is River with the shortest allowed FetchCooldown. With the default of 100 ms, a worker of concurrency 100 fetches at
// most 100 jobs ten times a second, or 1,000 jobs/s. River also sends at most one insert notification per cooldown, so with the default
// some jobs wait for the next poll.
func riverTunedSystem() system {
	return riverWith(riverTunedName, riverOptions{cooldown: riverMinCooldown})
}

func riverWindowSystem() system {
	return riverWith(riverName+windowKeys, riverOptions{window: orderWindow})
}

func riverWith(name string, options riverOptions) system {
	return system{
		name: name, module: "github.com/riverqueue/river",
		install: installRiver, tables: named("river_job", "river_notification"),
		open: func(_ context.Context, pool *pgxpool.Pool) (queue, error) {
			client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{Logger: quietLogger(), FetchCooldown: options.cooldown})
			return &riverQueue{riverOptions: options, pool: pool, client: client}, err
		},
	}
}

func installRiver(ctx context.Context, conn *pgx.Conn) error {
	pool, err := pgxpool.New(ctx, conn.Config().ConnString())
	if err != nil {
		return err
	}
	defer pool.Close()
	m, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: quietLogger()})
	if err != nil {
		return err
	}
	_, err = m.Migrate(ctx, rivermigrate.DirectionUp, nil)
	return err
}

type riverArgs order

func (riverArgs) Kind() string { return taskName }

// riverUnique makes a job unique only while it is pending, as in the other systems. By default, River would also treat a new job as a
// duplicate of a completed one.
var riverUnique = river.UniqueOpts{ByArgs: true, ByState: []rivertype.JobState{
	rivertype.JobStateAvailable, rivertype.JobStatePending, rivertype.JobStateRetryable, rivertype.JobStateRunning, rivertype.JobStateScheduled,
}}

type riverQueue struct {
	riverOptions

	pool    *pgxpool.Pool
	client  *river.Client[pgx.Tx]
	queueOf func(number int) string // see router
}

// uniqueOpts returns the options that give a River job the same uniqueness and trace metadata as pgqueue's default request (see headline).
// Unlike that request, the options include no timeout, because in River the worker sets it (one minute by default).
func (q *riverQueue) uniqueOpts() *river.InsertOpts {
	opts := &river.InsertOpts{UniqueOpts: riverUnique}
	if q.window > 0 {
		opts.UniqueOpts = river.UniqueOpts{ByArgs: true, ByPeriod: q.window}
	}
	if !q.untraced {
		opts.Metadata = traceMetadata()
	}
	return opts
}

func (q *riverQueue) enqueue(ctx context.Context, number int) (bool, error) {
	result, err := q.client.Insert(ctx, riverArgs(newOrder(number)), q.uniqueOpts())
	return err == nil && !result.UniqueSkippedAsDuplicate, err
}

func (q *riverQueue) enqueueTx(ctx context.Context, tx pgx.Tx, number int) (bool, error) {
	opts := q.uniqueOpts()
	if q.queueOf != nil {
		opts.Queue = q.queueOf(number)
	}
	result, err := q.client.InsertTx(ctx, tx, riverArgs(newOrder(number)), opts)
	return err == nil && !result.UniqueSkippedAsDuplicate, err
}

func (q *riverQueue) route(queueOf func(int) string) { q.queueOf = queueOf }

func (q *riverQueue) enqueueMany(ctx context.Context, numbers []int) (int, error) {
	params := make([]river.InsertManyParams, len(numbers))
	for i, n := range numbers {
		params[i] = river.InsertManyParams{Args: riverArgs(newOrder(n)), InsertOpts: q.uniqueOpts()}
	}
	results, err := q.client.InsertMany(ctx, params)
	created := 0
	for _, r := range results {
		if !r.UniqueSkippedAsDuplicate {
			created++
		}
	}
	return created, err
}

func (q *riverQueue) enqueuePlain(ctx context.Context, number int) error {
	_, err := q.client.Insert(ctx, riverArgs(newOrder(number)), nil)
	return err
}

func (q *riverQueue) enqueueDelayed(ctx context.Context) error {
	_, err := q.client.Insert(ctx, riverArgs(newOrder(0)), &river.InsertOpts{ScheduledAt: time.Now().Add(24 * time.Hour)})
	return err
}

func (q *riverQueue) load(ctx context.Context, tasks int) error {
	return batches(tasks, func(from, to int) error {
		params := make([]river.InsertManyParams, 0, to-from)
		for n := from; n < to; n++ {
			params = append(params, river.InsertManyParams{Args: riverArgs(newOrder(n))})
		}
		_, err := q.client.InsertManyFast(ctx, params)
		return err
	})
}

func (q *riverQueue) busy(ctx context.Context) (busy bool, err error) {
	err = q.pool.QueryRow(ctx, "select exists (select from river_job where state <> 'completed')").Scan(&busy)
	return busy, err
}

func (q *riverQueue) count(ctx context.Context) (c counts, err error) {
	err = q.pool.QueryRow(ctx, "select count(*) filter (where state <> 'completed'), count(*) filter (where state = 'completed') from river_job").
		Scan(&c.pending, &c.settled)
	return c, err
}

func (q *riverQueue) work(ctx context.Context, config workConfig) error {
	return runRiver(ctx, q.pool, q.riverOptions, config, func(_ context.Context, job *river.Job[riverArgs]) error {
		config.start(job.Args.Number)
		return nil
	})
}

// runRiver runs a client with the given handler until ctx ends.
func runRiver[T river.JobArgs](ctx context.Context, pool *pgxpool.Pool, options riverOptions, config workConfig,
	handle func(context.Context, *river.Job[T]) error,
) error {
	workers := river.NewWorkers()
	if err := river.AddWorkerSafely(workers, river.WorkFunc(handle)); err != nil {
		return err
	}
	names := config.queues
	if names == nil {
		names = []string{river.QueueDefault}
	}
	queues := make(map[string]river.QueueConfig)
	for _, name := range names {
		queues[name] = river.QueueConfig{MaxWorkers: config.concurrency / len(names)} // River's limits are per queue
	}
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Logger: quietLogger(), Workers: workers, Queues: queues,
		FetchCooldown: options.cooldown, CompletedJobRetentionPeriod: config.retention,
	})
	if err != nil {
		return err
	}
	if err := client.Start(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	<-ctx.Done()
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return client.Stop(stopping)
}
