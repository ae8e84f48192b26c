package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

const (
	featureTaskTime = 250 * time.Millisecond
	featureSlots    = 160 // of all workers together
	slotRate        = featureSlots * int(time.Second/featureTaskTime)
	noFeature       = "no feature"
)

// featureCase is a backlog whose tasks use some features.
type featureCase struct {
	name    string
	allowed int      // tasks a second that the slots and limits allow
	setup   []string // calls of SQL functions
	fields  string   // the arguments of jsonb_build_object for item i of n
}

var tenantLimits = featureCase{"tenant limits", 320, []string{"declare_scope('t:*', capacity => 4)"}, "'resource_keys', array['t:' || i % 20]"}

func featureCases() []featureCase {
	const api, bulk = "'resource_keys', array['api']", "'t:' || 20 * i / n"
	tenants := tenantLimits.setup
	capacity, rate := []string{"declare_scope('api', capacity => 50)"}, []string{"declare_scope('api', rate => 200, per => '1 second')"}
	return []featureCase{
		{noFeature, slotRate, nil, ""},
		{"unique, with expiry", slotRate, nil, "'unique', true, 'expires_after', '1 hour'"},
		{"LATEST", slotRate, nil, "'task_name', 'follow', 'active_key', (i % 1000)::text, 'payload', i % 1000"},
		{"fairness", slotRate, nil, "'fairness_key', 't' || i % 20"},
		{"sequences", slotRate, nil, "'sequence_key', 's' || i % 1000"},
		{"groups", slotRate, nil, "'after', case when i % 10 = 9 then array(select generate_series(i % 1000 - 8, i % 1000)) end"},
		{"children", slotRate, nil, "'task_name', 'parent', 'priority', -1"},
		{"exclusive keys", slotRate, nil, "'resource_keys', array['a' || i % 1000]"},
		{"capacity not reached", slotRate, []string{"declare_scope('api', capacity => 1000)"}, api},
		{"capacity reached", 200, capacity, api},
		{"capacity, priorities", 200, capacity, api + ", 'priority', i % 5"},
		{"capacity, sequences", 200, capacity, api + ", 'sequence_key', 's' || i % 1000"},
		{"capacity, batches", 200, capacity, api + ", 'task_name', 'batch'"},
		{"rate reached", 200, rate, api},
		{"rate, costs", 200, []string{"declare_scope('api', rate => 10000, per => '1 second')"},
			api + ", 'resource_costs', jsonb_build_object('api', 10 + 20 * (i % 5))"},
		{"rate, exclusive keys", 200, rate, "'resource_keys', array['api', 'a' || i % 1000]"},
		{"rate, tenant limits", 200, slices.Concat(rate, tenants), "'resource_keys', array['api', " + bulk + "]"},
		tenantLimits,
		{"tenant limits, in bulk", 320, tenants, "'resource_keys', array[" + bulk + "]"},
		{"tenant limits, fairness", 320, tenants, "'resource_keys', array[" + bulk + "], 'fairness_key', " + bulk},
		{"beside a closed key", slotRate, []string{"close_scope('api', delay => '1 day')"}, "'resource_keys', case when i % 4 = 0 then array['api'] end"},
	}
}

// busyFleetWorkload measures the share of the allowed rate that a fleet reaches with each feature, and how it recovers from a burst.
func busyFleetWorkload() workload {
	return workload{"busy-fleet", func(e *env) (groups []group) {
		if !e.fleets {
			return nil
		}
		for _, workers := range []int{1, 16, 64} {
			g := group{Name: fmt.Sprintf("a backlog, fleet of %d", workers), rounds: e.longRounds}
			for _, c := range featureCases() {
				g.Variants = append(g.Variants, variant{Name: c.name, run: func(ctx context.Context, _ int) (sample, error) {
					return e.drainFeature(ctx, c, workers)
				}})
			}
			groups = append(groups, g)
		}
		return append(groups, e.burstGroup(1), e.burstGroup(16))
	}}
}

// drainFeature measures the rate at which a fleet starts the tasks of a backlog.
func (e *env) drainFeature(ctx context.Context, c featureCase, workers int) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, pgqueueSystem(), 1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	warm := time.Duration(max(4, workers/4)) * time.Second // each session has to compile the functions
	backlog := max(10_000, int(1.5*float64(c.allowed)*(warm+e.keyLength).Seconds()))
	if err := errors.Join(c.declare(ctx, pool), c.load(ctx, pool, backlog), i.vacuum(ctx), e.checkpoint(ctx)); err != nil {
		return s, err
	}
	var started atomic.Int64
	err = i.runFeatureFleet(ctx, c, workers, func(time.Duration) { started.Add(1) }, func(ctx context.Context) error {
		if err := pause(ctx, warm); err != nil {
			return err
		}
		start, err := e.read(ctx)
		before := started.Load()
		if err := errors.Join(err, pause(ctx, e.keyLength)); err != nil {
			return err
		}
		s, err = e.since(ctx, start, int(started.Load()-before), time.Since(start.at))
		return err
	})
	if err != nil {
		return s, err
	}
	s.Extra = map[string]float64{"allowed": float64(c.allowed)}
	_, err = q.count(ctx) // checks the invariants
	return s, errors.Join(err, checkLimits(ctx, pool))
}

func (g group) featureTable(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	if strings.HasPrefix(g.Name, burstName) {
		g.burstTable(b)
		return
	}
	b.WriteString("| | allowed | tasks/s | share | server us | x no feature | WAL bytes |\n| --- | ---: | ---: | ---: | ---: | ---: | ---: |\n")
	for _, v := range g.Variants {
		allowed, reached := median(pick(v.Samples, extra("allowed"))), median(pick(v.Samples, rate))
		fmt.Fprintf(b, "| %s | %.0f | %.0f | %.2f | %s | %s | %s |\n", v.Name, allowed, reached, reached/allowed,
			number(median(pick(v.Samples, server)), 0), number(ratio(v.Samples, g.samples(noFeature), server), 1),
			number(median(pick(v.Samples, wal)), 0))
	}
}
