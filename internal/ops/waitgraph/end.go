package waitgraph

import (
	"slices"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Order says when to handle the selected tasks of a graph.
type Order struct {
	// Round numbers the tasks from 0. The tasks of one round are unrelated, unless they are in a cycle.
	Round map[pgqueue.TaskID]int
	// Cycles lists the cycles of each round.
	Cycles map[int][][]pgqueue.TaskID
}

func newOrder() Order {
	return Order{Round: map[pgqueue.TaskID]int{}, Cycles: map[int][][]pgqueue.TaskID{}}
}

func (o Order) add(round int, tasks []*Node) {
	ids := make([]pgqueue.TaskID, len(tasks))
	for i, n := range tasks {
		ids[i], o.Round[n.TaskID] = n.TaskID, round
	}
	if len(ids) > 1 {
		o.Cycles[round] = append(o.Cycles[round], ids)
	}
}

// Ending is the order in which to end tasks so that none of them is released: each comes before those that it waits for. It omits the
// tasks that wait for no other, which come last.
type Ending struct {
	Order

	graph  *Graph
	awaits map[*Node][]*Node
	spared map[*Node]bool
}

// Ending returns the order for ending the selected tasks.
func (g *Graph) Ending() *Ending {
	o := &Ending{Order: newOrder(), graph: g, awaits: map[*Node][]*Node{}, spared: map[*Node]bool{}}
	p := precedence{}
	add := func(waiting, awaited *Node) {
		p.add(waiting, awaited)
		o.awaits[waiting] = append(o.awaits[waiting], awaited)
	}
	for _, n := range g.nodes {
		for _, e := range n.awaits {
			// A parent that does not wait for its child yet may do so by the time that the child ends.
			if e.until != "" || e.kind == Child && n.Pending() && e.to.Pending() {
				add(n, e.to)
			}
		}
	}
	for _, tasks := range g.sequences(func(n *Node) bool { return n.InSequence }) {
		for i, n := range tasks[1:] {
			add(n, tasks[i])
		}
	}
	p.levels(g.nodes, func(level int, tasks []*Node) {
		if len(o.awaits[tasks[0]]) > 0 {
			o.add(level, tasks)
		}
	})
	return o
}

// Failed records that a task could not be ended.
func (o *Ending) Failed(id pgqueue.TaskID) { markAwaited(o.graph.byID[id], o.awaits, o.spared) }

// markAwaited marks the tasks that n waits for, directly or through others.
func markAwaited(n *Node, awaits map[*Node][]*Node, marked map[*Node]bool) {
	for next := slices.Clone(awaits[n]); len(next) > 0; next = next[1:] {
		if !marked[next[0]] {
			marked[next[0]] = true
			next = append(next, awaits[next[0]]...)
		}
	}
}

// Spares reports whether a task must stay, because one that could not be ended waits for it.
func (o *Ending) Spares(id pgqueue.TaskID) bool { return o.spared[o.graph.byID[id]] }

// Aftermath is what ending some tasks does to others.
type Aftermath struct {
	// Released tasks wait for no other task any more, and Woken parents resume.
	Released, Woken []*Node
	// Discarded tasks needed the success of an ended one. Halting are those of them that halt their sequence.
	Discarded, Halting []*Node
}

// wait identifies the tasks that one task awaits together.
type wait struct {
	task  *Node
	kind  string
	group pgqueue.TaskID
}

func (e *edge) wait() wait { return wait{e.from, e.kind, e.group} }

// simulation is the state of one AfterEnding.
type simulation struct {
	Aftermath

	pending      map[wait]int
	over         map[wait]bool // without the group
	ended, halts map[*Node]bool
}

// AfterEnding predicts the effects of discarding these tasks in the order of [Graph.Ending].
func (g *Graph) AfterEnding(tasks []*Node) Aftermath {
	s := simulation{pending: map[wait]int{}, over: map[wait]bool{}, ended: map[*Node]bool{}, halts: map[*Node]bool{}}
	for _, n := range g.nodes {
		for _, e := range n.awaits {
			if e.until != "" {
				s.pending[e.wait()]++
			}
		}
	}
	for _, n := range tasks {
		s.ended[n] = true
	}
	for _, n := range tasks {
		s.end(n)
	}
	for done := 0; done != len(s.Discarded); done++ { // the list grows meanwhile
		s.end(s.Discarded[done])
	}
	s.passTurns()
	for _, n := range g.nodes {
		switch {
		case s.ended[n] || n.Status != pgqueue.Ready || n.PastExpiry:
		case n.Suspended && s.over[wait{task: n, kind: Child}]:
			s.Woken = append(s.Woken, n)
		case s.released(n):
			s.Released = append(s.Released, n)
		}
	}
	return s.Aftermath
}

// end follows the rules of the SQL functions _decide_group, _children_ready and _release_followers.
func (s *simulation) end(n *Node) {
	for _, e := range n.awaitedBy {
		if e.until == "" || e.until == "SEAL" || s.ended[e.from] {
			continue
		}
		if s.pending[e.wait()]--; s.pending[e.wait()] > 0 && e.until != "FIRST" {
			continue
		}
		if e.until != "SUCCESS" {
			s.over[wait{task: e.from, kind: e.kind}] = true
			continue
		}
		s.ended[e.from], s.Discarded = true, append(s.Discarded, e.from)
		if e.from.InSequence && !e.from.ContinueSequence {
			s.halts[e.from], s.Halting = true, append(s.Halting, e.from)
		}
	}
}

func (s *simulation) passTurns() {
	for n := range s.ended {
		if !n.HasTurn {
			continue
		}
		// The graph was not read in one snapshot, so its links could form a loop.
		for passed := 0; s.ended[n] && !s.halts[n] && passed < len(s.ended); passed++ {
			n = n.next
		}
		s.over[wait{task: n, kind: Turn}] = true
	}
}

var edgeKinds = map[waits.Kind]string{waits.Task: Latest, waits.GroupEnd: Member, waits.Sequence: Turn}

func (s *simulation) released(n *Node) bool {
	return len(n.WaitsFor) > 0 && !slices.ContainsFunc(waits.ParseAll(n.WaitsFor), func(r waits.Reason) bool {
		return !s.over[wait{task: n, kind: edgeKinds[r.Kind]}]
	})
}
