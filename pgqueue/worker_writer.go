package pgqueue

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

const (
	// maxOutcomes is how many outcomes may wait for a write before handlers block, which stops the claims. An outcome counts once more for
	// each outcomeBytes of its size.
	maxOutcomes  = 1000
	outcomeBytes = 16 << 10
	// outcomeDelay is how long the writer waits for more outcomes after the first one arrives, so that it can write them together.
	outcomeDelay = time.Millisecond
	// minLockPause and maxLockPause bound how long the writer waits before it retries an outcome that a lock has blocked.
	minLockPause = 20 * time.Millisecond
	maxLockPause = time.Second
	// minErrorPause and maxErrorPause are the same for an outcome whose write has failed while the database is available.
	minErrorPause = 100 * time.Millisecond
	maxErrorPause = 30 * time.Second
	// lockWarning is how long a lock may block an outcome before the worker logs a warning.
	lockWarning = 5 * time.Second
)

// outcomeWriter writes the outcomes of runs to the database in batches. Outcomes that arrive during one write are collected for the next.
// Outcomes that would have to wait for a lock, or whose write fails, are set aside and retried between batches, so that they do not delay
// the rest.
//
// The writer keeps each outcome until the server has answered for it or the worker has stopped, even if its lease is lost. The server
// ignores an outcome that comes too late.
type outcomeWriter struct {
	w       *Worker
	delayed []*outcomeBatch // the batches to retry, ordered by due time; used only by the write method
	written chan struct{}   // closed when the write method returns
	failing *conn.Outage    // logs the errors that are not an outage of the database

	mu       sync.Mutex
	pending  []*run
	queued   int        // the weight of pending
	failed   int        // the weight of the batches in delayed that have failed
	notFull  *sync.Cond // broadcast when either weight may have fallen
	signal   signal     // wakes the writer; notified by addNow and flush, and by add when pending becomes nonempty or full
	flushing bool       // set by flush; add then drops the outcomes of handlers that outlive the shutdown
}

// outcomeBatch holds runs with the same kind of outcome, such as success or failure, so that one statement can write them all.
type outcomeBatch struct {
	runs  []*run
	write writeFunc

	locked    bool // a write of these runs hit a lock timeout, so check which tasks are locked before writing again
	uncertain bool // an earlier write returned an error, but may have committed
	failed    bool // a write of these runs has failed while the database is available
	logged    bool
	since     time.Time // when these runs were first set aside for a retry
	due       time.Time
}

func newOutcomeWriter(w *Worker) *outcomeWriter {
	o := &outcomeWriter{w: w, signal: newSignal(), written: make(chan struct{})}
	o.failing = &conn.Outage{Log: w.log, Lost: "outcomes cannot be written, retrying", Back: "outcomes written after earlier errors"}
	o.notFull = sync.NewCond(&o.mu)
	return o
}

// add queues a handler's outcome for writing, and then blocks while the writer is full. It drops the outcome if flush has been called.
func (o *outcomeWriter) add(r *run) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.flushing {
		return
	}
	o.pending = append(o.pending, r)
	if o.queued += weigh(r); len(o.pending) == 1 || o.queued >= maxOutcomes {
		o.signal.notify()
	}
	for o.queued+o.failed > maxOutcomes && !o.flushing {
		o.notFull.Wait()
	}
}

// weigh returns how much the outcomes of runs count toward maxOutcomes.
func weigh(runs ...*run) (weight int) {
	for _, r := range runs {
		size := len(r.storedResult) + len(r.trace)
		if r.err != nil {
			size += len(r.err.Error())
		}
		weight += 1 + size/outcomeBytes
	}
	return weight
}

// addNow queues the outcomes of runs for writing. Unlike add, it never blocks.
func (o *outcomeWriter) addNow(runs []*run) {
	if len(runs) == 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.pending = append(o.pending, runs...)
	o.signal.notify()
}

// flush tells the writer to stop once the queued outcomes are written, and waits until it has stopped. It gives up when the context
// "draining" ends or flushTimeout after the call, whichever is later.
func (o *outcomeWriter) flush(draining context.Context) {
	o.mu.Lock()
	o.flushing = true
	o.notFull.Broadcast()
	o.signal.notify()
	o.mu.Unlock()
	flushCtx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	for _, ctx := range []context.Context{flushCtx, draining} {
		select {
		case <-o.written:
		case <-ctx.Done():
		}
	}
}

// write writes the queued outcomes to the database. It returns once flush has been called and no outcome is left, or when ctx ends.
func (o *outcomeWriter) write(ctx context.Context) {
	defer close(o.written)
	for last := false; !last || len(o.delayed) > 0; {
		runs, flushing := o.collect(ctx)
		if flushing && !last { // a pause may be longer than the rest of the shutdown
			for _, b := range o.delayed {
				b.due = time.Time{}
			}
		}
		for _, b := range o.byKind(runs) {
			o.persist(ctx, &b)
		}
		if len(o.delayed) > 0 && (time.Until(o.delayed[0].due) <= 0 || ctx.Err() != nil) {
			o.retryNext(ctx)
		}
		last = flushing || ctx.Err() != nil
	}
}

// retryNext writes the first batch of o.delayed. It counts in o.failed until then, so that no handler gets past a writer that stays full.
func (o *outcomeWriter) retryNext(ctx context.Context) {
	b := o.delayed[0]
	o.delayed = slices.Delete(o.delayed, 0, 1)
	if b.failed {
		defer o.addFailed(-weigh(b.runs...))
	}
	o.persist(ctx, b)
}

func (o *outcomeWriter) addFailed(weight int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failed += weight
	o.notFull.Broadcast()
}

// collect waits until an outcome arrives or a batch in o.delayed is due for a retry. It then takes all outcomes from o.pending and returns
// them. The result last is true if flush has been called.
//
// After an outcome arrives, collect waits up to outcomeDelay for more. It skips that wait if a pending outcome's task has resource keys,
// because other tasks may be blocked on those keys until the outcome is written.
func (o *outcomeWriter) collect(ctx context.Context) (runs []*run, last bool) {
	limit := time.Hour
	if len(o.delayed) > 0 {
		limit = time.Until(o.delayed[0].due)
	}
	if o.signal.wait(ctx, limit) && !o.urgent() {
		o.signal.wait(ctx, outcomeDelay) // ends early if pending becomes full
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	runs, o.pending, o.queued = o.pending, make([]*run, 0, len(o.pending)), 0
	o.notFull.Broadcast()
	return runs, o.flushing
}

func (o *outcomeWriter) urgent() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.pending, (*run).hasResourceKeys)
}

// persist writes a batch, except for the runs that it moves to o.delayed. During an outage, it retries until ctx ends, and other outcomes
// wait. Retrying is safe even if an earlier try committed, because a write ignores tasks that have ended. The timeout grows over the first
// three tries, in case the server is slow.
//
// One outcome can fail like an outage, for example if its write never fits in a timeout. So after the length of a lease, such an error
// holds up the other outcomes only while the server does not answer pings either.
func (o *outcomeWriter) persist(ctx context.Context, b *outcomeBatch) {
	const maxGrowth = 3
	failures, began := 1, time.Now()
	if b.failed {
		failures = maxGrowth
	}
	for ; len(b.runs) > 0; failures++ {
		start := time.Now()
		err := o.try(ctx, b, time.Duration(min(failures, maxGrowth))*o.w.callTimeout())
		switch {
		case err == nil:
			if b.failed {
				o.failing.Succeed(start)
			}
		case ctx.Err() != nil:
			if !b.runs[0].handedBack {
				o.w.log.Error("outcomes not written before the shutdown ended, their tasks may run again", "tasks", len(b.runs), "first", b.runs[0].ID)
			}
		case isLockTimeout(err): // on a row that is not a task, such as a resource key's, because try has set the locked tasks aside
			o.split(b)
		case conn.Unavailable(err):
			b.uncertain = true
			o.w.warn("write outcomes", err)
			if o.w.outages.outage.Load() || !b.failed && time.Since(began) < o.w.db.Lag().Timeout(o.w.config.Lease) {
				o.w.db.Backoff(ctx, failures)
				continue
			}
			o.setAside(b, start, err)
		case unstorable(err) && len(b.runs) == 1 && b.runs[0].replaceRefused(err):
			o.w.log.Warn("outcome refused, recording a failure instead", "task", b.runs[0].ID, "name", b.runs[0].Name, "error", err)
			b.write = o.fail
			continue
		default:
			o.setAside(b, start, err)
		}
		return
	}
}

// setAside has a batch retried later, because the write that began at start has failed with err.
func (o *outcomeWriter) setAside(b *outcomeBatch, start time.Time, err error) {
	b.failed = true
	o.failing.Fail(start, err)
	o.split(b)
}

// split has the two halves of a batch retried separately, to isolate the outcome that causes an error.
func (o *outcomeWriter) split(b *outcomeBatch) {
	half := len(b.runs) / 2
	o.delay(b, b.runs[:half], false)
	o.delay(b, b.runs[half:], false)
}

// try writes a batch, with limit as the timeout of each write. After a lock timeout, it moves the runs whose tasks are locked to o.delayed
// and writes the rest. It returns the lock timeout error only if it finds none of the tasks locked.
func (o *outcomeWriter) try(ctx context.Context, b *outcomeBatch, limit time.Duration) (err error) {
	for ctx.Err() == nil {
		if b.locked {
			locked, free, checkErr := o.w.splitLocked(ctx, b.runs)
			if checkErr != nil {
				return checkErr
			}
			o.delay(b, locked, true)
			if b.runs = free; len(free) == 0 {
				return nil
			} else if err != nil && len(locked) == 0 {
				return err
			}
		}
		if err = o.writeOnce(ctx, b, limit); !isLockTimeout(err) {
			return err
		}
		b.locked = true
	}
	return ctx.Err()
}

func (o *outcomeWriter) writeOnce(ctx context.Context, b *outcomeBatch, limit time.Duration) error {
	start := time.Now()
	limited, cancel := o.w.db.WithTimeout(ctx, limit)
	defer cancel()
	lost, err := b.write(limited, b.runs)
	if !b.runs[0].handedBack {
		o.w.onWritten(ctx, len(b.runs), time.Since(start), err)
	}
	if err != nil {
		return err
	}
	if b.uncertain {
		lost = nil
	}
	if len(lost) > 0 {
		o.w.log.Warn("outcomes not written: their tasks were reclaimed after the lease was lost, or were ended by force", "tasks", len(lost), "first", lost[0])
	}
	o.observeBatch(b.runs, lost)
	o.finish(b.runs)
	return nil
}

// delay adds runs to o.delayed as a new batch, so that their outcomes are written later. The parameter "from" is their original batch, and
// "locked" means that another transaction has locked their tasks.
// If locked is set or the original batch has only one run, the new batch is due after a pause. The pause grows with the time since the runs
// were first delayed, up to maxLockPause or maxErrorPause. Otherwise the new batch is due immediately.
func (o *outcomeWriter) delay(from *outcomeBatch, runs []*run, locked bool) {
	if len(runs) == 0 {
		return
	}
	b := *from
	b.runs, b.locked, b.due = runs, locked, time.Now()
	if b.since.IsZero() {
		b.since = time.Now()
	}
	if waited := time.Since(b.since); b.failed && !locked && len(from.runs) == 1 {
		b.due = b.due.Add(min(max(waited, minErrorPause), maxErrorPause))
	} else if locked || len(from.runs) == 1 {
		b.due = b.due.Add(min(max(waited/4, minLockPause), maxLockPause))
		if waited > lockWarning && !b.logged {
			b.logged = true
			o.w.log.Warn("outcomes are waiting for a lock that an open transaction holds", "tasks", len(runs), "first", runs[0].ID)
		}
	}
	at, _ := slices.BinarySearchFunc(o.delayed, b.due, func(other *outcomeBatch, due time.Time) int { return other.due.Compare(due) })
	o.delayed = slices.Insert(o.delayed, at, &b)
	if b.failed {
		o.addFailed(weigh(runs...))
	}
}

func (o *outcomeWriter) finish(runs []*run) {
	o.w.leases.forget(runs...)
	if slices.ContainsFunc(runs, o.w.affectsClaims) {
		o.w.claimNow.notify()
	}
}

// splitLocked asks the database which of the runs' tasks another transaction has locked. It returns those runs as locked, and the rest as
// free.
func (w *Worker) splitLocked(ctx context.Context, runs []*run) (locked, free []*run, err error) {
	if len(runs) == 0 {
		return nil, nil, nil
	}
	ctx, cancel := w.db.WithTimeout(ctx, w.callTimeout())
	defer cancel()
	p := gen.ListLockedParams{Namespace: &w.client.namespace}
	p.TaskIDs, p.LeaseNumbers = taskRefs(runs)
	ids, err := workerCall(ctx, w, func(db gen.DB) ([]uuid.UUID, error) { return gen.ListLocked(ctx, db, p) })
	if err != nil {
		return nil, nil, err
	}
	for _, r := range runs {
		if slices.Contains(ids, r.ID) {
			locked = append(locked, r)
		} else {
			free = append(free, r)
		}
	}
	return locked, free, nil
}
