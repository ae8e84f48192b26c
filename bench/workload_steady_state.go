package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"time"
)

const (
	steadyPayload = 1000
	// trialRetention is the retention in steadyState's trial run. It is short, so that the trial includes the cost of pruning.
	trialRetention = 5 * time.Second
	trialLength    = 20 * time.Second
)

// steadyStateWorkload measures the highest throughput that a system sustains while it prunes a large history and a metrics exporter queries
// it.
func steadyStateWorkload() workload {
	return workload{"steady-state", func(e *env) []group {
		if e.long.length == 0 {
			return nil
		}
		g := group{Name: fmt.Sprintf("steady state for %s over %d finished tasks", e.long.length, e.long.history), rounds: e.longRounds, payload: steadyPayload}
		for _, s := range steadySystems() {
			if len(e.available([]system{s.system})) > 0 {
				g.Variants = append(g.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) { return e.steadyState(ctx, s) }})
			}
		}
		return []group{g}
	}}
}

// steadyState measures one system's throughput while it prunes a preloaded history of finished tasks. The history should keep its size
// during the run, which requires a retention of about that size divided by the throughput. steadyState therefore first estimates the
// throughput in a trial run.
func (e *env) steadyState(ctx context.Context, system steadySystem) (s sample, err error) {
	i, err := e.instance(ctx, system.system, " steady-state")
	if err != nil {
		return s, err
	}
	var retention time.Duration
	if system.preload != "" {
		trial, err := e.sustain(ctx, system, i, min(trialLength, e.long.length), trialRetention)
		if err != nil {
			return s, fmt.Errorf("trial run: %w", err)
		}
		start := time.Now()
		oldest, err := e.preload(ctx, system, i, time.Duration(float64(e.long.history)/trial.Rate*float64(time.Second)))
		if err != nil {
			return s, fmt.Errorf("load the history: %w", err)
		}
		retention = time.Since(oldest).Truncate(time.Millisecond)
		fmt.Fprintf(os.Stderr, "steady-state %s: %.0f/s in the trial, history loaded in %.0f s, retention %s\n", system.name, trial.Rate, time.Since(start).Seconds(), retention)
	} else if err := e.checkpoint(ctx); err != nil {
		return s, err
	}
	if system.name != pgqueueName {
		return e.sustain(ctx, system, i, e.long.peerLength, retention)
	}
	return e.sustain(ctx, system, i, e.long.length, retention)
}

// summarize computes this workload's summary figures, such as the table growth and the worker's peak memory, and returns them by name. The
// timeline must have at least four intervals of equal length.
func summarize(timeline []point) map[string]float64 {
	n := len(timeline)
	last := timeline[n-1]
	minute := max(1, min(n/2, int(math.Round(60*float64(n)/last.Seconds))))
	var first, final float64
	for i := range minute {
		first += timeline[i].Rate
		final += timeline[n-1-i].Rate
	}
	sizes, rates := make([]float64, n), make([]float64, n)
	for i, p := range timeline {
		sizes[i], rates[i] = p.TableMB, p.Rate
	}
	slices.Sort(rates)
	// table_growth is the peak table size in the last quarter of the run, divided by the peak in the second quarter. It uses peaks because
	// the size rises and falls with each vacuum. The first quarter is unsuitable as a baseline, because a freshly loaded table has no dead
	// rows yet.
	figures := map[string]float64{"table_growth": slices.Max(sizes[n-n/4:]) / slices.Max(sizes[n/4:n/2]), "table_mb": last.TableMB}
	figures["upper_quartile_rate"] = percentile(rates, 75)
	if first > 0 {
		figures["last_to_first_minute"] = final / first
	}
	if last.WorkerPeakMB > 0 {
		figures["worker_peak_mb"] = last.WorkerPeakMB
	}
	return figures
}
