package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const idleConcurrency = 10

const (
	idlePickUp = "from the call of enqueue to the handler's start, tasks 30 to 60 ms apart"
	trickle    = "the same, a task every 20 ms"
)

// W6: how long a task takes from the enqueue call to its handler when the worker is idle, and when tasks come in a trickle.
func workload6() workload {
	return workload{"W6", "pick-up latency", func(e *env) []group {
		idle, steady := group{Name: idlePickUp, rounds: e.latencyRounds}, group{Name: trickle, rounds: e.latencyRounds}
		for _, s := range e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileSystem(), gueSystem(), bareSystem()}) {
			idle.Variants = append(idle.Variants, variant{Name: s.name, run: func(ctx context.Context, round int) (sample, error) {
				random := rand.New(rand.NewPCG(6, uint64(round)))
				return e.latency(ctx, s, func(time.Duration) time.Duration { return time.Duration(30+random.IntN(30)) * time.Millisecond })
			}})
			steady.Variants = append(steady.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) {
				return e.latency(ctx, s, func(took time.Duration) time.Duration { return 20*time.Millisecond - took })
			}})
		}
		return []group{idle, steady}
	}}
}

// latency enqueues one task after the other. gap is the pause before each, after one that took so long to start.
func (e *env) latency(ctx context.Context, system system, gap func(took time.Duration) time.Duration) (s sample, err error) {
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
	pool, q, err := i.connect(ctx, 1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	workerPool, worker, err := i.connect(ctx, workerConnections)
	if err != nil {
		return s, err
	}
	defer workerPool.Close()
	if err := i.vacuum(ctx); err != nil {
		return s, err
	}

	working, stop := context.WithCancel(ctx)
	defer stop()
	started := make(chan time.Time, 1)
	ended := make(chan error, 1)
	go func() {
		ended <- worker.work(working, workConfig{idleConcurrency, func() { started <- time.Now() }})
	}()
	const warm = 10
	var latencies []float64
	var start meter
	var took time.Duration
	for n := range warm + e.latencies {
		if n == warm {
			if start, err = e.read(ctx); err != nil {
				return s, err
			}
		}
		if err := pause(ctx, gap(took)); err != nil {
			return s, err
		}
		if took, err = pickUp(ctx, q, n, started, ended); err != nil {
			return s, err
		}
		if n >= warm {
			latencies = append(latencies, took.Seconds()*1000)
		}
	}
	if s, err = e.since(ctx, start, len(latencies), time.Since(start.at)); err != nil {
		return s, err
	}
	slices.Sort(latencies)
	s.Extra = map[string]float64{"p50_ms": percentile(latencies, 50), "p99_ms": percentile(latencies, 99)}
	stop()
	if err := <-ended; err != nil {
		return s, err
	}
	found, err := q.count(ctx)
	if err != nil {
		return s, err
	}
	if found.pending != 0 || found.settled != noHistory && found.settled != warm+e.latencies {
		return s, fmt.Errorf("%s: %d tasks are pending and %d settled of %d", system.name, found.pending, found.settled, warm+e.latencies)
	}
	return s, i.leave(ctx, false)
}

func pickUp(ctx context.Context, q queue, number int, started <-chan time.Time, ended <-chan error) (time.Duration, error) {
	called := time.Now()
	if err := q.enqueuePlain(ctx, number); err != nil {
		return 0, err
	}
	timeout := time.NewTimer(10 * time.Second)
	defer timeout.Stop()
	select {
	case at := <-started:
		return at.Sub(called), nil
	case err := <-ended:
		return 0, errors.Join(errors.New("the worker ended"), err)
	case <-timeout.C:
		return 0, errors.New("no handler started within 10 s")
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}
