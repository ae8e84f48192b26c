package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	smallFleet   = 50
	largeFleet   = 200
	singleWorker = ", 1 worker"

	fleetGap   = 100 * time.Millisecond // between tasks
	fleetWarm  = 3 * time.Second        // how long the workers take to start, and how long tasks then arrive as a warm-up
	fleetPhase = 10 * time.Second       // how long each state is measured; a multiple of the workers' usual intervals, such as the heartbeat's
	// fleetSettle is the pause before the first round, in which pools close the connections that only the start has needed.
	fleetSettle = 25 * time.Second
	// statisticsDelay is how long it takes until the server's statistics include a task's pages. A session that goes idle within a second
	// of its last report makes the next one 10 s later. The rest is for the work that follows a task, such as archiving.
	statisticsDelay = 12 * time.Second
)

// idleFleetWorkload measures what a fleet of mostly idle workers costs the server.
//
// Most of a measurement is waiting, so the fleets that a table compares run at the same time. Each has its own server, because CPU time,
// WAL and transaction IDs cannot be attributed to a database.
func idleFleetWorkload() workload {
	return workload{"idle-fleet", func(e *env) []group {
		if !e.fleets {
			return nil
		}
		if e.local == nil || strings.HasPrefix(e.admin.PgConn().ParameterStatus("server_version"), "14") {
			// On 14, an idle session does not report its statistics at all.
			fmt.Fprintln(os.Stderr, "bench: idle-fleet is left out: it starts its own servers, which must be PostgreSQL 15 or later")
			return nil
		}
		return []group{e.fleetGroup(smallFleet, e.slowRounds), e.fleetGroup(largeFleet, e.slowRounds)}
	}}
}

const fleetNameFormat = "%d workers with default settings"

func fleetName(workers int) string { return fmt.Sprintf(fleetNameFormat, workers) }

// fleetGroup compares fleets of the given size with each other, and with a single worker of the same system.
func (e *env) fleetGroup(workers, rounds int) group {
	g := group{Name: fleetName(workers), rounds: rounds}
	specs := make(map[string]fleetSpec)
	for _, s := range []system{pgqueueSystem(), riverSystem()} {
		specs[s.name], specs[s.name+singleWorker] = fleetSpec{s, workers}, fleetSpec{s, 1}
		g.Variants = append(g.Variants, variant{Name: s.name}, variant{Name: s.name + singleWorker})
	}
	g.together = func(ctx context.Context, g *group) (err error) {
		var fleets []*fleet
		for _, v := range g.Variants {
			f, newErr := e.newFleet(ctx, specs[v.Name], workers)
			if newErr != nil {
				return fmt.Errorf("%s: %w", v.Name, newErr)
			}
			defer func() { err = errors.Join(err, f.close(context.WithoutCancel(ctx))) }()
			fleets = append(fleets, f)
		}
		measuring, shared := errgroup.WithContext(ctx)
		for n, f := range fleets {
			v := &g.Variants[n]
			f.offset = fleetGap * time.Duration(n) / time.Duration(len(fleets))
			measuring.Go(func() error {
				err := f.run(shared, func(ctx context.Context) error { return f.measureRounds(ctx, v, g.rounds) })
				if err != nil {
					return fmt.Errorf("%s: %w", v.Name, err)
				}
				return nil
			})
		}
		return measuring.Wait()
	}
	return g
}

// measureRounds warms the running fleet up, and adds a sample to v for each round.
func (f *fleet) measureRounds(ctx context.Context, v *variant, rounds int) error {
	if _, err := f.send(ctx, fleetWarm); err != nil {
		return err
	}
	if err := pause(ctx, fleetSettle); err != nil {
		return err
	}
	for round := range rounds {
		s, err := f.measure(ctx)
		if err != nil {
			return err
		}
		v.Samples = append(v.Samples, s)
		fmt.Fprintf(os.Stderr, "idle-fleet %s, fleet of %d, round %d/%d: %.0f ms of server CPU a second at rest, %.0f with tasks, %.0f pages per task\n",
			f.system.name, f.workers, round+1, rounds, s.Extra["rest_cpu_ms"], s.Extra["busy_cpu_ms"], s.Extra["task_pages"])
	}
	return nil
}

// measure takes a fleet that has rested for statisticsDelay through three phases: at rest, with tasks, and at rest until the statistics
// include those tasks. So the only pages missing from the counters, at the start and at the end alike, are the last ones of a fleet at
// rest, and they cancel out.
func (f *fleet) measure(ctx context.Context) (s sample, err error) {
	rest, err := f.observe(ctx, func(ctx context.Context) error { return pause(ctx, fleetPhase) })
	if err != nil {
		return s, err
	}
	var tasks int
	busy, err := f.observe(ctx, func(ctx context.Context) (err error) {
		tasks, err = f.send(ctx, fleetPhase)
		return err
	})
	if err != nil {
		return s, err
	}
	if err := pause(ctx, statisticsDelay); err != nil {
		return s, err
	}
	end, err := f.read(ctx)
	if err != nil {
		return s, err
	}
	return fleetSample(rest, busy, fleetSpan{from: busy.from, to: end}, tasks), f.checkRuns()
}

// fleetSample computes the figures of one round. The span "whole" covers busy and the rest that follows it. The names in the sample's Extra
// are those of the counters, after "rest_" or "busy_" for the amount per second, or "task_" for the amount per task beyond the cost at rest.
func fleetSample(rest, busy, whole fleetSpan, tasks int) sample {
	figures := map[string]float64{"rest_connections": rest.connections, "busy_connections": busy.connections}
	// A slow reading lengthens busy, and so lowers this rate along with the costs per second.
	seconds := busy.seconds("calls")
	figures["busy_tasks"] = float64(tasks) / seconds
	for name := range rest.to {
		figures["rest_"+name] = rest.perSecond(name)
		figures["task_"+name] = (whole.perSecond(name) - rest.perSecond(name)) * whole.seconds(name) / float64(tasks)
		if !strings.HasSuffix(name, "pages") { // the statistics are incomplete at the end of busy
			figures["busy_"+name] = busy.perSecond(name)
		}
	}
	s := sample{Tasks: tasks, Seconds: seconds, Rate: figures["busy_tasks"], WALBytes: figures["task_wal_bytes"], Extra: figures}
	if cpu, ok := figures["task_cpu_ms"]; ok {
		s.ServerMicros = new(1000 * cpu)
	}
	return s
}
