package waitgraph

import (
	"bytes"
	"context"
	"slices"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Rehearsal plays retries and replacements in memory, one call after another, to find those that a sequence refuses and the tasks that
// move ahead. It follows the SQL functions _revive and _enqueue_copies, and TestRepairModel compares it with them. A nil Rehearsal
// refuses and moves nothing.
type Rehearsal struct {
	graph     *Graph
	revivable func(*Node) bool
	tasks     map[*Node]*state
	lines     map[string]*line
	// awaited has the groups of children for which a parent is suspended.
	awaited map[pgqueue.TaskID]bool
	// unrecorded is the revived task that its groups still count as failed.
	unrecorded *Node
	// undo takes back the changes of the current call.
	undo []func()
}

// state is what a rehearsal can change about a task. After a replacement, it describes the copy.
type state struct {
	pending, started bool
	// inGroupWait and follows are true if the task, when pending, waits for its members and for its predecessor.
	inGroupWait, follows bool
	// detached is true for a copy that has not joined its original's groups.
	copied, detached bool
	line             *line
	place            int
}

// set changes a value until the current call is refused.
func set[T any](r *Rehearsal, field *T, value T) {
	old := *field
	*field, r.undo = value, append(r.undo, func() { *field = old })
}

func (n *Node) waitsFor(kinds ...waits.Kind) bool {
	return slices.ContainsFunc(waits.ParseAll(n.WaitsFor), func(r waits.Reason) bool { return slices.Contains(kinds, r.Kind) })
}

// linked reports whether the task has a dependency or a dependent.
func (n *Node) linked() bool {
	dependency := func(e *edge) bool { return e.kind != Failure }
	return slices.ContainsFunc(n.awaits, dependency) || slices.ContainsFunc(n.awaitedBy, dependency)
}

// HasDependencies reports whether any task waits for another, apart from its turn. If none does, no retry is refused or starts another.
func (g *Graph) HasDependencies() bool { return slices.ContainsFunc(g.nodes, (*Node).linked) }

// Rehearse adds to the graph what a move can involve, and starts a rehearsal. It returns nil unless the graph has a sequence. The function
// revivable tells whether a discarded task returns with its member.
func (g *Graph) Rehearse(ctx context.Context, c *pgqueue.Client, revivable func(*Node) bool) (r *Rehearsal, err error) {
	if slices.ContainsFunc(g.nodes, func(n *Node) bool { return n.SequenceKey != nil }) {
		if err = g.widen(ctx, c, g.ids(func(n *Node) bool { return n.linked() || n.waitsFor(waits.Task) })); err == nil {
			r = newRehearsal(g, revivable)
		}
	}
	return r, err
}

func newRehearsal(g *Graph, revivable func(*Node) bool) *Rehearsal {
	r := &Rehearsal{graph: g, revivable: revivable, tasks: map[*Node]*state{}, lines: map[string]*line{}, awaited: map[pgqueue.TaskID]bool{}}
	for _, n := range g.nodes {
		r.tasks[n] = &state{
			pending: n.Pending(), started: n.Started, follows: n.waitsFor(waits.Task),
			inGroupWait: n.waitsFor(waits.Member, waits.GroupOpen, waits.GroupSuccess, waits.GroupEnd),
		}
		for _, e := range n.awaits {
			if e.kind == Child && e.until != "" {
				r.awaited[e.group] = true
			}
		}
	}
	for key, tasks := range g.sequences(func(n *Node) bool { return n.InSequence }) {
		r.lines[key] = &line{tasks: tasks, hasTurn: tasks[0].HasTurn}
		for i, n := range tasks {
			r.tasks[n].line, r.tasks[n].place = r.lines[key], i
		}
	}
	return r
}

// Retry plays [pgqueue.Client.RetryInOrder], and returns false if a sequence refuses it.
func (r *Rehearsal) Retry(id pgqueue.TaskID, ignoreMembers bool, peers []pgqueue.TaskID) bool {
	n := r.node(id)
	if n == nil || r.tasks[n].pending {
		return true
	}
	solved := r.revive(n, ignoreMembers)
	if solved {
		r.reviveDependents(n)
		r.restoreOrder(append(slices.Clip(peers), id))
	}
	return r.finish(solved)
}

// Replace plays the replacement of a task by a copy with this sequence key, and returns false if a sequence refuses it. joinGroups is false
// for a task that has succeeded or has been replaced before.
func (r *Rehearsal) Replace(id pgqueue.TaskID, sequenceKey *string, joinGroups bool) bool {
	n := r.node(id)
	if n == nil {
		return true
	}
	t := r.tasks[n]
	follows := t.follows && t.pending
	if t.line != nil && (sequenceKey == nil || t.line != r.lines[*sequenceKey]) {
		set(r, &t.line.reordered, true)
		r.leave(n)
	}
	set(r, t, state{pending: true, follows: follows, copied: true, detached: !joinGroups, line: t.line, place: t.place})
	r.join(n, sequenceKey)
	if joinGroups {
		r.untangleTask(n)
		r.reviveDependents(n)
	}
	return r.finish(r.untangleTask(n))
}

// Reordered returns the keys of the sequences that tasks have left or moved in, each with the other task that can now start, or nil.
func (r *Rehearsal) Reordered() map[string]*pgqueue.WaitNode {
	released := map[string]*pgqueue.WaitNode{}
	if r == nil {
		return released
	}
	for key, l := range r.lines {
		if !l.reordered {
			continue
		}
		released[key] = nil
		if first := occupied(l.tasks, 1); l.hasTurn && len(first) > 0 && r.released(first[0]) {
			released[key] = new(first[0].WaitNode) // a copy, which does not keep the graph in memory
		}
	}
	return released
}

func (r *Rehearsal) released(n *Node) bool {
	t := r.tasks[n]
	waited := n.Status == pgqueue.Ready && !n.PastExpiry && n.waitsFor(waits.Sequence, waits.GroupEnd, waits.Task)
	return waited && t.pending && !t.copied && !t.inGroupWait && len(r.blockers(n)) == 0
}

func (r *Rehearsal) node(id pgqueue.TaskID) *Node {
	if r == nil {
		return nil
	}
	return r.graph.byID[id]
}

func (r *Rehearsal) finish(commit bool) bool {
	if !commit {
		for _, undo := range slices.Backward(r.undo) {
			undo()
		}
	}
	r.undo = nil
	return commit
}

func (r *Rehearsal) revive(n *Node, ignoreMembers bool) bool {
	if failure := n.FailureTask(); failure != nil && r.tasks[failure].pending {
		r.end(failure, false)
	}
	t := r.tasks[n]
	set(r, &t.pending, true)
	set(r, &t.inGroupWait, t.inGroupWait && (!ignoreMembers || n.waitsFor(waits.GroupOpen)))
	set(r, &t.follows, r.blockedBy(n, Latest))
	r.join(n, n.SequenceKey)
	r.unrecorded = n
	solved := r.untangleTask(n)
	r.unrecorded = nil
	if r.groupEnded(n) && n.waitsFor(waits.GroupEnd) {
		set(r, &t.inGroupWait, false)
	}
	return solved
}

// reviveDependents keeps the order of _advance_groups: level by level, and then by ID.
func (r *Rehearsal) reviveDependents(member *Node) {
	for level := []*Node{member}; len(level) > 0; {
		var next []*Node
		for _, n := range level {
			for _, e := range n.awaitedBy {
				if e.kind == Member && e.from.blames == n && !r.tasks[e.from].pending && r.revivable(e.from) {
					next = append(next, e.from)
				}
			}
		}
		slices.SortFunc(next, func(a, b *Node) int { return bytes.Compare(a.TaskID[:], b.TaskID[:]) })
		for _, n := range next {
			r.revive(n, false)
		}
		level = next
	}
}

// end discards a pending task, and decides the groups whose last pending member it was.
func (r *Rehearsal) end(n *Node, keepPlace bool) {
	if set(r, &r.tasks[n].pending, false); !keepPlace {
		r.leave(n)
	}
	for _, e := range n.awaitedBy {
		switch {
		case e.kind != Member || !r.groupEnded(e.from):
		case e.from.waitsFor(waits.GroupEnd):
			set(r, &r.tasks[e.from].inGroupWait, false)
		default:
			r.end(e.from, !e.from.ContinueSequence)
		}
	}
}

func (r *Rehearsal) groupEnded(n *Node) bool {
	return r.tasks[n].pending && r.tasks[n].inGroupWait && !n.waitsFor(waits.GroupOpen) && !r.blockedBy(n, Member)
}

// blockedBy searches from the newest task, which a bulk action ends last.
func (r *Rehearsal) blockedBy(n *Node, kind string) bool {
	for _, e := range slices.Backward(n.awaits) {
		if e.kind == kind && r.blocks(e) {
			return true
		}
	}
	return false
}

// blocks reports whether an edge is in the scope BLOCKING of _wait_edges.
func (r *Rehearsal) blocks(e *edge) bool {
	from, to := r.tasks[e.from], r.tasks[e.to]
	switch {
	case !from.pending || !to.pending || to.detached:
		return false
	case e.kind == Member:
		return from.inGroupWait
	case e.kind == Latest:
		return from.follows && !to.copied
	}
	return e.kind == Child && !from.copied && r.awaited[e.group] && !r.hasAlternative(e)
}

// hasAlternative reports whether a parent waits for only the first of several pending children.
func (r *Rehearsal) hasAlternative(child *edge) bool {
	var pending int
	return slices.Contains(child.from.AwaitsFirstOf, child.group) && slices.ContainsFunc(child.from.awaits, func(e *edge) bool {
		if e.group == child.group && r.tasks[e.to].pending && e.to != r.unrecorded {
			pending++
		}
		return pending > 1
	})
}
