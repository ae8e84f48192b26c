package main

import "fmt"

const snapshotWindows = 10

// W8: a worker's throughput, as in W5, but over more tasks and while another session holds an old snapshot. For comparison, the "alone"
// variants do the same work without the snapshot.
func workload8() workload {
	return workload{"W8", "W5 under an old snapshot", func(e *env) []group {
		g := group{Name: fmt.Sprintf("%d tasks under a snapshot in another session", e.snapshotTasks), rounds: e.slowRounds}
		for _, s := range e.longSystems() {
			tasks := e.tasksOf(s, e.snapshotTasks)
			c := workCell{system: s, tasks: tasks, mark: tasks / snapshotWindows, snapshot: true}
			g.Variants = append(g.Variants, e.workVariant(s.name, c))
			c.snapshot = false
			g.Variants = append(g.Variants, e.workVariant(s.name+baselineSuffix, c))
		}
		return []group{g}
	}}
}
