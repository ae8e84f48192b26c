package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
)

// connectionsPerWorker sizes max_connections. It is about three times what a worker holds, so that no system is held back by the limit.
const connectionsPerWorker = 15

type fleetSpec struct {
	system  system
	workers int
}

// fleet is a server with one producer and a number of workers. The workers run in this process, but share nothing: each has its own pool
// and client.
type fleet struct {
	fleetSpec
	server   *env
	instance *instance
	pool     *pgxpool.Pool // one connection, for the producer and for reading the counters
	producer queue
	delayed  int           // tasks that stay pending
	offset   time.Duration // when tasks are sent within each fleetGap, so that the fleets of a group do not work at the same moments
	calls    atomic.Int64  // round trips of the workers

	mu   sync.Mutex
	runs []int // how often each task has started, by its number
}

// newFleet starts a server that has room for the given number of workers, and installs the system. The caller must close the fleet.
func (e *env) newFleet(ctx context.Context, spec fleetSpec, room int) (_ *fleet, err error) {
	f := &fleet{fleetSpec: spec}
	settings := map[string]string{"max_connections": strconv.Itoa(20 + connectionsPerWorker*room)}
	f.server, err = newEnv(ctx, options{production: e.network != nil, settings: settings})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.close(context.WithoutCancel(ctx)))
		}
	}()
	if f.instance, err = f.server.instance(ctx, spec.system, ""); err != nil {
		return nil, err
	}
	// Without this, autovacuum would clean up after the installation during the measurement.
	if err := f.instance.admin(ctx, vacuumCatalog); err != nil {
		return nil, err
	}
	if f.pool, f.producer, err = f.instance.connect(ctx, 1); err != nil {
		return nil, err
	}
	if f.delayed, err = addDelayed(ctx, f.producer); err != nil {
		return nil, err
	}
	return f, f.server.checkpoint(ctx)
}

func vacuumCatalog(ctx context.Context, conn *pgx.Conn) error {
	var tables string
	err := conn.QueryRow(ctx, "select string_agg(oid::regclass::text, ', ') from pg_class where relnamespace = 'pg_catalog'::regnamespace and relkind = 'r'").Scan(&tables)
	if err == nil {
		_, err = conn.Exec(ctx, "vacuum (analyze) "+tables)
	}
	return err
}

func (f *fleet) close(ctx context.Context) error {
	if f.pool != nil {
		f.pool.Close()
	}
	return f.server.close(ctx)
}

// run starts the workers one by one over fleetWarm, so that their timers are not in step, and calls measure. It then stops them, and
// checks that every task ran exactly once.
func (f *fleet) run(ctx context.Context, measure func(context.Context) error) error {
	running, shared := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(shared)
	defer stop()
	running.Go(func() error {
		defer stop()
		start := time.Now()
		for n := range f.workers {
			running.Go(func() error { return f.work(working) })
			if err := pause(shared, time.Until(start.Add(fleetWarm*time.Duration(n+1)/time.Duration(f.workers)))); err != nil {
				return err
			}
		}
		return measure(shared)
	})
	if err := running.Wait(); err != nil {
		return err
	}
	found, err := f.producer.count(ctx)
	if err != nil {
		return err
	}
	if found != (counts{pending: f.delayed, settled: len(f.runs)}) {
		return fmt.Errorf("%d tasks are pending and %d settled of %d", found.pending, found.settled, len(f.runs))
	}
	return f.checkRuns()
}

// work runs one worker until ctx ends. Its pool has pgx's default size.
func (f *fleet) work(ctx context.Context) error {
	config, err := pgxpool.ParseConfig(f.instance.url)
	if err != nil {
		return err
	}
	dial := config.ConnConfig.DialFunc
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &countingConn{conn, &f.calls}, nil
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	q, err := f.system.open(ctx, pool)
	if err != nil {
		return err
	}
	// idleConcurrency is pgqueue's default. River has none.
	err = q.work(ctx, workConfig{concurrency: idleConcurrency, handle: func() {}, sampleEvery: 1, sample: func(number int) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.runs[number]++
	}})
	if ctx.Err() == nil {
		return errors.Join(errors.New("a worker ended"), err)
	}
	return err
}

// countingConn counts writes. pgx makes one for each round trip, whether that is a query, a batch or a ping. The server's count of
// transactions cannot replace this, because a session that only listens does not report it.
type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c *countingConn) Write(data []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(data)
}

// send enqueues a task every fleetGap until length has elapsed, and returns how many it sent. On an overloaded server, it sends fewer tasks
// instead of taking longer.
func (f *fleet) send(ctx context.Context, length time.Duration) (tasks int, err error) {
	start := time.Now()
	first := start.Add(-f.offset).Truncate(fleetGap).Add(f.offset + fleetGap)
	for ; tasks < int(length/fleetGap) && time.Since(start) < length; tasks++ {
		if err := pause(ctx, time.Until(first.Add(time.Duration(tasks)*fleetGap))); err != nil {
			return 0, err
		}
		f.mu.Lock()
		number := len(f.runs)
		f.runs = append(f.runs, 0)
		f.mu.Unlock()
		if err := f.producer.enqueuePlain(ctx, number); err != nil {
			return 0, err
		}
	}
	return tasks, pause(ctx, time.Until(start.Add(length)))
}

// checkRuns returns an error unless every task that was sent has started exactly once.
func (f *fleet) checkRuns() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for number, runs := range f.runs {
		if runs != 1 {
			return fmt.Errorf("task %d of %d ran %d times", number, len(f.runs), runs)
		}
	}
	return nil
}
