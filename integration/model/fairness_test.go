package model_test

import (
	"cmp"
	"maps"
	"time"
)

const fairnessClass = "f:*"

var fairnessKeys = []string{"f:1", "f:2", "f:3"}

func (g *generator) addFairnessKey(r args) {
	if g.with("fairness", 70) && g.currentSchema {
		r["fairness_key"] = oneOf(g, fairnessKeys...)
	}
}

// backlog returns a call that enqueues enough tasks for fairness keys to compete over several claims.
func (g *generator) backlog() *call {
	c := newCall("enqueue_many", args{})
	for i := range 6 {
		r := args{"task_name": plainType, "payload": payload{"x", i + 1}, "max_attempts": 2}
		g.addFairnessKey(r)
		c.items = append(c.items, r)
	}
	return c
}

func (g *generator) setWeight() *call {
	if !g.currentSchema {
		return nil
	}
	a := args{"key": oneOf(g, fairnessClass, fairnessKeys[0], fairnessKeys[1])}
	if g.chance(70) {
		a["weight"] = oneOf(g, 1, 2, 3)
	}
	return newCall("set_fairness_weight", a)
}

// lane identifies the tasks with the same queue, priority and fairness key. Lanes of the same queue and priority take turns.
type lane struct {
	queue    string
	priority int
	key      string
}

func (t *task) lane() lane { return lane{t.queue, t.priority, t.fairnessKey} }

// precedes reports whether a claim must take t before u, which is in the same queue (L1, J1).
func precedes(t, u *task) bool {
	return t.priority > u.priority || t.lane() == u.lane() && claimOrder(t, u) < 0
}

// turns holds the state for checking that no fairness key gets a second turn while another waits for its first. The keys may take their
// turns in any order.
type turns struct {
	weights map[string]int
	passed  map[lane]map[string]int // for each lane that waits for its turn, how many tasks each other fairness key has started meanwhile
	since   time.Time
}

func newTurns() turns { return turns{weights: map[string]int{}, passed: map[lane]map[string]int{}} }

func (s *turns) setWeight(a args) {
	s.weights[arg[string](a, "key")] = arg[int](a, "weight")
	clear(s.passed)
}

func (s *turns) weight(key string) int {
	if key == "" {
		return 1
	}
	return cmp.Or(s.weights[key], s.weights[fairnessClass], 1)
}

// noteWaitingLanes updates turns.passed to track only the lanes that are certain to start a task in their turn. A lane is the tasks of one
// queue, priority and fairness key. It may lose its turn if one of its due tasks has a resource key (J4), is paused, or was running when a
// worker crashed (task.suspect).
func (m *model) noteWaitingLanes() {
	if m.now.Sub(m.turns.since) > 29*day { // _prune_rotations forgets whose turn it is after 30 idle days, so reset the counts before then
		clear(m.turns.passed)
		m.turns.since = m.now
	}
	sure := map[lane]bool{}
	for _, t := range m.where(m.runnable) {
		soFar, seen := sure[t.lane()]
		sure[t.lane()] = (soFar || !seen) && len(t.resources) == 0 && !t.suspect
	}
	for _, t := range m.dueButPaused() {
		delete(sure, t.lane())
	}
	for l := range sure {
		if m.turns.passed[l] == nil {
			m.turns.passed[l] = map[string]int{}
		}
	}
	maps.DeleteFunc(m.turns.passed, func(l lane, _ map[string]int) bool { return !sure[l] })
}

// takeTurn records that t has started, and checks that its fairness key has not started more tasks than its weight while another key waits.
func (m *model) takeTurn(t *task) {
	delete(m.turns.passed, t.lane())
	for l, starts := range m.turns.passed {
		if l.queue != t.queue || l.priority != t.priority {
			continue
		}
		m.reached.add("start while another fairness key waits")
		if starts[t.fairnessKey]++; starts[t.fairnessKey] > m.turns.weight(t.fairnessKey) {
			differ("J1 J2 a key missed its turn", "%q waits while %s starts", l.key, t.id)
		}
	}
	m.noteWaitingLanes()
}
