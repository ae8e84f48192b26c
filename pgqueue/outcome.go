package pgqueue

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/observe"
)

// maxOutcomes is how many outcomes are written at once, and wait for it at most.
const maxOutcomes = 1000

// outcomes writes what came of runs, together: all that ended while the last write was under way.
type outcomes struct {
	w *Worker

	mu      sync.Mutex
	pending []*run
	room    *sync.Cond // signals that pending was taken away
	signal  signal     // the first is pending, or as many as are written at once, or the last
	last    bool
	over    bool
}

func newOutcomes(w *Worker) *outcomes {
	o := &outcomes{w: w, signal: newSignal()}
	o.room = sync.NewCond(&o.mu)
	return o
}

func (o *outcomes) add(r *run) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.pending) >= maxOutcomes && !o.over {
		o.room.Wait()
	}
	if o.over { // a run that was left behind
		return
	}
	o.pending = append(o.pending, r)
	if n := len(o.pending); n == 1 || n == maxOutcomes {
		o.signal.ring()
	}
}

// close makes write return when all that was added before is written.
func (o *outcomes) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last = true
	o.signal.ring()
}

// write writes outcomes until close.
func (o *outcomes) write(ctx context.Context) {
	for end := false; !end; {
		var batch, done, failed, snoozed []*run
		batch, end = o.collect()
		for _, r := range batch {
			switch {
			case r.err == nil:
				done = append(done, r)
			case errors.As(r.err, new(snooze)):
				snoozed = append(snoozed, r)
			default:
				failed = append(failed, r)
			}
		}
		o.persist(ctx, done, o.complete)
		o.persist(ctx, failed, o.fail)
		o.persist(ctx, snoozed, o.snooze)
	}
}

// outcomeDelay is how long an outcome waits for others, to be written with them.
const outcomeDelay = time.Millisecond

// awaited tells whether other tasks may wait for what the pending outcomes give back.
func (o *outcomes) awaited() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.pending, (*run).keyed)
}

// collect waits for an outcome and takes what else comes in a moment, if nobody waits. After the last batch nothing is taken any more.
func (o *outcomes) collect() (batch []*run, end bool) {
	<-o.signal
	if !o.awaited() {
		o.signal.wait(context.Background(), outcomeDelay) // or until pending is full, or has the last
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	batch, o.pending = o.pending, make([]*run, 0, len(o.pending))
	o.over = o.last
	o.room.Broadcast()
	return batch, o.over
}

// persist repeats a write until it goes through, or could no longer count: after a lease's length without contact the tasks are
// others'. A repeated write is harmless: it leaves alone what it finds settled. Each try has more time than the one before, for a server
// that is slow.
func (o *outcomes) persist(ctx context.Context, batch []*run, write func(ctx context.Context, batch []*run) (lost []uuid.UUID, err error)) {
	if len(batch) == 0 {
		return
	}
	began := time.Now()
	for failures := 1; ; failures++ {
		tried := time.Now()
		trying, cancel := context.WithTimeout(ctx, time.Duration(min(failures, 3))*o.w.callLimit())
		lost, err := write(trying, batch)
		cancel()
		o.w.onWritten(ctx, len(batch), time.Since(tried), err)
		if err == nil {
			if failures > 1 {
				lost = nil // an earlier try may have gone through although its answer was lost, and the tasks have ended by it
			}
			if len(lost) > 0 {
				o.w.log.Warn("outcomes not written: their tasks were reclaimed after the lease was lost, or were ended by force", "tasks", len(lost), "first", lost[0])
			}
			o.observeBatch(batch, lost)
			break
		}
		if errors.Is(err, ErrInvalidArgument) || time.Since(began) > o.w.config.Lease || !o.w.db.Backoff(ctx, failures) {
			o.w.log.Error("outcomes not written, their tasks will run again", "tasks", len(batch), "error", err)
			for _, r := range batch {
				o.w.leases.retire(r.lease)
			}
			break
		}
		o.w.warn("write outcomes", err)
	}
	o.w.leases.forget(batch...)
	if slices.ContainsFunc(batch, (*run).affectsClaims) {
		o.w.look.ring()
	}
}

func (o *outcomes) complete(ctx context.Context, done []*run) (lost []uuid.UUID, err error) {
	p := gen.CompleteManyParams{Namespace: &o.w.client.namespace}
	p.TaskIDs, p.LeaseNumbers = named(done)
	if slices.ContainsFunc(done, func(r *run) bool { return r.result != nil }) {
		for _, r := range done {
			p.Results = append(p.Results, r.result)
		}
	}
	return ownCall(ctx, o.w, func(db gen.DB) ([]uuid.UUID, error) { return gen.CompleteMany(ctx, db, p) })
}

// closeKeys closes the resource keys that handlers asked to close. It comes before the outcomes, which give the tasks' places to others. A key
// that the database refuses must not hold up what the other tasks came to.
func (o *outcomes) closeKeys(ctx context.Context, runs []*run) error {
	longest := make(map[string]time.Duration)
	for _, r := range runs {
		if c := (closes{}); errors.As(r.err, &c) {
			for _, key := range c.keys {
				longest[key] = max(longest[key], c.delay)
			}
		}
	}
	for key, delay := range longest {
		if key != cleanText(key) {
			o.w.log.Error("resource key not closed", "key", key, "error", "it is not valid text")
			continue
		}
		_, err := ownCall(ctx, o.w, func(db gen.DB) (struct{}, error) {
			return struct{}{}, gen.CloseScope(ctx, db, gen.CloseScopeParams{Key: key, Delay: &delay, Namespace: &o.w.client.namespace})
		})
		if conn.Unavailable(err) {
			return err
		} else if err != nil {
			o.w.log.Error("resource key not closed", "key", key, "error", err)
		}
	}
	return nil
}

func (o *outcomes) fail(ctx context.Context, failed []*run) (lost []uuid.UUID, err error) {
	if err := o.closeKeys(ctx, failed); err != nil {
		return nil, err
	}
	p := gen.FailManyParams{Namespace: &o.w.client.namespace}
	p.TaskIDs, p.LeaseNumbers = named(failed)
	for _, r := range failed {
		var after *time.Duration
		if retry := (retryAfter{}); errors.As(r.err, &retry) {
			after = &retry.delay
		}
		text := r.err.Error()
		p.Errors = append(p.Errors, cleanText(text[:min(len(text), maxErrorBytes)]))
		p.ErrorTypes = append(p.ErrorTypes, errorType(r.err))
		p.ErrorTraces = append(p.ErrorTraces, cleanText(r.trace))
		p.RetryAfter = append(p.RetryAfter, after)
		p.Discard = append(p.Discard, errors.As(r.err, new(discard)))
	}
	written, err := ownCall(ctx, o.w, func(db gen.DB) ([]gen.Failure, error) { return gen.FailMany(ctx, db, p) })
	for i, f := range written {
		switch {
		case f.Result == gen.WriteResultOK:
			o.report(failed[i], f)
		case !failed[i].completed:
			lost = append(lost, f.TaskID)
		default: // CompleteTx was committed
			o.observe(failed[i], Successful)
		}
	}
	return lost, err
}

// report logs a failure: as an error what somebody should look into, which a task that will be tried again or was to end is not.
func (o *outcomes) report(r *run, f gen.Failure) {
	o.observe(r, f.Status)
	level, what := slog.LevelInfo, "task failed, will retry"
	switch {
	case f.Status == gen.TaskStatusFailed:
		level, what = slog.LevelError, "task failed permanently"
		o.w.failed.Add(1)
	case f.Status == gen.TaskStatusDiscarded:
		what = "task discarded"
	case r.trace != "":
		level = slog.LevelError
	}
	args := []any{"task", r.ID, "name", r.Name, "attempt", r.Attempt, "max_attempts", r.MaxAttempts, "error", r.err}
	if f.RunAfter != nil {
		args = append(args, "next", *f.RunAfter)
	}
	o.w.log.Log(context.Background(), level, what, args...)
}

func (o *outcomes) snooze(ctx context.Context, snoozed []*run) (lost []uuid.UUID, err error) {
	if err := o.closeKeys(ctx, snoozed); err != nil {
		return nil, err
	}
	p := gen.SnoozeManyParams{Namespace: &o.w.client.namespace}
	p.TaskIDs, p.LeaseNumbers = named(snoozed)
	for _, r := range snoozed {
		var s snooze
		errors.As(r.err, &s)
		p.Delays = append(p.Delays, s.delay)
	}
	return ownCall(ctx, o.w, func(db gen.DB) ([]uuid.UUID, error) { return gen.SnoozeMany(ctx, db, p) })
}

// named lists what the database knows runs by.
func named(runs []*run) (ids []uuid.UUID, leaseNumbers []int) {
	for _, r := range runs {
		ids, leaseNumbers = append(ids, r.ID), append(leaseNumbers, r.LeaseNumber)
	}
	return ids, leaseNumbers
}

// observeBatch passes successes and snoozes to the observer. Failures reach it through report.
func (o *outcomes) observeBatch(batch []*run, lost []uuid.UUID) {
	if o.w.observer == nil {
		return
	}
	for _, r := range batch {
		switch {
		case slices.Contains(lost, r.ID):
		case r.err == nil:
			o.observe(r, Successful)
		case IsSnooze(r.err):
			o.observe(r, Ready)
		}
	}
}

func (o *outcomes) observe(r *run, status TaskStatus) {
	if o.w.observer == nil {
		return
	}
	a := observe.Attempt{
		Task: r.ClaimedTask, Status: status, Snoozed: IsSnooze(r.err), Delay: RequestedDelay(r.err), Stack: r.trace, Result: r.result, Progress: r.progress,
	}
	if f, ok := errors.AsType[*frozenError](r.err); ok {
		a.Err = f.original
	} else if status != Successful {
		a.Err = r.err
	}
	o.w.observer.Ended(a)
}
