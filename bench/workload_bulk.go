package main

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
)

const (
	bulk      = 1000
	bulkHeld  = 20_000    // how many pending tasks prepareBulk creates; duplicate requests reuse their keys
	bulkFirst = 1_000_000 // new keys are numbered from here, above the keys that prepareBulk uses

	newBatches = "1,000 new keys a call, "
)

// bulkWorkload measures bulk enqueues of 1,000 tasks per call.
func bulkWorkload() workload {
	return workload{"bulk", func(e *env) []group {
		var groups []group
		for _, halfDuplicates := range []bool{false, true} {
			groups = append(groups, e.bulkGroup(1, halfDuplicates), e.bulkGroup(8, halfDuplicates))
		}
		larger := e.bulkGroup(8, false, pgqueueNoOptionsSystem(), insertsOnlySystem())
		larger.Name, larger.payload = larger.Name+", 200-byte payloads", 200
		return append(groups, larger)
	}}
}

func (e *env) bulkGroup(connections int, halfDuplicates bool, more ...system) group {
	name, held := newBatches, 0
	if halfDuplicates {
		name, held = "1,000 keys a call, half of them duplicates, ", bulk/2
	}
	p := producers{connections, connections}
	g := group{Name: name + p.String(), rounds: e.rounds}
	for _, s := range e.available(append([]system{pgqueueSystem(), riverSystem(), graphileSystem(), graphileSQLSystem(), bareSystem()}, more...)) {
		g.Variants = append(g.Variants, e.bulkVariant(s, p, held))
	}
	return g
}

// bulkVariant returns a variant that measures batch enqueues. held is how many requests of each batch are duplicates of pending tasks. The
// other requests have new keys.
func (e *env) bulkVariant(s system, p producers, held int) variant {
	return e.enqueueVariant(enqueueCell{
		system: s, producers: p, prepare: prepareBulk,
		call: func(q queue) call { return bulkCall(q, held) }, created: func(sent int) int { return sent / bulk * (bulk - held) },
	})
}

func prepareBulk(ctx context.Context, q queue) (int, error) {
	total := 0
	err := batches(bulkHeld, func(from, to int) error {
		created, err := q.enqueueMany(ctx, numbers(from, to))
		total += created
		return err
	})
	return total, err
}

// bulkCall returns a call that enqueues one batch. The parameter held is the number of requests, at the start of the batch, that duplicate
// pending tasks. The other requests have new keys. The duplicates are in ascending key order, so that concurrent batches cannot deadlock in
// systems that lock the existing rows.
func bulkCall(q queue, held int) call {
	var next atomic.Int64
	return func(ctx context.Context, random *rand.Rand) (tally, error) {
		from, fresh := random.IntN(bulkHeld-held), bulk-held
		keys := numbers(from, from+held)
		last := bulkFirst + int(next.Add(int64(fresh)))
		keys = append(keys, numbers(last-fresh, last)...)
		created, err := q.enqueueMany(ctx, keys)
		return tally{len(keys), created}, err
	}
}
