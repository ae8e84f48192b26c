package pgqueue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

const (
	// maxHeartbeats is how many heartbeats of a lease can be in flight. If a heartbeat gets no reply within callTimeout, the worker sends
	// another. Each heartbeat is cancelled after maxHeartbeats * callTimeout.
	maxHeartbeats = 3
	// tasksPerLease is how many tasks a worker claims before it replaces its lease. This bounds the cost of closing or reclaiming a lease,
	// which reads every task that was claimed under it and is not archived yet. Those tasks can be many, because archiving stops while
	// another transaction holds an old snapshot.
	tasksPerLease = 200_000
	// maxLeases limits how many open leases a worker accumulates by replacing its lease after tasksPerLease tasks. At the limit, the worker
	// keeps using its current lease. The limit exists because a replaced lease stays open until its last task ends, and needs its own
	// heartbeats.
	maxLeases = 4
	// maxCloseTries is how often a shutdown tries to close a lease while the database is unavailable.
	maxCloseTries = 10
)

type lease struct {
	id uuid.UUID
	// requestedAt is when open_lease was called. Until the first renewal, the expiry timer counts from this time.
	requestedAt time.Time
	// expiry fires if heartbeats stop succeeding. It cancels the handlers under the lease before the database can give their tasks to other
	// workers, even if the database is unreachable.
	expiry *time.Timer
	// renewed is when the newest successful heartbeat was sent. Replies can arrive out of order, so the extend method uses this time to
	// ignore replies to older heartbeats.
	renewed time.Time
	claimed int // number of tasks claimed under this lease
	// uncertain is set if the database may disagree with the worker about the lease's tasks. It is not set if the lease was retired only
	// because it reached tasksPerLease.
	uncertain bool
	// interrupted is set once a handler under the lease has been stopped and has left no outcome.
	interrupted bool

	valid      context.Context // cancelled when the lease is lost or closed
	invalidate context.CancelFunc

	listeners atomic.Int32    // how many connections listen on the lease's channel
	removed   context.Context // cancelled when the worker forgets the lease
	remove    context.CancelFunc
}

// leases tracks a worker's leases and the runs (task executions) under them. Usually there is one lease.
//
// If the reply to a claim is lost, or a failover loses commits, the worker and the database may disagree about which tasks run under the
// lease. The worker then retires the lease, which means that it claims no more tasks under it. Its heartbeats resolve the differences (see
// worker_heartbeat.go), and it is closed when its last task ends. A lease is also retired after tasksPerLease tasks.
type leases struct {
	w              *Worker
	instance       string // a random ID stored with each lease, so that list_workers shows them as one worker
	needsAttention signal // wakes the maintain method to close an old lease or open a new one
	opened         signal // wakes Worker.listen to subscribe to a new lease

	// lastRetired is when a lease last became uncertain.
	lastRetired atomic.Pointer[time.Time]
	// heartbeats tracks the heartbeats in flight, including those that renew has stopped waiting for.
	heartbeats sync.WaitGroup

	mu      sync.Mutex
	current *lease // used for new claims; nil while there is none
	inUse   *lease // the lease of the claim in flight, or nil; it must stay open, because closing it would requeue the tasks being claimed
	all     []*lease
	runs    map[*run]struct{} // runs whose handler is running or whose outcome is not written yet
}

func newLeases(w *Worker) *leases {
	return &leases{
		w: w, instance: uuid.NewString(), needsAttention: newSignal(), opened: newSignal(), runs: make(map[*run]struct{}),
	}
}

func (l *leases) open(ctx context.Context) error {
	var sentAt time.Time
	id, err := workerCall(ctx, l.w, func(db gen.DB) (uuid.UUID, error) {
		sentAt = time.Now() // connecting may have taken long
		return gen.OpenLease(ctx, db, gen.OpenLeaseParams{
			Worker: l.w.config.Name, Length: &l.w.config.Lease, Queues: l.w.config.Queues, TaskNames: l.w.taskNames, Details: l.w.details(l.instance),
			BatchNames: l.w.batchNames, CodecKeys: l.w.client.codec.keyIDs, Namespace: &l.w.client.namespace,
		})
	})
	if err != nil {
		return fmt.Errorf("open lease: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	held := &lease{id: id, requestedAt: sentAt}
	held.valid, held.invalidate = context.WithCancel(context.Background())
	held.removed, held.remove = context.WithCancel(context.Background())
	l.w.health.heartbeat.Store(&sentAt)
	held.expiry = time.AfterFunc(l.remaining(sentAt), func() { l.lose(held, errNotRenewed) })
	l.current, l.all = held, append(l.all, held)
	l.opened.notify()
	l.w.claimNow.notify() // the tasks of a previous lease may be claimable again
	return nil
}

var errNotRenewed = errors.New("no heartbeat succeeded in time")

// remaining returns how much longer tasks may run under a lease. sentAt is when the worker sent the last successful request to open or
// renew the lease. Counting from sentAt is safe, because the server starts counting later, when it receives the request. The last 10% of
// the lease's duration is reserved for handlers to stop.
func (l *leases) remaining(sentAt time.Time) time.Duration {
	return l.w.config.Lease - l.w.config.Lease/10 - time.Since(sentAt)
}

// closeAll closes all of the worker's leases, which puts their unfinished tasks back in the queue. It returns the number of those tasks.
func (l *leases) closeAll(ctx context.Context) (handedBack int64, err error) {
	for _, held := range l.list() {
		held.expiry.Stop()
		held.invalidate()
		n, closeErr := l.close(ctx, held)
		// After a restart of the server, the first tries may only find that idle connections are dead.
		for try := 1; try < maxCloseTries && conn.Unavailable(closeErr) && l.w.db.Backoff(ctx, 1); try++ {
			n, closeErr = l.close(ctx, held)
		}
		handedBack, err = handedBack+n, errors.Join(err, closeErr)
	}
	return handedBack, err
}

func (l *leases) close(ctx context.Context, held *lease) (handedBack int64, err error) {
	handedBack, err = workerCall(ctx, l.w, func(db gen.DB) (int64, error) {
		return gen.CloseLease(ctx, db, gen.CloseLeaseParams{LeaseID: held.id, Namespace: &l.w.client.namespace})
	})
	if err != nil {
		err = fmt.Errorf("close lease: %w", err)
	}
	if handedBack > 0 {
		l.w.claimNow.notify()
	}
	return handedBack, err
}

// maintain renews the leases until ctx ends. Each round of renewals sends one statement per lease, however many tasks the lease has. The
// delay until the next round counts from the start of the current one, so a round that timed out is repeated immediately.
//
// After each round, maintain opens a new lease if the current one is retired (see the leases type), and closes the retired ones. Those calls
// may wait for a lock or a connection, so they have their own goroutine.
func (l *leases) maintain(ctx context.Context) {
	defer l.heartbeats.Wait()
	interval, retryInterval := l.w.config.Lease/3, min(l.w.config.Lease/10, time.Second)
	var renewed atomic.Bool
	var replacing sync.WaitGroup
	defer replacing.Wait()
	roundEnded := newSignal()
	replacing.Go(func() {
		for retry := interval; ; {
			if roundEnded.wait(ctx, retry); ctx.Err() != nil {
				return
			}
			retry = interval
			opened := l.forClaims() != nil || l.reopen(ctx)
			if closed := !renewed.Load() || l.closeRetired(ctx); !opened || !closed {
				retry = jitter(retryInterval + l.w.db.Lag().Patience())
			}
		}
	})
	for next := l.firstRenewal(interval); ; {
		if l.needsAttention.wait(ctx, time.Until(next)); ctx.Err() != nil {
			return
		}
		start := time.Now()
		// A claim that the worker gave up on may still be committing, so comparisons repeat after pauses that double.
		next = start.Add(min(interval, max(retryInterval, start.Sub(value(l.lastRetired.Load())))))
		if renewed.Store(l.renewAll(ctx)); !renewed.Load() {
			next = start.Add(retryInterval)
		}
		roundEnded.notify()
	}
}

// firstRenewal returns when the first heartbeat is due. Like the lease's expiry timer, the interval counts from when the lease was
// requested. Otherwise a slow worker startup could delay the heartbeat until after the lease has expired.
func (l *leases) firstRenewal(interval time.Duration) time.Time {
	if held := l.forClaims(); held != nil {
		return held.requestedAt.Add(interval)
	}
	return time.Now()
}

// reopen opens a new lease and reports whether that succeeded.
func (l *leases) reopen(ctx context.Context) bool {
	opening, cancel := l.w.db.WithTimeout(ctx, l.w.callTimeout())
	defer cancel()
	err := l.open(opening)
	if err != nil && ctx.Err() == nil {
		l.w.warn("open lease", err)
	}
	return err == nil
}

// closeRetired closes the retired leases under which the worker has no tasks left, and reports whether that succeeded. Any task that the
// database still has under such a lease returns to the queue.
// The calls share one timeout, because they may wait for locks, and a new lease is opened only after them.
func (l *leases) closeRetired(ctx context.Context) (ok bool) {
	limited, cancel := l.w.db.WithTimeout(ctx, l.w.callTimeout())
	defer cancel()
	for _, held := range l.list() {
		if !l.retired(held) {
			continue
		}
		// Unless tasks may be waiting to return to the queue, keep the lease until its replacement exists, because open_lease copies the
		// worker's start time from it.
		if runs, uncertain := l.runsOf(held); len(runs) > 0 || !uncertain && l.forClaims() == nil {
			continue
		}
		if _, err := l.close(limited, held); err != nil {
			if ctx.Err() == nil {
				l.w.warn("retired lease", err)
			}
			return false
		}
		l.remove(held)
	}
	return true
}

// retire stops claims under a lease about whose tasks the worker and the database may disagree, and wakes maintain to compare them.
func (l *leases) retire(held *lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current == held {
		l.current = nil
	}
	if !held.uncertain {
		held.uncertain = true
		l.lastRetired.Store(new(time.Now()))
		l.needsAttention.notify()
	}
}

// lose handles a lease that has expired or is about to. It stops claims under the lease and logs the reason once. It also cancels the
// lease's handlers, because other workers may soon claim their tasks, or may already have.
func (l *leases) lose(held *lease, reason error) {
	l.retire(held)
	l.mu.Lock()
	alreadyLost := held.valid.Err() != nil
	held.invalidate()
	l.mu.Unlock()
	if !alreadyLost {
		l.w.log.Error("lease lost", "lease", held.id, "error", reason)
	}
	l.cancel(ErrLeaseLost, func(r *run) bool { return r.lease == held })
}

// remove forgets a closed or lost lease and cancels its remaining runs, whose tasks the worker no longer holds.
func (l *leases) remove(held *lease) {
	held.expiry.Stop()
	held.remove()
	l.retire(held)
	l.mu.Lock()
	held.invalidate()
	l.all = slices.DeleteFunc(slices.Clone(l.all), func(other *lease) bool { return other == held })
	l.mu.Unlock()
	l.cancel(ErrLeaseLost, func(r *run) bool { return r.lease == held })
}

// forClaims returns the lease for new claims, or nil.
func (l *leases) forClaims() *lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current
}

// beginClaim returns the lease to claim under, or nil. Unless it returns nil, the caller must call endClaim, and the lease is not closed
// until then.
func (l *leases) beginClaim() *lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inUse = l.current
	return l.inUse
}

// endClaim ends the claim that beginClaim began, and allows its lease to be closed. The caller must first register the claimed tasks by
// calling add.
func (l *leases) endClaim() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inUse != l.current {
		l.needsAttention.notify() // the lease was retired during the claim, and maintain may close it now
	}
	l.inUse = nil
}

// dueForReplacement reports whether tasksPerLease tasks have been claimed under the current lease, and the lease can be replaced now. l.mu
// must be held.
//
// A lease is not replaced while it may be running a suspect, which is a task that was running when a worker crashed. To find the task that
// causes the crash, the database limits how many suspects run under one lease. With a second lease, the worker could exceed that limit.
func (l *leases) dueForReplacement() bool {
	if l.current.claimed < l.w.tasksPerLease || len(l.all) >= maxLeases {
		return false
	}
	for r := range l.runs {
		if r.lease == l.current && r.mayHaveCrashed() {
			return false
		}
	}
	return true
}

// retired reports whether a lease can get no more tasks: it is not the lease for new claims, and no claim is in flight under it.
func (l *leases) retired(held *lease) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return held != l.current && held != l.inUse
}

func (l *leases) list() []*lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all
}

func (l *leases) runsOf(held *lease) (runs []*run, uncertain bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for r := range l.runs {
		if r.lease == held {
			runs = append(runs, r)
		}
	}
	return runs, held.uncertain
}

// handling reports whether any task that was claimed under the given lease has a handler that is running or has yet to start.
func (l *leases) handling(held *lease) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for r := range l.runs {
		if r.lease == held && r.phase.Load() < phaseReturned {
			return true
		}
	}
	return false
}

func (l *leases) add(runs ...*run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range runs {
		l.runs[r] = struct{}{}
		r.lease.claimed++
		if r.lease.valid.Err() != nil { // the lease was lost while the claim was in flight
			r.cancel(ErrLeaseLost)
		}
	}
	if len(runs) > 0 && runs[0].lease == l.current && l.dueForReplacement() {
		l.current = nil
	}
}

// replace tracks the run next in place of the run old. It is called when a task is passed to its batch handler again within the same
// attempt.
func (l *leases) replace(old, next *run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.runs, old)
	l.runs[next] = struct{}{}
}

// forget stops tracking runs whose outcome has been written or never will be.
func (l *leases) forget(runs ...*run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range runs {
		delete(l.runs, r)
		if r.lease != l.current {
			l.needsAttention.notify() // the run's lease may be ready to close
		}
	}
}

// forgetInterrupted stops tracking a run whose handler was stopped by a shutdown or a lost lease, and so has no outcome.
func (l *leases) forgetInterrupted(r *run) {
	l.mu.Lock()
	r.lease.interrupted = true
	l.mu.Unlock()
	l.forget(r)
}

// busy reports whether any task is running or has an outcome that is not written yet. It also returns true if there is more than one lease,
// because an old lease may still hold tasks that must be returned to the queue.
func (l *leases) busy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.runs) > 0 || len(l.all) > 1
}

// cancel cancels, with the given cause, the context of each run r for which which(r) is true.
func (l *leases) cancel(cause error, which func(r *run) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for r := range l.runs {
		if which(r) {
			r.cancel(cause)
		}
	}
}
