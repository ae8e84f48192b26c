package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

func TestIdealRate(t *testing.T) {
	for want, limit := range map[float64]featureLimit{64: {}, 30: perTenant, 40: sharedRate, 5: {running: 10, rate: 50}} {
		if got := limit.idealRate(busySlots, 2*time.Second); got != want {
			t.Errorf("%+v allows %v tasks a second, not %v", limit, got, want)
		}
	}
}

func TestBacklogTable(t *testing.T) {
	round := func(share, cpu float64) sample {
		return sample{ServerMicros: &cpu, Extra: map[string]float64{"ideal": 80, "share": share, "claims": 1}}
	}
	g := group{Workload: "busy-fleet", Variants: []variant{
		{Name: plainFleet.name, Samples: []sample{round(1, 1000), round(1, 2000), round(1, 4000)}},
		{Name: "limited", Samples: []sample{round(0.9, 3000), round(0.7, 8000), round(0.8, 8000)}},
	}}
	var b strings.Builder
	g.table(&b)
	if row := "| limited | 80 | 0.80 (0.70–0.90) | 1.0 | 8.0 (3.0–8.0) | 3.0 (2.0–4.0) |"; !strings.Contains(b.String(), row) {
		t.Errorf("no row %q in %s", row, &b)
	}
}

func TestBesideRiverTable(t *testing.T) {
	g := group{Workload: "busy-fleet", Name: besideRiverTitle}
	cpu := [][]float64{{2000, 3000, 8000}, {1000, 2000, 2000}, {500, 500, 500}, {300, 600, 900}, {100, 200, 300}, {100, 100, 100}}
	for n, f := range append(besideRiver(8, 10), besideRiver(2, 100)...) {
		v := variant{Name: f.name}
		for _, micros := range cpu[n] {
			v.Samples = append(v.Samples, sample{ServerMicros: &micros, Extra: map[string]float64{"share": 0.9}})
		}
		g.Variants = append(g.Variants, v)
	}
	var b strings.Builder
	g.table(&b)
	for _, row := range []string{
		"| 8 of 10 slots | pgqueue | 0.90 | 3.00 (2.00–8.00) | 2.00 (1.50–4.00) |",
		"| 8 of 10 slots | River, 20 ms | 0.90 | 2.00 (1.00–2.00) | 1 |",
		"| 2 of 100 slots | pgqueue | 0.90 | 0.60 (0.30–0.90) | 3.00 |",
	} {
		if !strings.Contains(b.String(), row) {
			t.Errorf("no row %q in %s", row, &b)
		}
	}
}

// TestFleetsBesideRiver checks that each system runs the same tasks, which are unique only until they have finished.
func TestFleetsBesideRiver(t *testing.T) {
	const tasks = 20
	ctx, e := t.Context(), testEnv(t)
	want := finishedTasks{tasks: tasks, meanClaims: 1}
	for _, p := range timedPayloads(besideRiverTaskTime, 0, tasks) {
		want.meanTime += p.duration() / tasks
	}
	for _, f := range besideRiver(2, 5) {
		t.Run(f.name, func(t *testing.T) {
			_, pool, q, err := e.emptyQueue(ctx, f.system(), 1)
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			if err := errors.Join(f.load(ctx, pool, tasks), f.load(ctx, pool, tasks)); err != nil {
				t.Fatal(err)
			}
			checkCount(ctx, t, q, tasks, 0)
			if err := errors.Join(runTasks(ctx, f, pool, tasks), f.load(ctx, pool, tasks)); err != nil {
				t.Fatal(err)
			}
			checkCount(ctx, t, q, tasks, tasks)
			if done, err := f.finishedBetween(ctx, pool, time.Time{}, time.Now()); err != nil || done != want {
				t.Errorf("finished %+v, not %+v: %v", done, want, err)
			}
		})
	}
}

// runTasks runs the fleet until it has started that many tasks, and lets them finish.
func runTasks(ctx context.Context, f busyFleet, pool *pgxpool.Pool, tasks int) error {
	var started atomic.Int64
	return f.run(ctx, pool, func(time.Duration) { started.Add(1) }, func(ctx context.Context) (err error) {
		for err == nil && int(started.Load()) < tasks {
			err = pause(ctx, 10*time.Millisecond)
		}
		return err
	})
}

// TestCheckLimits runs a fleet within its limits, and then declares limits that it has exceeded.
func TestCheckLimits(t *testing.T) {
	ctx := t.Context()
	_, pool, _, err := testEnv(t).emptyQueue(ctx, pgqueueSystem(), 1)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	f, tasks := featureFleet(1, goWorkers, tenantLimits), 2*perTenant.running
	if err := f.load(ctx, pool, tasks); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(runTasks(ctx, f, pool, tasks), checkLimits(ctx, pool)); err != nil {
		t.Fatal(err)
	}
	for _, lower := range []string{"capacity => 2", "capacity => 100, rate => 2, per => '1 second'"} {
		if _, err := pool.Exec(ctx, "select pgqueue.declare_scope('t:*', "+lower+")"); err != nil {
			t.Fatal(err)
		}
		if err := checkLimits(ctx, pool); err == nil || !strings.Contains(err.Error(), "exceeded") {
			t.Errorf("%s: %v", lower, err)
		}
	}
}
