package model_test

import (
	"slices"
	"time"
)

func (m *model) end(t *task, status string) {
	wasPending := t.pending()
	t.status, t.finished, t.blames, m.ended[t] = status, m.now, nil, true
	m.endInSequence(t)
	if wasPending {
		m.enqueueFailureTask(t)
	}
	if m.strict {
		m.unpropagated[t] = true
	}
}

// requeue ends the current run of t and normally makes t READY again. It discards t instead if t was canceled (L8), expires before it can
// run again, or is superseded by a newer task with its active key (F2).
func (m *model) requeue(t *task) {
	switch holder := m.holders[t.activeKey()]; {
	case t.cancelled:
		m.end(t, discarded)
	case t.expiredBy(m.now):
		m.expire(t, "during an attempt")
	case holder.pending() && holder.latest && holder.follows == t:
		m.supersede(t, holder)
	case m.dueTooLate(t):
		m.expire(t, "before the next attempt")
	default:
		t.status = ready
	}
}

// revive makes a settled task READY with at least one more attempt (L7).
func (m *model) revive(t *task) {
	t.status, t.cancelled, t.blames, t.supersededBy, t.revival = ready, false, nil, nil, nil
	t.expiry.Expired = false
	t.maxAttempts, t.backoff = max(t.maxAttempts, t.attempt+1), time.Time{}
	m.withdrawFailureTask(t)
	m.enterSequence(t)
	if !t.follows.pending() {
		t.follows = nil
	}
	if t.key != "" && m.holders[t.activeKey()] == nil {
		m.holders[t.activeKey()] = t
		m.followExpired(t)
		m.reached.when(t.follows != nil && t.follows.cancelled, "revived task follows a cancelled one")
	}
	m.reached.when(t.follows.pending(), "follower revived")
}

// report applies the outcomes of complete, fail, snooze and their batch forms (L2, L4, L6).
func (m *model) report(c *call, a response) {
	for i, item := range c.items {
		t := m.byID[arg[string](item, "task_id")]
		late := t.is(lost) && c.outcome() != "snooze"
		valid := t.number == item["lease_number"] && (t.is(running) || late)
		same("L2 outcome accepted", t.id, accepted(c, a, i), valid)
		m.reached.when(valid && late, "late outcome")
		t.suspect = t.suspect && !valid
		switch {
		case !valid:
			m.reached.add("stale outcome")
		case c.outcome() == "complete":
			m.end(t, successful)
			t.result, t.succeededLate = arg[int](item, "result"), late
			if late {
				m.scheduleRevivals(t, m.strict)
			}
		case c.outcome() == "snooze":
			t.attempt, t.due = t.attempt-1, m.now.Add(arg[time.Duration](item, "delay"))
			t.backoff = time.Time{}
			m.suspend(t)
			m.requeue(t)
		default:
			m.fail(t, item)
			same("F2 L4 status that fail reports", t.id, decode[struct{ Status string }](a)[i].Status, t.status)
		}
		if late {
			delete(m.ended, t) // m.ended holds the tasks that this call ended, but t had already ended as LOST in an earlier call
		}
	}
}

// accepted reports whether the database wrote the outcome of item i.
func accepted(c *call, a response, i int) bool {
	switch c.function {
	case "fail", "fail_many":
		return decode[struct{ Result string }](a)[i].Result == "OK"
	case "complete", "snooze":
		return decode[string](a)[0] == "OK"
	}
	return !slices.Contains(decode[string](a), arg[string](c.items[i], "task_id"))
}

func (m *model) fail(t *task, item args) {
	if t.status != lost {
		m.backOff(t, item)
	}
	switch {
	case t.status != lost && (t.cancelled || arg[bool](item, "discard")):
		t.halts = !t.cancelled
		m.end(t, discarded)
	case t.attempt >= t.maxAttempts:
		m.end(t, failed)
	default:
		t.due, t.slack = t.backoff, t.backoffSlack
		m.requeue(t)
	}
}

func (m *model) changeLease(c *call, a response) {
	id := arg[string](c.args, "lease_id")
	switch l := m.leases[id]; c.function {
	case "open_lease":
		length := arg[time.Duration](c.args, "length")
		m.leases[decode[string](a)[0]] = &lease{length, m.now.Add(length), arg[[]string](c.args, "task_names")}
	case "renew_lease":
		same("lease renewed", id, decode[struct{ Renewed bool }](a)[0].Renewed, l != nil)
		if l != nil {
			l.expires = m.now.Add(l.length)
		}
	case "close_lease":
		delete(m.leases, id)
		for _, t := range m.where(func(t *task) bool { return t.is(running) && t.lease == id }) {
			t.attempt, t.slack, t.backoff = t.attempt-1, m.now.Sub(t.due), time.Time{}
			m.requeue(t)
		}
	}
}

// reap deletes expired leases and reclaims their tasks, which become READY, or LOST on their last attempt (L5).
func (m *model) reap() {
	for id, l := range m.leases {
		if !l.expires.After(m.now) {
			delete(m.leases, id)
		}
	}
	for _, t := range m.where(func(t *task) bool { return t.is(running) && m.leases[t.lease] == nil }) {
		m.reached.add("reaped")
		if m.refundsCrash(t) {
			t.attempt--
		}
		t.suspect, t.backoff, t.backoffSlack = true, m.now, 0
		if t.attempt >= t.maxAttempts && !t.cancelled {
			m.end(t, lost)
		} else {
			t.slack = m.now.Sub(t.due)
			m.requeue(t)
		}
	}
}

// operatorStatuses lists the statuses that each operator action accepts.
var operatorStatuses = map[string][]string{
	"retry": {failed, lost, discarded}, "discard": {ready, failed, lost}, "cancel": {ready, running}, "reschedule": {ready},
}

func (m *model) operate(c *call, a response) {
	t := m.byID[arg[string](c.args, "task_id")]
	switch {
	case c.function == "retry":
		if arg[bool](c.args, "ignore_expiry") {
			t.expiry.At = time.Time{}
		}
		m.retry(t, arg[bool](c.args, "ignore_members"))
		if c.args.has("start_over") {
			m.startOver(t)
		}
		holds := decode[struct {
			Key bool `json:"holds_key"`
		}](a)[0]
		same("L7 retried task holds its key", t.id, holds.Key, m.holders[t.activeKey()] == t)
	case c.function == "reschedule":
		t.priority, t.expiry.At = argOr(c.args, "priority", t.priority), argOr(c.args, "expires_at", t.expiry.At)
		if c.args.has("delay") {
			t.due = m.now.Add(arg[time.Duration](c.args, "delay"))
			m.moveDeadlines(t)
		}
	case c.function == deleteByHand:
		t.deleted, t.status, m.unpropagated[t] = true, "", true
		m.endInSequence(t)
		m.reached.when(t.joined, "member deleted by hand")
	case t.status == running:
		t.cancelled = true
	case t.status == ready:
		m.end(t, discarded)
	default:
		t.status, t.halts, t.blames, t.revival = discarded, false, nil, nil
		m.endInSequence(t)
	}
}

// retry models a manual retry of t (L7). It also revives the tasks that were discarded because of t (G8). If t's wait for its group never
// ended (t.unreleased), t keeps waiting for the group's members, unless ignoreMembers is set and the group is sealed (G12).
func (m *model) retry(t *task, ignoreMembers bool) {
	m.reached.when(t.supersededBy != nil, "superseded task retried")
	m.revive(t)
	if !t.unreleased {
		t.due = m.now
	} else if ignoreMembers && !t.open {
		t.unreleased, t.needsSuccess = false, false
		m.reached.add("retry ignores members")
	}
	if _, culprit := m.verdict(t); culprit == nil {
		// end t's wait for its group first, because in a dependency cycle, reviveDependents makes the group's members pending again, which
		// would block t
		m.advanceGroup(t)
	}
	m.reviveDependents(t)
	// If a member of t's group has failed, t stays READY and waits for that member (G12), which t.blames records. But if maintenance has
	// not yet processed the member's failure, the database may treat that failure as happening after the retry. In that case, set t.blames
	// only if task_view shows that t waits for a member.
	if m.seen[t.id].reason("member") != "" || !m.hasUnpropagatedMember(t) {
		_, t.blames = m.verdict(t)
	}
	m.reached.when(t.blames != nil, "retried task waits for a failed member")
}
