package feature_test

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// This file draws histories of the progress model around common setups that drawProgressHistory rarely or never produces. In each, the
// shared key "api" is closed while the backlogs arrive. The first history of a setup is its plainest form.

func newProgressSetup(rng *rand.Rand, capacity int, length time.Duration) *progressGenerator {
	g := &progressGenerator{rng: rng, tempo: 1}
	g.length, g.types = length, 1
	g.limits = []progressLimit{{key: "api", capacity: capacity}}
	g.incidents = []progressIncident{{what: progressClosure, lasts: g.between(2.5, 3.5), limit: g.limits[0]}}
	return g
}

// addWorker adds a worker that polls rarely unless a task ends, and returns it.
func (g *progressGenerator) addWorker(slots int, names ...string) *progressWorkerPlan {
	w := g.newWorker(slots)
	w.names, w.queues, w.interval, w.pace = names, []string{"first"}, g.between(1.5, 2), g.between(0.15, 0.25)
	g.workers = append(g.workers, w)
	return &g.workers[len(g.workers)-1]
}

// add adds count tasks behind those added before.
func (g *progressGenerator) add(count int, k progressKind, tenant string) {
	k.queue, k.cost = "first", 1
	g.arrivals = append(g.arrivals,
		progressArrival{progressKind: k, at: time.Duration(len(g.arrivals)) * time.Millisecond, count: count, tenants: []string{tenant}})
}

// addTenants adds about count tasks like k of tenants that each have a key with the capacity, and then one task of a further tenant.
func (g *progressGenerator) addTenants(count, tenants, capacity int, k progressKind, fair bool) {
	add := func(count, tenant int) {
		key, fairnessKey := fmt.Sprintf("tenant%d", tenant), ""
		if fair {
			fairnessKey = key
		}
		k.keys = []string{"api", key}
		g.add(count, k, fairnessKey)
	}
	for i := range tenants + 1 {
		g.limits = append(g.limits, progressLimit{key: fmt.Sprintf("tenant%d", i), capacity: capacity})
	}
	for i := range 40 {
		add(count/40, i%tenants)
	}
	add(1, tenants)
}

// drawServices draws two services that share a key and a queue. The exporter's backlog comes first, but it has too few slots for the key.
func drawServices(rng *rand.Rand, index int) *progressHistory {
	g := newProgressSetup(rng, 5, 18*time.Second)
	export := progressKind{name: "export", keys: []string{"api"}, runs: 3 * time.Second}
	mail := progressKind{name: "mail", keys: []string{"api"}, runs: 60 * time.Millisecond}
	exportSlots, tenants := 2, []string{""}
	if index > 0 {
		g.limits[0].capacity = progressPick(g, 2, 5, 12)
		exportSlots = progressPick(g, 1, g.limits[0].capacity/2)
		export.runs = progressPick(g, 200*time.Millisecond, 3*time.Second, 3*time.Minute)
		export.priority = progressPick(g, 0, 0, 5)
		tenants = progressPick(g, tenants, []string{"ann", "bob", "cy"})
		if g.chance(25) {
			g.limits[0] = progressLimit{key: "api", capacity: 1000, rate: progressPick(g, 10, 30), per: time.Second}
		}
	}
	g.addWorker(exportSlots, "export")
	g.addWorker(12, "mail", "invoice")
	rounds := progressPick(g, 1, 1, min(index, 1)*5+1)
	for i := range rounds {
		g.add(900/rounds, export, tenants[i%len(tenants)])
		for _, tenant := range tenants {
			g.add(900/rounds/len(tenants), mail, tenant)
			mail.name = progressPick(g, "mail", "invoice")
		}
	}
	return &g.progressHistory
}

// drawTenants draws tasks that have their tenant's key too. A small tenant's task is behind the backlogs of others, which stay at their
// limits. Another service's backlog may come first, and the worker may have less urgent tasks without keys.
func drawTenants(rng *rand.Rand, index int) *progressHistory {
	g := newProgressSetup(rng, 100, 12*time.Second)
	tenants, fair := 2, false
	if index > 0 {
		tenants, fair = progressPick(g, 2, 3, 8, 20), g.chance(30)
		g.limits[0].capacity = progressPick(g, 2*tenants+4, 100, 1000)
		if g.chance(40) {
			g.addWorker(1, "export")
			g.add(300, progressKind{name: "export", priority: 5, keys: []string{"api"}, runs: 3 * time.Minute}, "")
		}
		if g.chance(50) {
			g.add(300, progressKind{name: "sync", runs: progressPick(g, time.Second, 6*time.Second)}, "")
		}
	}
	g.addWorker(2*tenants+progressPick(g, 6, 100), "sync")
	g.addTenants(progressPick(g, 2400, 4000), tenants, 2, progressKind{name: "sync", priority: 5, runs: 3 * time.Minute}, fair)
	return &g.progressHistory
}

// drawShortTasks draws tenants' backlogs of up to 30 types, for workers that fill their slots many times between two sweeps. The key has
// little more capacity than they use. The first histories have one tenant with one type, and another whose types are arranged differently.
func drawShortTasks(rng *rand.Rand, index int) *progressHistory {
	g := newProgressSetup(rng, 0, 6*time.Second)
	g.types, g.incidents[0].lasts = progressMaxTypes, g.between(0.6, 1)
	plain := []struct{ count, types, inARow int }{{480, progressMaxTypes, 1}, {480, 6, 80}, {960, 16, 60}}
	fleet, tenants := []int{12}, []string{"ann", "bob"}
	if index >= len(plain) {
		fleet = progressPick(g, []int{4}, []int{12}, []int{2, 10}, []int{1, 4, 4})
		tenants = []string{"ann", "bob", "", "cy"}[:progressPick(g, 2, 3, 4)]
		g.weights = map[string]int{"bob": progressPick(g, 1, 1, 3)}
	}
	slots := 0
	for _, n := range fleet {
		w := g.addWorker(n, "mail")
		w.pace, slots = g.between(0.07, 0.1), slots+n
		if g.chance(30) {
			w.names = nil
		}
	}
	g.limits[0].capacity = slots + progressPick(g, 1, 3, 1+min(index/len(plain), 1)*10*slots)
	for _, tenant := range tenants {
		g.add(80*slots/len(tenants), progressKind{name: "mail", keys: []string{"api"}, runs: 20 * time.Millisecond}, tenant)
		if index >= len(plain) {
			g.drawTypes(&g.arrivals[len(g.arrivals)-1])
		}
	}
	if index < len(plain) {
		a := &g.arrivals[min(index, 1)]
		a.count, a.types, a.inARow = plain[index].count, plain[index].types, plain[index].inARow
	}
	return &g.progressHistory
}

// drawLargeClaim draws a large worker that starts late. Until then a small one is busy with less urgent tasks, so no claim uses the key.
func drawLargeClaim(rng *rand.Rand, _ int) *progressHistory {
	g := newProgressSetup(rng, 0, 10*time.Second)
	g.limits[0].capacity = progressPick(g, 300, 1000)
	g.addWorker(progressPick(g, 1, 2), "mail").starts = g.between(0.1, 0.5)
	g.addWorker(progressPick(g, 200, 260), "mail").starts = g.between(7, 9)
	g.add(progressPick(g, 400, 700), progressKind{name: "mail", priority: 9, keys: []string{"api"}, runs: 4 * time.Second}, "")
	g.add(300, progressKind{name: "mail", runs: 3 * time.Minute}, "")
	return &g.progressHistory
}

// drawLateMailer draws a worker that gets to the key's tasks after those of another key, and then keeps the key nearly full. A second
// later, between one of its claims and the outcomes, the key begins to count as below its limit. The exporter's only slot stays taken.
func drawLateMailer(rng *rand.Rand, _ int) *progressHistory {
	g := newProgressSetup(rng, 12, 12*time.Second)
	g.limits = append(g.limits, progressLimit{key: "smtp", capacity: 300})
	g.incidents = append(g.incidents, progressIncident{what: progressClosure, lasts: g.incidents[0].lasts, limit: g.limits[1]})
	g.addWorker(1, "export").starts = 100 * time.Millisecond
	g.addWorker(10, "mail").pace = 515 * time.Millisecond
	g.add(1, progressKind{name: "export", runs: 3 * time.Minute}, "")
	g.add(20, progressKind{name: "export", priority: 5, keys: []string{"api"}, runs: 3 * time.Minute}, "")
	g.add(93, progressKind{name: "mail", priority: 5, keys: []string{"smtp"}, runs: 50 * time.Millisecond}, "")
	g.add(90, progressKind{name: "mail", priority: 5, keys: []string{"api"}, runs: 50 * time.Millisecond}, "")
	g.add(100, progressKind{name: "mail", runs: 50 * time.Millisecond}, "")
	return &g.progressHistory
}

// drawManyQueues draws one large worker and many small ones with the same types, each of which has a queue of its own besides.
func drawManyQueues(rng *rand.Rand, _ int) *progressHistory {
	g := newProgressSetup(rng, 300, 9*time.Second)
	for i, slots := range []int{200, 10, 1, 1, 1, 1, 1, 1, 1, 1} {
		w := g.addWorker(slots, "mail")
		w.queues, w.pace = append(w.queues, w.name), time.Duration(561-20*i)*time.Millisecond
	}
	for _, tenant := range []string{"ann", "bob", "cy"} {
		g.add(1100, progressKind{name: "mail", keys: []string{"api"}, runs: 5 * time.Millisecond}, tenant)
	}
	return &g.progressHistory
}
