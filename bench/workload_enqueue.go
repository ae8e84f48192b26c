package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
)

const newSingles = "new keys, "

// enqueueWorkload measures unique enqueues of new keys, one per call.
func enqueueWorkload() workload {
	return workload{"enqueue", func(e *env) []group {
		var groups []group
		for _, p := range []producers{{1, 1}, {manyCallers, 1}, {8, 8}, {someCallers, 8}, {manyCallers, 8}} {
			g := group{Name: newSingles + p.String(), rounds: e.rounds}
			compared := p.systems(pgqueueSystem(), riverSystem(), bareSystem(), graphileSystem(), pgqueueSQLSystem(), bareInsertSystem())
			if p.callers == someCallers { // this cell is published with both peers
				compared = append(compared, graphileSystem())
			}
			for _, s := range e.available(compared) {
				if e.budget > 0 && s.name == bareInsertSystem().name {
					continue // save time: this system's results are close to those of bareSystem
				}
				g.Variants = append(g.Variants, e.enqueueVariant(newKeysCell(s, p)))
			}
			groups = append(groups, g)
		}
		return groups
	}}
}

func (e *env) enqueueVariant(c enqueueCell) variant {
	return variant{Name: c.system.name, run: func(ctx context.Context, round int) (sample, error) { return e.enqueue(ctx, c, round) }}
}

func newKeysCell(s system, p producers) enqueueCell {
	return enqueueCell{system: s, producers: p, call: newKeysFromOne, created: all}
}

func newKeysFromOne(q queue) call { return newKeys(q, new(atomic.Int64)) }

func newKeys(q queue, next *atomic.Int64) call {
	return func(ctx context.Context, _ *rand.Rand) (tally, error) {
		created, err := q.enqueue(ctx, int(next.Add(1)))
		return one(created), err
	}
}

func one(created bool) tally {
	if created {
		return tally{1, 1}
	}
	return tally{1, 0}
}

func all(sent int) int { return sent }

func none(int) int { return 0 }

// producers is a number of concurrent callers and the size of the pool that they share.
type producers struct{ callers, connections int }

// manyCallers is a number of callers far above the number of connections, like the request handlers of a busy service.
const manyCallers = 64

// someCallers is a number of callers that exceeds the number of connections, but is too small to fill large batches.
const someCallers = 16

func (p producers) String() string {
	switch {
	case p.connections == 1 && p.callers == 1:
		return "1 connection"
	case p.connections == 1:
		return fmt.Sprintf("%d callers on 1 connection", p.callers)
	case p.connections == p.callers:
		return fmt.Sprintf("%d connections", p.connections)
	}
	return fmt.Sprintf("%d callers on %d connections", p.callers, p.connections)
}

// systems returns the systems to compare: first, second and third, followed by rest unless there are more callers than connections. The
// systems in rest do not batch concurrent calls, so extra callers would only wait for a connection and would not change the result.
func (p producers) systems(first, second, third system, rest ...system) []system {
	compared := []system{first, second, third}
	if p.callers > p.connections {
		return compared
	}
	return append(compared, rest...)
}
