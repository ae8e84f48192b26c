package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	manyDue  = "schedules due at one time, worker processes of which one is killed every half second: tasks"
	fewDue   = "100 schedules due at one time: tasks"
	nextTime = "next_tick"

	dueWorkers = 8
	leapDay    = "0 0 29 2 *"
)

// W13: how soon due schedules enqueue their tasks, and the cost of computing the next run time.
func workload13() workload {
	return workload{"W13", "schedules", func(e *env) []group {
		due := func(schedules, workers int, killing bool) variant {
			return variant{Name: pgqueueName, run: func(ctx context.Context, _ int) (sample, error) { return e.runDue(ctx, schedules, workers, killing) }}
		}
		var times []variant
		for _, cron := range []string{"*/15 * * * *", "30 2 * * *", leapDay} {
			times = append(times, variant{Name: cron, run: func(ctx context.Context, _ int) (sample, error) { return e.nextTicks(ctx, cron) }})
		}
		return []group{
			{Name: manyDue, rounds: 1, Variants: []variant{due(e.schedules, dueWorkers, true)}},
			{Name: fewDue, rounds: e.latencyRounds, Variants: []variant{due(100, 2, false)}},
			{Name: nextTime, rounds: e.latencyRounds, Variants: times},
		}
	}}
}

// runDue makes many schedules due at the same time, and measures how late their tasks are created. If killing is true, it kills and
// replaces one worker process every half second. It fails unless each schedule creates exactly one task.
func (e *env) runDue(ctx context.Context, schedules, workers int, killing bool) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, pgqueueSystem(), 1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	if _, err := pool.Exec(ctx, `select pgqueue.declare_schedule('schedule ' || n, jsonb_build_object('task_name', $2::text, 'payload', jsonb_build_object('number', n)),
		every => '1 day') from generate_series(1, $1::integer) n`, schedules, taskName); err != nil {
		return s, err
	}
	if err := i.vacuum(ctx); err != nil {
		return s, err
	}
	running := make([]*workerProcess, workers)
	start := func(w int) error {
		running[w], err = startWorker(ctx, workerSpec{System: i.name, URL: i.url, Concurrency: idleConcurrency, Mark: schedules})
		if err != nil {
			return err
		}
		return running[w].begin()
	}
	for w := range running {
		if err := start(w); err != nil {
			return s, err
		}
	}
	before, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	if _, err := pool.Exec(ctx, "update pgqueue.schedule set next_at = now() + interval '2 seconds', due_at = now() + interval '2 seconds'"); err != nil {
		return s, err
	}
	err = awaitSchedules(ctx, pool, func(turn int) error {
		if !killing {
			return nil
		}
		running[turn%workers].kill()
		return start(turn % workers)
	})
	if err != nil {
		return s, err
	}
	if s, err = e.since(ctx, before, schedules, time.Since(before.at)); err != nil {
		return s, err
	}
	for _, w := range running {
		if _, err := w.end(); err != nil {
			return s, err
		}
	}
	if s.Extra, err = lateness(ctx, pool, schedules); err != nil {
		return s, err
	}
	if _, err := q.count(ctx); err != nil {
		return s, err
	}
	return s, i.cleanUp(ctx, false)
}

// awaitSchedules polls until every schedule has run. After each poll that finds a schedule still waiting, it calls the function between,
// passing the number of the poll, counted from 0.
func awaitSchedules(ctx context.Context, pool *pgxpool.Pool, between func(turn int) error) error {
	for turn := 0; ; turn++ {
		if err := pause(ctx, 500*time.Millisecond); err != nil {
			return err
		}
		var left bool
		if err := pool.QueryRow(ctx, "select exists (select from pgqueue.schedule where last_at is null)").Scan(&left); err != nil {
			return err
		}
		if !left {
			return nil
		}
		if err := between(turn); err != nil {
			return err
		}
	}
}

// lateness returns how many seconds after their scheduled time the tasks were created, as the 99th percentile and the maximum. It fails
// unless there is exactly one task per schedule.
func lateness(ctx context.Context, pool *pgxpool.Pool, schedules int) (map[string]float64, error) {
	var tasks, different int
	var p99, maxLate float64
	err := pool.QueryRow(ctx, `select count(*), count(distinct payload), percentile_disc(0.99) within group (order by late), max(late)
		from (select t.payload, extract(epoch from t.created_at - t.scheduled_at)::float8 as late from pgqueue.task t) t`).Scan(&tasks, &different, &p99, &maxLate)
	if err == nil && (tasks != schedules || different != schedules) {
		err = fmt.Errorf("%d schedules gave %d tasks, %d of them different", schedules, tasks, different)
	}
	return map[string]float64{"p99_s": p99, "most_s": maxLate}, err
}

// nextTicks measures the cost of computing a schedule's next run time, for start times that span ten years.
func (e *env) nextTicks(ctx context.Context, cron string) (s sample, err error) {
	i, err := e.instance(ctx, pgqueueSystem(), "")
	if err != nil {
		return s, err
	}
	pool, _, err := i.connect(ctx, 1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	const calls = 500
	before, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	took := make([]float64, calls)
	for n := range took {
		start := time.Now()
		var next time.Time
		if err := pool.QueryRow(ctx, "select pgqueue.next_tick($1, 'Europe/Berlin', '2026-01-01'::timestamptz + $2 * interval '7.3 days')", cron, n).Scan(&next); err != nil {
			return s, err
		}
		took[n] = time.Since(start).Seconds() * 1000
	}
	if s, err = e.since(ctx, before, calls, time.Since(before.at)); err != nil {
		return s, err
	}
	slices.Sort(took)
	s.Extra = map[string]float64{"p50_ms": percentile(took, 50)}
	return s, nil
}

// kill simulates a crash of the process.
func (w *workerProcess) kill() {
	defer w.cancel()
	// Neither error matters: Kill fails only if the process has already exited, and Wait's error only says that it was killed.
	_ = errors.Join(w.cmd.Process.Kill(), w.cmd.Wait())
}
