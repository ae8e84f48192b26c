// Package waitgraph reads the waits around a selection of tasks, and derives from them the order of a bulk action and its effects on other
// tasks.
package waitgraph

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	pageSize = 1000
	// extraNeighbors is how many more members of a group are read than the action can affect. One would show that the group goes on
	// waiting. The others are read because they may be behind a selected task in a sequence.
	extraNeighbors = 1000
)

// The values of WaitEdge.Kind.
const (
	Member  = "member"
	Child   = "child"
	Latest  = "latest"
	Turn    = "turn"
	Failure = "failure"
)

// Node is a task in the graph.
type Node struct {
	pgqueue.WaitNode

	Selected bool

	awaits, awaitedBy []*edge // without turns
	next              *Node   // the task directly behind this one in its sequence
	blames            *Node   // the member because of which it was discarded
}

type edge struct {
	from, to    *Node
	kind, until string
	group       pgqueue.TaskID
}

// Pending reports whether the task is READY or RUNNING.
func (n *Node) Pending() bool { return n.Status == pgqueue.Ready || n.Status == pgqueue.Running }

// Related reports whether the task has a sequence key or a link to another task.
func (n *Node) Related() bool { return n.SequenceKey != nil || len(n.awaits)+len(n.awaitedBy) > 0 }

// Graph holds the selected tasks that have a sequence key or a link to another task, all tasks that depend on them, and what those wait
// for. Other selected tasks take no memory.
type Graph struct {
	byID  map[pgqueue.TaskID]*Node
	nodes []*Node
}

// loader is the state of one Load.
type loader struct {
	Graph

	client *pgqueue.Client
	seen   map[edge]bool
}

// Load reads the graph around the tasks ids. It calls visit for each of them that exists, whether or not the graph keeps it.
func Load(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID, visit func(*Node) error) (*Graph, error) {
	l := loader{Graph: Graph{byID: map[pgqueue.TaskID]*Node{}}, client: c, seen: map[edge]bool{}}
	for page := range slices.Chunk(ids, pageSize) {
		if err := l.addSelected(ctx, page, visit); err != nil {
			return nil, err
		}
	}
	dependents := l.ids(func(n *Node) bool { return !n.Selected && len(n.awaits) > 0 })
	if err := l.addEdges(ctx, dependents, pgqueue.WaitEdgeOptions{Dependents: true, Transitive: true}); err != nil {
		return nil, err
	}
	waiting := l.ids(func(n *Node) bool { return len(n.awaits) > 0 })
	if err := l.addEdges(ctx, waiting, pgqueue.WaitEdgeOptions{Transitive: true, MaxNeighbors: len(l.nodes) + extraNeighbors}); err != nil {
		return nil, err
	}
	others, err := c.WaitNodes(ctx, l.ids(func(n *Node) bool { return !n.Selected }))
	for _, task := range others {
		l.byID[task.TaskID].WaitNode = task
	}
	for _, n := range l.nodes {
		if reasons := waits.ParseAll(n.WaitsFor); n.Status == pgqueue.Discarded && len(reasons) > 0 && reasons[0].Kind == waits.Member {
			n.blames = l.byID[reasons[0].ID]
		}
	}
	return new(l.Graph), err
}

// widen adds the tasks that are linked to the tasks ids or behind them in a sequence, and so on, within about the limits of _untangle.
func (g *Graph) widen(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) error {
	l := loader{Graph: *g, client: c, seen: map[edge]bool{}}
	for _, n := range g.nodes {
		for _, e := range n.awaits {
			l.seen[edge{from: e.from, to: e.to, kind: e.kind, group: e.group}] = true
		}
	}
	reached := map[pgqueue.TaskID]bool{}
	full := func() bool { return len(l.nodes) >= len(g.nodes)+maxTraced }
	for step := 0; len(ids) > 0 && step < maxBehind && !full(); step++ {
		for page := range slices.Chunk(ids, pageSize) {
			for _, dependents := range []bool{true, false} {
				if full() {
					break
				}
				if err := l.addEdges(ctx, page, pgqueue.WaitEdgeOptions{Dependents: dependents, MaxNeighbors: maxTraced / len(page)}); err != nil {
					return err
				}
			}
		}
		ids = l.neighbors(ids, reached)
	}
	tasks, err := c.WaitNodes(ctx, l.ids(func(n *Node) bool { return n.Status == "" }))
	for _, task := range tasks {
		l.byID[task.TaskID].WaitNode = task
	}
	*g = l.Graph
	return err
}

// neighbors marks the tasks ids as reached, and returns the unreached tasks that are linked to them or directly behind them.
func (g *Graph) neighbors(ids []pgqueue.TaskID, reached map[pgqueue.TaskID]bool) (found []pgqueue.TaskID) {
	var all []*Node
	for _, id := range ids {
		n := g.byID[id]
		reached[id], all = true, append(all, n.next)
		for _, e := range slices.Concat(n.awaits, n.awaitedBy) {
			all = append(all, e.from, e.to)
		}
	}
	for _, n := range all {
		if n != nil && !reached[n.TaskID] {
			reached[n.TaskID], found = true, append(found, n.TaskID)
		}
	}
	return found
}

func (l *loader) addSelected(ctx context.Context, ids []pgqueue.TaskID, visit func(*Node) error) error {
	// One edge from each task is enough for now: it shows that the task belongs in the graph.
	for _, options := range []pgqueue.WaitEdgeOptions{{Dependents: true}, {MaxNeighbors: 1}} {
		if err := l.addEdges(ctx, ids, options); err != nil {
			return err
		}
	}
	tasks, err := l.client.WaitNodes(ctx, ids)
	if err != nil {
		return err
	}
	for _, task := range tasks {
		n := &Node{}
		if task.SequenceKey != nil || l.byID[task.TaskID] != nil {
			n = l.node(task.TaskID)
		}
		n.WaitNode, n.Selected = task, true
		if err := visit(n); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) addEdges(ctx context.Context, ids []pgqueue.TaskID, options pgqueue.WaitEdgeOptions) error {
	const maxIDs = 250_000 // the limit of WaitEdges
	for page := range slices.Chunk(ids, maxIDs) {
		if err := l.addPageOfEdges(ctx, page, options); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) addPageOfEdges(ctx context.Context, ids []pgqueue.TaskID, options pgqueue.WaitEdgeOptions) error {
	rows, err := l.client.WaitEdges(ctx, ids, options)
	for _, row := range rows {
		e := edge{from: l.node(row.TaskID), to: l.node(row.AwaitedID), kind: row.Kind, group: orZero(row.GroupID)}
		if e.kind == Turn {
			e.to.next = e.from
		} else if !l.seen[e] {
			l.seen[e] = true
			e.until = orZero(row.Until)
			e.from.awaits, e.to.awaitedBy = append(e.from.awaits, &e), append(e.to.awaitedBy, &e)
		}
	}
	return err
}

func (g *Graph) node(id pgqueue.TaskID) *Node {
	n := g.byID[id]
	if n == nil {
		n = &Node{WaitNode: pgqueue.WaitNode{TaskID: id}}
		g.byID[id], g.nodes = n, append(g.nodes, n)
	}
	return n
}

func (g *Graph) ids(match func(*Node) bool) (ids []pgqueue.TaskID) {
	for _, n := range g.nodes {
		if match(n) {
			ids = append(ids, n.TaskID)
		}
	}
	return ids
}

// sequences returns the matching tasks of each sequence key, in order.
func (g *Graph) sequences(match func(*Node) bool) map[string][]*Node {
	all := map[string][]*Node{}
	for _, n := range g.nodes {
		if n.SequenceKey != nil && match(n) {
			all[*n.SequenceKey] = append(all[*n.SequenceKey], n)
		}
	}
	for _, tasks := range all {
		slices.SortFunc(tasks, compareNodes)
	}
	return all
}

// compareNodes orders the tasks of one sequence by their present or former positions. Tasks without one come first, oldest first.
func compareNodes(a, b *Node) int {
	return cmp.Or(cmp.Compare(orZero(a.SequenceNumber), orZero(b.SequenceNumber)), a.CreatedAt.Compare(b.CreatedAt),
		bytes.Compare(a.TaskID[:], b.TaskID[:]))
}

func orZero[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
