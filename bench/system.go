package main

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// system is one way to queue tasks: a library with its tables, or bare SQL.
type system struct {
	name   string
	module string // the module whose version is reported
	// install creates the tables in an empty database.
	install func(ctx context.Context, conn *pgx.Conn) error
	// tables lists the tables to empty between cells.
	tables func(ctx context.Context, conn *pgx.Conn) ([]string, error)
	open   func(ctx context.Context, pool *pgxpool.Pool) (queue, error)
}

// queue is a system that is connected to a pool.
type queue interface {
	// enqueue enqueues a task that is unique by its number while it is pending, and reports whether it was created.
	enqueue(ctx context.Context, number int) (created bool, err error)
	// enqueueMany does the same for many in one call.
	enqueueMany(ctx context.Context, numbers []int) (created int, err error)
	// enqueuePlain enqueues a task without a key, and wakes the worker immediately if the system can.
	enqueuePlain(ctx context.Context, number int) error
	// load enqueues many tasks without a key. With half, every second task is due only in an hour.
	load(ctx context.Context, tasks int, half bool) error
	// busy reports whether any task is pending.
	busy(ctx context.Context) (bool, error)
	count(ctx context.Context) (counts, error)
	// work runs tasks until ctx ends, and returns once the outcomes of all started tasks are stored.
	work(ctx context.Context, config workConfig) error
}

type workConfig struct {
	concurrency int
	handle      func()
	// Only the systems that W17 and W24 run support the following fields.
	sample      func(number int) // if set, called when a task starts whose number is a multiple of sampleEvery
	sampleEvery int
	retention   time.Duration // how long finished tasks are kept; 0 for the default
}

// start is the handler for the task with this number.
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
		riverSystem(), riverTunedSystem(), riverWindowSystem(), graphileSystem(), graphileSQLSystem(), graphileTunedSystem(), gueSystem(),
		bareSystem(), bareLoopsSystem(), bareInsertSystem(), bareHeldSystem(),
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

// versions returns the versions of the modules that the systems come from.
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
