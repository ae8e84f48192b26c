package main

import "fmt"

// W7: a worker's throughput, as in W5, but with a long backlog, half of which is not yet due. For comparison, the "alone" variants run the
// same number of tasks without that backlog.
func workload7() workload {
	return workload{"W7", "W5 with a long queue", func(e *env) []group {
		g := group{Name: fmt.Sprintf("%d tasks of %d pending, half of these not due", e.tasks, e.pending), rounds: e.slowRounds}
		for _, s := range e.longSystems() {
			tasks := e.tasksOf(s, e.tasks)
			g.Variants = append(g.Variants,
				e.workVariant(s.name, workCell{system: s, label: " W7", tasks: tasks, mark: 1000, backlog: e.pending}),
				e.workVariant(s.name+baselineSuffix, workCell{system: s, label: " W7 alone", tasks: tasks, mark: 1000}))
		}
		return []group{g}
	}}
}

const baselineSuffix = ", alone"

// longSystems returns the systems that W7 and W8 compare. If the run has a time budget, it omits the gue library, which would take too
// long. W5 still measures gue.
func (e *env) longSystems() []system {
	if e.budget > 0 {
		return e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileTunedSystem(), bareSystem()})
	}
	return e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileTunedSystem(), gueSystem(), bareSystem()})
}
