package model_test

import (
	"cmp"
	"slices"
)

// declaredSequence is the prefix of declaredType's sequence keys, in histories that use sequences.
const declaredSequence = "s:"

func (g *generator) usesSequences() bool { return g.uses["sequences"] && *schemaFile == "" }

func (g *generator) addSequenceKey(r args) {
	if g.chance(55) && g.usesSequences() {
		r["sequence_key"] = declaredSequence + oneOf(g, "x", "x", "y", "z")
		if g.chance(30) {
			r["continue_sequence"] = true
		}
	}
}

// discardAgain generates a discard of a task that is already DISCARDED, FAILED or LOST. For a DISCARDED task, the database accepts the call
// only if the task halts its sequence.
func (g *generator) discardAgain() *call {
	return g.onTask("discard", "task_id", inStatus(discarded, failed, lost), args{})
}

// sequenced holds the fields of a task that concern its sequence.
type sequenced struct {
	sequenceKey                 string
	position                    int // orders the tasks of a sequence; 0 if the task is not currently in one
	continues, halts, waitsTurn bool
}

type sequences struct {
	declared     bool // whether a sequence key has been declared for declaredType
	lastPosition int
	// gaps holds, for each sequence key, the highest position (sequenced.position) of a task that left the sequence before its turn or was
	// removed with a plain DELETE. Until the sequence has advanced beyond that position, the database may leave it to maintenance to
	// release the next task (Z6).
	gaps map[string]int
	// explain asks the database for a position.
	explain func(id string) sequenceExplanation
}

// inSequence returns the tasks that are currently in the sequence with the given key, in order.
func (m *model) inSequence(key string) []*task {
	tasks := m.where(func(t *task) bool { return t.sequenceKey == key && t.position != 0 })
	slices.SortFunc(tasks, func(a, b *task) int { return cmp.Compare(a.position, b.position) })
	return tasks
}

// enterSequence appends a new or revived task to its sequence (Z1). A revived task that was halting the sequence keeps its position (Z4).
func (m *model) enterSequence(t *task) {
	if t.sequenceKey == "" {
		return
	}
	m.reached.when(t.halts, "halting task revived")
	if t.position == 0 {
		m.sequences.lastPosition++
		t.position = m.sequences.lastPosition
	}
	t.halts, t.waitsTurn = false, true
}

// endInSequence is called when t has settled or been deleted. It either makes t halt its sequence (Z2) or removes t from the sequence. A
// DISCARDED task halts the sequence only if the caller has set t.halts.
func (m *model) endInSequence(t *task) {
	if t.halts = t.position != 0 && !t.continues && (t.is(failed, lost) || t.is(discarded) && t.halts); t.halts {
		m.reached.add("sequence halted by a " + t.status + " task")
	} else if t.position != 0 {
		if t.deleted || t.waitsTurn {
			m.sequences.gaps[t.sequenceKey] = max(m.sequences.gaps[t.sequenceKey], t.position)
			m.reached.add("task leaves the middle of a sequence")
		}
		t.position = 0
	}
}

// passTurns unblocks the first task of each sequence. If the sequence has an entry in sequences.gaps, the database may leave that step to
// maintenance. The model then unblocks the task only if the current call runs maintenance, or if task_view shows that the task no longer
// waits for its sequence.
func (m *model) passTurns() {
	if m.hasCycle() { // only then may the database reorder a sequence (Z12)
		for _, key := range []string{"x", "y", "z"} {
			var positions []int
			tasks, ahead := m.inSequence(declaredSequence+key), map[*task]int{}
			for _, t := range tasks {
				positions, ahead[t] = append(positions, t.position), *cmp.Or(m.sequences.explain(t.id).Ahead, new(0))
			}
			slices.SortStableFunc(tasks, func(a, b *task) int { return ahead[a] - ahead[b] })
			for i, t := range tasks {
				t.position, t.waitsTurn = positions[i], t.waitsTurn || i > 0
			}
		}
	}
	for _, t := range m.where(func(t *task) bool { return t.position != 0 && t.waitsTurn }) {
		shown := t.is(ready) && m.seen[t.id].reason("sequence") == ""
		if m.inSequence(t.sequenceKey)[0] == t && (m.maintained || shown || m.sequences.gaps[t.sequenceKey] == 0) {
			t.waitsTurn = false
		}
		m.reached.when(t.waitsTurn && t.unreleased, "task waits for its sequence and its group")
		m.reached.when(t.waitsTurn && t.follows != nil, "follower waits for its sequence")
	}
	for key, gap := range m.sequences.gaps {
		// Maintenance does nothing while no task waits, so a deleted task can stay first in an otherwise empty sequence.
		tasks := m.inSequence(key)
		cleared := len(tasks) == 0 && !slices.ContainsFunc(m.tasks, func(t *task) bool { return t.deleted && t.sequenceKey == key })
		if m.maintained && (cleared || len(tasks) > 0 && tasks[0].position > gap) {
			delete(m.sequences.gaps, key)
		}
	}
}

func (t *task) sequenceReason() string {
	if t.waitsTurn {
		return t.sequenceKey
	}
	return ""
}

// behind reports whether the task comes after another one in their sequence.
func (t *task) behind(other *task) bool {
	return t != nil && other != nil && other.position != 0 && t.sequenceKey == other.sequenceKey && t.position > other.position
}

// joinsFromBehind reports whether the enqueue call c would give a task a group member or child that is later in the task's own sequence.
// The two tasks would wait for each other, so the call must be rejected (Z8).
func (m *model) joinsFromBehind(c *call) bool {
	g, trial := m.byID[argOr(c.args, "group_id", arg[string](c.args, "task_id"))], m.trial()
	return slices.ContainsFunc(c.items, func(item args) bool {
		t, _ := trial.admit(m.resolve(item), "")
		return t.behind(g)
	})
}

// awaitClosesCycle reports whether c is a call of await_children that would close a cycle which no reordering resolves (Z12). The caller
// would wait for a task that is behind a running or suspended one, which is the caller or waits for it.
func (m *model) awaitClosesCycle(c *call) bool {
	if c.function != "await_children" {
		return false
	}
	t, edges := m.byID[arg[string](c.args, "task_id")], m.waitEdges()
	wait := family{of: t.savedStep(arg[string](c.args, "children")), until: arg[string](c.args, "until")}
	if wait.met() {
		return false
	}
	edges[t.id] = append(edges[t.id], wait.needed()...)
	awaited := reachable(edges, t.id)
	return slices.ContainsFunc(m.tasks, func(ahead *task) bool {
		return (ahead.is(running) || ahead.is(ready) && ahead.suspended) && reachable(edges, ahead.id)[t.id] &&
			slices.ContainsFunc(m.tasks, func(other *task) bool { return awaited[other.id] && other.behind(ahead) })
	})
}

// reachable returns the nodes of a directed graph to which a path leads from start, including start.
func reachable(edges map[string][]string, start string) map[string]bool {
	found := map[string]bool{}
	for next := []string{start}; len(next) > 0; next = next[1:] {
		if id := next[0]; !found[id] {
			found[id], next = true, append(next, edges[id]...)
		}
	}
	return found
}

type sequenceExplanation struct {
	Ahead *int `json:"tasks_ahead"`
	Halts bool
}

func (d *database) explainSequence(id string) sequenceExplanation {
	return decode[sequenceExplanation](d.query(newCall("explain_sequence", args{"task_id": id}).sql()))[0]
}

func (s *sequential) checkPosition(t *task) {
	if t.sequenceKey == "" || t.deleted {
		return
	}
	got := s.db.explainSequence(t.id)
	// if a task has left the sequence early or was deleted (see sequences.gaps), tasks_ahead may still count it
	if got.Ahead != nil && s.model.sequences.gaps[t.sequenceKey] == 0 {
		same("Z1 tasks ahead", t.id, *got.Ahead, slices.Index(s.model.inSequence(t.sequenceKey), t))
	}
	same("Z1 has a place", t.id, got.Ahead != nil, t.position != 0)
	same("Z2 halts its sequence", t.id, got.Halts, t.halts)
}

// mayHaveMoved reports whether the task may have settled and left its sequence, and then become pending again, for example through a manual
// retry. Such a task moves to the end of the sequence (Z4).
func (e *entry) mayHaveMoved() bool {
	return (e.continues || e.mayDiscard || e.key.latest) && (e.key.revived || len(e.members) > 0)
}

// checkSequences checks that at most one task of each sequence is running (Z1). It also checks the tasks that were enqueued before the
// running one: none may still be pending, or have ended in a way that should have halted the sequence (Z2).
func (l *ledger) checkSequences() {
	for key, entries := range l.sequences {
		started := 0
		for i, e := range entries {
			if l.view.status(e.id) != running {
				continue
			}
			started++
			same("Z1 running tasks of a sequence", key, started, 1)
			l.reached.when(i > 0, "start after an earlier task of the sequence")
			awaited := false // then it may have moved ahead (Z12)
			for _, other := range l.entries {
				awaited = awaited || slices.ContainsFunc(other.members, func(d *dependency) bool { return d.member.key == e.key })
			}
			for _, earlier := range entries[:i] {
				if awaited && len(earlier.members) > 0 {
					break
				}
				status := l.view.status(earlier.id)
				if (isPending(status) || !earlier.continues && (status == failed || status == lost)) && !earlier.mayHaveMoved() {
					differ("Z1 Z2 start out of order", "%s runs while %s is %s", e.id, earlier.id, status)
				}
			}
		}
	}
}

// checkTurns checks that a READY task waits for its sequence if and only if another task is ahead of it (Z6). It must be called after
// maintenance. For cycle detection, it also adds to edges an edge from each READY task to every READY task ahead of it.
func (l *ledger) checkTurns(edges map[string][]string) {
	for _, entries := range l.sequences {
		ahead := map[string]int{}
		for _, e := range entries {
			if l.view.status(e.id) == ready {
				ahead[e.id] = *l.db.explainSequence(e.id).Ahead
				same("Z6 waits for its turn", e.id, l.view[e.id].reason("sequence") != "", ahead[e.id] > 0)
			}
		}
		for id, position := range ahead {
			for other, otherPosition := range ahead {
				if otherPosition < position {
					edges[id] = append(edges[id], other)
				}
			}
		}
	}
}
