package main

import (
	"maps"
	"strings"
	"testing"
	"time"
)

func TestFleetSample(t *testing.T) {
	at := func(second int64, pages, calls float64) fleetReading {
		return fleetReading{"pages": {pages, time.Unix(second, 0)}, "calls": {calls, time.Unix(second, 0)}}
	}
	// At rest the fleet reads 100 pages a second and makes 5 calls. Each of 50 tasks adds 60 pages, which are reported late, and 4 calls.
	start, rested, sent, end := at(0, 0, 0), at(10, 1000, 50), at(20, 3000, 300), at(30, 6000, 350)
	got := fleetSample(fleetSpan{start, rested, 3}, fleetSpan{rested, sent, 4}, fleetSpan{from: rested, to: end}, 50).Extra
	want := map[string]float64{
		"rest_connections": 3, "rest_pages": 100, "rest_calls": 5, "busy_connections": 4, "busy_calls": 25, "busy_tasks": 5,
		"task_pages": 60, "task_calls": 4,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFleetReport(t *testing.T) {
	with := func(name string, pages float64) variant {
		return variant{Name: name, Samples: []sample{{Extra: map[string]float64{"task_pages": pages}}}}
	}
	g := group{Workload: "idle-fleet", Name: fleetName(smallFleet), Variants: []variant{with(pgqueueName, 98), with(pgqueueName+singleWorker, 49), with(riverName, 196)}}
	var b strings.Builder
	g.table(&b)
	if row := "| Per task: pages | 49.0 | 98.0 | 1.00 | - | 196 | - | 0.50 |"; !strings.Contains(b.String(), row) {
		t.Errorf("no row %q in %s", row, &b)
	}
}

func TestFleetRunsEachTaskOnce(t *testing.T) {
	for runs, valid := range []bool{false, true, false} {
		f := &fleet{runs: []int{1, runs}}
		if err := f.checkRuns(); (err == nil) != valid {
			t.Errorf("a task ran %d times: %v", runs, err)
		}
	}
}
