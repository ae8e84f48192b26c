package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// steadySystem is a system with the SQL that this workload needs.
type steadySystem struct {
	system

	// preload is an INSERT ... SELECT that stores finished tasks, and to which pastTasks is appended as the FROM clause. recount is a
	// statement that runs once after the last insert. Each is empty for a system that does not need it.
	preload, recount string
	// scrape is the query that a metrics exporter runs.
	scrape string
	// ages is a query that returns two intervals: the age of the oldest finished task, and the age of the oldest that has not yet been
	// moved to a history table. The second is null if the system has no such table. ages is empty for a system that keeps no finished
	// tasks.
	ages string
}

// pastTasks is a FROM clause that yields the tasks numbered $1 to $2, with finish times spread evenly from $3 to $4. $5 is the value of the
// "note" field in their payloads.
const pastTasks = ` from (
	select 'history:' || n as key, $3::timestamptz + ($4::timestamptz - $3) * ((n - $1 + 1)::float8 / ($2 - $1 + 1)) as at,
		jsonb_build_object('number', -n, 'customer', 'customer-' || n, 'note', $5::text) as payload
	from generate_series($1::integer, $2::integer) n) p`

// steadySystems returns the systems that this workload compares. They enqueue tasks without options or metadata, so that new tasks resemble
// the preloaded ones.
func steadySystems() []steadySystem {
	graphile := graphileTunedSystem()
	// Enqueue through SQL, which is faster than the Node client. This affects only the producers: the worker process looks its system up by
	// name, and so still gets the tuned configuration.
	graphile.open = graphileSQLSystem().open
	own, river := pgqueueSystem(), riverTunedSystem()
	own.open, river.open = pgqueueNoOptionsSystem().open, riverWith(riverTunedName, riverOptions{cooldown: riverMinCooldown, untraced: true}).open
	deleting := pgqueueZeroRetentionSystem()
	// Replacing open affects only the producers. The worker process looks the system up by name, and so calls the original open, which sets
	// the retention to 0.
	deleting.open = own.open
	const metrics = "select * from pgqueue.metrics; select * from pgqueue.counters"
	return []steadySystem{{
		system: own,
		preload: `insert into pgqueue.task_history (namespace, id, name, queue, priority, max_attempts, run_after, created_at, started_at, finished_at,
				status, attempt, lease_number, lease_id, worker, lock_key, active_key, payload)
			select 'default', pgqueue._new_id(at), 'order', 'default', 0, 10, at, at, at, at,
				'SUCCESSFUL', 1, 1, md5('lease')::uuid, 'bench:1', pgqueue._lock_key('order', key), key, payload`,
		recount: "select pgqueue.recount_tasks()",
		scrape:  metrics,
		ages:    "select greatest(now() - min(finished_at), '0'), greatest(now() - min(finished_at) filter (where claimable is not null), '0') from pgqueue.task",
	}, {
		system: deleting,
		scrape: metrics,
	}, {
		system: river,
		preload: `insert into river_job (state, attempt, max_attempts, created_at, scheduled_at, attempted_at, finalized_at, attempted_by, kind, args,
				unique_key, unique_states)
			select 'completed', 1, 25, at, at, at, at, '{bench:1}', 'order', payload, sha256(key::bytea), b'11110001'`,
		scrape: "select queue, state, count(*) from river_job group by queue, state",
		ages:   "select greatest(now() - min(finalized_at), '0'), null::interval from river_job where state = 'completed'",
	}, {
		system: graphile,
		scrape: "select locked_at is null, count(*) from graphile_worker._private_jobs group by 1",
	}}
}

// preload fills the empty tables with finished tasks, and returns the finish time of the oldest. The finish times are spread evenly over a
// period whose length is about span.
//
// That period should end just as preload returns. Otherwise there would be a gap between the finish times of the preloaded tasks and those
// of the benchmark run's tasks, and pruning would be idle when it reached the gap. To predict when it will return, preload inserts the
// tasks in ten parts, and estimates the remaining time before each part from how long the previous one took.
func (e *env) preload(ctx context.Context, system steadySystem, i *instance, span time.Duration) (oldest time.Time, err error) {
	const parts = 10
	err = i.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		var took time.Duration
		load := func(part int, from, to time.Time) error {
			defer func(start time.Time) { took = time.Since(start) }(time.Now())
			first, last := part*e.long.history/parts+1, (part+1)*e.long.history/parts
			if _, err := conn.Exec(ctx, system.preload+pastTasks, first, last, from, to, orderNote); err != nil {
				return err
			}
			if err := i.vacuum(ctx); err != nil {
				return err
			}
			return e.checkpoint(ctx)
		}
		if err := e.checkpoint(ctx); err != nil {
			return err
		}
		if err := load(0, time.Now(), time.Now()); err != nil { // a trial load, only to measure how long one part takes
			return err
		}
		if err := i.empty(ctx); err != nil {
			return err
		}
		oldest = time.Now().Add(parts*took - span)
		from := oldest
		for part := range parts {
			left := time.Duration(parts - part)
			to := from.Add(max((time.Since(from)+left*took)/left, span/parts/2))
			if err := load(part, from, to); err != nil {
				return err
			}
			from = to
		}
		if _, err := conn.Exec(ctx, system.recount); err != nil {
			return err
		}
		return pause(ctx, time.Until(from))
	})
	return oldest, err
}
