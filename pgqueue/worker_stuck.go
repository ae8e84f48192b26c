package pgqueue

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// stuckAfter is how long a handler may outlive its context before it is reported.
const stuckAfter = 5 * time.Second

// StuckHandler is a task that is still RUNNING after its timeout or cancellation.
type StuckHandler struct {
	Namespace               string
	TaskID                  TaskID
	TaskName, Queue, Worker string
	// Cause is "timeout" or "cancellation", and Since is when that happened.
	Cause string
	Since time.Time
}

// StuckHandlers lists the handlers that are still running after their timeout or cancellation, for all workers in the namespace, oldest
// first.
//
// Go workers report their stuck handlers with the SQL function pgqueue.report_stuck. The stuck handlers of a worker that does not call that
// function can be missed, because StuckHandlers examines only a limited number of unreported tasks.
func (c *Client) StuckHandlers(ctx context.Context) ([]StuckHandler, error) {
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.StuckHandler, error) {
		return gen.ListStuckHandlers(ctx, db, gen.ListStuckHandlersParams{Namespace: &c.namespace})
	})
	var stuck []StuckHandler
	for _, row := range rows {
		stuck = append(stuck, StuckHandler(row))
	}
	return stuck, err
}

// ForceCancel makes a READY or RUNNING task DISCARDED without waiting for its handler. The task's active key and resource keys are freed,
// although the handler may still be running. That handler cannot record an outcome, and its later calls to [Task.Guard] fail.
//
// ForceCancel returns [ErrUnknownTask] if the task does not exist, and [ErrInvalidState] if it has finished. If a transaction that called
// Guard has locked the task, ForceCancel waits up to 2 seconds for it to end, and returns ErrInvalidState if it does not.
func (c *Client) ForceCancel(ctx context.Context, id TaskID) error {
	_, err := auditedCall(ctx, c, func(db gen.DB) (TaskStatus, error) {
		return gen.Cancel(ctx, db, gen.CancelParams{TaskID: id, Force: new(true), Namespace: &c.namespace})
	})
	return err
}

// overdue is the watchdog's state for a handler whose context has ended.
type overdue struct {
	since              time.Time
	stack              string
	logged, lockLogged bool
}

// watchdog finds stuck handlers by polling, so tasks need no timer of their own. It calls the database only while a handler is stuck.
type watchdog struct {
	w        *Worker
	overdue  map[*run]*overdue
	poolFull int // consecutive checks that found the client's pool exhausted
}

// watch runs the watchdog until ctx ends.
func (w *Worker) watch(ctx context.Context) {
	d := watchdog{w: w}
	limit := stuckAfter
	if w.config.ForceAfter > 0 {
		limit = min(limit, w.config.ForceAfter)
	}
	const scansPerLimit, minScanInterval = 5, 50 * time.Millisecond
	for sleep(ctx, max(limit/scansPerLimit, minScanInterval)) {
		d.checkPool()
		for held, stuck := range d.scan(ctx, limit) {
			if err := d.resolve(ctx, held, stuck); err != nil && ctx.Err() == nil {
				w.warn("report stuck handlers", err)
			}
		}
	}
	d.scan(context.WithoutCancel(ctx), 0) // also log the handlers that are still running after the shutdown
}

// checkPool warns once if the client's pool is smaller than Concurrency and stays exhausted.
func (d *watchdog) checkPool() {
	const checks = 2
	if d.poolFull == checks {
		return
	}
	pool := d.w.client.pool.Stat()
	if int(pool.MaxConns()) >= d.w.config.Concurrency || pool.AcquiredConns() < pool.MaxConns() {
		d.poolFull = 0
	} else if d.poolFull++; d.poolFull == checks {
		d.w.log.Warn("the client's pool is exhausted, so handlers that use it wait for each other: raise pool_max_conns in the connection string, "+
			"or lower Concurrency", "pool_max_conns", pool.MaxConns(), "concurrency", d.w.config.Concurrency)
	}
}

// overdue returns the runs whose handler is running with an ended context.
func (l *leases) overdue() (runs []*run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for r := range l.runs {
		if r.phase.Load() == phaseRunning && r.handlerCtx.Err() != nil {
			runs = append(runs, r)
		}
	}
	return runs
}

// scan returns the runs whose handler is still running although its context ended at least limit ago, grouped by lease. The first time it
// finds such a handler, it logs the handler and calls the Stuck middleware. It also updates the count of stuck handlers that Health
// reports.
func (d *watchdog) scan(ctx context.Context, limit time.Duration) map[*lease][]*run {
	previous, stuck := d.overdue, make(map[*lease][]*run)
	d.overdue = make(map[*run]*overdue)
	var dump stacks
	var count int64
	rounds := make(map[*batchRound]bool) // the batches already counted; a batch counts once, because its tasks share one handler call
	for _, r := range d.w.leases.overdue() {
		o := previous[r]
		if o == nil {
			o = &overdue{since: time.Now()}
		}
		if d.overdue[r] = o; time.Since(o.since) < limit {
			continue
		}
		stuck[r.lease] = append(stuck[r.lease], r)
		if r.round == nil || !rounds[r.round] {
			rounds[r.round] = true
			count++
		}
		if o.logged {
			continue
		}
		if dump == nil {
			dump = handlerStacks()
		}
		o.logged, o.stack = true, dump.of(r)
		if r.round != nil && r.round.loggedStuck.Swap(true) {
			continue
		}
		cause := context.Cause(r.handlerCtx)
		d.w.log.Error("handler is stuck: it has not returned since its context ended", "task", r.ID, "name", r.Name, "cause", cause, "stack", o.stack)
		for _, m := range d.w.client.middleware {
			if m.Stuck != nil {
				d.w.callback("Stuck", func() { m.Stuck(ctx, r.ID, r.Name, r.Queue, cause) })
			}
		}
	}
	d.w.health.stuck.Store(count)
	return stuck
}

// resolve reports a lease's stuck handlers to the database. It then frees a handler's slot (see detach) if an operator has force-canceled
// its task, or if the handler has been stuck for WorkerConfig.ForceAfter. In the second case, resolve first fails the attempt, unless the
// handler's context ended because of a shutdown or a lost lease.
func (d *watchdog) resolve(ctx context.Context, held *lease, stuck []*run) error {
	w := d.w
	ctx, cancel := w.db.WithTimeout(ctx, w.callTimeout())
	defer cancel()
	p := gen.ReportStuckParams{LeaseID: held.id, Namespace: &w.client.namespace}
	// Two runs of one task can both be stuck: an operator force-cancels the first and retries the task, and this worker claims it again.
	// For each force-canceled run, report_stuck returns only the task ID, which does not tell two such runs apart. Sort the runs oldest
	// first, so that the loop below matches the ID to the older run, which is the one that was canceled first.
	slices.SortFunc(stuck, func(a, b *run) int { return a.ClaimedAt.Compare(b.ClaimedAt) })
	// report_stuck accepts at most maxConcurrency tasks. More can be stuck, because a batch handler runs many tasks in one slot.
	stuck = stuck[:min(len(stuck), maxConcurrency)]
	p.TaskIDs, p.LeaseNumbers = taskRefs(stuck)
	forced, err := workerCall(ctx, w, func(db gen.DB) ([]uuid.UUID, error) { return gen.ReportStuck(ctx, db, p) })
	if err != nil {
		return err
	}
	for _, r := range stuck {
		switch i := slices.Index(forced, r.ID); {
		case i >= 0:
			forced = slices.Delete(forced, i, i+1)
			w.detach(r)
		case w.config.ForceAfter == 0 || time.Since(d.overdue[r].since) < w.config.ForceAfter || r.phase.Load() != phaseRunning:
		case interrupted(context.Cause(r.ctx)): // canceled by a shutdown or a lost lease, so free the slot without failing the attempt
			w.detach(r)
		default:
			if err := d.force(ctx, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// force fails the attempt of a stuck handler, and then calls detach to free the handler's slot. If another transaction has locked the task,
// force does neither, and a later scan tries again. force calls the database itself instead of queuing the outcome for the outcome writer,
// because the slot must stay taken until the attempt has ended.
func (d *watchdog) force(ctx context.Context, r *run) error {
	w, o := d.w, d.overdue[r]
	// Copy only the fields that are needed. Copying the whole task would be a data race, because the handler's goroutine clears r's payload
	// if the handler returns. If the worker has an observer (only pgqueuetest sets one), the payload is not cleared, so the whole task can
	// be copied for the observer.
	task := gen.ClaimedTask{ID: r.ID, Name: r.Name, Attempt: r.Attempt, MaxAttempts: r.MaxAttempts}
	if w.observer != nil {
		task = r.ClaimedTask
	}
	ended := &run{ClaimedTask: task, err: fmt.Errorf("%w: the handler did not return within %s", context.Cause(r.handlerCtx), w.config.ForceAfter)}
	failure, err := workerCall(ctx, w, func(db gen.DB) (gen.Failure, error) {
		return gen.Fail(ctx, db, gen.FailParams{
			TaskID: r.ID, LeaseNumber: r.LeaseNumber, Error: ended.err.Error(), ErrorType: new("pgqueue.StuckHandler"), ErrorTrace: new(cleanText(o.stack)),
			Log: w.logTail(r), Wait: new(false), Namespace: &w.client.namespace,
		})
	})
	if isLockTimeout(err) {
		if !o.lockLogged {
			w.log.Warn("cannot end the stuck attempt while an open transaction locks its task", "task", r.ID, "name", r.Name)
		}
		o.lockLogged = true
		return nil
	} else if err != nil {
		return err
	}
	if failure.Result == gen.WriteResultOK {
		w.outcomes.report(ended, failure)
	}
	w.detach(r)
	return nil
}

// detach gives up on a run whose handler is stuck, and frees its slot for other tasks. The tasks of a batch share one slot, which is freed
// only when none of them is left. The handler's goroutine keeps running, and its return value is ignored.
func (w *Worker) detach(r *run) {
	if !r.phase.CompareAndSwap(phaseRunning, phaseDetached) {
		return
	}
	w.health.detached.Add(1)
	if r.round != nil {
		w.log.Warn("task detached from its stuck batch handler, whose slot is free once it has no task left", "task", r.ID, "name", r.Name)
		w.leases.forget(r)
		r.round.leave(r)
	} else {
		w.health.stuck.Add(-1)
		w.log.Warn("stuck handler detached: its slot is free, and its goroutine keeps running", "task", r.ID, "name", r.Name)
		w.leases.forget(r)
		w.slots.detach(r)
	}
	w.claimNow.notify()
}
