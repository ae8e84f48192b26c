package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"
)

// Rows of the workload interfaces, besides those of the peers.
const (
	viaSQL         = "SQL"
	viaGo          = "Go"
	viaPython      = "Python"
	viaAsyncPython = "Python, async"
	viaDjango      = "Django"
	viaNode        = "Node"
	viaCLI         = "CLI"
	viaUI          = "web UI"

	djangoKeeping  = viaDjango + ", CONN_MAX_AGE"
	nodeSucceeding = viaNode + ", succeeding"
	discardMany    = viaSQL + ", discard_many"
)

// peers names the other queue that each row is compared with.
var peers = map[string]string{
	viaGo: riverTunedName, viaPython: pgqueuerName, viaAsyncPython: pgqueuerName, viaDjango: pgqueuerName, viaNode: graphileModule,
}

// feature is one table of the workload interfaces.
type feature struct {
	title string // %s stands for the count
	rows  []featureRow
	// baseline is the row that the others are compared with, unless they name their own. The default is SQL.
	baseline string
	count    int
	large    bool // whether payloads have 10 KB, whatever --payload says
	measure  featureMeasure
}

// featureMeasure prepares the database of a driver, has the driver do count units of work, and checks the result.
type featureMeasure func(ctx context.Context, d *driver, count int) (sample, error)

// featureRow is a row of a feature's table. Fields other than name are set only where the row differs from the table.
type featureRow struct {
	name, driver, baseline string
	factor                 float64 // multiplies the count, for a row that is much faster or slower than the others
	measure                featureMeasure
}

func rowsOf(names ...string) (rows []featureRow) {
	for _, name := range names {
		rows = append(rows, featureRow{name: name})
	}
	return rows
}

func features() []feature {
	return slices.Concat(enqueueFeatures(), workerFeatures(), operatorFeatures())
}

func enqueueFeatures() []feature {
	libraries := rowsOf(viaSQL, viaGo, riverTunedName, viaPython, viaAsyncPython, viaDjango, pgqueuerName, viaNode, graphileModule)
	single := append(slices.Clone(libraries), featureRow{name: viaCLI, factor: 0.02})
	batched := append(slices.Clone(libraries), featureRow{name: viaCLI})
	return []feature{
		{title: "enqueue %s tasks one at a time", rows: single, count: 300, measure: enqueueing(1, false)},
		{title: "enqueue %s duplicates one at a time", rows: single, count: 300, measure: enqueueing(1, true)},
		{title: "enqueue or import %s tasks in batches", rows: batched, count: 10_000, measure: enqueueing(500, false)},
		{title: "enqueue or import %s tasks in batches", rows: batched, count: 500, large: true, measure: enqueueing(500, false)},
	}
}

func workerFeatures() []feature {
	workers := rowsOf(riverTunedName, viaPython, viaAsyncPython, viaDjango, pgqueuerName, viaNode, graphileModule)
	timed := append(rowsOf(viaGo), workers...)
	large := append(rowsOf(viaSQL), timed...)
	instant := append([]featureRow{{name: viaSQL}, {name: viaGo, factor: 4}}, workers...)
	succeeding := working(request{Slots: 10}, 0)
	failing := append(slices.Clone(instant), featureRow{name: nodeSucceeding, driver: viaNode, measure: succeeding})
	failing[slices.IndexFunc(failing, func(r featureRow) bool { return r.name == viaNode })].baseline = nodeSucceeding
	return []feature{
		{title: "run %s instant tasks, 10 slots", rows: append(slices.Clone(instant), featureRow{name: viaCLI, factor: 0.05}), count: 1500, measure: succeeding},
		{title: "run %s instant tasks, 10 slots", rows: large, count: 400, large: true, measure: succeeding},
		{title: "run %s instant tasks, 200 slots", rows: rowsOf(viaSQL, viaAsyncPython, pgqueuerName), count: 2500, measure: working(request{Slots: 200}, 0)},
		{title: "run %s tasks of 50 ms, 200 slots", rows: timed, baseline: viaGo, count: 4000, measure: working(request{Slots: 200}, 50*time.Millisecond)},
		{title: "run %s failing tasks, 10 slots", rows: failing, count: 800, measure: working(request{Slots: 10, Fail: true}, 0)},
		{
			title: "run %s tasks with a query, 10 slots", rows: rowsOf(djangoKeeping, viaDjango), baseline: djangoKeeping,
			count: 500, measure: working(request{Slots: 10, Query: true}, 0),
		},
		{title: "wait for %s results at once", rows: rowsOf(viaGo, viaPython, viaAsyncPython, viaNode), baseline: viaNode, count: 500, measure: waiting},
	}
}

func operatorFeatures() []feature {
	// No single call of SQL does the other bulk actions, so they are compared with discard_many of as many READY tasks.
	floor := featureRow{name: discardMany, driver: viaSQL, measure: acting("discard", "READY")}
	bulk := func(action, status string, names ...string) feature {
		return feature{
			title: action + " %s " + status + " tasks", rows: append([]featureRow{floor}, rowsOf(names...)...), baseline: discardMany,
			count: 5000, measure: acting(action, status),
		}
	}
	readers := rowsOf(viaSQL, viaGo, viaDjango, viaCLI, viaUI)
	return []feature{
		bulk("cancel", "READY", viaGo, viaDjango, viaCLI),
		bulk("discard", "READY", viaCLI, viaUI),
		bulk("discard", "FAILED", viaDjango, viaCLI, viaUI),
		bulk("retry", "FAILED", viaDjango, viaCLI, viaUI),
		{title: "count %s tasks, per request", rows: readers, count: 10_000, measure: onlyReading("count")},
		{title: "list the newest of %s tasks, per request", rows: readers, count: 10_000, measure: onlyReading("list")},
		{title: "export %s tasks", rows: rowsOf(viaSQL, viaGo, viaCLI, viaUI), count: 10_000, measure: onlyReading("export")},
	}
}

// interfacesWorkload measures what each feature costs through each interface that has it.
func interfacesWorkload() workload {
	return workload{"interfaces", func(e *env) (groups []group) {
		if e.size == 0 {
			return nil
		}
		for _, f := range features() {
			// With --payload 10000, the tables of large payloads would repeat others.
			if !f.large || e.payload != largePayload {
				groups = append(groups, e.featureGroup(f))
			}
		}
		return groups
	}}
}

const largePayload = 10_000

func (e *env) featureGroup(f feature) group {
	scaled := func(factor float64) int { return int(math.Ceil(float64(f.count) * e.size * factor)) }
	g := group{rounds: e.slowRounds, payload: e.payload}
	if f.large {
		g.payload = largePayload
	}
	g.Name = fmt.Sprintf(f.title+", %s-byte payloads", number(float64(scaled(1)), 0), number(float64(g.payload), 0))
	for _, row := range f.rows {
		name, measure, count := cmp.Or(row.driver, row.name), row.measure, scaled(cmp.Or(row.factor, 1))
		if measure == nil {
			measure = f.measure
		}
		// The selection is applied here too, so that no peer is downloaded for a row that will not run.
		if !e.cells.matches(g.Name) || !e.systems.matches(row.name) || !e.drivers.canRun(name) {
			continue
		}
		v := variant{Name: row.name, Baseline: cmp.Or(row.baseline, f.baseline, viaSQL), Peer: peers[row.name]}
		v.run = func(ctx context.Context, _ int) (sample, error) {
			d, err := e.drivers.get(ctx, g.Name, name)
			if err != nil {
				return sample{}, err
			}
			return measure(ctx, d, count)
		}
		g.Variants = append(g.Variants, v)
	}
	return g
}
