package main

import "fmt"

// W7: W5 with a long backlog, half of it not yet due. The "alone" variants do the same work without the backlog.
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

// longSystems returns the systems for the long variations of W5. With a time budget it omits gue, whose rate W5 already shows.
func (e *env) longSystems() []system {
	if e.budget > 0 {
		return e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileTunedSystem(), bareSystem()})
	}
	return e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileTunedSystem(), gueSystem(), bareSystem()})
}
