package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	window      = 24 * time.Hour
	callTimeout = 3 * time.Second
	maxPending  = 4000
)

// request is one logical enqueue, which a producer retries until it is accepted or permanently rejected.
type request struct {
	work        work
	maxAttempts int
}

func (r *request) make() (pgqueue.Request, error) {
	payload, err := json.Marshal(r.work)
	q := pgqueue.Request{
		TaskName: jobType.Name(), Payload: payload, ActiveKey: r.work.Active, WindowKey: r.work.Window, MaxAttempts: r.maxAttempts,
		Backoff: 100 * time.Millisecond, MaxBackoff: 500 * time.Millisecond,
	}
	if r.work.Window != "" {
		q.Window = window
	}
	return q, err
}

// requests generates the requests of all producers.
type requests struct {
	last atomic.Int64

	mu     sync.Mutex
	recent []*request // recent requests that have a window key; the redelivery method picks one to resend
}

const recent = 2000

func (q *requests) next(random *rand.Rand) *request {
	if random.IntN(100) < 12 {
		if old := q.redelivery(random); old != nil {
			return old
		}
	}
	r := q.fresh(random)
	kind := random.IntN(100)
	if kind < 70 {
		r.work.Window = fmt.Sprintf("request-%d", r.work.Request)
	}
	if kind >= 35 {
		r.work.Active = fmt.Sprintf("item-%d", random.IntN(50000))
		if random.IntN(100) < 8 {
			r.work.Active = fmt.Sprintf("hot-%d", random.IntN(20))
		}
	}
	if r.work.Window != "" {
		q.remember(r)
	}
	return r
}

// fresh returns a new request without an active key or window key. Its payload tells the handler, at random, how long to run and whether to
// fail or snooze.
func (q *requests) fresh(random *rand.Rand) *request {
	r := &request{work: work{Request: int(q.last.Add(1)), Milliseconds: random.IntN(4)}, maxAttempts: 10}
	switch n := random.IntN(1000); {
	case n < 15:
		r.work.Milliseconds, r.work.Deaf = 1000+random.IntN(2000), random.IntN(5) < 2
	case n < 70:
		r.work.Milliseconds = 50 + random.IntN(350)
	}
	switch n := random.IntN(1000); {
	case n < 40:
		r.work.Failures = 1
	case n < 50:
		r.work.Failures = 2
	case n < 55:
		r.work.Failures, r.maxAttempts = 2, 2
	case n < 65:
		r.work.Snooze = true
	case n < 85: // a single attempt, so the task is LOST if its worker dies
		r.work.Milliseconds, r.maxAttempts, r.work.Deaf = 300+random.IntN(2500), 1, random.IntN(2) == 0
	}
	return r
}

func (q *requests) remember(r *request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.recent) < recent {
		q.recent = append(q.recent, r)
	} else {
		q.recent[r.work.Request%recent] = r
	}
}

// redelivery returns a copy of a recent request that has a window key, or nil if there is no such request yet. In 10% of cases, it changes
// the copy's payload.
func (q *requests) redelivery(random *rand.Rand) *request {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.recent) == 0 {
		return nil
	}
	r := *q.recent[random.IntN(len(q.recent))]
	r.work.Changed = r.work.Changed || random.IntN(100) < 10
	return &r
}

// producer enqueues requests, and retries each until it is accepted or permanently rejected.
type producer struct {
	name   string
	client *pgqueue.Client
	pool   *pgxpool.Pool
	ledger *ledger
	source *requests
	random *rand.Rand
}

// produce sends single requests and batches until the phase is over.
func (p *producer) produce(ctx context.Context, ph *phase) error {
	for ph.allow(ctx) {
		size := 1
		if p.random.IntN(100) < 50 {
			size = 5 + p.random.IntN(36)
		}
		batch := make([]*request, size)
		for i := range batch {
			batch[i] = p.source.next(p.random)
		}
		if _, err := p.deliver(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// deliver enqueues the given requests, and retries them until each is accepted or permanently rejected. It records every try in the ledger,
// and returns the outcomes of the last call. It fails only if ctx ends.
func (p *producer) deliver(ctx context.Context, open []*request) (outcomes []pgqueue.Outcome, err error) {
	p.ledger.offer(len(open))
	for len(open) > 0 {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		var maybe bool
		outcomes, maybe, err = p.send(ctx, open)
		if err != nil {
			p.ledger.recordNoReply(open, maybe)
			sleep(ctx, time.Duration(30+p.random.IntN(100))*time.Millisecond)
		}
		var left []*request
		for i, r := range open {
			if err != nil || !p.ledger.recordOutcome(r, outcomes[i]) {
				left = append(left, p.nextTry(r))
			}
		}
		open = left
	}
	return outcomes, nil
}

// nextTry returns the request to send when r is retried. A request with a window key is unchanged. Without one, each try may create its own
// task, so the payload's Try is incremented to tell those tasks apart.
func (p *producer) nextTry(r *request) *request {
	if r.work.Window != "" {
		return r
	}
	next := *r
	next.work.Try++
	return &next
}

// send enqueues the batch in one call, and returns an outcome for each request. If the call as a whole fails, for example because it got no
// reply, send returns err instead, and sets maybe if the call may have committed anyway.
func (p *producer) send(ctx context.Context, batch []*request) (outcomes []pgqueue.Outcome, maybe bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	calls := make([]pgqueue.Request, len(batch))
	for i, r := range batch {
		if calls[i], err = r.make(); err != nil {
			return nil, false, err
		}
	}
	if len(batch) > 1 {
		outcomes, err = p.client.EnqueueMany(ctx, calls, pgqueue.BatchOptions{ContinueOnConflict: true})
		return outcomes, mayHaveBeenCommitted(err), err
	}
	var receipt pgqueue.Receipt
	if p.random.IntN(3) == 0 {
		receipt, maybe, err = p.sendTx(ctx, calls[0])
	} else {
		receipt, err = p.client.Enqueue(ctx, calls[0])
		maybe = mayHaveBeenCommitted(err)
	}
	var rejected *pgqueue.Error
	if err != nil && !errors.As(err, &rejected) {
		return nil, maybe, err
	}
	return []pgqueue.Outcome{{Receipt: receipt, Err: err}}, false, nil
}

func (p *producer) sendTx(ctx context.Context, call pgqueue.Request) (receipt pgqueue.Receipt, maybe bool, err error) {
	tx, err := p.pool.Begin(ctx)
	if err != nil {
		return receipt, false, err
	}
	defer rollback(ctx, tx)
	if receipt, err = p.client.EnqueueTx(ctx, tx, call); err != nil {
		return receipt, false, err
	}
	return receipt, true, tx.Commit(ctx)
}

// rollback rolls back tx, even if ctx has been canceled. It is safe to call if tx has already ended or its connection is broken.
func rollback(ctx context.Context, tx pgx.Tx) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
	defer cancel()
	_ = tx.Rollback(ctx) // if this fails, the connection is closed, which also rolls back
}

// mayHaveBeenCommitted reports whether a call that failed with err may have committed anyway. It returns false if err is nil, if the call
// cannot have reached the server, or if the server rejected it.
func mayHaveBeenCommitted(err error) bool {
	var connecting *pgconn.ConnectError
	var server *pgconn.PgError
	switch {
	case err == nil || pgconn.SafeToRetry(err) || errors.As(err, &connecting):
		return false
	case errors.As(err, &server):
		return server.Severity != "ERROR"
	}
	return true
}
