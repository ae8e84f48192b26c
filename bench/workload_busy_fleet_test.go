package main

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestIdealRate(t *testing.T) {
	for want, limit := range map[float64]featureLimit{64: {}, 30: perTenant, 40: sharedRate, 5: {running: 10, rate: 50}} {
		if got := limit.idealRate(2 * time.Second); got != want {
			t.Errorf("%+v allows %v tasks a second, not %v", limit, got, want)
		}
	}
}

func TestBacklogTable(t *testing.T) {
	round := func(share, cpu float64) sample {
		return sample{ServerMicros: &cpu, Extra: map[string]float64{"ideal": 80, "share": share, "claims": 1}}
	}
	g := group{Workload: "busy-fleet", Variants: []variant{
		{Name: plainFleet.name(), Samples: []sample{round(1, 1000), round(1, 2000), round(1, 4000)}},
		{Name: "limited", Samples: []sample{round(0.9, 3000), round(0.7, 8000), round(0.8, 8000)}},
	}}
	var b strings.Builder
	g.table(&b)
	if row := "| limited | 80 | 0.80 (0.70–0.90) | 1.0 | 8.0 (3.0–8.0) | 3.0 (2.0–4.0) |"; !strings.Contains(b.String(), row) {
		t.Errorf("no row %q in %s", row, &b)
	}
}

// TestCheckLimits runs a fleet within its limits, and then declares limits that it has exceeded.
func TestCheckLimits(t *testing.T) {
	ctx := t.Context()
	_, pool, _, err := testEnv(t).emptyQueue(ctx, pgqueueSystem(), 1)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	tasks := 2 * perTenant.running
	if err := errors.Join(tenantLimits.declare(ctx, pool), tenantLimits.load(ctx, pool, tasks)); err != nil {
		t.Fatal(err)
	}
	var started atomic.Int64
	err = busyFleet{1, goWorkers, tenantLimits}.run(ctx, pool, func(time.Duration) { started.Add(1) }, func(ctx context.Context) (err error) {
		for err == nil && int(started.Load()) < tasks {
			err = pause(ctx, 10*time.Millisecond)
		}
		return err
	})
	if err := errors.Join(err, checkLimits(ctx, pool)); err != nil {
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
