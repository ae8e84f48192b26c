package main

import (
	"context"
	"fmt"
	"os"
	"time"
)

// workload is one benchmark. Its groups are measured sequentially.
type workload struct {
	name   string // as in --only
	groups func(e *env) []group
}

// group is one table of the report: a set of variants that do the same work, and so can be compared.
type group struct {
	Workload string    `json:"workload"`
	Name     string    `json:"name"`
	Variants []variant `json:"variants"`
	rounds   int
	payload  int // size of each task's payload in bytes; 0 for the default
	// together, if set, measures all rounds of all variants at the same time, and stores their samples. The variants then have no run.
	together func(ctx context.Context, g *group) error
}

// variant is one row of a group's table: a system, or a system in a certain state, such as with a long backlog. It is also called a cell.
type variant struct {
	Name    string   `json:"name"`
	Samples []sample `json:"samples"`
	// Baseline and Peer name the rows that this one is compared with, in the workload interfaces.
	Baseline string `json:"baseline,omitempty"`
	Peer     string `json:"peer,omitempty"`
	run      func(ctx context.Context, round int) (sample, error)
}

func workloads() []workload {
	return []workload{
		enqueueWorkload(), duplicatesWorkload(), bulkWorkload(), drainWorkload(), latencyWorkload(), resourceKeysWorkload(),
		groupsWorkload(), timersWorkload(), steadyStateWorkload(), fairnessWorkload(), stepsWorkload(), citusWorkload(),
		requestKindsWorkload(), transactionsWorkload(), liveTrafficWorkload(), oldSnapshotWorkload(), keySnapshotWorkload(),
		batchHandlersWorkload(), sequencesWorkload(), expiryWorkload(), repairsWorkload(), idleFleetWorkload(), endToEndWorkload(),
		interfacesWorkload(), busyFleetWorkload(),
		fleetFeaturesWorkload(), burstWorkload(), applicationWorkload(),
	}
}

// run measures the selected groups of a workload, and returns them with their samples.
// If budget is not 0, each group gets an equal share of the remaining time. After its first round, a group starts another only if the
// duration of the previous round suggests that it will finish within that share.
func (e *env) run(ctx context.Context, w workload, budget time.Duration) ([]group, error) {
	groups := e.filter(w.groups(e))
	end := time.Now().Add(budget)
	for g := range groups {
		group := &groups[g]
		group.Workload = w.name
		orderNote = noteFor(group.payload)
		if group.together != nil {
			if err := group.together(ctx, group); err != nil {
				return nil, fmt.Errorf("%s: %w", group.Name, err)
			}
			continue
		}
		share := time.Now().Add(time.Until(end) / time.Duration(len(groups)-g))
		var last time.Duration
		for round := range group.rounds {
			roundBegan := time.Now()
			if round > 0 && budget > 0 && roundBegan.Add(last).After(share) {
				break
			}
			if err := group.measure(ctx, round); err != nil {
				return nil, err
			}
			last = time.Since(roundBegan)
		}
	}
	return groups, nil
}

// measure runs one round of a group. The order of the variants rotates with each round (ABC, BCA, CAB), so that drift in the machine's
// speed affects them all equally.
func (g *group) measure(ctx context.Context, round int) error {
	for turn := range g.Variants {
		v := &g.Variants[(turn+round)%len(g.Variants)]
		start := time.Now()
		s, err := v.run(ctx, round)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", g.Name, v.Name, err)
		}
		v.Samples = append(v.Samples, s)
		fmt.Fprintf(os.Stderr, "%s %s, round %d/%d, %s: %.0f/s (%.1f s in all)\n",
			g.Workload, g.Name, round+1, g.rounds, v.Name, s.Rate, time.Since(start).Seconds())
	}
	return nil
}

// runInOrder finishes each workload before it starts the next.
func (e *env) runInOrder(ctx context.Context, chosen []workload, start time.Time) (measured []group, err error) {
	for n, w := range chosen {
		groups, err := e.run(ctx, w, e.budgetOf(chosen[n:], time.Since(start)))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", w.name, err)
		}
		measured = append(measured, groups...)
	}
	return measured, nil
}

// runInterleaved measures every group once in each round, so that rates in different groups can be compared too.
func (e *env) runInterleaved(ctx context.Context, chosen []workload) (groups []group, err error) {
	rounds := 0
	for _, w := range chosen {
		for _, g := range e.filter(w.groups(e)) {
			if g.together != nil {
				return nil, fmt.Errorf("%s cannot be interleaved", w.name)
			}
			g.Workload = w.name
			groups, rounds = append(groups, g), max(rounds, g.rounds)
		}
	}
	for round := range rounds {
		for i := range groups {
			if g := &groups[i]; round < g.rounds {
				orderNote = noteFor(g.payload)
				if err := g.measure(ctx, round); err != nil {
					return nil, fmt.Errorf("%s: %w", g.Workload, err)
				}
			}
		}
	}
	return groups, nil
}
