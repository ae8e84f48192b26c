package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
)

// traffic is the shared state of a long run (steady-state or old-snapshot). Producers record the batches that they send, observe records
// the task starts that the worker process reports, and env.record reads the counts periodically.
type traffic struct {
	name     string
	pool     *pgxpool.Pool
	queue    queue
	worker   *workerProcess
	batch    int           // tasks per enqueue call
	progress chan struct{} // signaled each time the worker has started another batch of tasks

	mu      sync.Mutex
	sentAt  []time.Time // when each batch was sent
	started int
	waits   []float64 // ms from enqueue to start of each task that was sampled since the last call of read
}

// point holds the measurements of one time interval of a long run. The table and memory sizes are read at the end of the interval.
type point struct {
	Seconds      float64  `json:"seconds"`
	Rate         float64  `json:"tasks_per_second"`
	Pages        *float64 `json:"pages_per_task,omitempty"` // database pages accessed per task; nil if no task started
	P50          *float64 `json:"p50_ms,omitempty"`         // nil if no sampled task started
	P99          *float64 `json:"p99_ms,omitempty"`
	TableMB      float64  `json:"table_megabytes"`
	WorkerMB     float64  `json:"worker_megabytes"`
	WorkerPeakMB float64  `json:"worker_peak_megabytes"`
}

// runTraffic starts a worker process and calls load, which enqueues tasks and measures the run. It then checks that as many tasks ran as
// were sent, and empties the tables. It returns load's sample, with the worker's CPU time added. Each enqueue call that load makes must
// send exactly spec.Mark tasks, because the worker reports its progress in steps of that size.
func (i *instance) runTraffic(ctx context.Context, connections int, spec workerSpec, load func(context.Context, *traffic) (sample, error)) (s sample, err error) {
	pool, q, err := i.connect(ctx, connections)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	alive, kill := context.WithCancel(ctx)
	defer kill()
	r := &traffic{name: i.name, pool: pool, queue: q, batch: spec.Mark, progress: make(chan struct{}, connections)}
	spec.System, spec.URL, spec.Concurrency = i.name, i.url, workerConcurrency
	if r.worker, err = startWorker(alive, spec); err != nil {
		return s, err
	}
	r.worker.observe = r.observe
	if err := r.worker.begin(); err != nil {
		return s, r.worker.killWithError(err)
	}
	var last event
	running, shared := errgroup.WithContext(ctx)
	context.AfterFunc(shared, kill)
	running.Go(func() (err error) {
		last, err = r.worker.wait()
		return err
	})
	running.Go(func() (err error) {
		if s, err = load(shared, r); err != nil {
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
	if sent := len(r.sentAt) * r.batch; last.Tasks != sent || found.pending != 0 {
		return s, fmt.Errorf("%d tasks were sent, %d ran and %d are pending", sent, last.Tasks, found.pending)
	}
	s.ClientMicros += micros(last.CPU+last.NodeCPU) / float64(last.Tasks)
	s.Extra["kept"] = float64(max(found.settled, 0))
	return s, i.cleanUp(ctx, false)
}

// send records that an enqueue call begins, and returns the number of its first task. If the call would leave more than maxBacklog tasks
// sent but not started, send records nothing and returns false.
func (r *traffic) send(maxBacklog int) (first int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first = len(r.sentAt) * r.batch
	if first+r.batch-r.started > maxBacklog {
		return 0, false
	}
	r.sentAt = append(r.sentAt, time.Now())
	return first, true
}

func (r *traffic) observe(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case e.Event == eventSample:
		r.waits = append(r.waits, time.Unix(0, e.At).Sub(r.sentAt[e.Number/r.batch]).Seconds()*1000)
	case e.Event == eventMark && e.Tasks%r.batch == 0:
		r.started += r.batch
		select {
		case r.progress <- struct{}{}:
		default: // the channel is full, so it already holds enough signals to wake every producer
		}
	}
}

// drain stops the worker once it has started every task. The producers must have returned.
func (r *traffic) drain(ctx context.Context) error {
	for {
		r.mu.Lock()
		done := r.started >= len(r.sentAt)*r.batch
		r.mu.Unlock()
		if done {
			return r.worker.in.Close()
		}
		select {
		case <-r.progress:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// reading holds the counters of a run at one moment. waits has the enqueue-to-start latencies, sorted and in milliseconds, of the tasks
// that were sampled since the previous reading.
type reading struct {
	at      time.Time
	started int
	pages   float64
	waits   []float64
}

func (r *traffic) read(ctx context.Context) (now reading, err error) {
	err = r.pool.QueryRow(ctx, "select blks_hit + blks_read from pg_stat_database where datname = current_database()").Scan(&now.pages)
	r.mu.Lock()
	now.at, now.started, now.waits, r.waits = time.Now(), r.started, r.waits, nil
	r.mu.Unlock()
	slices.Sort(now.waits)
	return now, err
}

// record measures the running traffic until length has elapsed. It divides that time into the given number of equal intervals, prints a
// progress line after each, and returns a sample whose Timeline has one point per interval.
func (e *env) record(ctx context.Context, r *traffic, length time.Duration, intervals int) (s sample, err error) {
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	first, err := r.read(ctx)
	if err != nil {
		return s, err
	}
	timeline := make([]point, intervals)
	var waits []float64
	last := first
	for n := range timeline {
		if err := pause(ctx, time.Until(first.at.Add(length*time.Duration(n+1)/time.Duration(intervals)))); err != nil {
			return s, err
		}
		now, err := r.read(ctx)
		if err != nil {
			return s, err
		}
		p := &timeline[n]
		*p = now.since(last)
		p.Seconds = now.at.Sub(first.at).Seconds()
		last, waits = now, append(waits, now.waits...)
		if err := r.readSizes(ctx, p); err != nil {
			return s, err
		}
		fmt.Fprintf(os.Stderr, "%s, %.0f s: %.0f/s, %.0f pages per task, wait p50 %.1f ms, p99 %.1f ms, tables %.0f MB, worker %.0f MB\n",
			r.name, p.Seconds, p.Rate, pagesOf(*p), p50Of(*p), p99Of(*p), p.TableMB, p.WorkerMB)
	}
	if s, err = e.since(ctx, start, last.started-first.started, last.at.Sub(first.at)); err != nil {
		return s, err
	}
	s.Timeline, s.Extra = timeline, make(map[string]float64)
	if slices.Sort(waits); len(waits) > 0 {
		s.Extra["p99_ms"] = percentile(waits, 99)
	}
	return s, nil
}

func (now reading) since(before reading) point {
	tasks := float64(now.started - before.started)
	p := point{Rate: tasks / now.at.Sub(before.at).Seconds()}
	if tasks > 0 {
		p.Pages = new((now.pages - before.pages) / tasks)
	}
	if len(now.waits) > 0 {
		p.P50, p.P99 = new(percentile(now.waits, 50)), new(percentile(now.waits, 99))
	}
	return p
}

func (r *traffic) readSizes(ctx context.Context, p *point) error {
	now, peak, err := workerMemory(r.worker.cmd.Process.Pid)
	if err != nil {
		return err
	}
	p.WorkerMB, p.WorkerPeakMB = float64(now)/1e6, float64(peak)/1e6
	return r.pool.QueryRow(ctx, `select sum(pg_total_relation_size(oid)) / 1e6 from pg_class
		where relkind = 'r' and relnamespace not in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)`).Scan(&p.TableMB)
}

// pagesOf, p50Of and p99Of return p.Pages, p.P50 and p.P99, or NaN if the value was not measured in that interval.
func pagesOf(p point) float64 { return orNaN(p.Pages) }
func p50Of(p point) float64   { return orNaN(p.P50) }
func p99Of(p point) float64   { return orNaN(p.P99) }

func orNaN(value *float64) float64 {
	if value == nil {
		return math.NaN()
	}
	return *value
}
