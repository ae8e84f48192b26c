package main

import (
	"context"
	"fmt"
	"maps"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	steadyProducers = 4
	steadyBatch     = 100
	steadyBacklog   = 5000 // limit on the tasks that are sent and not yet started
	steadySampling  = 101  // one task in this many is sampled; a prime, so that samples fall on every position of a batch
	scrapeInterval  = 15 * time.Second
)

// sustain measures a system at full load until length has elapsed. Producers and a worker process run together with the periodic query of a
// metrics exporter. retention is how long finished tasks are kept, or 0 for the system's default.
func (e *env) sustain(ctx context.Context, system steadySystem, i *instance, length, retention time.Duration) (sample, error) {
	spec := workerSpec{Mark: steadyBatch, SampleEvery: steadySampling, Retention: retention, Length: length}
	return i.runTraffic(ctx, steadyProducers+2, spec, func(ctx context.Context, r *traffic) (s sample, err error) {
		var scrapes []float64
		done := make(chan struct{})
		load, loading := errgroup.WithContext(ctx)
		for range steadyProducers {
			load.Go(func() error { return r.saturate(loading, done) })
		}
		load.Go(func() (err error) {
			scrapes, err = r.scrape(loading, system.scrape, done)
			return err
		})
		load.Go(func() (err error) {
			defer close(done)
			s, err = e.record(loading, r, length, max(4, int(length/scrapeInterval))) // one point in the timeline per scrapeInterval, but at least 4
			return err
		})
		if err := load.Wait(); err != nil {
			return s, err
		}
		maps.Copy(s.Extra, summarize(s.Timeline))
		s.Extra["scrape_ms"] = median(scrapes)
		return s, r.readLags(ctx, system, retention, s.Extra)
	})
}

// saturate enqueues batches until done is closed. It waits whenever another batch would leave more than steadyBacklog tasks unstarted.
func (r *traffic) saturate(ctx context.Context, done <-chan struct{}) error {
	for {
		select {
		case <-done:
			return nil
		default:
		}
		if first, ok := r.send(steadyBacklog); ok {
			if _, err := r.queue.enqueueMany(ctx, numbers(first, first+r.batch)); err != nil {
				return fmt.Errorf("enqueue: %w", err)
			}
			continue
		}
		select {
		case <-done:
		case <-r.progress:
		}
	}
}

// scrape runs a metrics exporter's query every scrapeInterval until done is closed, and returns how many milliseconds each run took.
func (r *traffic) scrape(ctx context.Context, query string, done <-chan struct{}) (took []float64, err error) {
	ticks := time.Tick(scrapeInterval)
	for {
		start := time.Now()
		if _, err := r.pool.Exec(ctx, query); err != nil {
			return nil, fmt.Errorf("scrape: %w", err)
		}
		took = append(took, time.Since(start).Seconds()*1000)
		select {
		case <-done:
			return took, nil
		case <-ticks:
		}
	}
}

// readLags stores in figures the retention, and how many seconds pruning and archiving are behind. The lags matter because a system that
// postponed that work would show an inflated throughput. It stores nothing for a system that keeps no finished tasks.
func (r *traffic) readLags(ctx context.Context, system steadySystem, retention time.Duration, figures map[string]float64) error {
	if system.ages == "" {
		return nil
	}
	var kept time.Duration
	var unarchived *time.Duration
	if err := r.pool.QueryRow(ctx, system.ages).Scan(&kept, &unarchived); err != nil {
		return err
	}
	figures["retention_s"], figures["pruning_lag_s"] = retention.Seconds(), max(kept-retention, 0).Seconds()
	if unarchived != nil {
		figures["archiving_lag_s"] = unarchived.Seconds()
	}
	return nil
}
