package pgqueue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// Each task of a batch is executed like any other task, on its own goroutine and with its own timeout, middleware, steps and outcome. The
// only difference is the function at the end of its middleware chain, which is batchRound.join instead of the user's handler. join waits
// for a single call of the batch handler that all the tasks share, and returns this task's result.

const (
	// firstStallTimeout limits how long the batch handler's call is delayed for tasks of the batch that are still in middleware. Without a
	// limit the batch could deadlock, because that middleware may need something that the batch's other tasks hold while they wait, such as
	// a connection. Once this wait has timed out for a task type, the type's later batches wait only for laterStallTimeout.
	firstStallTimeout = time.Second
	laterStallTimeout = 20 * time.Millisecond
)

// errRepeat is the error that middleware sees for a task that must run again, because the batch handler panicked or was interrupted by
// another task's cancellation or timeout.
var errRepeat = fmt.Errorf("another task interrupted the batch: %w", Snooze(0))

// errLeftBatch is what join returns if the batch ended without passing the task to the batch handler. That happens if the task's middleware
// called the next handler on another goroutine and returned without waiting for it. It also happens if the watchdog detached the task as
// stuck (see Worker.detach).
var errLeftBatch = errors.New("the task's batch has ended without it")

// batchRound is one execution of the tasks of a batch. It usually makes one call of the handler.
type batchRound struct {
	w           *Worker
	batchType   *batchType
	runs        []*run
	start       time.Time
	stackMarker *run // a dummy run that marks the batch handler's goroutine in stack dumps; see run.invoke

	joined chan *batchMember
	left   chan *run     // receives each run that has finished, or that was detached as stuck (see Worker.detach)
	done   chan struct{} // closed once every task has been received from left

	panicked    atomic.Bool
	loggedStuck atomic.Bool // the handler has been logged as stuck
}

// batchMember is a task that has passed through its middleware to batchRound.join, where it waits for the batch handler's result.
type batchMember struct {
	run  *run
	ctx  context.Context
	task any // a *Task[T]

	// These fields hold the task's result. batchRound sets err, trace and repeat, and then closes ready.
	err              error
	trace, panicType string
	repeat           bool
	ready            chan struct{}
}

// executeBatch runs the tasks of a batch. Together they occupy one of the worker's concurrency slots, which the caller holds.
func (w *Worker) executeBatch(runs []*run) {
	typ := w.handlers[runs[0].Name].batch
	defer typ.slots.Add(-1)
	w.executeRounds(typ, runs)
}

// executeRounds runs the tasks as a batch, and repeats some of them until each has an outcome. If one task's cancellation or timeout
// interrupts the batch handler, the other tasks that failed run again without that task. After a panic, the tasks run again in two halves.
// Each repeat has fewer tasks, so the recursion ends.
func (w *Worker) executeRounds(typ *batchType, runs []*run) {
	if len(runs) == 0 {
		return
	}
	b := &batchRound{
		w: w, batchType: typ, runs: runs, start: time.Now(), stackMarker: &run{},
		joined: make(chan *batchMember), left: make(chan *run), done: make(chan struct{}),
	}
	b.execute(runs)
	var repeats []*run
	for _, r := range runs {
		if r.phase.Load() == phaseReturned && r.repeat {
			next := &run{ClaimedTask: r.ClaimedTask, lease: r.lease, ctx: r.ctx, cancel: r.cancel, progress: r.progress, batched: true, decoded: true}
			next.log.Store(r.log.Load())
			w.leases.replace(r, next)
			w.ran.Add(-1)
			repeats = append(repeats, next)
		}
	}
	half := 0
	if b.panicked.Load() {
		half = len(repeats) / 2
	}
	w.executeRounds(typ, repeats[:half])
	w.executeRounds(typ, repeats[half:])
}

// execute starts a goroutine for each task, and returns when every task has finished or been detached as stuck (see Worker.detach). It
// calls the batch handler once every remaining task has called join. If middleware delays some tasks for too long (see firstStallTimeout),
// execute calls the handler without them, and calls it again for those tasks when they have joined. Two calls overlap only if the earlier
// one is stuck and its tasks have been detached.
func (b *batchRound) execute(runs []*run) {
	defer close(b.done)
	present := make(map[*run]int, len(runs)) // maps each run that has not yet been received from b.left to its index in runs
	for i, r := range runs {
		present[r], r.round = i, b
		go func() {
			defer b.leave(r)
			b.w.execute(r)
		}()
	}
	var waiting []*batchMember
	var returned chan struct{}
	calling := make(map[*run]bool)
	stall := time.NewTimer(firstStallTimeout)
	defer stall.Stop()
	for stalled := false; len(present) > 0; {
		stall.Stop()
		switch {
		case len(calling) > 0 || len(waiting) == 0:
		case len(waiting) >= len(present) || stalled:
			slices.SortFunc(waiting, func(a, b *batchMember) int { return cmp.Compare(present[a.run], present[b.run]) })
			for _, m := range waiting {
				calling[m.run] = true
			}
			returned = make(chan struct{})
			go b.call(waiting, returned)
			waiting, stalled = nil, false
		case b.batchType.stalled.Load():
			stall.Reset(laterStallTimeout)
		default:
			stall.Reset(firstStallTimeout)
		}
		select {
		case m := <-b.joined:
			waiting = append(waiting, m)
		case r := <-b.left:
			delete(present, r)
			delete(calling, r)
		case <-returned:
			returned = nil
			clear(calling)
		case <-stall.C:
			if stalled = true; !b.batchType.stalled.Swap(true) {
				b.w.log.Warn("middleware holds up some tasks of a batch, so the handler is called with fewer", "name", b.batchType.name,
					"tasks", len(waiting), "of", len(present))
			}
		}
	}
	for _, m := range waiting {
		m.err = errLeftBatch
		close(m.ready)
	}
}

func (b *batchRound) leave(r *run) {
	select {
	case b.left <- r:
	case <-b.done:
	}
}

// join is called at the end of a batched task's middleware chain, in place of an ordinary handler. It adds the task to the next call of the
// batch handler, waits for that call, and returns the task's result.
func (b *batchRound) join(ctx context.Context, r *run, task any) error {
	m := &batchMember{run: r, ctx: ctx, task: task, ready: make(chan struct{})}
	select {
	case b.joined <- m:
	case <-b.done:
		return errLeftBatch
	}
	<-m.ready
	if r.repeat = m.repeat; m.repeat {
		return errRepeat
	}
	r.trace, r.panicType = cmp.Or(m.trace, r.trace), cmp.Or(m.panicType, r.panicType)
	return m.err
}

// cause returns why the task's context has ended, or nil.
func (m *batchMember) cause() error { return cmp.Or(context.Cause(m.ctx), context.Cause(m.run.ctx)) }

// call calls the batch handler with the members whose context has not ended. Each of the other members gets its context's cause as its
// error. call then closes every member's ready channel, so that join can read the result. Finally it closes the channel "returned", which
// tells batchRound.execute that the call is over.
func (b *batchRound) call(all []*batchMember, returned chan<- struct{}) {
	defer func() {
		for _, m := range all {
			close(m.ready)
		}
		close(returned)
	}()
	var members []*batchMember
	for _, m := range all {
		if m.err = m.cause(); m.err == nil {
			members = append(members, m)
		}
	}
	if len(members) == 0 {
		return
	}
	ctx, cancel := sharedContext(members)
	defer cancel()
	start, exited := time.Now(), true
	defer func() {
		if !exited {
			b.afterReturn(ctx, members, time.Since(start))
		} else if p := recover(); p != nil {
			b.afterPanic(members, fmt.Errorf("panic: %s", describePanic(p)), fmt.Sprintf("%T", p))
		} else {
			b.afterPanic(members, errExited, "")
		}
	}()
	b.stackMarker.invoke(func() { b.batchType.call(ctx, members) })
	exited = false
}

// sharedContext returns the batch handler's context, which ends as soon as any member's context ends.
func sharedContext(members []*batchMember) (context.Context, context.CancelFunc) {
	first := members[0].run
	ctx, cancel := context.WithCancelCause(context.WithValue(context.WithoutCancel(first.ctx), runKey{}, first))
	var earliest time.Time
	var stops []func() bool
	for _, m := range members {
		stops = append(stops, context.AfterFunc(m.ctx, func() {
			// Do not cancel ctx when a member times out, because ctx.Err would then be Canceled. Instead, ctx is given the members'
			// earliest deadline below, so that its Err is DeadlineExceeded.
			if !errors.Is(m.ctx.Err(), context.DeadlineExceeded) {
				cancel(context.Cause(m.ctx))
			}
		}))
		if deadline, ok := m.ctx.Deadline(); ok && (earliest.IsZero() || deadline.Before(earliest)) {
			earliest = deadline
		}
	}
	stopTimer := func() {}
	if !earliest.IsZero() {
		ctx, stopTimer = context.WithDeadlineCause(ctx, earliest, ErrTimeout)
	}
	return ctx, func() {
		for _, stop := range stops {
			stop()
		}
		stopTimer()
		cancel(nil)
	}
}

// afterReturn runs after the batch handler has returned. If one task's cancellation or timeout interrupted the handler, other tasks may
// have failed only because of that interruption. afterReturn therefore marks the other failed tasks to run again. The parameter took is the
// duration of the handler's call.
func (b *batchRound) afterReturn(ctx context.Context, members []*batchMember, took time.Duration) {
	if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
		// Middleware may set a deadline for each task separately, so equal timeouts expire at slightly different times. If a failed task's
		// deadline is nearly due, wait until it has passed, so that the task counts as timed out too. Otherwise only the task with the
		// earliest deadline would time out, and the others would be repeated. Each of them could then cost another call that lasts the
		// whole timeout.
		const tolerance = 20 // "nearly due" is at most 1/20 of the call's duration after ctx's deadline
		limit := deadline.Add(took / tolerance)
		for _, m := range members {
			if own, ok := m.ctx.Deadline(); ok && !own.After(limit) && m.err != nil {
				<-m.ctx.Done()
			}
		}
	}
	var bystanders []*batchMember
	interrupted := false
	for _, m := range members {
		if m.cause() != nil {
			interrupted = true
		} else if m.err != nil {
			bystanders = append(bystanders, m)
		}
	}
	if interrupted {
		b.repeat(bystanders)
	}
}

// afterPanic handles a panic or runtime.Goexit in the batch handler. If the call had one task, that task fails with err. Otherwise its
// tasks are marked to run again (see repeat), in two halves, to isolate the task that causes the panic. afterPanic must run on the
// goroutine that panicked, to record the stack trace.
func (b *batchRound) afterPanic(members []*batchMember, err error, panicType string) {
	trace := string(debug.Stack())
	for _, m := range members {
		m.err, m.trace, m.panicType = err, trace, panicType
	}
	if len(members) == 1 {
		return
	}
	b.panicked.Store(true)
	b.w.log.Error("batch handler panicked, repeating its tasks in halves", "name", b.batchType.name, "tasks", len(members), "error", err, "stack", trace)
	b.repeat(members)
}

// repeat marks tasks to run again, except those that the handler has completed in a transaction that committed.
func (b *batchRound) repeat(members []*batchMember) {
	var completed []*run
	for _, m := range members {
		if m.run.completed {
			completed = append(completed, m.run)
		}
	}
	committed, err := b.w.endedRuns(completed)
	if err != nil {
		b.w.warn("check the transaction of an interrupted batch", err)
	}
	for _, m := range members {
		switch {
		case committed[m.run]:
			m.err = nil
		// Repeat the task, with one exception. If its handler called CompleteTx and endedRuns failed, it is unknown whether the transaction
		// committed. Such a task matches neither case and keeps its error, which the database ignores if the transaction did commit.
		case err == nil || !m.run.completed:
			m.repeat = true
		}
	}
}

// endedRuns asks the database which runs' tasks are no longer running under their lease number, and returns those runs. If another
// transaction has locked one of the tasks, it waits for that transaction to end, up to callTimeout.
func (w *Worker) endedRuns(runs []*run) (map[*run]bool, error) {
	if len(runs) == 0 {
		return nil, nil
	}
	ctx, cancel := w.db.WithTimeout(context.Background(), w.callTimeout())
	defer cancel()
	return taskCall(ctx, w, func(db gen.DB) (map[*run]bool, error) { return w.client.lostRuns(ctx, db, runs) })
}
