package main

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

var outage = flag.Duration("outage", 0, "time without a primary in TestL21_Failover; up to 10s keeps the lease")

var heldTask = pgqueue.Define("held", pgqueue.TaskOptions[string]{})

// heldRun is one call of the handler for heldTask. The call blocks until the test closes finish.
type heldRun struct {
	*pgqueue.Task[string]

	ctx     context.Context
	started time.Time
	finish  chan struct{}
}

// startHolding starts a worker for heldTask with default settings. It returns a channel for each payload, which receives a heldRun whenever
// the handler starts a task with that payload.
func startHolding(t *testing.T, client *pgqueue.Client, payloads ...string) map[string]chan heldRun {
	t.Helper()
	runs := map[string]chan heldRun{}
	for _, payload := range payloads {
		runs[payload] = make(chan heldRun, 10)
	}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, heldTask, func(ctx context.Context, task *pgqueue.Task[string]) error {
		run := heldRun{Task: task, ctx: ctx, started: time.Now(), finish: make(chan struct{})}
		runs[task.Args] <- run
		select {
		case <-run.finish:
		case <-t.Context().Done():
		}
		return nil
	})
	ended := make(chan error, 1)
	go func() { ended <- worker.Run(t.Context()) }()
	t.Cleanup(func() { noError(t, receive(t, ended, "the worker to stop")) })
	return runs
}

func (p *pair) client(pool *pgxpool.Pool, middleware ...pgqueue.Middleware) *pgqueue.Client {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), progressTimeout)
	defer cancel()
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: slog.New(slog.NewTextHandler(p.t.Output(), nil)), Middleware: middleware})
	noError(p.t, err)
	return client
}

func (p *pair) refuse() {
	p.relay.Stop()
	noError(p.t, p.primary.Halt(p.t.Context(), devserver.Immediate))
}

func (p *pair) silence() { p.relay.Partitioned.Store(true) }

func (p *pair) demote() { p.set(p.old, "default_transaction_read_only", "on") }

// L20, L21: a worker and its producers move to the promoted standby, whether the old primary rejects connections, becomes read-only or
// stops responding. If a task's claim had not been replicated to the standby, the handler that the claim started cannot record an outcome.
// With -v, the test prints how long after the promotion the tasks started.
func TestL21_Failover(t *testing.T) {
	for name, c := range map[string]failoverCase{
		"refused":           {fail: (*pair).refuse, poolFollows: true},
		"read-only":         {fail: (*pair).demote, poolFollows: true},
		"silent":            {fail: (*pair).silence},
		"silent-configured": {fail: (*pair).silence, poolFollows: true, pool: []func(*pgxpool.Config){pgqueue.ConfigureFailover}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.run(t)
		})
	}
}

type failoverCase struct {
	fail        func(*pair)
	pool        []func(*pgxpool.Config)
	poolFollows bool // whether the application's own queries on its pool are also expected to reach the new primary
}

func (c failoverCase) run(t *testing.T) {
	const succeeded = "select status = 'SUCCESSFUL' from pgqueue.task where id = $1"
	ctx, p := t.Context(), startPair(t)
	handlerPool, txPool := p.appPool(c.pool...), p.appPool(c.pool...)
	producer, hurried, txProducer := p.client(p.appPool(c.pool...)), p.client(p.appPool(c.pool...)), p.client(txPool)
	acknowledged, acknowledge := context.WithCancel(ctx)
	defer acknowledge()
	outcomes := pgqueue.Middleware{Written: func(_ context.Context, _ string, _ int, _ time.Duration, err error) {
		if err == nil {
			acknowledge()
		}
	}}
	runs := startHolding(t, p.client(handlerPool, outcomes), "survivor", "lost outcome", "lost claim", "lost task", "new")
	p.awaitListener(p.primary)
	enqueue := func(payload string, options ...pgqueue.EnqueueOption) {
		retry(t, func(ctx context.Context) error {
			_, err := heldTask.Enqueue(ctx, producer, payload, options...)
			return err
		})
	}
	next := func(payload string) heldRun { return receive(t, runs[payload], payload) }

	// The standby receives the claims of "survivor" and "lost outcome", and the enqueue of "lost claim". That task cannot start yet,
	// because "lost outcome" holds the resource key "account", whose capacity is 1.
	enqueue("survivor")
	enqueue("lost outcome", pgqueue.WithResourceKeys("account"))
	survivor, lostOutcome := next("survivor"), next("lost outcome")
	enqueue("lost claim", pgqueue.WithResourceKeys("account"))
	p.cutReplication()

	// The standby misses the completion of "lost outcome", the claim of "lost claim" and the enqueue of "lost task". The completion is
	// only lost once the worker has the reply: until then, the worker would repeat it on the new primary.
	close(lostOutcome.finish)
	receive(t, acknowledged.Done(), "the reply to the completion")
	enqueue("lost task")
	lostClaim, lostTask := next("lost claim"), next("lost task")
	guarded, err := handlerPool.Begin(ctx)
	noError(t, err)
	t.Cleanup(func() { _ = guarded.Rollback(ctx) }) // releases the connection if the test fails early
	noError(t, lostClaim.Guard(ctx, guarded))

	c.fail(p)
	sleep(ctx, *outage)
	p.until(p.future, promoteSQL)
	promoted := time.Now()

	enqueue("new")
	fresh := next("new")
	close(fresh.finish)
	t.Logf("a new task started %s after the promotion", fresh.started.Sub(promoted))
	for _, lost := range []heldRun{lostClaim, lostTask} {
		receive(t, lost.ctx.Done(), "the cancellation of "+lost.Args)
		if cause := context.Cause(lost.ctx); !errors.Is(cause, pgqueue.ErrLeaseLost) {
			t.Errorf("%s was cancelled with %v", lost.Args, cause)
		}
	}
	committing, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	if err := guarded.Commit(committing); err == nil || committing.Err() != nil {
		t.Errorf("the guarded transaction on the old primary was still open: commit returned %v", err)
	}

	// "lost outcome" and "lost claim" both run again, in either order.
	db := p.future
	if c.poolFollows {
		db = handlerPool
	}
	for range 2 {
		var again heldRun
		select {
		case again = <-runs["lost outcome"]:
		case again = <-runs["lost claim"]:
			wantFenced(t, db, lostClaim)
		case <-time.After(progressTimeout):
			tasks, err := one[string](ctx, p.future, "select jsonb_agg(jsonb_strip_nulls(to_jsonb(t)))::text from pgqueue.task t")
			noError(t, err)
			t.Fatalf("a task whose outcome or claim was lost did not run again: %s", tasks)
		}
		t.Logf("%q restarted %s after the promotion", again.Args, again.started.Sub(promoted))
		noError(t, pgx.BeginFunc(committing, db, func(tx pgx.Tx) error { return again.Guard(ctx, tx) }))
		close(again.finish)
		p.until(p.future, succeeded, again.ID)
	}

	noError(t, context.Cause(survivor.ctx))
	close(survivor.finish)
	p.until(p.future, succeeded+" and lease_number = $2", survivor.ID, survivor.LeaseNumber)
	p.awaitListener(p.standby)

	// Three other producers must also reach the new primary: one with short deadlines, one that enqueues only in its own transactions, and
	// one that is created after the failover.
	later := pgqueue.Request{TaskName: "unhandled", Queue: "other"}
	retry(t, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 700*time.Millisecond)
		defer cancel()
		_, err := hurried.Enqueue(ctx, later)
		return err
	})
	if c.poolFollows {
		retry(t, func(ctx context.Context) error {
			return pgx.BeginFunc(ctx, txPool, func(tx pgx.Tx) error {
				_, err := txProducer.EnqueueTx(ctx, tx, later)
				return err
			})
		})
	}
	_, err = p.client(p.appPool(c.pool...)).Enqueue(ctx, later)
	noError(t, err)
	p.until(p.future, "select count(*) = 0 from pgqueue.check_invariants()")
}

// wantFenced checks that Guard and Complete both report a lost lease for a run whose claim was lost in the failover.
func wantFenced(t *testing.T, db *pgxpool.Pool, lost heldRun) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), progressTimeout)
	defer cancel()
	if err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error { return lost.Guard(ctx, tx) }); !errors.Is(err, pgqueue.ErrLeaseLost) {
		t.Errorf("guard of the lost claim: %v", err)
	}
	written, err := gen.Complete(ctx, db, gen.CompleteParams{TaskID: lost.ID, LeaseNumber: lost.LeaseNumber})
	if err != nil || written != gen.WriteResultLeaseLost {
		t.Fatalf("outcome of the lost claim: %s, %v", written, err)
	}
}
