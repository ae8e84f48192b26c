package main

import (
	"context"
	"fmt"
	"math/rand/v2"
)

// duplicatesWorkload measures enqueues whose active key is already held by a pending task.
func duplicatesWorkload() workload {
	return workload{"duplicates", func(e *env) []group {
		var groups []group
		for _, c := range []struct {
			keys int
			producers
		}{{1, producers{8, 8}}, {1000, producers{8, 8}}, {1000, producers{manyCallers, 8}}} {
			name := "duplicates of 1 task, "
			if c.keys > 1 {
				name = fmt.Sprintf("duplicates of %d tasks, ", c.keys)
			}
			g := group{Name: name + c.String(), rounds: e.rounds}
			for _, s := range e.available(c.systems(pgqueueSystem(), riverSystem(), bareSystem(), graphileSystem(), pgqueueSQLSystem())) {
				g.Variants = append(g.Variants, e.enqueueVariant(enqueueCell{
					system: s, producers: c.producers, created: none,
					prepare: func(ctx context.Context, q queue) (int, error) { return q.enqueueMany(ctx, numbers(0, c.keys)) },
					call: func(q queue) call {
						return func(ctx context.Context, random *rand.Rand) (tally, error) {
							created, err := q.enqueue(ctx, random.IntN(c.keys))
							return one(created), err
						}
					},
				}))
			}
			groups = append(groups, g)
		}
		return groups
	}}
}

func numbers(from, to int) []int {
	list := make([]int, 0, to-from)
	for n := from; n < to; n++ {
		list = append(list, n)
	}
	return list
}
