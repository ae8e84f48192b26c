package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	liveProducers = 8
	// One task in liveSampling is sampled. The value is coprime with 20, the number of tenants that pgqueueTenantsSystem rotates through,
	// so that the samples include every tenant.
	liveSampling = 3
	liveInterval = 30 * time.Second
	liveWarmUp   = 5 * time.Second
)

// oldSnapshotWorkload enqueues tasks at a fixed rate while a worker runs them. After a baseline period, another session holds a snapshot
// open, which keeps vacuum from removing dead rows.
func oldSnapshotWorkload() workload {
	return workload{"old-snapshot", func(e *env) []group {
		if e.long.length == 0 {
			return nil
		}
		g := group{Name: fmt.Sprintf("%d tasks/s, with an old snapshot after the first %s", e.long.rate, e.long.baseline), rounds: e.longRounds}
		for _, s := range e.available([]system{pgqueueSystem(), pgqueueTenantsSystem(), riverTunedSystem(), graphileTunedSystem()}) {
			length := e.long.length
			if s.module != pgqueueSystem().module {
				length = e.long.peerLength
			}
			g.Variants = append(g.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) {
				return e.liveWithSnapshot(ctx, s, length)
			}})
		}
		return []group{g}
	}}
}

func (e *env) liveWithSnapshot(ctx context.Context, system system, length time.Duration) (s sample, err error) {
	i, err := e.instance(ctx, system, " old-snapshot")
	if err != nil {
		return s, err
	}
	spec := workerSpec{Mark: 1, SampleEvery: liveSampling, Length: e.long.baseline + length}
	return i.runTraffic(ctx, liveProducers+1, spec, func(ctx context.Context, r *traffic) (s sample, err error) {
		var calls atomic.Int64
		start, done := time.Now(), make(chan struct{})
		nextCall := func() time.Time {
			return start.Add(time.Duration(calls.Add(1)) * time.Second / time.Duration(e.long.rate))
		}
		load, ctx := errgroup.WithContext(ctx)
		for range liveProducers {
			load.Go(func() error { return r.enqueueAt(ctx, nextCall, done) })
		}
		load.Go(func() (err error) {
			defer close(done)
			s, err = e.recordSnapshot(ctx, i, r, length)
			return err
		})
		err = load.Wait()
		return s, err
	})
}

// enqueueAt enqueues one task at each time that next returns, however large the backlog is.
func (r *traffic) enqueueAt(ctx context.Context, next func() time.Time, done <-chan struct{}) error {
	for {
		select {
		case <-done:
			return nil
		case <-time.After(time.Until(next())):
		}
		number, _ := r.send(math.MaxInt)
		if _, err := r.queue.enqueue(ctx, number); err != nil {
			return fmt.Errorf("enqueue: %w", err)
		}
	}
}

// recordSnapshot first measures the traffic without an old snapshot. It then holds a snapshot in another session, and measures again for
// the duration length. It returns the sample of the second measurement, with the first measurement prepended to its timeline as a single
// point.
func (e *env) recordSnapshot(ctx context.Context, i *instance, r *traffic, length time.Duration) (s sample, err error) {
	if err := pause(ctx, min(liveWarmUp, e.long.baseline)); err != nil {
		return s, err
	}
	baseline, err := e.record(ctx, r, e.long.baseline, 1)
	if err != nil {
		return s, err
	}
	release, err := i.holdSnapshot(ctx)
	if err != nil {
		return s, err
	}
	s, err = e.record(ctx, r, length, max(4, int(length/liveInterval)))
	if err := errors.Join(err, release()); err != nil {
		return s, err
	}
	baseline.Timeline[0].Seconds = 0
	s.Timeline = append(baseline.Timeline, s.Timeline...)
	s.Extra["offered_per_second"] = float64(e.long.rate)
	return s, nil
}

// liveFigures lists the metrics that this workload reports. Each is measured both before and while another session holds a snapshot open.
var liveFigures = []struct {
	name string
	of   func(point) float64
}{{"pages per task", pagesOf}, {"p50 wait in ms", p50Of}, {"p99 wait in ms", p99Of}}

// extremes returns three values of one metric in an old-snapshot sample: the value before the snapshot, the value in the last interval, and
// the highest value in any interval with the snapshot. If the metric is NaN in any interval with the snapshot, worst is NaN.
// The function passed as "of" extracts the metric from a point of the sample's timeline.
func extremes(s sample, of func(point) float64) (baseline, last, worst float64) {
	values := make([]float64, len(s.Timeline))
	for n, p := range s.Timeline {
		values[n] = of(p)
	}
	return values[0], values[len(values)-1], slices.Max(values[1:])
}

func liveSnapshotRemarks(s sample) []string {
	list := []string{fmt.Sprintf("snapshot for %.0f s", s.Seconds)}
	for _, f := range liveFigures {
		baseline, last, worst := extremes(s, f.of)
		list = append(list, fmt.Sprintf("%s %s before / %s last / %s worst", f.name, number(baseline, 1), number(last, 1), number(worst, 1)))
	}
	return list
}
