package pgqueue

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// maxOutcomes is how many outcomes may be queued for the next write before handlers block.
	maxOutcomes = 1000
	// outcomeDelay is how long the writer waits for more outcomes after the first one arrives, so that it can write them together.
	outcomeDelay = time.Millisecond
	// maxBacklogDelay is the longest that an outcome waits for others in a worker that has a backlog.
	maxBacklogDelay = 50 * time.Millisecond
	// liveWait is the time in the queue below which someone may be awaiting a task.
	liveWait = time.Second
)

// backlogDelay returns how long the outcome of a run that has just ended may wait for others, if the worker has a backlog. That is a quarter
// of the run's own duration, which bounds the slowdown of successors that the worker cannot know of, such as dependent tasks. It is zero if
// something is likely to wait for the outcome, and for the tasks of a batch, which end together anyway.
func (w *Worker) backlogDelay(r *run) time.Duration {
	if r.batched || r.hasResourceKeys() || r.waited() < liveWait || w.handlers[r.Name].sequenced || r.closesKeys() {
		return 0
	}
	return min(time.Duration(r.timer.took.Load())/4, maxBacklogDelay)
}

// outcomeQueue holds the outcomes of runs until the writer collects them, and decides when that is.
type outcomeQueue struct {
	mu      sync.Mutex
	pending []*run
	due     time.Time  // when the first backlogDelay of the pending outcomes ends
	backlog bool       // see setBacklog
	closed  bool       // add then drops the outcomes of handlers that outlive the shutdown
	notFull *sync.Cond // broadcast when the writer has taken the pending outcomes
	signal  signal     // wakes the writer when pending becomes nonempty, or must be written sooner
}

func newOutcomeQueue() *outcomeQueue {
	q := &outcomeQueue{signal: newSignal()}
	q.notFull = sync.NewCond(&q.mu)
	return q
}

// add queues a handler's outcome, which may wait for backlogDelay. It blocks while maxOutcomes are pending.
func (q *outcomeQueue) add(r *run, backlogDelay time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.pending) >= maxOutcomes && !q.closed {
		q.notFull.Wait()
	}
	if q.closed {
		return
	}
	q.pending = append(q.pending, r)
	first, due := len(q.pending) == 1, time.Now().Add(backlogDelay)
	sooner := due.Before(q.due)
	if first || sooner && q.delayLeft() > outcomeDelay || len(q.pending) == maxOutcomes {
		q.signal.notify()
	}
	if first || sooner {
		q.due = due
	}
}

// addNow queues outcomes that must not wait. Unlike add, it does not block when maxOutcomes are already pending.
func (q *outcomeQueue) addNow(runs []*run) {
	if len(runs) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pending, q.due = append(q.pending, runs...), time.Time{}
	q.signal.notify()
}

// setBacklog records whether the worker has other tasks to fill its slots with. If not, its next tasks may be waiting for these outcomes.
func (q *outcomeQueue) setBacklog(backlog bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !backlog && q.delayLeft() > 0 {
		q.signal.notify()
	}
	q.backlog = backlog
}

// delayLeft returns how much longer the pending outcomes may wait because of a backlog. The caller must hold q.mu.
func (q *outcomeQueue) delayLeft() time.Duration {
	if !q.backlog || len(q.pending) == 0 || len(q.pending) >= maxOutcomes {
		return 0
	}
	return time.Until(q.due)
}

func (q *outcomeQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.notFull.Broadcast()
	q.signal.notify()
}

// collect waits until an outcome arrives or the time limit has come, and then takes all pending outcomes. The result last is true if the
// queue has been closed.
//
// After an outcome arrives, collect waits up to outcomeDelay for more. It skips that wait if a pending outcome's task has resource keys,
// because other tasks may be blocked on those keys until the outcome is written. With a backlog, it goes on waiting until one is due.
func (q *outcomeQueue) collect(ctx context.Context, limit time.Time) (runs []*run, last bool) {
	if q.signal.wait(ctx, time.Until(limit)) && !q.urgent() {
		q.signal.wait(ctx, outcomeDelay)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for {
		delay := min(q.delayLeft(), time.Until(limit))
		if delay <= 0 || ctx.Err() != nil {
			break
		}
		q.mu.Unlock()
		q.signal.wait(ctx, delay)
		q.mu.Lock()
	}
	runs, q.pending = q.pending, make([]*run, 0, len(q.pending))
	q.notFull.Broadcast()
	return runs, q.closed
}

func (q *outcomeQueue) urgent() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.ContainsFunc(q.pending, (*run).hasResourceKeys)
}
