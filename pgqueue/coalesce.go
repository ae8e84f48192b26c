package pgqueue

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
)

const (
	// mostSingles is how many enqueues go by themselves at once. More than that are a crowd, and go together.
	mostSingles = 4
	// A large crowd is sent in two batches at once: while one is committed, the server and the client work on the other. Below this size of
	// each the two would cost more than they gain.
	mostBatches    = 2
	worthwhileSize = 16
	// patience is how long a batch holds up the next. One that takes longer has met a slow server.
	patience = 20 * time.Millisecond
	// Callers in a loop enqueue again right after their answers. The next batch waits this long for them.
	returnTime = 100 * time.Microsecond
	// The first of a batch gets its answer with the last, so a batch is bounded.
	mostCoalesced      = 500
	mostCoalescedBytes = 1 << 20
)

// coalescer sends the enqueues of a crowd of callers in batches: one call and one commit for each. Where there is no crowd every enqueue
// is sent at once, by itself.
type coalescer struct {
	client *Client

	mu      sync.Mutex
	singles int // on their way
	batches int // on their way, or about to be
	sent    int // enqueues in them
	queue   []*coalesced
	// When the newest batch was answered, and how many callers there were then.
	answeredAt time.Time
	callers    int
}

// coalesced is an enqueue that may go with others.
type coalesced struct {
	ctx     context.Context
	request Request
	done    chan struct{}

	// Set before done is closed. alone: the batch could not tell, the caller sends the request by itself.
	receipt gen.Receipt
	err     error
	alone   bool

	// Guarded by the coalescer.
	left  bool
	batch *coalescedBatch
}

// coalescedBatch is cancelled when nobody waits for it any more.
type coalescedBatch struct {
	enqueues []*coalesced
	ctx      context.Context
	cancel   context.CancelFunc
	waiting  int
}

// coalescible reports whether a request may share a batch. NoWait and GroupID apply to a whole call, and Latest takes a slower path in a batch.
func (r *Request) coalescible() bool {
	return !r.NoWait && !r.Latest && r.GroupID == TaskID{}
}

// enqueue sends a checked request.
func (q *coalescer) enqueue(ctx context.Context, r Request) (gen.Receipt, error) {
	q.mu.Lock()
	if q.batches == 0 && q.singles < mostSingles {
		q.singles++
		q.mu.Unlock()
		receipt, err := q.client.send(ctx, r)
		q.mu.Lock()
		q.singles--
		q.mu.Unlock()
		return receipt, err
	}
	e := &coalesced{ctx: ctx, request: r, done: make(chan struct{})}
	q.queue = append(q.queue, e)
	q.startBatch()
	q.mu.Unlock()
	select {
	case <-e.done:
	case <-ctx.Done():
		q.leave(e)
		return gen.Receipt{}, ctx.Err()
	}
	if e.alone {
		return q.client.send(ctx, r)
	}
	return e.receipt, e.err
}

// startBatch starts a batch, or another one, if the queue is worth it. It is called with the lock.
func (q *coalescer) startBatch() {
	if q.batches == 0 || q.batches < mostBatches && len(q.queue) >= worthwhileSize {
		q.batches++
		go q.sendBatch()
	}
}

// sendBatch sends a part of the queue, and then goes on with the next batch.
func (q *coalescer) sendBatch() {
	for q.gathering() {
		runtime.Gosched()
	}
	b := q.take()
	if b == nil {
		return
	}
	defer b.cancel()
	next := sync.OnceFunc(func() {
		q.mu.Lock()
		q.answeredAt, q.callers = time.Now(), len(q.queue)+q.sent
		q.sent -= len(b.enqueues)
		q.mu.Unlock()
		go q.sendBatch()
	})
	timer := time.AfterFunc(patience, next)
	q.client.sendCoalesced(b)
	timer.Stop()
	next()
	for _, e := range b.enqueues {
		close(e.done)
	}
}

// share is one batch's part of so many enqueues.
func share(enqueues int) int {
	if enqueues < mostBatches*worthwhileSize {
		return enqueues
	}
	return (enqueues + mostBatches - 1) / mostBatches
}

// gathering tells whether callers that have just got their answers are still on their way back.
func (q *coalescer) gathering() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queue) < share(q.callers) && time.Since(q.answeredAt) < returnTime
}

// take removes the next batch from the queue; nil when there is none.
func (q *coalescer) take() *coalescedBatch {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := &coalescedBatch{}
	most := min(share(len(q.queue)+q.sent), mostCoalesced)
	taken, size := 0, 0
	for _, e := range q.queue {
		size += len(e.request.Payload) + len(e.request.Metadata)
		if len(b.enqueues) == most || len(b.enqueues) > 0 && size > mostCoalescedBytes {
			break
		}
		taken++
		if !e.left {
			e.batch = b
			b.enqueues = append(b.enqueues, e)
		}
	}
	q.queue = slices.Delete(q.queue, 0, taken)
	if len(b.enqueues) == 0 {
		q.batches--
		return nil
	}
	if len(q.queue) > 0 {
		q.startBatch()
	}
	b.waiting = len(b.enqueues)
	q.sent += b.waiting
	// For tracers: the values of the first, without its end.
	b.ctx, b.cancel = context.WithCancel(context.WithoutCancel(b.enqueues[0].ctx))
	return b
}

// leave drops an enqueue whose caller has gone. One that is on its way may be committed all the same.
func (q *coalescer) leave(e *coalesced) {
	q.mu.Lock()
	defer q.mu.Unlock()
	e.left = true
	if e.batch != nil {
		if e.batch.waiting--; e.batch.waiting == 0 {
			e.batch.cancel()
		}
	}
}

// sendCoalesced does not wait for keys that other transactions hold: one of them could be waiting for another caller in this batch.
func (c *Client) sendCoalesced(b *coalescedBatch) {
	if len(b.enqueues) == 1 {
		e := b.enqueues[0]
		e.receipt, e.err = c.send(e.ctx, e.request)
		return
	}
	requests := make([]Request, len(b.enqueues))
	for i, e := range b.enqueues {
		requests[i] = e.request
	}
	p, yes, no := c.arrays(requests), true, false
	p.ContinueOnConflict, p.Wait = &yes, &no
	receipts, err := call(b.ctx, c, func(db gen.DB) ([]gen.Receipt, error) { return gen.EnqueueArrays(b.ctx, db, p) })
	if err == nil && len(receipts) != len(b.enqueues) {
		err = fmt.Errorf("pgqueue: %d receipts for %d tasks", len(receipts), len(b.enqueues))
	}
	for i, e := range b.enqueues {
		switch {
		case rolledBack(err):
			e.alone = true // it may be another one's fault
		case err != nil:
			e.err = err
		case receipts[i].ErrorCode != nil && *receipts[i].ErrorCode == codeRace:
			e.alone = true
		default:
			e.receipt = receipts[i]
		}
	}
}

// rolledBack tells that nothing was written. After anything but an ERROR of the server nobody knows whether the batch was committed.
func rolledBack(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) && server.SeverityUnlocalized == "ERROR"
}
