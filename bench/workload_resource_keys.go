package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
)

const (
	keyedTasks  = pgqueueName + ", each with a new key"
	withWaiting = pgqueueName + ", beside tasks that wait for a held key"

	busyKey  = "one resource key of capacity 1 with a backlog: from a handler's end to the next one's start"
	ratedKey = "one resource key with a rate of 20 a second and a backlog: starts"

	oneKey     = "tenant:42"
	keyRate    = 20                   // starts per second
	keyWorkers = 2                    // workers that run concurrently, each with its own pool, like separate processes
	keyHold    = 5 * time.Millisecond // how long a handler runs on average, and so holds the key
)

// resourceKeysWorkload measures the cost of resource keys, and how close workers come to the throughput that a key's capacity or rate limit
// allows.
func resourceKeysWorkload() workload {
	return workload{"resource-keys", func(e *env) []group {
		cost := group{Name: fmt.Sprintf("drain with resource keys, and beside %d tasks that wait for one", e.waiting), rounds: e.rounds}
		for _, v := range []struct {
			name string
			history
		}{
			{pgqueueName, history{pgqueueSystem(), " resource-keys", 0, fillWaiting}},
			{keyedTasks, history{pgqueueKeysSystem(), " resource-keys", 0, fillWaiting}},
			{withWaiting, history{pgqueueSystem(), " resource-keys, waiting", e.waiting, fillWaiting}},
		} {
			cost.Variants = append(cost.Variants, variant{Name: v.name, run: func(ctx context.Context, _ int) (sample, error) {
				if err := e.fill(ctx, v.history); err != nil {
					return sample{}, err
				}
				return e.work(ctx, workCell{system: v.system, label: v.label, tasks: e.tasks, mark: 1000, keep: true, vacuum: true})
			}})
		}
		busy := variant{Name: pgqueueName, run: func(ctx context.Context, _ int) (sample, error) { return e.measureHandoff(ctx) }}
		rated := variant{Name: pgqueueName, run: func(ctx context.Context, _ int) (sample, error) { return e.startAtRate(ctx) }}
		weighted := variant{Name: pgqueueName, run: func(ctx context.Context, _ int) (sample, error) { return e.startWithCosts(ctx) }}
		return []group{
			cost,
			{Name: busyKey, rounds: e.latencyRounds, Variants: []variant{busy}},
			{Name: ratedKey, rounds: 1, Variants: []variant{rated}},
			{Name: weightedKey, rounds: 1, Variants: []variant{weighted}},
		}
	}}
}

// fillWaiting enqueues the given number of tasks, and leaves them blocked on a resource key that one further task holds for a day.
func fillWaiting(ctx context.Context, i *instance, tasks int) error {
	if tasks == 0 {
		return nil
	}
	pool, q, err := i.connect(ctx, 1)
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := loadOneKey(ctx, q, tasks+1); err != nil {
		return err
	}
	return holdOneKey(ctx, pool)
}

// holdOneKey opens a lease that lasts a day, and claims until no task is claimable. The tasks must share one resource key or sequence, so
// that one of them stays RUNNING and all the others are blocked behind it.
func holdOneKey(ctx context.Context, pool *pgxpool.Pool) error {
	var lease string
	if err := pool.QueryRow(ctx, "select pgqueue.open_lease('holder', '1 day')::text").Scan(&lease); err != nil {
		return err
	}
	for claimable := true; claimable; {
		if _, err := pool.Exec(ctx, "select from pgqueue.claim($1, max_tasks => 10000)", lease); err != nil {
			return err
		}
		if err := pool.QueryRow(ctx, "select exists (select from pgqueue.task_live where claimable)").Scan(&claimable); err != nil {
			return err
		}
	}
	return nil
}

func loadOneKey(ctx context.Context, q queue, tasks int) error {
	q.(*pgqueueQueue).resourceKey = func() string { return oneKey }
	return q.load(ctx, tasks)
}

// measureHandoff measures the delay between the end of one task and the start of the next task with the same resource key.
func (e *env) measureHandoff(ctx context.Context) (sample, error) {
	var handler sync.Mutex
	var ended time.Time
	var latencies []float64
	return e.workOneKey(ctx, "capacity => 1", e.serialTasks+1, func() {
		start := time.Now()
		handler.Lock()
		defer handler.Unlock()
		if !ended.IsZero() {
			latencies = append(latencies, start.Sub(ended).Seconds()*1000)
		}
		time.Sleep(tasktime.Draw(keyHold, len(latencies)))
		ended = time.Now()
	}, func(context.Context, *pgxpool.Pool) (map[string]float64, error) {
		slices.Sort(latencies)
		if latencies[0] < 0 {
			return nil, errors.New("two tasks ran at once")
		}
		return map[string]float64{"p50_ms": percentile(latencies, 50), "p99_ms": percentile(latencies, 99)}, nil
	})
}

// startAtRate runs a backlog whose resource key has a rate limit. From the start times that the server recorded, it reports the most starts
// within any second, and the achieved start rate as a fraction of the allowed rate.
func (e *env) startAtRate(ctx context.Context) (sample, error) {
	limits := fmt.Sprintf("rate => %d, per => '1 second'", keyRate)
	// The + 1 is for the task that starts at time 0, so that the rate limit allows the last task to start exactly e.rateLimitLength after
	// the first.
	return e.workOneKey(ctx, limits, int(keyRate*e.rateLimitLength.Seconds())+1, func() {}, func(ctx context.Context, pool *pgxpool.Pool) (map[string]float64, error) {
		var peak, used float64
		err := pool.QueryRow(ctx, `select max(w.starts), $1 / extract(epoch from max(w.started_at) - min(w.started_at))
			from (
				select t.started_at, count(*) over (order by t.started_at range between current row and interval '0.999999 seconds' following) as starts
				from pgqueue.task t
			) w`, e.rateLimitLength.Seconds()).Scan(&peak, &used)
		return map[string]float64{"most_in_a_second": peak, "used": used}, err
	})
}

// workOneKey measures workers on tasks that share one resource key. limits is as in prepareOneKey, and handle is the tasks' handler.
// collect returns the sample's extra figures, and runs before the tables are emptied.
func (e *env) workOneKey(
	ctx context.Context, limits string, tasks int, handle func(), collect func(context.Context, *pgxpool.Pool) (map[string]float64, error),
) (s sample, err error) {
	i, pool, q, err := e.prepareOneKey(ctx, limits, tasks)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	if err := i.workUntil(ctx, keyWorkers, tasks, cellTimeout, handle); err != nil {
		return s, err
	}
	if s, err = e.since(ctx, start, tasks, time.Since(start.at)); err != nil {
		return s, err
	}
	if s.Extra, err = collect(ctx, pool); err != nil {
		return s, err
	}
	return s, i.cleanUpOneKey(ctx, q, counts{0, tasks})
}

// prepareOneKey empties the tables and loads tasks that all have one resource key. limits has the key's limits as SQL arguments of
// declare_scope, such as "capacity => 1". The caller closes the pool.
func (e *env) prepareOneKey(ctx context.Context, limits string, tasks int) (*instance, *pgxpool.Pool, queue, error) {
	i, err := e.instance(ctx, pgqueueSystem(), "")
	if err != nil {
		return nil, nil, nil, err
	}
	if err := i.empty(ctx); err != nil {
		return nil, nil, nil, err
	}
	pool, q, err := i.connect(ctx, 1)
	if err != nil {
		return nil, nil, nil, err
	}
	_, err = pool.Exec(ctx, "select pgqueue.declare_scope($1, "+limits+")", oneKey)
	if err := errors.Join(err, loadOneKey(ctx, q, tasks), i.vacuum(ctx)); err != nil {
		pool.Close()
		return nil, nil, nil, err
	}
	return i, pool, q, nil
}

// cleanUpOneKey fails unless the numbers of pending and settled tasks equal want, and then empties the tables.
func (i *instance) cleanUpOneKey(ctx context.Context, q queue, want counts) error {
	found, err := q.count(ctx)
	if err != nil {
		return err
	}
	if found != want {
		return fmt.Errorf("%d tasks are pending and %d settled, not %d and %d", found.pending, found.settled, want.pending, want.settled)
	}
	return i.cleanUp(ctx, false)
}

// workUntil runs workers, each with its own pool, until they have finished the given number of tasks or the time limit has passed.
func (i *instance) workUntil(ctx context.Context, workers, tasks int, limit time.Duration, handle func()) error {
	working, stop := context.WithTimeout(ctx, limit)
	defer stop()
	var handled atomic.Int64
	errs := make([]error, workers)
	var running sync.WaitGroup
	for w := range workers {
		running.Go(func() {
			defer stop()
			pool, q, err := i.connect(working, workerConnections)
			if err != nil {
				errs[w] = err
				return
			}
			defer pool.Close()
			errs[w] = q.work(working, workConfig{concurrency: idleConcurrency, handle: func() {
				handle()
				if int(handled.Add(1)) == tasks {
					stop()
				}
			}})
		})
	}
	running.Wait()
	return errors.Join(errs...)
}
