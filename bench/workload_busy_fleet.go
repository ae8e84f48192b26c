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

// busyFleet is a number of workers that share some slots, and the tasks that they run.
type busyFleet struct {
	name           string
	workers, slots int
	language       language
	tasks          featureCase
	taskTime, warm time.Duration
	river          *riverOptions // if set, the workers are River's, and the tasks are unique and have no other feature
}

// featureFleet is a fleet of pgqueue's workers that share busySlots.
func featureFleet(workers int, l language, tasks featureCase) busyFleet {
	return busyFleet{
		name:    fmt.Sprintf("%d in %s, %s", workers, l, tasks.name),
		workers: workers, slots: busySlots, language: l, tasks: tasks, taskTime: busyTaskTime, warm: busyWarm,
	}
}

// plainFleet is the row that the others are compared with.
var plainFleet = featureFleet(16, goWorkers, noFeature)

// featuresTitle names the table of such fleets.
var featuresTitle = fmt.Sprintf("%d slots, tasks of %s ± %.0f%%", busySlots, busyTaskTime, 100*tasktime.Spread)

func (f busyFleet) system() system {
	if f.river != nil {
		return riverWith(riverName, *f.river)
	}
	return pgqueueSystem()
}

func (f busyFleet) idealRate(mean time.Duration) float64 {
	return f.tasks.limit.idealRate(f.slots, mean)
}

// busyFleetWorkload measures the share of the ideal rate that fleets reach on a backlog, and what each task costs the server.
func busyFleetWorkload() workload {
	return workload{"busy-fleet", func(e *env) []group {
		if !e.fleets {
			return nil
		}
		return []group{e.backlogGroup(featuresTitle, []busyFleet{
			featureFleet(1, goWorkers, noFeature),
			plainFleet,
			featureFleet(64, goWorkers, noFeature),
			featureFleet(16, goWorkers, latestFollower),
			featureFleet(16, goWorkers, rateReached),
			featureFleet(16, goWorkers, tenantLimits),
			featureFleet(16, pythonWorkers, noFeature),
			featureFleet(16, nodeWorkers, noFeature),
		}), e.backlogGroup(besideRiverTitle, slices.Concat(besideRiver(8, 10), besideRiver(2, 100)))}
	}}
}

func (e *env) backlogGroup(title string, fleets []busyFleet) group {
	g := group{Name: title, rounds: e.slowRounds}
	for _, f := range fleets {
		if !e.cells.matches(g.Name) || !e.systems.matches(f.name) || !e.canRun(f.language) {
			continue
		}
		g.Variants = append(g.Variants, variant{Name: f.name, run: func(ctx context.Context, _ int) (sample, error) {
			return e.runBacklog(ctx, f)
		}})
	}
	return g
}

// runBacklog starts a fleet on a new backlog, and measures it after a warm-up.
func (e *env) runBacklog(ctx context.Context, f busyFleet) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, f.system(), 1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	backlog := max(4000, int(2*f.idealRate(f.taskTime)*(f.warm+e.fleetLength).Seconds()))
	if err := errors.Join(f.load(ctx, pool, backlog), i.vacuum(ctx), e.checkpoint(ctx)); err != nil {
		return s, err
	}
	var from, to time.Time // by the server's clock
	var before, after meter
	err = f.run(ctx, pool, func(time.Duration) {}, func(ctx context.Context) (err error) {
		if before, from, err = e.readAfter(ctx, f.warm); err == nil {
			after, to, err = e.readAfter(ctx, e.fleetLength)
		}
		return err
	})
	if err != nil {
		return s, err
	}
	done, err := f.finishedBetween(ctx, pool, from, to)
	if err != nil {
		return s, err
	}
	if s, err = e.between(before, after, done.tasks, to.Sub(from)); err != nil {
		return s, err
	}
	s.Extra = map[string]float64{
		"ideal": f.idealRate(f.taskTime), "share": s.Rate / f.idealRate(done.meanTime), "claims": done.meanClaims,
	}
	left, err := q.count(ctx) // checks the invariants
	if err == nil && left.pending == 0 {
		err = errors.New("the backlog ran out")
	}
	if f.river == nil {
		err = errors.Join(err, checkLimits(ctx, pool))
	}
	return s, errors.Join(err, i.empty(ctx)) // or autovacuum could clean up after this system while the other is measured
}

// load declares the fleet's limits, and enqueues that many tasks.
func (f busyFleet) load(ctx context.Context, pool *pgxpool.Pool, tasks int) error {
	if f.river != nil {
		return loadTimedJobs(ctx, pool, f.taskTime, tasks)
	}
	return errors.Join(f.tasks.declare(ctx, pool), f.tasks.load(ctx, pool, f.taskTime, tasks))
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

func (f busyFleet) finishedBetween(ctx context.Context, pool *pgxpool.Pool, from, to time.Time) (done finishedTasks, err error) {
	succeeded := "select payload, lease_number, finished_at from pgqueue.task_view where status = 'SUCCESSFUL'"
	if f.river != nil {
		succeeded = "select args, attempt, finalized_at from river_job where state = 'completed'"
	}
	err = pool.QueryRow(ctx, `select count(*), coalesce(avg((payload -> 'ms')::integer), 0) * interval '1 ms', coalesce(avg(claims), 0)
		from (`+succeeded+`) t (payload, claims, finished_at) where finished_at >= $1 and finished_at < $2`,
		from, to).Scan(&done.tasks, &done.meanTime, &done.meanClaims)
	return done, err
}

// backlogTable writes the table as results.md has it.
func (g group) backlogTable(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	b.WriteString("| Workers and tasks | Ideal tasks/s | Share reached | Claims per task | Server CPU per task, ms | Relative CPU |\n")
	b.WriteString("| --- | ---: | ---: | ---: | ---: | ---: |\n")
	for _, v := range g.Variants {
		relative := "1"
		if v.Name != plainFleet.name {
			relative = withRange(ratios(v.Samples, g.samples(plainFleet.name), server), 1)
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
