package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// tally counts the requests sent, and the tasks that they created.
type tally struct{ sent, created int }

// call makes one enqueue call, for one task or many.
type call func(ctx context.Context, random *rand.Rand) (tally, error)

// drive starts one goroutine per caller, each of which calls f repeatedly until length has elapsed. When the last call has finished, drive
// returns the sum of the calls' tallies and the elapsed time.
func drive(ctx context.Context, callers int, length time.Duration, seed uint64, f call) (tally, time.Duration, error) {
	var sent, created atomic.Int64
	start := time.Now()
	end := start.Add(length)
	group, ctx := errgroup.WithContext(ctx)
	for c := range callers {
		group.Go(func() error {
			random := rand.New(rand.NewPCG(seed, uint64(c)))
			for time.Now().Before(end) {
				t, err := f(ctx, random)
				if err != nil {
					return err
				}
				sent.Add(int64(t.sent))
				created.Add(int64(t.created))
			}
			return nil
		})
	}
	err := group.Wait()
	return tally{int(sent.Load()), int(created.Load())}, time.Since(start), err
}

// enqueueCell configures one measurement by env.enqueue. That method enqueues tasks for a fixed time, and then checks that the database
// holds all tasks that were reported as created.
type enqueueCell struct {
	system system
	label  string // selects the database; see env.instance
	producers
	// prepare, if set, enqueues the tasks that must exist before the measurement, and returns how many it created.
	prepare func(ctx context.Context, q queue) (created int, err error)
	call    func(q queue) call
	// created returns the number of new tasks to expect after the given number of requests. The other requests are duplicates.
	created func(sent int) int
}

func (e *env) enqueue(ctx context.Context, c enqueueCell, round int) (s sample, err error) {
	i, err := e.instance(ctx, c.system, c.label)
	if err != nil {
		return s, err
	}
	if err := i.empty(ctx); err != nil {
		return s, err
	}
	if err := e.checkpoint(ctx); err != nil {
		return s, err
	}
	pool, q, err := i.connect(ctx, c.connections)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	before := 0
	if c.prepare != nil {
		if before, err = c.prepare(ctx, q); err != nil {
			return s, fmt.Errorf("prepare: %w", err)
		}
	}
	if err := i.vacuum(ctx); err != nil {
		return s, err
	}
	f := c.call(q)
	warm, _, err := drive(ctx, c.callers, e.warm, uint64(2*round), f)
	if err != nil {
		return s, fmt.Errorf("warm up: %w", err)
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	done, took, err := drive(ctx, c.callers, e.cell, uint64(2*round+1), f)
	if err != nil {
		return s, err
	}
	if s, err = e.since(ctx, start, done.sent, took); err != nil {
		return s, err
	}
	if want := c.created(warm.sent + done.sent); warm.created+done.created != want {
		return s, fmt.Errorf("%s: of %d tasks sent %d were made, not %d", c.system.name, warm.sent+done.sent, warm.created+done.created, want)
	}
	found, err := q.count(ctx)
	if err != nil {
		return s, err
	}
	if want := before + warm.created + done.created; found.pending != want || found.settled > 0 {
		return s, fmt.Errorf("%s: the database has %d pending and %d settled tasks, it should have %d pending",
			c.system.name, found.pending, found.settled, want)
	}
	return s, i.cleanUp(ctx, false)
}
