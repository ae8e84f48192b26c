package main

import (
	"errors"
	"fmt"
	"time"
)

const (
	// The rate is back when rateWindow seconds in a row have, on average, backShare of the earlier rate.
	rateWindow = 3
	backShare  = 0.9
)

// counts are the finished handlers, connection attempts (including cancel requests) and calls of run_job in a second.
type counts struct{ tasks, connections, jobs float64 }

type phase []counts

func (p phase) mean() (m counts) {
	n := float64(len(p))
	for _, c := range p {
		m = counts{m.tasks + c.tasks/n, m.connections + c.connections/n, m.jobs + c.jobs/n}
	}
	return m
}

type result struct {
	before, during, after      phase
	leases, again, interrupted int64
}

// recovery returns the time from the end of the queries to the end of the first window in which the rate is back. The
// rest of the run must have that rate too, so that a burst of delayed tasks does not count.
func (r result) recovery() (d time.Duration, back bool) {
	goal := backShare * r.before.mean().tasks
	for i := 0; i+rateWindow <= len(r.after); i++ {
		if r.after[i:i+rateWindow].mean().tasks >= goal && r.after[i:].mean().tasks >= goal {
			return time.Duration(i+rateWindow) * time.Second, true
		}
	}
	return 0, false
}

// report prints the result, and returns an error if the fleet has not coped.
func (r result) report(o options) error {
	offered := float64(o.workers*o.slots) / o.task.Seconds()
	fmt.Printf("%d workers with slots for %.0f tasks/s; %d busy queries for %v\n\n", o.workers, offered, o.queries, o.during)
	fmt.Println("        tasks/s  connection attempts/s  run_job calls/s")
	row := func(name string, c counts) {
		fmt.Printf("%-6s %8.1f %22.1f %16.1f\n", name, c.tasks, c.connections, c.jobs)
	}
	row("before", r.before.mean())
	row("during", r.during.mean())
	row("after", r.after.mean())
	fmt.Printf("\nLeases lost or replaced: %d\nTasks run again: %d\nHandlers stopped by a lost lease: %d\n",
		r.leases, r.again, r.interrupted)
	took, back := r.recovery()
	if back {
		fmt.Printf("Rate back at %.1f of before: within %v\n", backShare, took)
	} else {
		fmt.Printf("Rate back at %.1f of before: not within %v\n", backShare, o.after)
	}
	switch {
	case r.leases+r.again+r.interrupted > 0:
		return errors.New("the fleet has lost leases or repeated tasks")
	case r.before.mean().tasks < 0.75*offered:
		return errors.New("the server did not sustain the load before the queries: raise -task")
	case !back || took > o.backWithin:
		return fmt.Errorf("the rate was not back within %v", o.backWithin)
	}
	return nil
}
