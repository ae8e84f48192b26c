package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

// plan specifies how many tasks to create in a phase, and how many faults of each kind to inject. The tasks and faults are spread over the
// duration in the length field. On a slow machine, the phase lasts longer, until all tasks are created and all faults injected.
type plan struct {
	name                       string
	tasks                      int
	length                     time.Duration
	kills, stops, terminations int
	restarts, network          int
	pauses, overloads          int
	cutCommits, failover       bool
}

// plans lists the phases of a round. The failover phase terminates no backends, because a backend that is terminated while it waits for the
// standby has already committed locally. Other sessions could then see data that is lost when the standby is promoted. That loss is
// PostgreSQL's behavior, not a bug in the queue.
var plans = []plan{
	{name: "kills and stops", tasks: 10200, length: 15 * time.Second, kills: 10, stops: 5},
	{name: "overload", tasks: 5000, length: 12 * time.Second, stops: 2, pauses: 30, overloads: 3},
	{name: "terminated backends", tasks: 10200, length: 14 * time.Second, kills: 6, stops: 2, terminations: 40},
	{name: "server restarts", tasks: 10200, length: 16 * time.Second, kills: 6, stops: 2, terminations: 5, restarts: 3},
	{name: "network", tasks: 10200, length: 16 * time.Second, kills: 6, stops: 2, network: 9, cutCommits: true},
	{name: "failover", tasks: 10200, length: 16 * time.Second, kills: 6, stops: 2, failover: true},
}

// phase is a period of the test during which the faults of one plan are injected. It paces the producers, so that the plan's tasks are
// spread over that period.
type phase struct {
	plan

	begin   time.Time
	before  int // tasks created before this phase
	tasks   func() int
	pending func() int
	faulted chan struct{} // closed when all faults have been injected
}

// active reports whether the phase still has faults to inject or tasks to create.
func (ph *phase) active(ctx context.Context) bool {
	select {
	case <-ph.faulted:
		return ctx.Err() == nil && ph.tasks()-ph.before < ph.plan.tasks
	default:
		return ctx.Err() == nil
	}
}

// allow blocks until a producer may enqueue again, which spreads the tasks over the phase. It returns false when the phase is over.
func (ph *phase) allow(ctx context.Context) bool {
	for ph.active(ctx) {
		due := float64(ph.plan.tasks) * float64(time.Since(ph.begin)) / float64(ph.length)
		if over := float64(ph.plan.tasks); due > over {
			due = over + (due-over)/4 // after the planned end, enqueue at 25% of the rate while faults are still being injected
		}
		made := ph.tasks() - ph.before
		if float64(made) < due && ph.pending() < maxPending {
			return true
		}
		sleep(ctx, 10*time.Millisecond)
	}
	return false
}

// runPhase runs the producers while it injects the plan's faults, waits until all tasks have finished, and checks the result.
func (c *orchestrator) runPhase(ctx context.Context, number int, p plan) error {
	fmt.Fprintf(c.out, "%s  phase %d: %s\n", c.elapsed(), number+1, p.name)
	ph := &phase{
		plan: p, begin: time.Now(), before: c.ledger.tasks(), tasks: c.ledger.tasks,
		pending: func() int { return int(c.pending.Load()) }, faulted: make(chan struct{}),
	}
	group := newGroup(ctx)
	for _, producer := range c.producers {
		group.run(func(ctx context.Context) error { return producer.produce(ctx, ph) })
	}
	if p.cutCommits {
		for _, cutter := range c.cutters {
			group.run(func(ctx context.Context) error { return cutter.cutCommits(ctx, ph) })
		}
	}
	var faults sync.WaitGroup
	inject := func(stream uint64, n int, do func(ctx context.Context, random *rand.Rand) error) {
		random := rand.New(rand.NewPCG(c.seed, uint64(number)<<8|stream))
		faults.Add(1)
		group.run(func(ctx context.Context) error {
			defer faults.Done()
			return schedule(ctx, random, ph.begin, p.length, n, func(random *rand.Rand) error { return do(ctx, random) })
		})
	}
	inject(1, p.kills, func(_ context.Context, random *rand.Rand) error { return c.killWorker(random) })
	inject(2, p.stops, c.stopWorker)
	inject(7, p.pauses, c.pauseWorker)
	inject(8, p.overloads, c.overload)
	inject(3, p.terminations, c.terminate)
	restarts := 0
	inject(4, p.restarts, func(ctx context.Context, _ *rand.Rand) error {
		restarts++
		return c.restart(ctx, restarts)
	})
	for stream := range uint64(2) { // network faults are slow, so run two at a time
		inject(5+stream, p.network, func(_ context.Context, random *rand.Rand) error { return c.networkFault(random) })
	}
	if p.failover {
		faults.Add(1)
		group.run(func(ctx context.Context) error {
			defer faults.Done()
			return c.failOver(ctx)
		})
	}
	group.run(func(context.Context) error {
		faults.Wait()
		close(ph.faulted)
		return nil
	})
	if err := group.wait(); err != nil {
		return err
	}
	loaded := time.Now()
	if err := c.drain(ctx); err != nil {
		return err
	}
	fmt.Fprintf(c.out, "%s  %.0f s under load, %.0f s more until all was settled\n", c.elapsed(), loaded.Sub(ph.begin).Seconds(), time.Since(loaded).Seconds())
	return c.check(ctx)
}

// restart restarts the server under load. number counts the restarts from 1. If it is a multiple of 3, the shutdown is clean. Otherwise the
// server stops without a checkpoint and, if number is even, stays down until all leases have expired.
func (c *orchestrator) restart(ctx context.Context, number int) error {
	mode, down := devserver.Immediate, time.Duration(0)
	if number%3 == 0 {
		mode = devserver.Fast
	} else if number%2 == 0 {
		down = leaseLength + time.Second
	}
	f := fault{kind: faultRestart, from: time.Now()}
	if err := c.cluster.primary.Halt(ctx, mode); err != nil {
		return err
	}
	sleep(ctx, down)
	if err := c.cluster.primary.Start(ctx); err != nil {
		return err
	}
	f.to = time.Now()
	c.faults.add(f)
	c.restarts[mode]++
	return nil
}

// failOver adds a synchronous standby, lets it replicate for a while, and then stops the primary and promotes the standby.
func (c *orchestrator) failOver(ctx context.Context) error {
	if err := c.cluster.makeStandby(ctx); err != nil {
		return fmt.Errorf("make a standby: %w", err)
	}
	before := c.ledger.tasks()
	sleep(ctx, 5*time.Second)
	for waiting := time.Now(); c.ledger.tasks()-before < 200 && time.Since(waiting) < progressTimeout; {
		sleep(ctx, 50*time.Millisecond)
	}
	c.synchronous = c.ledger.tasks() - before
	f := fault{kind: faultFailover, from: time.Now()}
	if err := c.cluster.failOver(ctx); err != nil {
		return fmt.Errorf("failover: %w", err)
	}
	if err := c.proxies.repoint(c.cluster.address()); err != nil {
		return err
	}
	f.to = time.Now()
	c.faults.add(f)
	sleep(ctx, 4*time.Second)
	return nil
}

// drain waits until no task is pending. It gives up after progressTimeout without progress.
func (c *orchestrator) drain(ctx context.Context) error {
	last, moved := -1, time.Now()
	for quiet := 0; quiet < 3; {
		n, err := one[int](ctx, c.cluster.admin(), pendingSQL)
		if err != nil {
			return fmt.Errorf("look at the tasks: %w", err)
		}
		if n != last {
			last, moved = n, time.Now()
		}
		if time.Since(moved) > progressTimeout && n > 0 {
			stuck, err := list[string](ctx, c.cluster.admin(), stuckSQL)
			for _, s := range stuck {
				c.reportProblem("pending and nothing moves: %s", s)
			}
			return errors.Join(fmt.Errorf("%d tasks are pending, and for %s none was settled", n, progressTimeout), err)
		}
		if quiet++; n > 0 {
			quiet = 0
		}
		if !sleep(ctx, 100*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// group runs functions concurrently. The first error cancels the context of all of them.
type group struct {
	ctx  context.Context
	fail context.CancelCauseFunc
	all  sync.WaitGroup
}

func newGroup(ctx context.Context) *group {
	g := &group{}
	g.ctx, g.fail = context.WithCancelCause(ctx)
	return g
}

func (g *group) run(f func(ctx context.Context) error) {
	g.all.Go(func() {
		if err := f(g.ctx); err != nil {
			g.fail(err)
		}
	})
}

func (g *group) wait() error {
	g.all.Wait()
	err := context.Cause(g.ctx)
	g.fail(nil)
	return err
}
