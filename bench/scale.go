package main

import (
	"cmp"
	"time"
)

// scale sets how much work the benchmark does. A comment starts with the workloads that use the field. A round is one measurement of each system
// or configuration that a workload compares.
type scale struct {
	rounds          int
	slowRounds      int                // rounds of the workloads that need long preparation
	latencyRounds   int                // rounds of the latency workloads, such as latency
	longRounds      int                // rounds of the longest comparisons, such as steady-state: one, unless --rounds asks for more
	budget          time.Duration      // time limit of the whole run, met by skipping rounds; 0 for no limit
	weights         map[string]float64 // shares of the budget, by workload
	cell, warm      time.Duration      // for fixed-time measurements: how long to measure, and to warm up first
	tasks           int                // drain: tasks in the backlog
	slowTasks       int                // drain: a smaller backlog for slow systems (see env.tasksOf); results are per task, so they remain comparable
	latencies       int                // latency: tasks whose latency is measured
	quietLatencies  int                // latency: the same for tasks that are 2 s apart
	pending         int                // fairness, sequences, expiry, repairs: tasks in the long backlog
	sequencedTasks  int                // sequences: tasks in the 1,000 sequences
	waiting         int                // resource-keys: tasks that wait for a resource key
	serialTasks     int                // resource-keys, sequences: number of tasks that run one after another under one resource key or sequence key
	rateLimitLength time.Duration      // resource-keys: duration of the run under a rate limit
	members         int                // groups: members of the group
	keyLength       time.Duration      // key-snapshot: duration of each run
	fleetLength     time.Duration      // busy-fleet, fleet-features: how long each round measures a fleet
	fleets          bool               // whether to run idle-fleet, busy-fleet, fleet-features and burst
	endToEnd        int                // end-to-end: tasks that are sent in batches; a twentieth as many are sent one at a time
	size            float64            // interfaces: multiplies the numbers of tasks; 0 skips the workload
	payload         int                // interfaces: bytes of each payload
	long            longScale
}

// longScale is the size of the workloads that run for minutes, steady-state and old-snapshot.
type longScale struct {
	length     time.Duration // how long to run pgqueue (but see peerLength); 0 skips both workloads
	peerLength time.Duration // run length for the other queue libraries, and for pgqueue with a retention of 0
	history    int           // steady-state: finished tasks to preload
	baseline   time.Duration // old-snapshot: how long to measure before another session opens a long-running transaction
	rate       int           // old-snapshot: tasks to enqueue per second
}

func newScale(o options) scale {
	s := scale{
		rounds: 5, slowRounds: 3, latencyRounds: 3, cell: 4 * time.Second, warm: time.Second,
		tasks: 20_000, slowTasks: 20_000, latencies: 300, pending: 1_000_000, sequencedTasks: 100_000,
		waiting: 100_000, serialTasks: 1000, rateLimitLength: time.Minute, keyLength: 15 * time.Second, members: 10_000,
		quietLatencies: 15, fleets: true, endToEnd: 100_000, size: o.size, payload: o.payload,
	}
	if o.quick {
		s = scale{
			rounds: 3, slowRounds: 1, latencyRounds: 1, budget: 215 * time.Second, weights: quickWeights, cell: 500 * time.Millisecond, warm: 200 * time.Millisecond,
			tasks: 20_000, slowTasks: 4_000, latencies: 60, pending: 200_000, sequencedTasks: 30_000,
			waiting: 20_000, serialTasks: 200, rateLimitLength: 5 * time.Second, keyLength: time.Second, members: 10_000,
			quietLatencies: 2, endToEnd: 10_000,
		}
	}
	if o.enqueues {
		s = enqueueScale(s, o.quick)
	}
	s.long, s.fleetLength, s.keyLength = o.long, o.fleetLength, cmp.Or(o.keyLength, s.keyLength)
	s.long.peerLength = cmp.Or(s.long.peerLength, s.long.length)
	s.longRounds = max(1, o.rounds)
	if o.rounds > 0 {
		s.rounds, s.slowRounds, s.latencyRounds, s.budget = o.rounds, o.rounds, o.rounds, 0
	}
	return s
}

// quickWeights are the workloads' relative shares of the time budget with --quick. Each is roughly the seconds that its workload takes.
var quickWeights = map[string]float64{"enqueue": 24, "duplicates": 22, "bulk": 40, "drain": 28, "latency": 15, "resource-keys": 35}

// budgetOf returns the share of the remaining time budget that goes to left[0], where left lists the workloads that have yet to run. It
// returns 0 if there is no budget.
func (s scale) budgetOf(left []workload, elapsed time.Duration) time.Duration {
	if s.budget == 0 {
		return 0
	}
	total := 0.0
	for _, w := range left {
		total += s.weights[w.name]
	}
	return max(time.Millisecond, time.Duration(float64(s.budget-elapsed)*s.weights[left[0].name]/total))
}
