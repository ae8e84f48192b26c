package main

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Names of the report's rows.
const (
	pgqueueName    = "pgqueue"
	zeroRetention  = "pgqueue, retention 0"
	riverName      = "River"
	riverTunedName = "River, tuned"
	bareName       = "bare"
	baselineSuffix = ", alone"
)

// system is a task queue implementation that the benchmark measures: either a library or a baseline written in plain SQL.
type system struct {
	name   string
	module string // the module whose version is reported
	// install creates the tables in an empty database.
	install func(ctx context.Context, conn *pgx.Conn) error
	// tables lists the tables to truncate or vacuum between measurements.
	tables func(ctx context.Context, conn *pgx.Conn) ([]string, error)
	open   func(ctx context.Context, pool *pgxpool.Pool) (queue, error)
}

// queue is the interface through which workloads use a system under test. system.open creates one on a connection pool.
type queue interface {
	// enqueue enqueues a task whose unique key is derived from number. It returns false if the task was a duplicate and so was not created.
	enqueue(ctx context.Context, number int) (created bool, err error)
	// enqueueMany is like enqueue, but sends a task for each of numbers in one call, and returns how many were created.
	enqueueMany(ctx context.Context, numbers []int) (created int, err error)
	// enqueuePlain enqueues a task without a key, and wakes the worker immediately if the system can.
	enqueuePlain(ctx context.Context, number int) error
	// load enqueues the given number of tasks to build a backlog.
	load(ctx context.Context, tasks int) error
	// busy reports whether any task is pending.
	busy(ctx context.Context) (bool, error)
	count(ctx context.Context) (counts, error)
	// work runs tasks until ctx ends, and returns once the outcomes of all started tasks are stored.
	work(ctx context.Context, config workConfig) error
}

// delayer is a queue that the workloads for idle workers give one delayed task, as most real queues have.
type delayer interface {
	// enqueueDelayed enqueues a task that is due in a day.
	enqueueDelayed(ctx context.Context) error
}

// addDelayed enqueues that task if q is a delayer, and returns the number of tasks that it has added.
func addDelayed(ctx context.Context, q queue) (int, error) {
	if d, ok := q.(delayer); ok {
		return 1, d.enqueueDelayed(ctx)
	}
	return 0, nil
}

type workConfig struct {
	concurrency int
	handle      func()
	// Only pgqueue, River and graphile-worker support sample and sampleEvery, and only pgqueue and River support retention and queues.
	sample      func(number int) // if set, called at the start of each task whose number is a multiple of sampleEvery
	sampleEvery int
	retention   time.Duration // how long finished tasks are kept; 0 for the default
	queues      []string      // nil for the default queue
}

// start is what a system's handler calls for the task with the given number. It calls c.sample if that task is sampled, and then c.handle.
func (c workConfig) start(number int) {
	if c.sample != nil && number%c.sampleEvery == 0 {
		c.sample(number)
	}
	c.handle()
}

// counts are the numbers of tasks in the database. settled is noHistory if the system deletes finished tasks.
type counts struct{ pending, settled int }

const noHistory = -1

const (
	loadBatch = 1000
	taskName  = "order"
)

// batches splits the numbers 0 to n-1 into ranges of at most loadBatch, and calls f for each. A range includes from and excludes to.
func batches(n int, f func(from, to int) error) error {
	for from := 0; from < n; from += loadBatch {
		if err := f(from, min(from+loadBatch, n)); err != nil {
			return fmt.Errorf("load tasks %d to %d: %w", from, min(from+loadBatch, n), err)
		}
	}
	return nil
}

func systems() []system {
	return []system{
		pgqueueSystem(), pgqueueSQLSystem(), pgqueueKeysSystem(), pgqueueGroupSystem(), pgqueueZeroRetentionSystem(),
		pgqueueNoOptionsSystem(), pgqueueWindowSystem(), pgqueueLatestSystem(), pgqueueSelectorSystem(), pgqueueTenantsSystem(),
		pgqueueSequencesSystem(),
		riverSystem(), riverTunedSystem(), riverWindowSystem(), graphileSystem(), graphileSQLSystem(), graphileTunedSystem(),
		bareSystem(), bareLoopsSystem(), bareInsertSystem(),
	}
}

func systemNamed(name string) (system, error) {
	for _, s := range systems() {
		if s.name == name {
			return s, nil
		}
	}
	return system{}, fmt.Errorf("there is no system %q", name)
}

// versions returns the version of each Go module that implements a benchmarked system, by module path.
func versions() map[string]string {
	found := make(map[string]string)
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return found
	}
	for _, s := range append(systems(), dbosSystem(false).system) {
		for _, d := range info.Deps {
			if d.Path == s.module {
				found[s.module] = d.Version
				if d.Replace != nil {
					found[s.module] = "this tree"
				}
			}
		}
	}
	found[graphileModule] = graphileVersion
	found[pgqueuerName] = pgqueuerVersion
	for _, d := range info.Deps {
		if d.Path == "github.com/jackc/pgx/v5" {
			found[d.Path] = d.Version
		}
	}
	return found
}

func named(names ...string) func(context.Context, *pgx.Conn) ([]string, error) {
	return func(context.Context, *pgx.Conn) ([]string, error) { return names, nil }
}
