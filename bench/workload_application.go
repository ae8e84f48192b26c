package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
)

const (
	applicationCallers  = 16
	applicationPause    = 100 * time.Millisecond // the longest time between two transactions of a caller
	applicationLength   = 2 * time.Second
	applicationTaskTime = 50 * time.Millisecond
)

// deployment is a number of workers and the queues that they serve.
type deployment struct{ workers, queues int }

func (d deployment) String() string {
	return fmt.Sprintf("workers: %d, queues: %d", d.workers, d.queues)
}

// queuesOf deals the queues to the workers, and returns those of the given one.
func (d deployment) queuesOf(worker int) (names []string) {
	for n := worker % d.queues; n < d.queues; n += d.workers {
		names = append(names, d.queueOf(n))
	}
	return names
}

func (d deployment) queueOf(number int) string { return fmt.Sprint("q", number%d.queues) }

// router is a queue whose enqueueTx can send tasks to several named queues.
type router interface {
	// route sets the function that names the queue of the task with a given number.
	route(queueOf func(number int) string)
}

// applicationWorkload measures what workers with free slots cost an application that enqueues in its own transactions, and how soon they
// start its tasks.
func applicationWorkload() workload {
	return workload{"application", func(e *env) (groups []group) {
		for _, d := range []deployment{{0, 1}, {1, 1}, {1, 8}, {16, 1}, {16, 8}} {
			g := group{Name: d.String(), rounds: e.latencyRounds}
			for _, s := range []system{pgqueueSystem(), riverSystem(), riverTunedSystem()} {
				g.Variants = append(g.Variants, variant{Name: s.name, run: func(ctx context.Context, round int) (sample, error) {
					return e.application(ctx, s, d, round)
				}})
			}
			groups = append(groups, g)
		}
		return groups
	}}
}

// taskTimes are the times of one task: when its transaction began and returned, and when its handler started.
type taskTimes struct {
	called, committed time.Time
	starts            []time.Time
}

// applicationRun records the tasks of one measurement, by their numbers.
type applicationRun struct {
	mu      sync.Mutex
	tasks   []taskTimes
	started int
}

// transact returns a call that pauses and then runs one transaction.
func (r *applicationRun) transact(q queue) call {
	return func(ctx context.Context, random *rand.Rand) (tally, error) {
		if err := pause(ctx, time.Duration(random.Int64N(int64(applicationPause)))); err != nil {
			return tally{}, err
		}
		r.mu.Lock()
		number := len(r.tasks)
		r.tasks = append(r.tasks, taskTimes{called: time.Now()})
		r.mu.Unlock()
		_, err := q.enqueue(ctx, number)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.tasks[number].committed = time.Now()
		return tally{1, 1}, err
	}
}

func (r *applicationRun) handle(number int) {
	r.mu.Lock()
	r.tasks[number].starts = append(r.tasks[number].starts, time.Now())
	r.started++
	r.mu.Unlock()
	time.Sleep(tasktime.Draw(applicationTaskTime, number))
}

// awaitStarts waits until there have been as many starts as tasks.
func (r *applicationRun) awaitStarts(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		r.mu.Lock()
		left := len(r.tasks) - r.started
		r.mu.Unlock()
		if left <= 0 {
			return nil
		}
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("%d tasks have not started: %w", left, err)
		}
	}
}

// latencies returns the percentiles of the tasks from the given number on. It fails unless each task has started runs times.
func (r *applicationRun) latencies(from, runs int) (map[string]float64, error) {
	times := make(map[string][]float64)
	for number, t := range r.tasks {
		if len(t.starts) != runs {
			return nil, fmt.Errorf("task %d of %d ran %d times", number, len(r.tasks), len(t.starts))
		}
		if number < from {
			continue
		}
		times["caller"] = append(times["caller"], t.committed.Sub(t.called).Seconds()*1000)
		for _, at := range t.starts {
			times["start"] = append(times["start"], at.Sub(t.committed).Seconds()*1000)
		}
	}
	figures := make(map[string]float64)
	for name, values := range times {
		slices.Sort(values)
		figures[name+"_p50_ms"], figures[name+"_p99_ms"] = percentile(values, 50), percentile(values, 99)
	}
	return figures, nil
}

func (e *env) application(ctx context.Context, system system, d deployment, round int) (s sample, err error) {
	i, err := e.instance(ctx, system, " application")
	if err != nil {
		return s, err
	}
	if err := errors.Join(i.empty(ctx), e.checkpoint(ctx)); err != nil {
		return s, err
	}
	callers := *i
	callers.system = withApplicationWrite(system)
	pool, q, err := callers.connect(ctx, applicationCallers)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	q.(applicationQueue).txQueue.(router).route(d.queueOf)

	var run applicationRun
	running, shared := errgroup.WithContext(ctx)
	working, stop := context.WithCancel(shared)
	defer stop()
	for n := range d.workers {
		running.Go(func() error {
			return i.workOn(working, workConfig{concurrency: workerConcurrency, queues: d.queuesOf(n), handle: func() {}, sampleEvery: 1, sample: run.handle})
		})
	}
	var warm tally
	running.Go(func() (err error) {
		defer stop()
		// Each worker's sessions have to compile the functions that they call.
		length := e.warm + time.Duration(d.workers)*150*time.Millisecond
		if warm, _, err = drive(shared, applicationCallers, length, uint64(2*round), run.transact(q)); err != nil {
			return fmt.Errorf("warm up: %w", err)
		}
		start, err := e.read(shared)
		if err != nil {
			return err
		}
		done, took, err := drive(shared, applicationCallers, applicationLength, uint64(2*round+1), run.transact(q))
		if err != nil {
			return err
		}
		if s, err = e.since(shared, start, done.sent, took); err != nil || d.workers == 0 {
			return err
		}
		return run.awaitStarts(shared)
	})
	if err := running.Wait(); err != nil {
		return s, err
	}

	runs := min(d.workers, 1)
	if s.Extra, err = run.latencies(warm.sent, runs); err != nil {
		return s, err
	}
	found, err := q.count(ctx)
	if err != nil {
		return s, err
	}
	if want := (counts{pending: (1 - runs) * len(run.tasks), settled: runs * len(run.tasks)}); found != want {
		return s, fmt.Errorf("%d tasks are pending and %d settled of %d", found.pending, found.settled, len(run.tasks))
	}
	return s, i.cleanUp(ctx, false)
}

// workOn runs a worker with its own pool, of pgx's default size on a small machine, until ctx ends.
func (i *instance) workOn(ctx context.Context, config workConfig) error {
	pool, q, err := i.connect(ctx, 4)
	if err != nil {
		return err
	}
	defer pool.Close()
	return q.work(ctx, config)
}

func (g group) applicationTable(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	b.WriteString("| | transactions/s | transaction p50 ms | p99 | from commit to start p50 ms | p99 | server us |\n")
	b.WriteString("| --- | ---: | ---: | ---: | ---: | ---: | ---: |\n")
	for _, v := range g.Variants {
		fmt.Fprintf(b, "| %s | %s |", v.Name, number(median(pick(v.Samples, rate)), 0))
		for _, figure := range []string{"caller_p50_ms", "caller_p99_ms", "start_p50_ms", "start_p99_ms"} {
			fmt.Fprintf(b, " %s |", number(median(pick(v.Samples, extra(figure))), 1))
		}
		fmt.Fprintf(b, " %s |\n", number(median(pick(v.Samples, server)), 0))
	}
}
