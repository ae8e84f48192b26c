package integration_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestG7_GraphFailure(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	var g pgqueue.Graph
	first := g.Add(plainJob.Request(job{1}))
	second := g.Add(plainJob.Request(job{2}), first)
	cleanUp := g.Finally(plainJob.Request(job{3}), first, second)
	receipts, err := e.client(t).EnqueueGraph(t.Context(), &g, pgqueue.GraphOptions{})
	noError(t, err)
	for node, waits := range map[pgqueue.Node]bool{first: false, second: true, cleanUp: true} {
		if task := e.task(t, receipts[node.Index()].TaskID); (task.WaitsFor != nil) != waits {
			t.Errorf("node %d: %s", node.Index(), show(task))
		}
	}
	e.discard(t, e.pool, receipts[first.Index()].TaskID)
	e.wantStatus(t, receipts[second.Index()].TaskID, gen.TaskStatusDiscarded)
	e.claim(t, e.pool, e.lease(t, time.Hour), receipts[cleanUp.Index()].TaskID)
}

func TestGraphIsAtomic(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	client, good := e.client(t), plainJob.Request(job{})
	var foreign pgqueue.Graph
	foreign.Add(good)
	foreign.Add(good, pgqueue.Chain().Add(good))
	for want, g := range map[string]*pgqueue.Graph{
		"not from this Graph": &foreign,
		"item 2: priority":    pgqueue.Chain(good, plainJob.Request(job{}, pgqueue.WithPriority(101))),
		"GroupID":             pgqueue.Chain(good, plainJob.Request(job{}, pgqueue.WithGroup(pgqueue.TaskID{1}))),
	} {
		wantInvalid(t, errorOf(client.EnqueueGraph(t.Context(), g, pgqueue.GraphOptions{})), want)
	}
	tx, err := e.session(t, readCommitted).Begin(t.Context())
	noError(t, err)
	keyed := pgqueue.Chain(good, plainJob.Request(job{}, pgqueue.WithActiveKey("k")))
	noError(t, errorOf(client.EnqueueGraphTx(t.Context(), tx, keyed, pgqueue.GraphOptions{})))
	wantError(t, errorOf(client.EnqueueGraph(t.Context(), keyed, pgqueue.GraphOptions{NoWait: true})), "40001")
	noError(t, tx.Rollback(t.Context()))
	if n := e.rows(t); n != 0 {
		t.Errorf("%d rows were written", n)
	}
}

func TestGraphUsesMiddleware(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	reroute := func(next pgqueue.EnqueueFunc) pgqueue.EnqueueFunc {
		return func(ctx context.Context, requests []pgqueue.Request) ([]pgqueue.Outcome, error) {
			requests[1].Queue = "rerouted"
			return next(ctx, requests)
		}
	}
	client, err := pgqueue.NewClient(t.Context(), e.pool, pgqueue.Config{Middleware: []pgqueue.Middleware{{Enqueue: reroute}}})
	noError(t, err)
	receipts, err := client.EnqueueGraph(t.Context(), pgqueue.Chain(plainJob.Requests([]job{{1}, {2}})...), pgqueue.GraphOptions{})
	if err != nil || receipts[1].Queue != "rerouted" {
		t.Errorf("receipts %+v, %v", receipts, err)
	}
}

func TestB5_BatchLimitInGo(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	client, one := e.client(t), pgqueue.Request{TaskName: "t"}
	tooMany := slices.Repeat([]pgqueue.Request{one}, 250_001)
	wantInvalid(t, errorOf(client.EnqueueMany(t.Context(), tooMany, pgqueue.BatchOptions{ContinueOnConflict: true})), "250000")
	wantInvalid(t, errorOf(client.EnqueueGroupTx(t.Context(), e.pool, one, tooMany, pgqueue.GroupOptions{})), "250000")
	var g pgqueue.Graph
	g.Add(one, slices.Repeat([]pgqueue.Node{g.Add(one)}, len(tooMany))...)
	wantInvalid(t, errorOf(client.EnqueueGraph(t.Context(), &g, pgqueue.GraphOptions{})), "250000")
	if n := e.rows(t); n != 0 {
		t.Errorf("%d rows were written", n)
	}
}
