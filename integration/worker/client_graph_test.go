package worker_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestG7_GraphFailure(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	var g pgqueue.Graph
	first := g.Add(PlainJob.Request(Job{N: 1}))
	second := g.Add(PlainJob.Request(Job{N: 2}), first)
	cleanUp := g.Finally(PlainJob.Request(Job{N: 3}), first, second)
	receipts, err := e.Client(t).EnqueueGraph(t.Context(), &g, pgqueue.GraphOptions{})
	NoError(t, err)
	for node, waits := range map[pgqueue.Node]bool{first: false, second: true, cleanUp: true} {
		if task := e.Task(t, receipts[node.Index()].TaskID); (task.WaitsFor != nil) != waits {
			t.Errorf("node %d: %s", node.Index(), Show(task))
		}
	}
	e.Discard(t, e.Pool, receipts[first.Index()].TaskID)
	e.WantStatus(t, receipts[second.Index()].TaskID, gen.TaskStatusDiscarded)
	e.Claim(t, e.Pool, e.Lease(t, time.Hour), receipts[cleanUp.Index()].TaskID)
}

func TestGraphIsAtomic(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	client, good := e.Client(t), PlainJob.Request(Job{})
	var foreign pgqueue.Graph
	foreign.Add(good)
	foreign.Add(good, pgqueue.Chain().Add(good))
	for want, g := range map[string]*pgqueue.Graph{
		"not from this Graph": &foreign,
		"item 2: priority":    pgqueue.Chain(good, PlainJob.Request(Job{}, pgqueue.WithPriority(101))),
		"GroupID":             pgqueue.Chain(good, PlainJob.Request(Job{}, pgqueue.WithGroup(pgqueue.TaskID{1}))),
	} {
		WantInvalid(t, ErrorOf(client.EnqueueGraph(t.Context(), g, pgqueue.GraphOptions{})), want)
	}
	tx, err := e.Session(t, ReadCommitted).Begin(t.Context())
	NoError(t, err)
	keyed := pgqueue.Chain(good, PlainJob.Request(Job{}, pgqueue.WithActiveKey("k")))
	NoError(t, ErrorOf(client.EnqueueGraphTx(t.Context(), tx, keyed, pgqueue.GraphOptions{})))
	WantError(t, ErrorOf(client.EnqueueGraph(t.Context(), keyed, pgqueue.GraphOptions{NoWait: true})), "40001")
	NoError(t, tx.Rollback(t.Context()))
	if n := e.Rows(t); n != 0 {
		t.Errorf("%d rows were written", n)
	}
}

func TestGraphUsesMiddleware(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	reroute := func(next pgqueue.EnqueueFunc) pgqueue.EnqueueFunc {
		return func(ctx context.Context, requests []pgqueue.Request) ([]pgqueue.Outcome, error) {
			requests[1].Queue = "rerouted"
			return next(ctx, requests)
		}
	}
	client, err := pgqueue.NewClient(t.Context(), e.Pool, pgqueue.Config{Middleware: []pgqueue.Middleware{{Enqueue: reroute}}})
	NoError(t, err)
	receipts, err := client.EnqueueGraph(t.Context(), pgqueue.Chain(PlainJob.Requests([]Job{{N: 1}, {N: 2}})...), pgqueue.GraphOptions{})
	if err != nil || receipts[1].Queue != "rerouted" {
		t.Errorf("receipts %+v, %v", receipts, err)
	}
}

func TestB5_BatchLimitInGo(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	client, one := e.Client(t), pgqueue.Request{TaskName: "t"}
	tooMany := slices.Repeat([]pgqueue.Request{one}, 250_001)
	WantInvalid(t, ErrorOf(client.EnqueueMany(t.Context(), tooMany, pgqueue.BatchOptions{ContinueOnConflict: true})), "250000")
	WantInvalid(t, ErrorOf(client.EnqueueGroupTx(t.Context(), e.Pool, one, tooMany, pgqueue.GroupOptions{})), "250000")
	var g pgqueue.Graph
	g.Add(one, slices.Repeat([]pgqueue.Node{g.Add(one)}, len(tooMany))...)
	WantInvalid(t, ErrorOf(client.EnqueueGraph(t.Context(), &g, pgqueue.GraphOptions{})), "250000")
	if n := e.Rows(t); n != 0 {
		t.Errorf("%d rows were written", n)
	}
}
