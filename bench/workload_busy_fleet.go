package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
)

// The load must not saturate two cores. A saturated server only shows the speed of its cores, and its figures do not repeat.
const (
	busyTaskTime = time.Second           // the mean
	busySlots    = 128                   // of all workers together
	busyStartGap = 25 * time.Millisecond // between the starts of two workers
	busyWarm     = 4 * time.Second       // each session has to compile the functions, and the first tasks start together
)

// busyFleet is a number of workers that share busySlots, and the tasks that they run.
type busyFleet struct {
	workers  int
	language language
	tasks    featureCase
}

// plainFleet is the row that the others are compared with.
var plainFleet = busyFleet{16, goWorkers, noFeature}

func (f busyFleet) name() string {
	return fmt.Sprintf("%d in %s, %s", f.workers, f.language, f.tasks.name)
}

// busyFleetWorkload measures the share of the ideal rate that fleets reach on a backlog, and what each task costs the server.
func busyFleetWorkload() workload {
	return workload{"busy-fleet", func(e *env) []group {
		if !e.fleets {
			return nil
		}
		return []group{e.backlogGroup([]busyFleet{
			{1, goWorkers, noFeature},
			plainFleet,
			{64, goWorkers, noFeature},
			{16, goWorkers, latestFollower},
			{16, goWorkers, rateReached},
			{16, goWorkers, tenantLimits},
			{16, pythonWorkers, noFeature},
			{16, nodeWorkers, noFeature},
		})}
	}}
}

func (e *env) backlogGroup(fleets []busyFleet) group {
	g := group{Name: fmt.Sprintf("%d slots, tasks of %s ± %.0f%%", busySlots, busyTaskTime, 100*tasktime.Spread), rounds: e.slowRounds}
	for _, f := range fleets {
		if !e.cells.matches(g.Name) || !e.systems.matches(f.name()) || !e.canRun(f.language) {
			continue
		}
		g.Variants = append(g.Variants, variant{Name: f.name(), run: func(ctx context.Context, _ int) (sample, error) {
			return e.runBacklog(ctx, f)
		}})
	}
	return g
}

// runBacklog starts a fleet on a new backlog, and measures it after a warm-up.
func (e *env) runBacklog(ctx context.Context, f busyFleet) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, pgqueueSystem(), 1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	backlog := max(4000, int(2*f.tasks.limit.idealRate(busyTaskTime)*(busyWarm+e.fleetLength).Seconds()))
	if err := errors.Join(f.tasks.declare(ctx, pool), f.tasks.load(ctx, pool, backlog), i.vacuum(ctx), e.checkpoint(ctx)); err != nil {
		return s, err
	}
	var from, to time.Time // by the server's clock
	var before, after meter
	err = f.run(ctx, pool, func(time.Duration) {}, func(ctx context.Context) (err error) {
		if before, from, err = e.readAfter(ctx, busyWarm); err == nil {
			after, to, err = e.readAfter(ctx, e.fleetLength)
		}
		return err
	})
	if err != nil {
		return s, err
	}
	done, err := finishedBetween(ctx, pool, from, to)
	if err != nil {
		return s, err
	}
	if s, err = e.between(before, after, done.tasks, to.Sub(from)); err != nil {
		return s, err
	}
	s.Extra = map[string]float64{
		"ideal": f.tasks.limit.idealRate(busyTaskTime), "share": s.Rate / f.tasks.limit.idealRate(done.meanTime), "claims": done.meanClaims,
	}
	left, err := q.count(ctx) // checks the invariants
	if err == nil && left.pending == 0 {
		err = errors.New("the backlog ran out")
	}
	return s, errors.Join(err, checkLimits(ctx, pool))
}

// readAfter waits that long, and then reads the meter and the server's clock.
func (e *env) readAfter(ctx context.Context, wait time.Duration) (m meter, now time.Time, err error) {
	if err := pause(ctx, wait); err != nil {
		return m, now, err
	}
	m, err = e.read(ctx)
	err = errors.Join(err, e.admin.QueryRow(ctx, "select now()").Scan(&now))
	return m, now, err
}

// finishedTasks describes the tasks that succeeded during a measurement.
type finishedTasks struct {
	tasks      int
	meanTime   time.Duration // that their handlers slept
	meanClaims float64
}

func finishedBetween(ctx context.Context, pool *pgxpool.Pool, from, to time.Time) (f finishedTasks, err error) {
	err = pool.QueryRow(ctx, `select count(*), coalesce(avg((payload -> 'ms')::integer), 0) * interval '1 ms', coalesce(avg(lease_number), 0)
		from pgqueue.task_view where status = 'SUCCESSFUL' and finished_at >= $1 and finished_at < $2`,
		from, to).Scan(&f.tasks, &f.meanTime, &f.meanClaims)
	return f, err
}

// backlogTable writes the table as docs/reference/performance.md has it.
func (g group) backlogTable(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	b.WriteString("| Workers and tasks | Ideal tasks/s | Share reached | Claims per task | Server CPU per task, ms | Relative CPU |\n")
	b.WriteString("| --- | ---: | ---: | ---: | ---: | ---: |\n")
	for _, v := range g.Variants {
		relative := "1"
		if v.Name != plainFleet.name() {
			relative = withRange(ratios(v.Samples, g.samples(plainFleet.name()), server), 1)
		}
		fmt.Fprintf(b, "| %s | %.0f | %s | %s | %s | %s |\n", v.Name, median(pick(v.Samples, extra("ideal"))),
			withRange(pick(v.Samples, extra("share")), 2), withRange(pick(v.Samples, extra("claims")), 1),
			withRange(pick(v.Samples, func(s sample) float64 { return server(s) / 1000 }), 1), relative)
	}
}

// withRange formats the median of the values, followed by their range unless both its ends look the same.
func withRange(values []float64, digits int) string {
	text := number(median(values), digits)
	if len(values) == 0 {
		return text
	}
	if low, high := number(slices.Min(values), digits), number(slices.Max(values), digits); low != high {
		text += " (" + low + "–" + high + ")"
	}
	return text
}
