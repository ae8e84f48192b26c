package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	hotKeys = 1000
	zipf    = 1.1
	// hotHold is how long each handler takes. With 100 concurrent handlers, the worker can finish at most 1,000 tasks per second, whichever
	// system is measured. An enqueue creates a task only if the previous task with its key has finished, so this common limit makes all
	// systems create about the same number of tasks.
	hotHold = 100 * time.Millisecond
)

// W3: producers enqueue tasks with active keys while a worker runs them. The keys follow a Zipf distribution, so a few "hot" keys get most
// of the enqueues.
func workload3() workload {
	return workload{"W3", "hot keys with a worker", func(e *env) []group {
		var groups []group
		for _, p := range []producers{{8, 8}, {manyCallers, 8}} {
			g := group{Name: fmt.Sprintf("zipf(%.1f) over %d keys, %v, worker with %v handlers", zipf, hotKeys, p, hotHold), rounds: e.rounds}
			for _, s := range []system{pgqueueSystem(), riverSystem(), bareHeldSystem()} {
				g.Variants = append(g.Variants, variant{Name: s.name, run: func(ctx context.Context, round int) (sample, error) {
					measured, err := e.withWorker(ctx, s, p, hotHold, hotCall, round)
					if err == nil && measured.Extra["created_share"] == 1 {
						err = errors.New("no key was ever held")
					}
					return measured, err
				}})
			}
			groups = append(groups, g)
		}
		return groups
	}}
}

// withWorker measures enqueues while a worker process runs the tasks. calls builds the enqueue call that the producers repeat, and hold is
// how long each handler takes.
func (e *env) withWorker(ctx context.Context, system system, p producers, hold time.Duration, calls func(queue) call, round int) (s sample, err error) {
	i, err := e.instance(ctx, system, "")
	if err != nil {
		return s, err
	}
	if err := i.empty(ctx); err != nil {
		return s, err
	}
	if err := e.checkpoint(ctx); err != nil {
		return s, err
	}
	pool, q, err := i.connect(ctx, p.connections)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	w, err := i.startLiveWorker(ctx, q, math.MaxInt, hold)
	if err != nil {
		return s, err
	}
	f := calls(q)
	warm, _, err := drive(ctx, p.callers, e.warm, uint64(2*round), f)
	if err != nil {
		return s, w.killWithError(err)
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, w.killWithError(err)
	}
	done, took, err := drive(ctx, p.callers, e.cell, uint64(2*round+1), f)
	if err != nil {
		return s, w.killWithError(err)
	}
	if s, err = e.since(ctx, start, done.sent, took); err != nil {
		return s, w.killWithError(err)
	}
	last, err := w.end()
	if err != nil {
		return s, err
	}
	created := 1 + warm.created + done.created
	s.Extra = map[string]float64{"created_share": float64(done.created) / float64(done.sent), "started_share": float64(last.Tasks) / float64(created)}

	if err := checkHandled(ctx, q, system.name, created, last.Tasks); err != nil {
		return s, err
	}
	return s, i.cleanUp(ctx, false)
}

// startLiveWorker starts a worker process on empty tables, and returns once it has run warmTasks tasks as a warm-up and has then started
// one more. mark and hold are as in workerSpec.
func (i *instance) startLiveWorker(ctx context.Context, q queue, mark int, hold time.Duration) (*workerProcess, error) {
	if err := q.load(ctx, warmTasks, false); err != nil {
		return nil, err
	}
	w, err := startWorker(ctx, workerSpec{System: i.name, URL: i.url, Concurrency: workerConcurrency, Warm: warmTasks, Mark: mark, Hold: hold})
	if err != nil {
		return nil, err
	}
	// Vacuum and analyze while the tables still contain the warm-up tasks, because planner statistics from empty tables are unrealistic.
	if err := i.vacuum(ctx); err != nil {
		return nil, w.killWithError(err)
	}
	if err := errors.Join(q.load(ctx, 1, false), w.begin()); err != nil {
		return nil, w.killWithError(err)
	}
	// Wait until the worker has started its first task. Otherwise the measurement could end while the worker is still starting up.
	_, err = w.await(eventMark, 1)
	return w, err
}

// checkHandled returns an error unless the task counts in the database agree with created and handled: the numbers of tasks that were
// created and run after the worker's warm-up.
// It also returns an error if handled is 1, because the worker then ran only the task that startLiveWorker enqueues to detect that the
// worker has started.
func checkHandled(ctx context.Context, q queue, name string, created, handled int) error {
	found, err := q.count(ctx)
	if err != nil {
		return err
	}
	if found.pending != created-handled || found.settled != noHistory && found.settled != handled+warmTasks {
		return fmt.Errorf("%s: %d tasks were made and %d handled, but %d are pending and %d settled",
			name, created, handled, found.pending, found.settled)
	}
	if handled == 1 {
		return errors.New("the worker did nothing")
	}
	return nil
}

// hotCall returns a call that enqueues one task, whose key it picks from a Zipf distribution by using a table of cumulative weights.
func hotCall(q queue) call {
	weights := make([]float64, hotKeys)
	total := 0.0
	for k := range weights {
		total += math.Pow(float64(k+1), -zipf)
		weights[k] = total
	}
	return func(ctx context.Context, random *rand.Rand) (tally, error) {
		key, _ := slices.BinarySearch(weights, random.Float64()*total)
		created, err := q.enqueue(ctx, key)
		return one(created), err
	}
}
