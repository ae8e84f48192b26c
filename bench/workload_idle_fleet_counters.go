package main

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"
)

// fleetReading holds the running totals of a fleet and its server, by name.
type fleetReading map[string]total

// total is a counter's value at one moment. Each has its own time, because reading the CPU time of hundreds of processes can take a while.
type total struct {
	value float64
	at    time.Time
}

// fleetSpan is the time between two readings.
type fleetSpan struct {
	from, to    fleetReading
	connections float64 // the mean number that the workers held
}

func (s fleetSpan) seconds(counter string) float64 {
	return s.to[counter].at.Sub(s.from[counter].at).Seconds()
}

func (s fleetSpan) perSecond(counter string) float64 {
	return (s.to[counter].value - s.from[counter].value) / s.seconds(counter)
}

// read returns the counters. "pages" are those of the system's own tables and indexes, and "all_pages" include the catalog's.
func (f *fleet) read(ctx context.Context) (fleetReading, error) {
	var pages, allPages, transactionIDs float64
	err := f.pool.QueryRow(ctx, `select
			(select sum(pg_stat_get_blocks_fetched(oid)) from pg_class where oid >= 16384), -- the first OID of objects that initdb does not create
			pg_stat_get_db_blocks_fetched(oid), pg_snapshot_xmax(pg_current_snapshot())::text::bigint
		from pg_database where datname = current_database()`).Scan(&pages, &allPages, &transactionIDs)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	r := fleetReading{
		"pages": {pages, now}, "all_pages": {allPages, now}, "transaction_ids": {transactionIDs, now}, "calls": {float64(f.calls.Load()), now},
	}
	m, err := f.server.read(ctx)
	r["wal_bytes"] = total{float64(m.wal), now}
	if f.server.cpu.known() {
		r["cpu_ms"] = total{m.server.Seconds() * 1000, m.at}
	}
	return r, err
}

// observe reads the counters before and after it calls during, and counts the connections every second in between.
func (f *fleet) observe(ctx context.Context, during func(context.Context) error) (s fleetSpan, err error) {
	if s.from, err = f.read(ctx); err != nil {
		return s, err
	}
	done := make(chan struct{})
	both, shared := errgroup.WithContext(ctx)
	both.Go(func() error {
		defer close(done)
		return during(shared)
	})
	both.Go(func() error {
		ticks := time.Tick(time.Second)
		for sum, samples := 0, 1; ; samples++ {
			var sessions int
			err := f.server.admin.QueryRow(ctx, "select pg_stat_get_db_numbackends(oid) from pg_database where datname = $1", f.instance.database).Scan(&sessions)
			if err != nil {
				return err
			}
			sum += sessions - 1 // without the producer's
			s.connections = float64(sum) / float64(samples)
			select {
			case <-done:
				return nil
			case <-ticks:
			}
		}
	})
	if err := both.Wait(); err != nil {
		return s, err
	}
	s.to, err = f.read(ctx)
	return s, err
}
