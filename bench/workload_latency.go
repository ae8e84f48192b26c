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
	idlePickUp  = "from the call of enqueue to the handler's start, tasks 30 to 60 ms apart"
	trickle     = "the same, a task every 20 ms"
	alternating = "the same, alternating task by task with tuned River, 10 to 30 ms apart"

	pairedTrickle = "alternating with tuned River, each system's tasks 20 ms apart"
	pairedQuiet   = "alternating with tuned River, each system's tasks 2 s apart"
)

// latencyWorkload measures the latency from the enqueue call to the handler, for an idle worker and for a slow, steady stream of tasks.
func latencyWorkload() workload {
	return workload{"latency", func(e *env) []group {
		idle, steady := group{Name: idlePickUp, rounds: e.latencyRounds}, group{Name: trickle, rounds: e.latencyRounds}
		for _, s := range e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileSystem(), bareSystem()}) {
			idle.Variants = append(idle.Variants, variant{Name: s.name, run: func(ctx context.Context, round int) (sample, error) {
				random := rand.New(rand.NewPCG(6, uint64(round)))
				return e.latency(ctx, s, func(time.Duration) time.Duration { return time.Duration(30+random.IntN(30)) * time.Millisecond })
			}})
			steady.Variants = append(steady.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) {
				return e.latency(ctx, s, func(took time.Duration) time.Duration { return 20*time.Millisecond - took })
			}})
		}
		// The two systems take turns, so each pause is half of the time between one system's tasks.
		return []group{
			idle, steady,
			e.pairedLatency(alternating, e.latencies, func(random *rand.Rand, _ time.Duration) time.Duration {
				return time.Duration(10+random.IntN(20)) * time.Millisecond
			}),
			e.pairedLatency(pairedTrickle, e.latencies, func(_ *rand.Rand, took time.Duration) time.Duration { return 10*time.Millisecond - took }),
			// The jitter keeps the tasks from arriving in step with a worker's polls.
			e.pairedLatency(pairedQuiet, e.quietLatencies, func(random *rand.Rand, _ time.Duration) time.Duration {
				return time.Duration(900+random.IntN(200)) * time.Millisecond
			}),
		}
	}}
}

// pairedLatency returns a group that alternates between pgqueue and tuned River after every task. Commit latency drifts between rounds by
// more than the two systems differ, and this way the drift affects both equally.
func (e *env) pairedLatency(name string, tasks int, gap func(random *rand.Rand, took time.Duration) time.Duration) group {
	run := func(ctx context.Context, round int) (sample, error) {
		random := rand.New(rand.NewPCG(6, uint64(round)))
		return e.latencyOf(ctx, tasks, func(took time.Duration) time.Duration { return gap(random, took) }, pgqueueSystem(), riverTunedSystem())
	}
	return group{Name: name, rounds: e.latencyRounds, Variants: []variant{{Name: pgqueueName, run: run}}}
}

// latency is latencyOf for one system.
func (e *env) latency(ctx context.Context, system system, gap func(took time.Duration) time.Duration) (sample, error) {
	return e.latencyOf(ctx, e.latencies, gap, system)
}

// latencyOf enqueues tasks one at a time, and measures the time from each enqueue to the start of its handler. gap returns the pause before
// a task, given the latency of the previous one. If two systems are given, they take turns, and the second system's percentiles are stored
// in the sample's Extra with the prefix "peer_".
func (e *env) latencyOf(ctx context.Context, tasks int, gap func(took time.Duration) time.Duration, systems ...system) (s sample, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	workers := make([]*idleWorker, len(systems))
	for n, system := range systems {
		if workers[n], err = e.startIdle(ctx, system); err != nil {
			return s, err
		}
	}
	const warm, warmGap = 10, 60 * time.Millisecond
	var start meter
	var took time.Duration
	for n := range warm + tasks {
		if n == warm {
			if start, err = e.read(ctx); err != nil {
				return s, err
			}
		}
		for _, w := range workers {
			wait := gap(took)
			if n < warm {
				wait = min(wait, warmGap)
			}
			if err := pause(ctx, wait); err != nil {
				return s, err
			}
			if took, err = w.pickUp(ctx, n); err != nil {
				return s, err
			}
		}
	}
	if s, err = e.since(ctx, start, tasks*len(workers), time.Since(start.at)); err != nil {
		return s, err
	}
	s.Extra = make(map[string]float64)
	prefix := ""
	for _, w := range workers {
		sorted := slices.Sorted(slices.Values(w.latencies[warm:]))
		s.Extra[prefix+"p50_ms"], s.Extra[prefix+"p99_ms"] = percentile(sorted, 50), percentile(sorted, 99)
		s.Extra[prefix+"returned_p50_ms"] = percentile(slices.Sorted(slices.Values(w.afterReturn[warm:])), 50)
		prefix = "peer_"
		err = errors.Join(err, w.finish(ctx))
	}
	return s, err
}

// idleWorker holds a worker that was started on empty tables, and the producer that enqueues tasks for it.
type idleWorker struct {
	instance *instance
	producer queue
	started  chan time.Time
	ended    chan error
	stop     context.CancelFunc
	delayed  int

	latencies, afterReturn []float64 // in ms, from the call of enqueue and from its return
}

// startIdle empties the system's tables, and starts a worker in this process. The connections of the worker and of its producer stay open
// until ctx ends.
func (e *env) startIdle(ctx context.Context, system system) (*idleWorker, error) {
	i, err := e.instance(ctx, system, "")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(i.empty(ctx), e.checkpoint(ctx), i.vacuum(ctx)); err != nil {
		return nil, err
	}
	pool, producer, err := i.connect(ctx, 1)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, pool.Close)
	delayed, err := addDelayed(ctx, producer)
	if err != nil {
		return nil, err
	}
	workerPool, worker, err := i.connect(ctx, workerConnections)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, workerPool.Close)
	working, stop := context.WithCancel(ctx)
	w := &idleWorker{instance: i, producer: producer, started: make(chan time.Time, 1), ended: make(chan error, 1), stop: stop, delayed: delayed}
	go func() {
		w.ended <- worker.work(working, workConfig{concurrency: idleConcurrency, handle: func() { w.started <- time.Now() }})
	}()
	return w, nil
}

// finish stops the worker and checks that it has completed every task.
func (w *idleWorker) finish(ctx context.Context) error {
	w.stop()
	if err := <-w.ended; err != nil {
		return err
	}
	found, err := w.producer.count(ctx)
	if err != nil {
		return err
	}
	if found.pending != w.delayed || found.settled != noHistory && found.settled != len(w.latencies) {
		return fmt.Errorf("%s: %d tasks are pending and %d settled of %d", w.instance.name, found.pending, found.settled, len(w.latencies))
	}
	return w.instance.cleanUp(ctx, false)
}

// pickUp enqueues a task, and records and returns the time until its handler starts.
func (w *idleWorker) pickUp(ctx context.Context, number int) (time.Duration, error) {
	called := time.Now()
	if err := w.producer.enqueuePlain(ctx, number); err != nil {
		return 0, err
	}
	returned := time.Now()
	timeout := time.NewTimer(10 * time.Second)
	defer timeout.Stop()
	select {
	case at := <-w.started:
		w.latencies = append(w.latencies, at.Sub(called).Seconds()*1000)
		w.afterReturn = append(w.afterReturn, at.Sub(returned).Seconds()*1000)
		return at.Sub(called), nil
	case err := <-w.ended:
		return 0, errors.Join(errors.New("the worker ended"), err)
	case <-timeout.C:
		return 0, errors.New("no handler started within 10 s")
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}
