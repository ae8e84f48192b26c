package model_test

import (
	"slices"
	"time"
)

// started checks that the claimed task r was allowed to start. It returns a function with further checks, which the caller must run once
// the ledger has recorded the claim's whole transaction.
func (l *ledger) started(r row, at time.Time) func() {
	e := l.entries[r.ID]
	l.reached.add("start")
	same("F1 claimed payload", e.id, r.Payload, e.payload)
	same("G3 start before the seal", e.id, e.open, false)
	same("G1 start before its time", e.id, e.notBefore.After(at), false)
	same("L1 start after a success", e.id, e.result, 0)
	for _, key := range r.ResourceKeys {
		may, _ := l.limits.hasCapacity(key, 0, at)
		same("S14 S15 start within the limits", e.id, may, true)
		l.limits.starts[key] = append(l.limits.starts[key], at)
	}
	members, outdated := e.members, e.request < e.key.lastStarted
	e.key.lastStarted = e.request
	return func() {
		same("F3 older payload runs after a newer one", e.id, outdated && !e.key.revived, false)
		for _, d := range members {
			met := d.waived || d.member.anyInChain(func(m *entry) bool {
				return m == e || m.result != 0 || !d.needsSuccess && !m.ended.Before(d.since)
			})
			if !met {
				differ("G1 G2 start before a member", "%s before %s", e.id, d.member.id)
			}
			l.reached.when(!d.waived, "start after a member")
			d.waived = true
		}
	}
}

// checkRows checks that no task or payload is lost without a reason, and notes which tasks have ended.
func (l *ledger) checkRows(events []event, before view) {
	prune := slices.IndexFunc(events, func(ev event) bool { return ev.prunes() })
	// One outcome can discard a dependent task, and a late success in the same transaction can revive it (G8). The view shows neither.
	lateSuccess := slices.ContainsFunc(l.tasks, func(t labelled[string]) bool {
		return before.status(t.value) == lost && l.entries[t.value].result != 0
	})
	for _, t := range l.tasks {
		e, r, was := l.entries[t.value], l.view[t.value], before.status(t.value)
		if e == nil {
			same("A10 uncommitted task is visible", t.value, r != nil, false)
			continue
		}
		if r == nil {
			same("L10 pending task deleted", e.id, isPending(was) && e.result == 0 && prune < 0, false)
			e.erased = e.erased || was != "" && prune >= 0 && (events[prune].strict || isPending(was) && e.result == 0)
			// a single maintain call may have superseded e with e.next and then pruned e, before the test could read e's SupersededBy
			if isPending(was) && e.next != nil {
				e.followers = append(e.followers, e.next)
			}
			e.ended = l.now
			continue
		}
		if followed := l.entries[r.reason("task")]; followed != nil && e.key.latest {
			followed.next = e
		}
		same("F1 stored payload", e.id, r.Payload, e.payload)
		same("stored result", e.id, r.Result, e.result)
		if r.SupersededBy != "" && !slices.Contains(e.followers, l.entries[r.SupersededBy]) {
			e.followers = append(e.followers, l.entries[r.SupersededBy])
			l.reached.add("superseded")
		}
		if r.Status == discarded && !e.mayDiscard && r.SupersededBy+r.reason("member") == "" && (l.currentSchema || !e.key.latest) {
			differ("F1 discarded without a reason", "%s", e.id)
		}
		wasSettled := was != "" && !isPending(was)
		if r.SupersededBy == "" && (wasSettled || !isPending(r.Status) || lateSuccess && len(e.members) > 0) {
			e.ended = l.now
		}
		e.key.revived = e.key.revived || wasSettled && r.Status != was && r.Status != discarded && was != lost
		e.wasLost = e.wasLost || r.Status == lost
	}
}

// checkExclusion checks that tasks with the same active key exclude each other (A1, F3), and that no resource key is used beyond its
// capacity (S1).
func (l *ledger) checkExclusion(before view) {
	holders, inUse, started := map[*keyRecord]int{}, map[string]int{}, map[string]bool{}
	for id, r := range l.view {
		ahead := l.entries[r.reason("task")]
		followsCancelled := r.Status == ready && ahead != nil && ahead.mayDiscard // X3
		l.reached.when(followsCancelled, "follower of a cancelled task")
		if key := l.entries[id].key; !key.revived && (r.Status == running || r.Status == ready && !key.latest && !followsCancelled) {
			holders[key]++
			same("A1 F3 tasks with one active key", r.ActiveKey, holders[key], 1)
		}
		if r.Status == running {
			for _, key := range r.ResourceKeys {
				inUse[key]++
				started[key] = started[key] || before.status(id) != running
			}
		}
	}
	for _, key := range resourceKeys {
		if capacity, _, _ := l.limits.of(key); started[key] && inUse[key] > capacity {
			differ("S1 capacity exceeded", "%d tasks run with %s", inUse[key], key)
		}
	}
}

// checkWaitReasons checks that every task that still waits, or was discarded because of a group member, has a valid reason. It must be called
// after maintenance, with no transaction open.
func (l *ledger) checkWaitReasons() {
	edges := map[string][]string{}
	for _, t := range l.tasks {
		e, r := l.entries[t.value], l.view[t.value]
		if r == nil || r.Status == successful {
			continue
		}
		pending := l.checkMembers(e)
		blamed := l.entries[r.reason("member")]
		if blamed != nil && (blamed.result != 0 && !l.mayMissOutcome(blamed) || isPending(l.view.status(blamed.id))) {
			same("G8 named member has recovered", e.id, blamed.wasLost && r.ActiveKey != "", true)
		}
		l.reached.when(blamed != nil, "held back by a failed member")
		if r.Status != ready {
			continue
		}
		if ahead := r.reason("task"); ahead != "" {
			same("F1 followed task is pending", e.id, isPending(l.view.status(ahead)), true)
			edges[e.id] = []string{ahead}
		}
		same("G3 group is open", e.id, isOpen(r), e.open)
		if r.reason("group") != "" {
			same("G2 group has a reason to wait", e.id, e.open || blamed != nil || len(pending) > 0, true)
			edges[e.id] = append(edges[e.id], pending...)
		}
	}
	l.db.query(setClock(l.now))
	l.checkTurns(edges)
	cycle := cyclic(edges)
	same("G14 cycle reported", "check_invariants", l.db.checkInvariants(true), cycle)
	l.reached.when(cycle, "cycle")
}

// mayMissOutcome reports whether the outcome of e may be unknown to a group that e is a member of. G6 describes this
// limitation, which has two cases here. In the first, a prune above READ COMMITTED deletes e without seeing that e joined the group after
// the prune's snapshot. In the second, on_duplicate LATEST supersedes a member with a newer task, and the newer task is deleted before the
// enqueue that adds the member commits.
func (l *ledger) mayMissOutcome(e *entry) bool {
	return e.erased || l.view[e.id] == nil && e.key.latest
}

// checkMembers checks group_results for e against the members and outcomes that committed transactions have recorded (G5, G9). It returns
// the IDs of the pending members.
func (l *ledger) checkMembers(e *entry) (pending []string) {
	if len(e.members) == 0 {
		return nil
	}
	listed := map[string]bool{e.id: true}
	for _, got := range l.db.groupResults(e.id) {
		same("G5 member counts once", got.TaskID, listed[got.TaskID], false)
		listed[got.TaskID] = true
		if r, member := l.view[got.TaskID], l.entries[got.TaskID]; r != nil {
			same("G9 group_results", e.id, got, memberResult{r.ID, r.Status, r.Result})
		} else if !l.mayMissOutcome(member) {
			same("G9 success of a deleted member", got.TaskID, got.Status == successful, member.result != 0)
			l.reached.add("outcome of a deleted member read")
		}
		if isPending(got.Status) {
			pending = append(pending, got.TaskID)
		}
	}
	for _, d := range e.members {
		if !d.member.anyInChain(func(m *entry) bool { return listed[m.id] || m.erased }) {
			differ("G5 member is missing", "%s of %s", d.member.id, e.id)
		}
	}
	return pending
}
