package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	behindBacklog = "one task behind another key's backlog"
	weighted      = "shares of weights 1, 2 and 7 in 10,000 starts by 8 workers"

	// tasksPerKey is the number of tasks per fairness key in the variant with the most keys. Every variant runs the same total number of
	// tasks. The value is large enough that the worker archives finished tasks (moves them to task_history) several times per measurement.
	tasksPerKey = 4

	weightedStarts  = 10_000
	weightedWorkers = 8
)

// fairnessWorkload measures what fairness keys cost, and how fair they are.
func fairnessWorkload() workload {
	return workload{"fairness", func(e *env) []group {
		cost := group{Name: fmt.Sprintf("throughput over %d tasks", tasksPerKey*e.waiting), rounds: e.slowRounds, Variants: []variant{
			e.drainKeys(pgqueueName, 0, 0, ""),
			e.drainKeys(pgqueueName+", 10 keys", 10, 0, ""),
			e.drainKeys(pgqueueName+", 1000 keys", 1000, 0, ""),
			e.drainKeys(pgqueueName+", 1000 keys, one of weight 10", 1000, 0, "tenant:0"),
			e.drainKeys(pgqueueName+", 1000 keys of weight 10", 1000, 0, "tenant:*"),
			e.drainKeys(fmt.Sprintf("%s, %d keys", pgqueueName, e.waiting), e.waiting, 0, ""),
			e.drainKeys(fmt.Sprintf("%s, 10 keys beside %d with only future tasks", pgqueueName, e.waiting), 10, e.waiting, ""),
		}}
		return []group{
			cost,
			{Name: weighted, rounds: 1, Variants: []variant{e.shares(1), e.shares(25)}},
			{Name: behindBacklog, rounds: 1, Variants: []variant{e.newKeyDelay("no limit reached", 1000), e.newKeyDelay("at its capacity", 5)}},
		}
	}}
}

// loadKeys enqueues tasks that rotate among the given number of fairness keys. Each key is prefix followed by a number, such as "tenant:0"
// and "tenant:1". If keys is 0, the tasks have no fairness key. fields is a JSON object that is merged into each item of enqueue_many, such
// as {"delay": "1 day"}.
func loadKeys(ctx context.Context, i *instance, tasks int, prefix string, keys int, fields string) error {
	return i.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		return batches(tasks, func(from, to int) error {
			_, err := conn.Exec(ctx, `select count(*) from pgqueue.enqueue_many((
				select jsonb_agg(jsonb_build_object('task_name', $1::text, 'payload', $2::jsonb, 'fairness_key', $3::text || n % nullif($4::int, 0)) || $5::jsonb)
				from generate_series($6::int, $7::int - 1) n))`, taskName, newOrder(from), prefix, keys, fields, from, to)
			return err
		})
	})
}

// drainKeys returns a variant that measures a worker on a backlog that is spread evenly over the given number of fairness keys. future is
// the number of further keys, each with one task that is not yet due. heavy, if not empty, is a key or a pattern such as "tenant:*" that
// gets weight 10.
func (e *env) drainKeys(name string, keys, future int, heavy string) variant {
	cell := workCell{system: pgqueueSystem(), label: " fairness", tasks: tasksPerKey * e.waiting, mark: 1000, backlog: tasksPerKey*e.waiting + 5*warmTasks}
	return variant{Name: name, run: func(ctx context.Context, _ int) (sample, error) {
		i, err := e.instance(ctx, cell.system, cell.label)
		if err != nil {
			return sample{}, err
		}
		err = errors.Join(i.empty(ctx), e.checkpoint(ctx),
			loadKeys(ctx, i, future, "later:", future, `{"delay": "1 day"}`), loadKeys(ctx, i, cell.backlog, "tenant:", keys, "{}"))
		if err == nil && heavy != "" {
			err = i.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, "select pgqueue.set_fairness_weight($1, 10)", heavy)
				return err
			})
		}
		if err != nil {
			return sample{}, err
		}
		return e.work(ctx, cell)
	}}
}

// onBacklog returns a variant that loads the tasks described by h, opens a lease and calls measure. measure claims tasks through SQL, and
// returns how many it claimed and a measured value. The variant stores that value in the sample's Extra[figure].
func (e *env) onBacklog(name, figure string, h history, measure func(ctx context.Context, pool *pgxpool.Pool, lease string) (int, float64, error)) variant {
	return variant{Name: name, run: func(ctx context.Context, _ int) (s sample, err error) {
		if err := e.fill(ctx, h); err != nil {
			return s, err
		}
		i, err := e.instance(ctx, h.system, h.label)
		if err != nil {
			return s, err
		}
		pool, _, err := i.connect(ctx, weightedWorkers)
		if err != nil {
			return s, err
		}
		defer pool.Close()
		var lease string
		if err := pool.QueryRow(ctx, "select pgqueue.open_lease('bench', '1 day')::text").Scan(&lease); err != nil {
			return s, err
		}
		start, err := e.read(ctx)
		if err != nil {
			return s, err
		}
		starts, value, err := measure(ctx, pool, lease)
		if err != nil {
			return s, err
		}
		s, err = e.since(ctx, start, starts, time.Since(start.at))
		s.Extra = map[string]float64{figure: value}
		return s, err
	}}
}

// shares claims from three fairness keys with the weights 1, 2 and 7. It measures the largest relative difference between the number of
// tasks that a key started and the number that its weight entitles it to.
func (e *env) shares(claimSize int) variant {
	name := fmt.Sprintf("%s, claims of %d", pgqueueName, claimSize)
	h := history{pgqueueSystem(), " fairness " + name, 3 * weightedStarts, func(ctx context.Context, i *instance, tasks int) error {
		return loadKeys(ctx, i, tasks, "tenant:", 3, "{}")
	}}
	return e.onBacklog(name, "share_error", h, func(ctx context.Context, pool *pgxpool.Pool, lease string) (int, float64, error) {
		if _, err := pool.Exec(ctx, "select pgqueue.set_fairness_weight('tenant:1', 2), pgqueue.set_fairness_weight('tenant:2', 7)"); err != nil {
			return 0, 0, err
		}
		var requested atomic.Int64
		var workers sync.WaitGroup
		errs := make([]error, weightedWorkers)
		for w := range errs {
			workers.Go(func() {
				for errs[w] == nil && requested.Add(int64(claimSize)) <= weightedStarts {
					_, errs[w] = pool.Exec(ctx, "select from pgqueue.claim($1, max_tasks => $2)", lease, claimSize)
				}
			})
		}
		workers.Wait()
		var worst float64
		err := pool.QueryRow(ctx, "select max(abs(running / (weight / 10.0 * $1::int) - 1)) from pgqueue.list_fairness_keys()", weightedStarts).Scan(&worst)
		return weightedStarts, worst, errors.Join(append(errs, err)...)
	})
}

// newKeyDelay returns a variant that measures how long a new task waits behind the backlog of a different fairness key. It enqueues several
// tasks one at a time. After each, it counts the claims, of one task each, until the new task starts. It reports the highest count.
//
// The backlog's tasks share a resource key with the given capacity, and 5 of them are already running. The parameter state appears in the
// variant's name, and describes whether those 5 exhaust the capacity.
func (e *env) newKeyDelay(state string, capacity int) variant {
	h := history{pgqueueSystem(), " fairness backlog", e.pending, func(ctx context.Context, i *instance, tasks int) error {
		return loadKeys(ctx, i, tasks, "tenant:", 1, `{"resource_keys": ["tenant:0"]}`)
	}}
	name := fmt.Sprintf("%s, %d tasks, %s", pgqueueName, e.pending, state)
	return e.onBacklog(name, "claims", h, func(ctx context.Context, pool *pgxpool.Pool, lease string) (int, float64, error) {
		if _, err := pool.Exec(ctx, "select pgqueue.declare_scope('tenant:*', $1)", capacity); err != nil {
			return 0, 0, err
		}
		if _, err := pool.Exec(ctx, "select from pgqueue.claim($1, max_tasks => 5)", lease); err != nil {
			return 0, 0, err
		}
		newKeyNames, peak := []string{"a", "a", "z", "z", "a", ""}, 0.0
		for _, key := range newKeyNames {
			_, err := pool.Exec(ctx, "select pgqueue.enqueue('newcomer', fairness_key => nullif($1, ''))", key)
			for claims, started := 1.0, false; err == nil && !started && claims <= 100; claims++ {
				err = pool.QueryRow(ctx, "select exists (select from pgqueue.claim($1) where name = 'newcomer')", lease).Scan(&started)
				peak = math.Max(peak, claims)
			}
			if err != nil {
				return 0, 0, err
			}
		}
		return len(newKeyNames), peak, nil
	})
}
