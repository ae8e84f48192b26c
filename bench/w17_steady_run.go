package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
)

const (
	steadyProducers = 4
	steadyBatch     = 100
	steadyBacklog   = 5000 // tasks sent and not yet started
	scrapeInterval  = 15 * time.Second
)

// steadyRun is the state that the producers, the worker's reports and the recorder share.
type steadyRun struct {
	pool    *pgxpool.Pool
	worker  *workerProcess
	backlog chan struct{} // one element per batch
	scrapes []float64     // ms

	mu        sync.Mutex
	sentAt    []time.Time // by batch
	started   int
	latencies []float64 // ms
}

// sustain runs producers, a worker process and scrapes together, checks that every task ran once, and empties the tables.
func (e *env) sustain(ctx context.Context, system steadySystem, i *instance, length, retention time.Duration) (s sample, err error) {
	pool, q, err := i.connect(ctx, steadyProducers+2)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	alive, kill := context.WithCancel(ctx)
	defer kill()
	r := &steadyRun{pool: pool, backlog: make(chan struct{}, steadyBacklog/steadyBatch)}
	r.worker, err = startWorker(alive, workerSpec{
		System: system.name, URL: i.url, Concurrency: workerConcurrency, Mark: steadyBatch, Sampled: true, Retention: retention, Length: length,
	})
	if err != nil {
		return s, err
	}
	r.worker.observe = r.observe
	if err := r.worker.begin(); err != nil {
		return s, r.worker.abandon(err)
	}
	var last event
	running, shared := errgroup.WithContext(ctx)
	context.AfterFunc(shared, kill)
	running.Go(func() (err error) {
		last, err = r.worker.wait()
		return err
	})
	running.Go(func() (err error) {
		if s, err = e.underLoad(shared, r, system, q, length); err != nil {
			return err
		}
		if err := r.readLags(shared, system, retention, s.Extra); err != nil {
			return err
		}
		return r.drain(shared)
	})
	if err := running.Wait(); err != nil {
		return s, err
	}
	found, err := q.count(ctx)
	if err != nil {
		return s, err
	}
	if sent := len(r.sentAt) * steadyBatch; last.Tasks != sent || found.pending != 0 {
		return s, fmt.Errorf("%d tasks were sent, %d ran and %d are pending", sent, last.Tasks, found.pending)
	}
	s.ClientMicros += micros(last.CPU) / float64(last.Tasks)
	s.Extra["kept"] = float64(max(found.settled, 0))
	return s, i.leave(ctx, false)
}

// underLoad records for the given time while it enqueues and scrapes.
func (e *env) underLoad(ctx context.Context, r *steadyRun, system steadySystem, q queue, length time.Duration) (s sample, err error) {
	done := make(chan struct{})
	load, ctx := errgroup.WithContext(ctx)
	for range steadyProducers {
		load.Go(func() error { return r.produce(ctx, q, done) })
	}
	load.Go(func() error { return r.scrape(ctx, system.scrape, done) })
	load.Go(func() (err error) {
		defer close(done)
		s, err = e.record(ctx, r, system.name, length)
		return err
	})
	if err := load.Wait(); err != nil {
		return s, err
	}
	s.Extra["scrape_ms"] = median(r.scrapes)
	return s, nil
}

func (r *steadyRun) produce(ctx context.Context, q queue, done <-chan struct{}) error {
	for {
		select {
		case <-done:
			return nil
		case r.backlog <- struct{}{}:
		}
		r.mu.Lock()
		first := len(r.sentAt) * steadyBatch
		r.sentAt = append(r.sentAt, time.Now())
		r.mu.Unlock()
		if _, err := q.enqueueMany(ctx, numbers(first, first+steadyBatch)); err != nil {
			return fmt.Errorf("enqueue: %w", err)
		}
	}
}

func (r *steadyRun) observe(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case e.Event == eventSample:
		r.latencies = append(r.latencies, time.Unix(0, e.At).Sub(r.sentAt[e.Number/steadyBatch]).Seconds()*1000)
	case e.Event == eventMark && e.Tasks%steadyBatch == 0:
		r.started += steadyBatch
		select {
		case <-r.backlog:
		default: // tasks ran twice, which the final count reports
		}
	}
}

func (r *steadyRun) scrape(ctx context.Context, query string, done <-chan struct{}) error {
	ticks := time.Tick(scrapeInterval)
	for {
		began := time.Now()
		if _, err := r.pool.Exec(ctx, query); err != nil {
			return fmt.Errorf("scrape: %w", err)
		}
		r.scrapes = append(r.scrapes, time.Since(began).Seconds()*1000)
		select {
		case <-done:
			return nil
		case <-ticks:
		}
	}
}

// record takes a point about once per scrape, so that each includes one.
func (e *env) record(ctx context.Context, r *steadyRun, name string, length time.Duration) (s sample, err error) {
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	timeline := make([]point, max(4, int(length/scrapeInterval)))
	var latencies []float64
	tasks, at := 0, start.at
	for n := range timeline {
		if err := pause(ctx, time.Until(start.at.Add(length*time.Duration(n+1)/time.Duration(len(timeline))))); err != nil {
			return s, err
		}
		r.mu.Lock()
		now, started, recent := time.Now(), r.started, r.latencies
		r.latencies = nil
		r.mu.Unlock()
		p := &timeline[n]
		p.Seconds, p.Rate = now.Sub(start.at).Seconds(), float64(started-tasks)/now.Sub(at).Seconds()
		tasks, at, latencies = started, now, append(latencies, recent...)
		if slices.Sort(recent); len(recent) > 0 {
			p.P99 = new(percentile(recent, 99))
		}
		if err := r.readSizes(ctx, p); err != nil {
			return s, err
		}
		fmt.Fprintf(os.Stderr, "W17 %s, %.0f s: %.0f/s, p99 %.0f ms, tables %.0f MB, worker %.0f MB\n", name, p.Seconds, p.Rate, percentile(recent, 99), p.TableMB, p.WorkerMB)
	}
	if s, err = e.since(ctx, start, tasks, at.Sub(start.at)); err != nil {
		return s, err
	}
	s.Timeline, s.Extra = timeline, summarize(timeline)
	if slices.Sort(latencies); len(latencies) > 0 {
		s.Extra["p99_ms"] = percentile(latencies, 99)
	}
	return s, nil
}

func (r *steadyRun) readSizes(ctx context.Context, p *point) error {
	now, peak, err := workerMemory(r.worker.cmd.Process.Pid)
	if err != nil {
		return err
	}
	p.WorkerMB, p.WorkerPeakMB = float64(now)/1e6, float64(peak)/1e6
	return r.pool.QueryRow(ctx, `select sum(pg_total_relation_size(oid)) / 1e6 from pg_class
		where relkind = 'r' and relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)`).Scan(&p.TableMB)
}

// readLags records how far background work is behind. Postponing it would inflate the throughput.
func (r *steadyRun) readLags(ctx context.Context, system steadySystem, retention time.Duration, figures map[string]float64) error {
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

// drain stops the worker once it has started every task.
func (r *steadyRun) drain(ctx context.Context) error {
	for len(r.backlog) > 0 {
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
	return r.worker.in.Close()
}
