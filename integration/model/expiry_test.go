package model_test

import (
	"slices"
	"time"
)

// expiry is a task's deadline as get_expiry returns it (X1 to X7).
type expiry struct {
	At      time.Time `json:"expires_at"`
	Expired bool
}

const expiryColumn = `, case when policy ?| '{expires_at,expires_after}'
	then (select to_json(e) from pgqueue.get_expiry(v.id) e) end as expiry`

// addExpiry randomly adds an expiry and window_key_only to an enqueue request. Both belong to the "expiry" feature, which TestConcurrent
// disables.
func (g *generator) addExpiry(r args) {
	switch {
	case g.with("expiry", 35):
		r["expires_after"] = oneOf(g, 5*time.Millisecond, 20*time.Millisecond, time.Second, 30*time.Second, time.Hour)
	case g.with("expiry", 20) && !r.has("run_after"):
		r["expires_at"] = g.now.Add(oneOf(g, -time.Second, 10*time.Millisecond, 10*time.Second, time.Hour))
	}
	if g.with("expiry", 30) && r.has("window_key") {
		r["window_key_only"] = true
	}
}

func (g *generator) changeExpiry() *call {
	if g.chance(50) {
		return g.onTask("retry", "task_id", func(r *row) bool { return r.Expiry.Expired }, args{"ignore_expiry": g.chance(70)})
	}
	return g.onTask("reschedule", "task_id", inStatus(ready), args{"expires_at": g.now.Add(oneOf(g, 0, time.Second, time.Hour))})
}

func (t *task) expiredBy(at time.Time) bool { return !t.expiry.At.IsZero() && !t.expiry.At.After(at) }

// mayHoldKey reports whether t can hold an active key: it must be pending, not cancelled and not past its expiry (X3).
func (m *model) mayHoldKey(t *task) bool { return t.pending() && !t.cancelled && !t.expiredBy(m.now) }

// setExpiry sets the expiry of a task that request r has created or replaced. t.due must be set first, because expires_after counts from
// the due time (X4).
func (m *model) setExpiry(t *task, r args) {
	t.expiry.At = arg[time.Time](r, "expires_at")
	if r.has("expires_after") {
		t.expiry.At = slices.MaxFunc([]time.Time{m.now, t.due}, time.Time.Compare).Add(arg[time.Duration](r, "expires_after"))
		if shown := m.seen[t.id]; shown != nil && shown.Expiry.At.After(t.expiry.At) && shown.Expiry.At.Sub(t.expiry.At) <= t.slack {
			t.expiry.At = shown.Expiry.At // the model knows the due time only to within t.slack, so use the database's value
		}
	}
	m.passKeys()
}

// followExpired makes t, which has taken a free key, wait for an expired or cancelled task that is still running with that key (X3).
func (m *model) followExpired(t *task) {
	for _, old := range m.where(func(u *task) bool { return t.key != "" && u != t && u.pending() && u.activeKey() == t.activeKey() }) {
		m.reached.when(old.cancelled, "key taken from a cancelled task")
		m.reached.when(!old.cancelled, "key taken from an expired task: "+old.status)
		if old.status == running && (t.follows == nil || m.seen[t.id].reason("task") == old.id) {
			t.follows = old
		}
	}
}

func (m *model) expire(t *task, cause string) {
	m.end(t, discarded)
	t.expiry.Expired = true
	m.reached.add("expired: " + cause)
	m.reached.when(t.joined, "member expired")
}

// dueTooLate reports whether a task that is about to become READY is discarded instead, because it would not be due before its expiry (X2).
// A suspended task is exempt. In two cases, either result is valid and the model follows the database:
//   - The task would be due too late, but has used steps.
//   - The task's expiry is between t.due and t.due + t.slack, the range in which its exact due time lies.
func (m *model) dueTooLate(t *task) bool {
	shown := m.seen.status(t.id) != ready
	return !t.suspended && (t.expiredBy(t.due) && !t.usedSteps || t.expiredBy(t.due.Add(t.slack)) && shown)
}

// discardExpired discards in the model the expired tasks that a maintenance call has discarded in the database. compareExpiry checks that
// maintenance has not missed any.
func (m *model) discardExpired() {
	for _, t := range m.where(func(t *task) bool { return t.is(ready) && t.expiredBy(m.now) }) {
		if r := m.seen[t.id]; r != nil && r.Expiry.Expired {
			m.reached.when(t.blocked(), "expired while blocked")
			m.reached.when(t.suspended, "expired while suspended")
			m.reached.when(m.paused[t.queue], "expired while paused")
			m.expire(t, "by maintenance")
		}
	}
}

func (m *model) compareExpiry(t *task, r *row) {
	same("X4 expiry", t.id, text(r.Expiry.At), text(t.expiry.At))
	same("X2 reason", t.id, r.Expiry.Expired, t.expiry.Expired)
	same("X2 maintenance leaves an expired task", t.id, m.maintained && t.status == ready && t.expiredBy(m.now), false)
}

// expiryAllows reports whether t's expiry permits the operator's call c, such as retry or reschedule (X6).
func (m *model) expiryAllows(c *call, t *task) bool {
	switch {
	case c.function == "retry":
		return !t.expiredBy(m.now) || arg[bool](c.args, "ignore_expiry")
	case c.args.has("expires_at"):
		return !t.expiredBy(m.now) || t.expiry.At.Equal(arg[time.Time](c.args, "expires_at"))
	case c.args.has("delay"):
		return !t.expiredBy(m.now.Add(arg[time.Duration](c.args, "delay")))
	}
	return true
}

// dependsOnExpiryTiming reports whether the result of c depends on whether maintenance has already discarded an expired task. That is the case
// for adopt_pending, which, unlike an enqueue, does not take an active key from an expired holder.
func (s *sequential) dependsOnExpiryTiming(c *call) bool {
	return c.function == "adopt_pending" && slices.ContainsFunc(s.model.tasks, func(t *task) bool {
		return t.pending() && t.name == adoptedType && t.expiredBy(s.now.Add(time.Millisecond))
	})
}
