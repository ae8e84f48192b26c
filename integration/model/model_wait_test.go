package model_test

import (
	"cmp"
	"slices"
)

// group holds a task's dependencies on other tasks, which are called its members. A wait for an earlier task with the same active key is
// recorded separately, in task.follows.
type group struct {
	members                        []member // in the order in which they joined the group
	unreleased, open, needsSuccess bool
	// blames is the unsuccessful member that caused the task to be DISCARDED (G7), or that the task still waits for after a retry (G12).
	blames  *task
	revival *revival
}

type member struct {
	*task
	reused bool
	// resultLost means that the task had already been deleted when an enqueue with its window key added it to the group. The window key
	// keeps the task's final status, but not its result (G5).
	resultLost bool
}

func (t *task) joinable() bool { return t.is(ready) && t.open }

func (t *task) hasMember(other *task) bool {
	return slices.ContainsFunc(t.members, func(e member) bool { return e.task == other })
}

func (t *task) groupReason() string {
	switch {
	case !t.unreleased:
		return ""
	case t.open:
		return t.id + " open"
	case t.needsSuccess:
		return t.id + " success"
	}
	return t.id + " end"
}

// await makes t wait for its group. It never clears open or needsSuccess, because replacing a task must not remove dependencies that
// earlier requests set (F7).
func (t *task) await(open, needsSuccess bool) {
	t.unreleased, t.open, t.needsSuccess = true, t.open || open, t.needsSuccess || needsSuccess
	t.blames = nil
}

// successor returns the task that joins a group in place of t: t itself or, if t was superseded, the last task in the chain of its
// replacements (G5).
func (t *task) successor() *task {
	for t.supersededBy != nil && !t.deleted {
		t = t.supersededBy
	}
	return t
}

func (t *task) join(e member) {
	if e.joined = true; e.task != t && !t.hasMember(e.task) {
		t.members = append(t.members, e)
	}
}

func (m *model) seal(t *task, needsSuccess bool) {
	t.open, t.needsSuccess, m.decides[t] = false, t.needsSuccess || needsSuccess, true
}

// verdict reports whether t's group is decided, which means that it is sealed and all its members have ended (G6). If so, and t needs its
// members to succeed, culprit is the first member that did not (G7).
func (t *task) verdict() (decided bool, culprit *task) {
	for _, e := range t.members {
		if e.pending() {
			return false, nil
		}
		if culprit == nil && t.needsSuccess && e.status != successful {
			culprit = e.task
		}
	}
	if t.open {
		return false, nil
	}
	return true, culprit
}

// verdict is like task.verdict, with one exception. A LOST member can report a late success, and the database may not apply that success to
// the group until maintenance runs. While task_view still names such a member as the reason why t cannot run, verdict returns it as the
// culprit.
func (m *model) verdict(t *task) (decided bool, culprit *task) {
	decided, culprit = t.verdict()
	named := m.byID[m.seen[t.id].reason("member")]
	if decided && t.needsSuccess && !m.maintained && m.unpropagated[named] && named.succeededLate && t.hasMember(named) {
		culprit = named
	}
	return decided, culprit
}

// propagate applies the indirect effects of a call, such as unblocking the tasks that wait for a group, until nothing more changes. If the
// guarantees allow an effect to be deferred to maintenance, propagate applies it only if task_view shows that it has happened.
func (m *model) propagate() {
	for {
		m.passKeys()
		if !slices.ContainsFunc(m.tasks, m.advanceFollower) && !slices.ContainsFunc(m.tasks, m.advanceRevival) &&
			!slices.ContainsFunc(m.tasks, m.advanceGroup) {
			break
		}
	}
	m.reached.when(slices.ContainsFunc(m.tasks, func(t *task) bool {
		decided, _ := t.verdict()
		return t.is(ready) && (t.unreleased && decided && t.blames == nil || t.follows != nil && !t.follows.pending())
	}), "call while an effect awaits maintenance")
}

// advanceFollower updates t if it is a follower, that is, a task that waits for an earlier task with its active key (F2). Under LATEST,
// t supersedes the earlier task if that task is READY again. It stops waiting if that task has settled. If t has expired, it no longer
// holds the key, so the database may leave t waiting until maintenance runs. advanceFollower reports whether anything changed.
func (m *model) advanceFollower(t *task) bool {
	switch ahead := t.follows; {
	case ahead == nil || !t.pending():
		return false
	case t.latest && ahead.is(ready) && !ahead.expiredBy(m.now) && m.holders[t.activeKey()] == t &&
		(m.maintained || m.seen.status(ahead.id) != ready):
		m.supersede(ahead, t)
	case !ahead.pending() && (m.maintained || m.ended[ahead] && !m.strict && !t.expiredBy(m.now) || m.seen[t.id].reason("task") == ""):
		t.follows = nil
		m.inheritBackoff(t, ahead)
		if ahead.is(failed, lost, discarded) && !ahead.expiredBy(t.created) &&
			ahead.failureTask == nil && !t.created.Before(ahead.created) {
			t.inheritSignals(ahead)
		}
	default:
		return false
	}
	return true
}

// supersede discards t in favor of follower, the newer task with the same active key (F2). follower replaces t in every group of which t is
// a member (G5).
func (m *model) supersede(t, follower *task) {
	t.supersededBy = follower
	m.end(t, discarded)
	m.supersedeChild(t, follower)
	m.reached.add("superseded")
	m.reached.when(len(t.resources) > 0, "superseded with a resource key")
	for _, g := range m.where(func(g *task) bool { return g.hasMember(t) }) {
		m.reached.add("superseded member")
		i := slices.IndexFunc(g.members, func(e member) bool { return e.task == t })
		if follower.joined = true; g == follower || g.hasMember(follower) {
			g.members = slices.Delete(g.members, i, i+1)
		} else {
			g.members[i] = member{task: follower, reused: true}
		}
	}
}

func (m *model) advanceGroup(t *task) bool {
	if !t.is(ready) || !t.unreleased {
		return false
	}
	decided, culprit := m.verdict(t)
	if t.blames != nil {
		// t was retried and is waiting for t.blames, a member of its group that did not succeed (G12). If verdict now returns a different
		// unsuccessful member, t waits for that one instead. If it returns none, t.blames is cleared.
		if culprit == t.blames || !m.maintained && m.seen[t.id].reason("member") == t.blames.id {
			return false
		}
		t.blames = culprit
		return true
	}
	shown := m.seen.status(t.id) != ready || m.seen[t.id].reason("group") == ""
	if !decided || !shown && !m.mustDecide(t) {
		return false
	}
	for _, e := range t.members {
		m.reached.when(e.deleted, "group decided with a deleted member")
		m.reached.when(e.reused, "group decided with a reused member")
	}
	if culprit == nil {
		t.unreleased, t.needsSuccess = false, false
		m.reached.add("group released")
		return true
	}
	t.halts = true
	m.end(t, discarded)
	t.blames = culprit
	if culprit.succeededLate {
		t.revival = &revival{deferred: true}
	}
	m.reached.add("discarded because of a member")
	m.reached.when(culprit.blames != nil, "cascading discard")
	return true
}

// mustDecide reports whether the current call must itself release or discard t, rather than leave that to maintenance (G2).
func (m *model) mustDecide(t *task) bool {
	direct, deferred := m.decides[t], m.strict || m.hasUnpropagatedMember(t)
	for _, e := range t.members {
		if m.ended[e.task] {
			direct, deferred = true, deferred || e.reused
		}
	}
	return m.maintained || direct && !deferred
}

func (m *model) hasUnpropagatedMember(t *task) bool {
	return slices.ContainsFunc(t.members, func(e member) bool { return m.unpropagated[e.task] })
}

// dependents returns, in ID order, the tasks that were discarded because the given member did not succeed and that can still be revived.
func (m *model) dependents(of *task) []*task {
	tasks := m.where(func(t *task) bool {
		return t.is(discarded) && t.blames == of && !t.blockedByFailureTask(false) && !t.expiredBy(m.now)
	})
	slices.SortFunc(tasks, func(a, b *task) int { return cmp.Compare(a.id, b.id) })
	return tasks
}

// reviveDependents revives the tasks that were discarded because of the given retried task, then their dependents, and so on, breadth first
// (G8).
func (m *model) reviveDependents(of *task) {
	for next := m.dependents(of); len(next) > 0; next = append(next[1:], m.dependents(next[0])...) {
		m.revive(next[0])
		m.reached.add("dependent revived by a retry")
		m.reached.when(next[0].due.After(m.now), "dependent revived before its start time")
	}
}

// revival records that a discarded task is due to become READY again, because the LOST member that caused the discard has reported a late
// success (G8).
type revival struct {
	deferred bool // the database may leave the revival to maintenance
	optional bool // the database may skip the revival, because another task has held the active key in the meantime
}

func (m *model) scheduleRevivals(of *task, deferred bool) {
	for _, t := range m.dependents(of) {
		t.revival = &revival{deferred: deferred || slices.Contains(t.members, member{task: of, reused: true})}
	}
}

func (m *model) advanceRevival(t *task) bool {
	r := t.revival
	if r == nil || t.deleted || t.expiredBy(m.now) {
		return false
	}
	seen, due := m.seen[t.id], m.maintained || !r.deferred
	held := m.holders[t.activeKey()] != nil
	r.optional = r.optional || held
	rival := slices.ContainsFunc(m.tasks, func(u *task) bool { return u != t && u.revival != nil && t.key != "" && u.activeKey() == t.activeKey() })
	switch shown := seen != nil && !seen.FinishedAt.Equal(t.finished); {
	case !held && !t.blockedByFailureTask(false) && (shown || due && seen != nil && !r.optional && !rival):
		m.revive(t)
		m.scheduleRevivals(t, false)
		m.reached.add("dependent revived by a late success")
		m.decides[t] = true
	case due:
		t.revival = nil
	default:
		return false
	}
	return true
}

// hasCycle reports whether tasks wait for each other (G14).
func (m *model) hasCycle() bool { return cyclic(m.waitEdges()) }

// waitEdges returns the IDs of the tasks that each task waits for.
func (m *model) waitEdges() map[string][]string {
	edges := map[string][]string{}
	for _, t := range m.where(func(t *task) bool { return t.is(ready) }) {
		edges[t.id] = []string{idOf(t.follows)}
		for _, ahead := range m.where(t.behind) {
			edges[t.id] = append(edges[t.id], ahead.id)
		}
		if t.unreleased {
			for _, e := range t.members {
				edges[t.id] = append(edges[t.id], e.id)
			}
		}
	}
	for _, t := range m.where(func(t *task) bool { return t.is(running) || t.is(ready) && t.suspended && t.due.After(m.now) }) {
		for _, wait := range t.openWaits() {
			edges[t.id] = append(edges[t.id], wait.needed()...)
		}
	}
	return edges
}

// cyclic reports whether a directed graph has a cycle. It modifies edges: it repeatedly deletes the nodes that have no edge to a remaining
// node, and there is a cycle if any node is left.
func cyclic(edges map[string][]string) bool {
	for size := -1; size != len(edges); {
		size = len(edges)
		for id, targets := range edges {
			if !slices.ContainsFunc(targets, func(target string) bool { return edges[target] != nil }) {
				delete(edges, id)
			}
		}
	}
	return len(edges) > 0
}

// compareResults checks that got, the output of group_results, lists t's members in order with their statuses and results (G9).
func (m *model) compareResults(t *task, got []memberResult) {
	want := make([]memberResult, len(t.members))
	for i, e := range t.members {
		want[i] = memberResult{e.id, e.status, e.result}
		if e.resultLost {
			want[i].Result = 0
		}
		m.reached.when(e.deleted && want[i].Result > 0, "result of a deleted member read")
	}
	same("G9 group_results", t.id, text(got), text(want))
}
