package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
)

const (
	burstTasks   = 1000
	burstLoad    = 0.7 // of the ideal rate
	burstPhase   = 8 * time.Second
	burstTimeout = 5 * time.Minute
	burstOver    = 250 * time.Millisecond // the median wait at which the fleet has caught up
)

// burstWorkload measures how a fleet with tenant limits recovers from a burst in steady traffic.
func burstWorkload() workload {
	return workload{"burst", func(e *env) []group {
		if !e.fleets {
			return nil
		}
		return []group{e.burstGroup(1), e.burstGroup(16)}
	}}
}

func (e *env) burstGroup(workers int) group {
	g := group{Name: fmt.Sprintf("a burst of %d tasks in steady traffic, fleet of %d", burstTasks, workers), rounds: e.slowRounds}
	for _, name := range []string{tenantLimits.name, "with an old snapshot"} {
		g.Variants = append(g.Variants, variant{Name: name, run: func(ctx context.Context, _ int) (sample, error) {
			return e.burst(ctx, workers, name != tenantLimits.name)
		}})
	}
	return g
}

// waitLog collects how long the tasks that start have waited, in milliseconds.
type waitLog struct {
	mu    sync.Mutex
	waits []float64
}

func (l *waitLog) add(wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waits = append(l.waits, 1000*wait.Seconds())
}

// next waits that long, and returns the waits since its previous call.
func (l *waitLog) next(ctx context.Context, length time.Duration) (waits []float64, err error) {
	err = pause(ctx, length)
	l.mu.Lock()
	defer l.mu.Unlock()
	waits, l.waits = l.waits, nil
	return waits, err
}

// burst measures the waits under steady traffic with tenant limits, before a burst and after the fleet has caught up with it. The sample's
// rate and costs are those of catching up.
func (e *env) burst(ctx context.Context, workers int, snapshot bool) (s sample, err error) {
	i, pool, _, err := e.emptyQueue(ctx, pgqueueSystem(), 5)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	if err := tenantLimits.declare(ctx, pool); err != nil {
		return s, err
	}
	if snapshot {
		release, holdErr := i.holdSnapshot(ctx)
		if holdErr != nil {
			return s, holdErr
		}
		defer func() { err = errors.Join(err, release()) }()
	}
	var log waitLog
	err = featureFleet(workers, goWorkers, tenantLimits).run(ctx, pool, log.add, func(ctx context.Context) (err error) {
		sending, stop := context.WithCancel(ctx)
		sent := make(chan error, 1)
		go func() { sent <- sendToTenants(sending, pool) }()
		s, err = e.measureBurst(ctx, pool, &log)
		stop()
		return errors.Join(err, <-sent)
	})
	return s, errors.Join(err, checkLimits(ctx, pool))
}

func (e *env) measureBurst(ctx context.Context, pool *pgxpool.Pool, log *waitLog) (s sample, err error) {
	if _, err := log.next(ctx, busyWarm); err != nil {
		return s, err
	}
	before, err := log.next(ctx, burstPhase)
	if err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err := errors.Join(err, tenantLimits.load(ctx, pool, busyTaskTime, burstTasks)); err != nil {
		return s, err
	}
	tasks := 0
	for behind := true; behind; {
		waits, err := log.next(ctx, time.Second)
		if err != nil {
			return s, err
		}
		if time.Since(start.at) > burstTimeout {
			return s, fmt.Errorf("the fleet has not caught up within %s", burstTimeout)
		}
		tasks += len(waits)
		behind = tasks < burstTasks || len(waits) == 0 || median(waits) > 1000*burstOver.Seconds()
	}
	if s, err = e.since(ctx, start, tasks, time.Since(start.at)); err != nil {
		return s, err
	}
	after, err := log.next(ctx, burstPhase)
	s.Extra = map[string]float64{"before_ms": median(before), "after_ms": median(after)}
	return s, err
}

// sendToTenants enqueues single tasks for the tenants at evenly spaced times, until ctx ends.
func sendToTenants(ctx context.Context, pool *pgxpool.Pool) error {
	var callers errgroup.Group
	callers.SetLimit(4)
	gap, start := time.Duration(float64(time.Second)/(burstLoad*perTenant.idealRate(busySlots, busyTaskTime))), time.Now()
	for n := 0; pause(ctx, time.Until(start.Add(time.Duration(n)*gap))) == nil; n++ {
		callers.Go(func() error {
			_, err := pool.Exec(context.WithoutCancel(ctx), "select pgqueue.enqueue('task', $1, resource_keys => $2)",
				timedPayloads(busyTaskTime, burstTasks+n, 1)[0], []string{fmt.Sprint("t:", n%tenantCount)})
			return err
		})
	}
	return callers.Wait()
}

func (g group) burstTable(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	b.WriteString("| | p50 wait before, ms | caught up after, s | tasks/s meanwhile | server us | p50 wait after, ms |\n")
	b.WriteString("| --- | ---: | ---: | ---: | ---: | ---: |\n")
	for _, v := range g.Variants {
		fmt.Fprintf(b, "| %s |", v.Name)
		for _, m := range []measure{extra("before_ms"), func(s sample) float64 { return s.Seconds }, rate, server, extra("after_ms")} {
			fmt.Fprintf(b, " %s |", withRange(pick(v.Samples, m), 0))
		}
		b.WriteString("\n")
	}
}
