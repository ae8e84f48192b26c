package model_test

import (
	"cmp"
	"slices"
	"time"
)

const resourceClass = "r:*"

// limits holds the declarations and the recent use of resource keys.
type limits struct {
	declared map[string]args
	closed   map[string]time.Time
	starts   map[string][]time.Time
	// changed holds the time at which each key's limits were last declared. The guarantees do not specify whether starts before that time
	// count toward the new rate.
	changed map[string]time.Time
	fences  map[string]int64
}

func newLimits() limits {
	return limits{map[string]args{}, map[string]time.Time{}, map[string][]time.Time{}, map[string]time.Time{}, map[string]int64{}}
}

func (l limits) change(c *call, now time.Time) {
	key := arg[string](c.args, "key")
	if c.function == "close_scope" {
		if until := now.Add(arg[time.Duration](c.args, "delay")); until.After(l.closed[key]) {
			l.closed[key] = until
		}
		return
	}
	l.declared[key] = redeclared(l.declared[key], c.args, "capacity", "rate")
	for _, affected := range resourceKeys {
		if key == affected || key == resourceClass {
			l.changed[affected] = now
		}
	}
}

// of returns the limits of a resource key. Limits that the key does not declare default to those of resourceClass, the pattern that matches
// it (S1, S11).
func (l limits) of(key string) (capacity, rate int, per time.Duration) {
	own, class := l.declared[key], l.declared[resourceClass]
	rated := class
	if own.has("rate") { // a period belongs to its rate, and is removed with it
		rated = own
	}
	rate, per = arg[int](rated, "rate"), arg[time.Duration](rated, "per")
	capacity = 1
	if rate > 0 {
		capacity = 1000
	}
	return argOr(own, "capacity", argOr(class, "capacity", capacity)), rate, per
}

// hasCapacity reports whether the limits of key allow another task to start (may), and whether the database is required to allow it (must). inUse
// is the number of tasks running with the key. The results can differ because S14 lets the database leave up to 5% of a rate limit unused.
func (l limits) hasCapacity(key string, inUse int, now time.Time) (may, must bool) {
	capacity, rate, per := l.of(key)
	if inUse >= capacity || l.closed[key].After(now) || l.closed[resourceClass].After(now) {
		return false, false
	}
	starts := l.starts[key]
	if rate == 0 || len(starts) < rate {
		return true, true
	}
	oldest := starts[len(starts)-rate]
	may = now.Sub(oldest) >= per || oldest.Before(l.changed[key])
	return may, now.Sub(oldest) > per*105/100 && now.Sub(l.changed[key]) > per*105/100
}

func (m *model) hasCapacity(t *task) (may, must bool) {
	may, must = true, true
	for _, key := range t.resources {
		users := m.where(func(u *task) bool { return u.is(running) && slices.Contains(u.resources, key) })
		keyMay, keyMust := m.limits.hasCapacity(key, len(users), m.now)
		may, must = may && keyMay, must && keyMust
	}
	return may, must
}

// runnable reports whether t can start, ignoring the limits of its resource keys.
func (m *model) runnable(t *task) bool { return m.isDue(t) && !m.paused[t.queue] && !m.isPaused(t) }

func (m *model) isDue(t *task) bool {
	return t.is(ready) && !t.blocked() && !t.due.After(m.now) && !t.expiredBy(m.now)
}

func claimOrder(a, b *task) int {
	return cmp.Or(cmp.Compare(b.priority, a.priority), a.due.Compare(b.due), cmp.Compare(a.id, b.id))
}

// claim applies a claim to the model. It checks that every claimed task was allowed to start, and that no task without resource keys was
// skipped (L1).
func (m *model) claim(a args, claimed []row) {
	from := argOr(a, "queues", queues[:1])
	wanted := func(t *task) bool {
		return m.runnable(t) && m.claims(a, t) && (from[0] == "*" || slices.Contains(from, t.queue))
	}
	maySkip := m.checkBatch(a, m.where(wanted), claimed) || len(m.dueButPaused()) >= 10 // a claim may stop searching once it has skipped 10 paused tasks
	m.reached.when(len(claimed) > 0 && len(m.dueButPaused()) > 0, "start during a pause")
	m.noteWaitingLanes()
	for _, r := range claimed {
		t := m.byID[r.ID]
		if t == nil || !wanted(t) {
			differ("L1 G1 F3 claimed too early", "%s", r.ID)
		}
		if may, _ := m.hasCapacity(t); !may {
			differ("S1 S14 S15 limit exceeded", "%s", t.id)
		}
		same("claimed payload", t.id, r.Payload, t.payload)
		same("L2 lease number rises", t.id, r.LeaseNumber > t.number, true)
		t.status, t.attempt, t.number, t.lease = running, t.attempt+1, r.LeaseNumber, arg[string](a, "lease_id")
		t.hasRun = true
		for _, key := range t.resources {
			same("S13 fence rises", t.id, r.Fence > m.limits.fences[key], true)
			m.limits.starts[key] = append(m.limits.starts[key], m.now)
			_, rate, _ := m.limits.of(key)
			m.reached.when(rate > 0, "start under a rate")
		}
		t.batched = a.has("batch_of")
		if m.leases[t.lease].batchLeaseNames == nil {
			m.takeTurn(t)
		} else {
			clear(m.turns.passed) // this lease has its own rotation of fairness keys (J3), so restart the fairness check
		}
		m.reached.add("start")
	}
	for _, r := range claimed {
		for _, key := range r.ResourceKeys {
			m.limits.fences[key] = max(m.limits.fences[key], r.Fence)
		}
	}
	for _, t := range m.where(wanted) {
		overtaken := slices.ContainsFunc(claimed, func(r row) bool { return r.Queue == t.queue && precedes(t, m.byID[r.ID]) })
		// A suspect is a task that was running when its worker crashed. A claim first limits how many suspects it starts, and only then
		// checks resource keys. It may therefore drop the suspect t in favor of another suspect, and then find that one blocked by a
		// resource key, so that neither starts.
		displaced := t.suspect && slices.ContainsFunc(m.tasks, func(u *task) bool { return u.suspect && wanted(u) && len(u.resources) > 0 })
		if !maySkip && len(t.resources) == 0 && !m.mayBeIsolated(t) && !displaced && (overtaken || len(claimed) < arg[int](a, "max_tasks")) {
			differ("L1 claim skipped a task", "%s", t.id)
		}
	}
}

// mayBeIsolated reports whether a claim may skip t because t and a currently running task were both interrupted by a crash. The database
// limits how many such tasks run together (L18).
func (m *model) mayBeIsolated(t *task) bool {
	return t.suspect && slices.ContainsFunc(m.tasks, func(u *task) bool { return u.suspect && u.is(running) })
}

// checkIdle checks that no task is still waiting although it could start (S5). It must be called after maintenance has run and a claim has
// returned nothing. A task is allowed to wait if another task that needs several resource keys has precedence over it (S9).
func (m *model) checkIdle() {
	for _, t := range m.where(m.runnable) {
		_, must := m.hasCapacity(t)
		yields := slices.ContainsFunc(m.tasks, func(u *task) bool {
			_, free := m.hasCapacity(u)
			return m.isDue(u) && len(u.resources) > 1 && (!free || m.paused[u.queue] || m.mayBeIsolated(u)) && claimOrder(u, t) < 0
		})
		if must && !yields && !m.mayBeIsolated(t) {
			differ("S5 S11 a task that may run does not start", "%s", t.id)
		}
		m.reached.add("held back by a limit")
	}
}
