package pgqueue

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

const (
	// maxBatches is how many batches may be in flight concurrently, so that the client and server can work on one while another commits.
	maxBatches = 2
	// minParallelBatch is the smallest size into which the concurrent enqueues are divided to fill maxBatches. On the server, a batch of
	// two costs about as much as two single enqueues, and each further enqueue adds a quarter of a single one (see bench/budgets.txt).
	minParallelBatch = 3
	// maxUnbatched is how many enqueues are sent individually at the same time. Further concurrent enqueues are batched. Up to this number,
	// they are too few for two batches, and a single batch would leave the server idle while it commits.
	maxUnbatched = 5
	// batchOverlapAfter is the longest that the next batch waits for the reply to a batch in flight. This limit keeps one slow call from
	// blocking all other enqueues.
	batchOverlapAfter = 20 * time.Millisecond
	// batchConnectWait is the same limit for a batch that has no connection yet. It is longer, because further batches would usually just
	// queue for the pool too, and each would need a commit for only a few enqueues.
	batchConnectWait = 250 * time.Millisecond
	// batchLinger is the longest that the next batch waits for the callers of the previous batch to enqueue again. Callers in a loop do so
	// as soon as they have their results, and waiting for them keeps batches large.
	batchLinger = 100 * time.Microsecond
	// maxLingerYields ends that wait if the clock does not advance, as in a test with package synctest. It takes far longer than batchLinger.
	maxLingerYields = 10_000
	// maxCoalesced and maxCoalescedBytes limit a batch's number of enqueues and its bytes of payload and metadata. That bounds the latency
	// of an enqueue, because every caller waits for the whole batch.
	maxCoalesced      = 500
	maxCoalescedBytes = 1 << 20
)

// coalescer batches concurrent enqueues, so that they share one call and one commit. At low concurrency, each enqueue is sent individually
// and immediately.
type coalescer struct {
	client *Client

	mu              sync.Mutex
	unbatched       int // unbatched enqueues in flight
	batches         int // batches in flight or about to be sent
	batchedInFlight int // number of enqueues in the batches in flight
	queue           []*coalesced
	// lastReplyAt is when the latest batch received its reply, or when it had been in flight for batchOverlapAfter, whichever came first.
	// returning is how many callers have had a reply and not enqueued again. They are expected for batchLinger after lastReplyAt.
	lastReplyAt time.Time
	returning   int
}

// coalesced is an enqueue that is waiting to join a batch or has already joined one.
type coalesced struct {
	ctx     context.Context
	request Request
	done    chan struct{}

	// These fields are set before done is closed. sendUnbatched means that the batch gave no result for this request, so the caller must
	// send the request individually.
	receipt       gen.Receipt
	err           error
	sendUnbatched bool

	// Guarded by coalescer.mu. withdrawn means that the caller's context has ended.
	withdrawn bool
	batch     *coalescedBatch
}

// coalescedBatch is a batch in flight. Its context is cancelled once all of its callers have stopped waiting.
type coalescedBatch struct {
	enqueues []*coalesced
	ctx      context.Context
	cancel   context.CancelFunc
	waiting  int
}

// coalescible reports whether a request may be batched with other callers' requests. NoWait and GroupID rule that out, because they would
// apply to the whole batch. So does Latest, which the database handles more slowly in a batch.
func (r *Request) coalescible() bool {
	return !r.NoWait && !r.Latest && r.GroupID == TaskID{}
}

// enqueue sends a validated request, individually or in a batch, and waits for its result.
func (q *coalescer) enqueue(ctx context.Context, r Request) (gen.Receipt, error) {
	q.mu.Lock()
	if q.batches == 0 && q.unbatched < maxUnbatched {
		q.unbatched++
		q.mu.Unlock()
		receipt, err := q.client.send(ctx, r)
		q.mu.Lock()
		q.unbatched--
		q.mu.Unlock()
		return receipt, err
	}
	e := &coalesced{ctx: ctx, request: r, done: make(chan struct{})}
	q.add(e)
	q.mu.Unlock()
	select {
	case <-e.done:
	case <-ctx.Done():
		q.withdraw(e)
		return gen.Receipt{}, ctx.Err()
	}
	if e.sendUnbatched {
		return q.client.send(ctx, r)
	}
	return e.receipt, e.err
}

// add queues an enqueue for the next batch. The caller must hold q.mu.
func (q *coalescer) add(e *coalesced) {
	q.queue = append(q.queue, e)
	q.returning = max(q.returning-1, 0)
	q.startBatch()
}

// startBatch starts a sendBatch goroutine if there is none, or if there are fewer than maxBatches and at least minParallelBatch enqueues
// are queued. The caller must hold q.mu.
func (q *coalescer) startBatch() {
	if q.batches == 0 || q.batches < maxBatches && len(q.queue) >= minParallelBatch {
		q.batches++
		go q.sendBatch()
	}
}

// sendBatch sends one batch from the queue and wakes its callers. When the database replies, or after batchOverlapAfter if that is sooner,
// it starts a goroutine for the next batch.
func (q *coalescer) sendBatch() {
	for yields := 0; yields < maxLingerYields && q.shouldLinger(time.Now()); yields++ {
		runtime.Gosched()
	}
	b := q.take(time.Now())
	if b == nil {
		return
	}
	defer b.cancel()
	next := sync.OnceFunc(func() {
		q.replied(b, time.Now())
		go q.sendBatch()
	})
	timer := time.AfterFunc(batchConnectWait, next)
	q.client.sendCoalesced(b, func() { timer.Reset(batchOverlapAfter) })
	timer.Stop()
	next()
	for _, e := range b.enqueues {
		close(e.done)
	}
}

// replied records that a batch no longer counts as in flight, and that its callers may soon enqueue again.
func (q *coalescer) replied(b *coalescedBatch, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.returning = q.expected(now) + len(b.enqueues)
	q.lastReplyAt = now
	q.batchedInFlight -= len(b.enqueues)
}

// expected returns how many callers of earlier batches are still expected to enqueue again. The caller must hold q.mu.
func (q *coalescer) expected(now time.Time) int {
	if now.Sub(q.lastReplyAt) >= batchLinger {
		return 0
	}
	return q.returning
}

// batchSize returns how many enqueues go into one batch. The concurrent callers are divided equally among up to maxBatches batches of at
// least minParallelBatch. Expected callers count too: otherwise, after two batches have replied together, the first callers to return
// would fill both, and the others would wait for a whole call. The caller must hold q.mu.
func (q *coalescer) batchSize(now time.Time) int {
	callers := len(q.queue) + q.batchedInFlight + q.expected(now)
	batches := min(max(callers/minParallelBatch, 1), maxBatches)
	return min((callers+batches-1)/batches, maxCoalesced)
}

// shouldLinger reports whether the next batch should still wait for callers of the previous ones to enqueue again; see batchLinger.
func (q *coalescer) shouldLinger(now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.expected(now) > 0 && len(q.queue) < q.batchSize(now)
}

// take removes the next batch from the queue and returns it, leaving out withdrawn enqueues. If the batch would be empty, it decrements
// q.batches and returns nil, and the calling goroutine must exit.
func (q *coalescer) take(now time.Time) *coalescedBatch {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := &coalescedBatch{}
	limit := q.batchSize(now)
	taken, size := 0, 0
	for _, e := range q.queue {
		size += len(e.request.Payload) + len(e.request.Metadata)
		if len(b.enqueues) == limit || len(b.enqueues) > 0 && size > maxCoalescedBytes {
			break
		}
		taken++
		if !e.withdrawn {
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
	q.batchedInFlight += b.waiting
	// Keep the first caller's context values for tracing, but not its cancellation, which must not fail the other callers.
	b.ctx, b.cancel = context.WithCancel(context.WithoutCancel(b.enqueues[0].ctx))
	return b
}

// withdraw marks an enqueue whose caller's context has ended, so that it is not sent. An enqueue that is already in a batch may still
// commit. That batch is cancelled once all of its callers have withdrawn.
func (q *coalescer) withdraw(e *coalesced) {
	q.mu.Lock()
	defer q.mu.Unlock()
	e.withdrawn = true
	if e.batch != nil {
		if e.batch.waiting--; e.batch.waiting == 0 {
			e.batch.cancel()
		}
	}
}

// sendCoalesced sends a batch and stores each enqueue's result. It does not wait for keys that other transactions hold, because such a
// transaction could be waiting for another caller in this batch, which would deadlock. Instead, it sets sendUnbatched on an enqueue whose
// key is held, so that the caller sends that request again on its own. It calls connected once it has a connection.
func (c *Client) sendCoalesced(b *coalescedBatch, connected func()) {
	if len(b.enqueues) == 1 {
		e := b.enqueues[0]
		e.receipt, e.err = call(e.ctx, c, func(db gen.DB) (gen.Receipt, error) {
			connected()
			return c.tryEnqueue(e.ctx, db, e.request)
		})
		return
	}
	requests := make([]Request, len(b.enqueues))
	for i, e := range b.enqueues {
		requests[i] = e.request
	}
	p, yes, no := c.arrays(requests), true, false
	p.ContinueOnConflict, p.Wait = &yes, &no
	receipts, err := call(b.ctx, c, func(db gen.DB) ([]gen.Receipt, error) {
		connected()
		return gen.EnqueueArrays(b.ctx, db, p)
	})
	if err == nil && len(receipts) != len(b.enqueues) {
		err = fmt.Errorf("pgqueue: %d receipts for %d tasks", len(receipts), len(b.enqueues))
	}
	for i, e := range b.enqueues {
		switch {
		case rolledBack(err):
			e.sendUnbatched = true // another request may have caused the error
		case err != nil:
			e.err = err
		case receipts[i].ErrorCode != nil && *receipts[i].ErrorCode == codeRace:
			e.sendUnbatched = true
		default:
			e.receipt = receipts[i]
		}
	}
}

// rolledBack reports whether err proves that nothing was written. Only a server error of severity ERROR does: after any other failure, the
// batch may have been committed.
func rolledBack(err error) bool {
	server := serverError(err)
	return server != nil && (server.SeverityUnlocalized == "ERROR" || server.Severity == "ERROR") // lib/pq has only the second
}
