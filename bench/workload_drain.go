package main

import (
	"context"
	"fmt"
)

// drainWorkload measures one worker process that runs a preloaded backlog of tasks that do nothing.
func drainWorkload() workload {
	return workload{"drain", func(e *env) []group {
		g := group{Name: fmt.Sprintf("%d tasks, one worker of concurrency %d", e.tasks, workerConcurrency), rounds: e.rounds}
		for _, s := range e.available([]system{
			pgqueueSystem(), pgqueueZeroRetentionSystem(), riverSystem(), riverTunedSystem(), graphileSystem(), graphileTunedSystem(), bareSystem(), bareLoopsSystem(),
		}) {
			g.Variants = append(g.Variants, e.workVariant(s.name, workCell{system: s, tasks: e.tasksOf(s, e.tasks), mark: 1000}))
		}
		return []group{g}
	}}
}

func (e *env) workVariant(name string, c workCell) variant {
	return variant{Name: name, run: func(ctx context.Context, _ int) (sample, error) { return e.work(ctx, c) }}
}

func (e *env) tasksOf(s system, tasks int) int {
	switch s.name {
	case riverSystem().name, graphileSystem().name:
		return min(e.slowTasks, tasks)
	}
	return tasks
}
