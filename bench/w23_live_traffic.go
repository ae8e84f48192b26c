package main

import "context"

// W23: single enqueues of new keys while a worker runs the tasks.
func workload23() workload {
	return workload{"W23", "live traffic", func(e *env) []group {
		p := producers{8, 8}
		g := group{Name: newSingles + p.String() + ", with a worker running", rounds: e.rounds}
		for _, s := range e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileTunedSystem()}) {
			g.Variants = append(g.Variants, variant{Name: s.name, run: func(ctx context.Context, round int) (sample, error) {
				return e.withWorker(ctx, s, p, 0, newKeysFromOne, round)
			}})
		}
		return []group{g}
	}}
}
