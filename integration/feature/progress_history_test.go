package feature_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// This file draws the histories of the progress model. A history is fixed before it runs, so it does not depend on what the database does.

// progressHistory is the setup of one simulation. Its times count from the start of the simulation.
type progressHistory struct {
	length    time.Duration
	calm      bool // no key is ever closed, locked or at a limit
	types     int  // the size of each family; see progressType
	limits    []progressLimit
	weights   map[string]int // by fairness key; 1 if missing
	arrivals  []progressArrival
	workers   []progressWorkerPlan
	incidents []progressIncident
}

// progressLimit is the declaration of a resource key.
type progressLimit struct {
	key      string
	capacity int
	rate     int // 0 for none
	per      time.Duration
}

// progressKind is what the tasks of an arrival have in common.
type progressKind struct {
	name, queue string
	priority    int
	keys        []string
	cost        int           // on each of the keys that has a rate
	runs        time.Duration // a task takes between half and one and a half times this
}

// progressArrival is one enqueue of count tasks. Its tenants get equal parts, one after the other.
type progressArrival struct {
	progressKind
	at      time.Duration
	count   int
	tenants []string // "" stands for no fairness key
	// Its tasks go through this many types of the kind's family, with inARow tasks of each at a time. 0 stands for 1.
	types, inARow int
}

// progressType returns the name of a family's nth type. The names of kinds and workers are those of families, whose types have the same
// workers and running time.
func progressType(family string, n int) string { return fmt.Sprintf("%s%d", family, n) }

// progressWorkerPlan describes a worker.
type progressWorkerPlan struct {
	name          string
	slots         int
	names, queues []string      // nil names: all types
	starts, ends  time.Duration // ends is 0 if it stays
	vanishes      bool          // it ends without closing its lease
	lease         time.Duration
	interval      time.Duration // between periodic polls
	pace          time.Duration // it collects outcomes for this long after a poll
}

func (w *progressWorkerPlan) canRun(k *progressKind) bool {
	return slices.Contains(w.queues, k.queue) && (w.names == nil || slices.Contains(w.names, k.name))
}

func (w *progressWorkerPlan) runsTypesOf(other *progressWorkerPlan) bool {
	lacks := func(name string) bool { return !slices.Contains(w.names, name) }
	return w.names == nil || other.names != nil && !slices.ContainsFunc(other.names, lacks)
}

// types describes the worker's types, whatever their order.
func (w *progressWorkerPlan) types() string {
	if w.names == nil {
		return "all types"
	}
	return fmt.Sprint(slices.Sorted(slices.Values(w.names)))
}

// progressIncident is a closure of limit.key, a new declaration of it, or a slow claim.
type progressIncident struct {
	what      string
	at, lasts time.Duration
	limit     progressLimit
}

const (
	progressClosure   = "closure"
	progressNewLimit  = "new limit"
	progressSlowClaim = "slow claim"
)

const progressMaxTypes = 30

var (
	progressCapacities = []int{1, 1, 2, 3, 3, 12, 12, 40, 100, 300, 1000, 1000}
	// The sizes of a history's largest backlog. Histories take them in turn, so that a small sample has them all.
	progressBacklogs = []int{700, 150, 1200, 40, 2300, 80, 600}
)

// progressGenerator draws one history.
type progressGenerator struct {
	progressHistory
	rng                    *rand.Rand
	names, queues, tenants []string
	runs                   map[string]time.Duration // by type
	tempo                  time.Duration            // the factor by which a long history is slower
}

func progressPick[T any](g *progressGenerator, choices ...T) T {
	return choices[g.rng.IntN(len(choices))]
}

func (g *progressGenerator) chance(percent int) bool { return g.rng.IntN(100) < percent }

// between returns a time from low to high seconds, in whole milliseconds.
func (g *progressGenerator) between(low, high float64) time.Duration {
	return time.Duration((low+g.rng.Float64()*(high-low))*1000) * time.Millisecond
}

// some returns from 1 to most of the choices, in a random order.
func (g *progressGenerator) some(choices []string, most int) []string {
	var chosen []string
	for _, i := range g.rng.Perm(len(choices))[:1+g.rng.IntN(min(most, len(choices)))] {
		chosen = append(chosen, choices[i])
	}
	return chosen
}

// drawProgressHistory draws the history with the given index. Every eighth is calm, and every twelfth lasts over a minute, which is when
// tasks with several keys begin to reserve slots (S9). Every fourth has short tasks of many types.
func drawProgressHistory(rng *rand.Rand, index int) *progressHistory {
	if index%4 == 2 {
		return drawShortTasks(rng, index/4)
	}
	g := &progressGenerator{rng: rng, tempo: 1, runs: map[string]time.Duration{}}
	g.calm = index%8 == 7
	if index%12 == 11 {
		g.tempo = 5
	}
	g.length = g.tempo * g.between(14, 17)
	g.drawNames()
	for i := range progressPick(g, 1, 2, 2, 3) {
		g.limits = append(g.limits, g.drawLimit(fmt.Sprintf("key%d", i), g.chance(25)))
	}
	backlog := progressBacklogs[index%len(progressBacklogs)]
	g.drawWorkers()
	g.drawArrivals(backlog)
	if !g.calm {
		g.drawIncidents()
	}
	g.types = progressPick(g, 1, 1, 2, progressMaxTypes/len(g.names))
	for i := range g.arrivals {
		g.drawTypes(&g.arrivals[i])
	}
	slices.SortStableFunc(g.arrivals, func(a, b progressArrival) int { return int(a.at - b.at) })
	return &g.progressHistory
}

// drawTypes spreads an arrival over some types of its family. They alternate, or each runs out before the next begins.
func (g *progressGenerator) drawTypes(a *progressArrival) {
	a.types = progressPick(g, 1, 1+g.rng.IntN(g.types), g.types)
	a.inARow = progressPick(g, 1, 1+a.count/a.types)
}

func (g *progressGenerator) drawNames() {
	g.names = []string{"mail", "export", "import", "invoice"}[:progressPick(g, 2, 3, 3, 4)]
	g.queues = []string{"first", "second", "third"}[:progressPick(g, 1, 1, 1, 2, 2, 3)]
	g.tenants = []string{""}
	if g.chance(70) {
		g.tenants = []string{"ann", "bob", "", "cy", "dee"}[:progressPick(g, 2, 3, 5)]
	}
	g.weights = map[string]int{}
	if g.tenants[0] != "" && g.chance(30) {
		g.weights[progressPick(g, "ann", "bob")] = progressPick(g, 2, 5)
	}
	for i, name := range g.names {
		g.runs[name] = progressPick(g, 5*time.Millisecond, 50*time.Millisecond, 300*time.Millisecond)
		if i > 0 && g.chance(60) {
			g.runs[name] = progressPick(g, time.Second, 4*time.Second, 3*time.Minute, 3*time.Minute, 3*time.Minute)
		}
	}
}

func (g *progressGenerator) drawLimit(key string, rated bool) progressLimit {
	l := progressLimit{key: key, capacity: progressPick(g, progressCapacities...)}
	if rated {
		l.capacity = progressPick(g, 1000, 1000, l.capacity)
		l.per = progressPick(g, time.Second, 2*time.Second, 5*time.Second, time.Minute)
		l.rate = progressPick(g, 5, 30, 100, 1000, 100000)
	}
	if g.calm {
		l.capacity = 1000
		l.rate *= 10000
	}
	return l
}

// drawWorkers draws a fleet. Its first worker stays throughout, and runs the first type in the first queue. In half of the fleets, each
// worker has one type. Some types and queues may have no worker. Most fleets also get a large worker, usually late.
func (g *progressGenerator) drawWorkers() {
	specialized := g.chance(50)
	for i := range progressPick(g, 2, 3, 3, 4, 5) {
		w := g.newWorker(progressPick(g, 1, 1, 2, 2, 4, 10, 30))
		w.names, w.queues = g.some(g.names, progressPick(g, 1, 1, 3)), g.some(g.queues, 3)
		if specialized {
			w.names = []string{g.names[i%len(g.names)]}
		} else if g.chance(15) {
			w.names = nil
		}
		if !slices.Contains(w.queues, g.queues[0]) && (i == 0 || g.chance(60)) {
			w.queues = append(w.queues, g.queues[0])
		}
		switch {
		case i == 0:
			w.slots = min(w.slots, 10)
			if w.names != nil && !slices.Contains(w.names, g.names[0]) {
				w.names = append(w.names, g.names[0])
			}
		case g.chance(15):
			w.starts = g.tempo * g.between(2, 11)
		case g.chance(30):
			w.ends = g.tempo * g.between(1, 7)
			if w.vanishes = g.chance(50); w.vanishes {
				w.lease = g.tempo * g.between(2, 4)
			}
		}
		if i > 0 && g.chance(15) { // a peer
			peer := progressPick(g, g.workers...)
			w.names, w.queues = peer.names, peer.queues
		}
		g.workers = append(g.workers, w)
	}
	if g.chance(80) {
		w := g.newWorker(progressPick(g, 80, 200, 200, 260))
		like := progressPick(g, g.workers[0], progressPick(g, g.workers...))
		if g.chance(60) {
			like.names, like.queues = nil, g.queues
		}
		w.names, w.queues = like.names, like.queues
		w.starts = progressPick(g, 0, g.tempo*g.between(7, 12), g.length-g.between(1, 3), g.length-g.between(1, 3), g.length-g.between(1, 3))
		g.workers = append(g.workers, w)
	}
}

func (g *progressGenerator) newWorker(slots int) progressWorkerPlan {
	return progressWorkerPlan{
		name: fmt.Sprintf("worker%d", len(g.workers)), slots: slots, lease: 30 * time.Second,
		interval: g.tempo * g.between(0.7, 2), pace: g.tempo * g.between(0.2, 0.7),
	}
}

// drawKind draws a kind of task with the given resource key, or with none if that is "".
func (g *progressGenerator) drawKind(key string) progressKind {
	k := progressKind{
		name: progressPick(g, g.names...), queue: progressPick(g, g.queues[0], g.queues[0], progressPick(g, g.queues...)),
		priority: progressPick(g, 0, 5, 5, 5, 5, 9, 9), cost: 1,
	}
	k.runs = g.runs[k.name]
	if key == "" {
		return k
	}
	k.keys = []string{key}
	if other := progressPick(g, g.limits...).key; other != key && g.chance(30) {
		k.keys = append(k.keys, other)
	}
	if g.chance(30) {
		k.cost = progressPick(g, 2, 4, 10)
	}
	return k
}

// suit changes the type and queue of k, if necessary, so that w can run it.
func (g *progressGenerator) suit(k *progressKind, w progressWorkerPlan) {
	if w.names != nil && !slices.Contains(w.names, k.name) {
		k.name = progressPick(g, w.names...)
		k.runs = g.runs[k.name]
	}
	if !slices.Contains(w.queues, k.queue) {
		k.queue = progressPick(g, w.queues...)
	}
}

// drawArrivals draws an early backlog for each key, smaller arrivals throughout, and often a backlog without keys.
func (g *progressGenerator) drawArrivals(backlog int) {
	var kinds []progressKind
	for i, l := range g.limits {
		a := progressArrival{progressKind: g.drawKind(l.key), at: g.between(0, 0.4), count: backlog, tenants: g.some(g.tenants, 3)}
		if i > 0 {
			a.count = progressPick(g, 2, 5, 40, 70, 130)
		}
		if g.chance(90) { // only a claim can set a backlog aside, so it needs a worker from the start
			early := slices.DeleteFunc(slices.Clone(g.workers), func(w progressWorkerPlan) bool { return w.starts > 0 })
			g.suit(&a.progressKind, progressPick(g, early...))
		}
		g.arrivals, kinds = append(g.arrivals, a), append(kinds, a.progressKind)
	}
	for range 4 + g.rng.IntN(5) {
		k := g.drawKind(progressPick(g, "", progressPick(g, g.limits...).key))
		if g.chance(75) { // it competes with an early backlog, as another tenant or type
			name := progressPick(g, g.names[0], k.name)
			if k = progressPick(g, kinds...); g.chance(70) {
				k.name, k.runs = name, g.runs[name]
			}
		}
		g.arrivals = append(g.arrivals, progressArrival{
			progressKind: k, at: g.tempo * progressPick(g, g.between(0.4, 2), g.between(0.4, 10)),
			count: progressPick(g, 1, 1, 5, 5, 20, 70, 110), tenants: g.some(g.tenants, 2),
		})
	}
	plain := progressArrival{
		progressKind: progressKind{name: g.names[0], queue: g.queues[0], cost: 1, runs: g.runs[g.names[0]]},
		count:        progressPick(g, 3, 300, 550, 550, 550), tenants: g.some(g.tenants, 2),
	}
	g.arrivals = append(g.arrivals, plain)
}

// drawIncidents makes most keys unavailable for a moment soon after their backlogs arrive, and some again later.
func (g *progressGenerator) drawIncidents() {
	for _, l := range g.limits {
		if g.chance(90) {
			g.drawIncident(l, progressPick(g, 0, 0, g.between(0, 1.5)))
		}
		if g.chance(25) {
			g.drawIncident(l, g.tempo*g.between(3, 9))
		}
	}
}

func (g *progressGenerator) drawIncident(l progressLimit, at time.Duration) {
	lasts := g.tempo * g.between(1.5, 3)
	switch n := g.rng.IntN(100); {
	case n < 45:
		g.incidents = append(g.incidents, progressIncident{what: progressClosure, at: at, lasts: lasts, limit: l})
	case n < 70: // lower limits for a moment, and then the old or other ones
		low, next := l, progressPick(g, l, g.drawLimit(l.key, l.rate > 0))
		next.per = l.per
		if low.capacity = progressPick(g, 0, 1); l.rate > 0 && g.chance(50) {
			low.capacity, low.rate = l.capacity, progressPick(g, 1, 3)
		}
		g.incidents = append(g.incidents,
			progressIncident{what: progressNewLimit, at: at, limit: low}, progressIncident{what: progressNewLimit, at: at + lasts, limit: next})
	case n < 85 && l.capacity <= 100: // urgent tasks with a worker of their own fill the key
		w := g.newWorker(l.capacity)
		w.names, w.queues, w.starts, w.ends = []string{"burst"}, g.queues[:1], at, at+2*lasts
		g.workers = append(g.workers, w)
		g.arrivals = append(g.arrivals, progressArrival{
			progressKind: progressKind{name: "burst", queue: g.queues[0], priority: 10, keys: []string{l.key}, cost: 1, runs: lasts},
			at:           at, count: l.capacity, tenants: []string{""},
		})
	default:
		g.incidents = append(g.incidents, progressIncident{what: progressSlowClaim, at: at + 400*time.Millisecond, lasts: g.between(0.8, 2.5)})
	}
}

func (l progressLimit) String() string {
	if l.rate == 0 {
		return fmt.Sprintf("%s (capacity %d)", l.key, l.capacity)
	}
	return fmt.Sprintf("%s (capacity %d, %d per %v)", l.key, l.capacity, l.rate, l.per)
}

func (k progressKind) String() string {
	return fmt.Sprintf("%s in %s, priority %d, keys %v, cost %d", k.name, k.queue, k.priority, k.keys, k.cost)
}

func (h *progressHistory) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "  length %v, calm %t, limits %v, weights %v\n", h.length, h.calm, h.limits, h.weights)
	for _, w := range h.workers {
		fmt.Fprintf(&b, "  %s: %d slots, %s in %v, pace %v, interval %v, starts at %v",
			w.name, w.slots, w.types(), w.queues, w.pace, w.interval, w.starts)
		if w.vanishes {
			fmt.Fprintf(&b, ", vanishes at %v", w.ends)
		} else if w.ends > 0 {
			fmt.Fprintf(&b, ", stops at %v", w.ends)
		}
		b.WriteString("\n")
	}
	for _, a := range h.arrivals {
		fmt.Fprintf(&b, "  at %v: %d of %v, tenants %q, running about %v, %d types with %d in a row\n",
			a.at, a.count, a.progressKind, a.tenants, a.runs, a.types, a.inARow)
	}
	for _, i := range h.incidents {
		switch i.what {
		case progressClosure:
			fmt.Fprintf(&b, "  at %v: %s is closed for %v\n", i.at, i.limit.key, i.lasts)
		case progressNewLimit:
			fmt.Fprintf(&b, "  at %v: new limit %v\n", i.at, i.limit)
		case progressSlowClaim:
			fmt.Fprintf(&b, "  at %v: the next poll that starts a task with a key stays open for %v\n", i.at, i.lasts)
		}
	}
	return b.String()
}
