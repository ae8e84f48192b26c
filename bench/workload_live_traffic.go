package main

import (
	"context"
	"errors"
	"fmt"
	"math"
)

// liveTrafficWorkload measures single enqueues of new keys while a worker runs the tasks.
func liveTrafficWorkload() workload {
	return workload{"live-traffic", func(e *env) []group {
		p := producers{8, 8}
		g := group{Name: newSingles + p.String() + ", with a worker running", rounds: e.rounds}
		for _, s := range e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileTunedSystem()}) {
			g.Variants = append(g.Variants, variant{Name: s.name, run: func(ctx context.Context, round int) (sample, error) {
				return e.withWorker(ctx, s, p, round)
			}})
		}
		return []group{g}
	}}
}

// withWorker measures enqueues while a worker process runs the tasks.
func (e *env) withWorker(ctx context.Context, system system, p producers, round int) (s sample, err error) {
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
	w, err := i.startLiveWorker(ctx, q, math.MaxInt)
	if err != nil {
		return s, err
	}
	f := newKeysFromOne(q)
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
	s.Extra = map[string]float64{"started_share": float64(last.Tasks) / float64(created)}

	if err := checkHandled(ctx, q, system.name, created, last.Tasks); err != nil {
		return s, err
	}
	return s, i.cleanUp(ctx, false)
}

// startLiveWorker starts a worker process on empty tables, and returns once it has run warmTasks tasks as a warm-up and has then started
// one more. mark is as in workerSpec.
func (i *instance) startLiveWorker(ctx context.Context, q queue, mark int) (*workerProcess, error) {
	if err := q.load(ctx, warmTasks); err != nil {
		return nil, err
	}
	w, err := startWorker(ctx, workerSpec{System: i.name, URL: i.url, Concurrency: workerConcurrency, Warm: warmTasks, Mark: mark})
	if err != nil {
		return nil, err
	}
	// Vacuum and analyze while the tables still contain the warm-up tasks, because planner statistics from empty tables are unrealistic.
	if err := i.vacuum(ctx); err != nil {
		return nil, w.killWithError(err)
	}
	if err := errors.Join(q.load(ctx, 1), w.begin()); err != nil {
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
