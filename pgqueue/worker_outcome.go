package pgqueue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/errcopy"
	"github.com/pgqueue/pgqueue/internal/observe"
)

// writeFunc writes the outcomes of runs, which are all of one kind, such as successes. If another transaction has locked one of the tasks,
// the call returns an error rather than wait long for the lock. lost lists the tasks whose outcome was ignored because the worker no longer
// holds them.
type writeFunc func(ctx context.Context, runs []*run) (lost []uuid.UUID, err error)

// byKind divides runs into batches that one statement can write: tasks handed back without having started, successes, failures and snoozes.
// Failures and snoozes whose handler also asked to close a resource key get batches of their own, so that a lock on the key's row does not
// delay the other outcomes.
func (o *outcomeWriter) byKind(runs []*run) []outcomeBatch {
	const handedBack, done, failed, snoozed, closesKeyOffset = 0, 1, 2, 3, 2
	batches := []outcomeBatch{
		handedBack: {write: o.handBack}, done: {write: o.complete}, failed: {write: o.fail}, snoozed: {write: o.snooze},
		failed + closesKeyOffset: {write: o.fail}, snoozed + closesKeyOffset: {write: o.snooze},
	}
	for _, r := range runs {
		kind := failed
		switch {
		case r.handedBack:
			kind = handedBack
		case r.err == nil:
			kind = done
		case IsSnooze(r.err):
			kind = snoozed
		}
		if kind >= failed && errors.As(r.err, new(closes)) {
			kind += closesKeyOffset
		}
		batches[kind].runs = append(batches[kind].runs, r)
	}
	return batches
}

func (o *outcomeWriter) handBack(ctx context.Context, runs []*run) (lost []uuid.UUID, err error) {
	p := gen.HandBackParams{Wait: new(false), Namespace: &o.w.client.namespace}
	p.TaskIDs, p.LeaseNumbers = taskRefs(runs)
	// HandBack returns the IDs of the tasks that were already reclaimed. Do not report them as lost: their handlers never started, so there
	// is no outcome to lose.
	_, err = workerCall(ctx, o.w, func(db gen.DB) ([]uuid.UUID, error) { return gen.HandBack(ctx, db, p) })
	return nil, err
}

func (o *outcomeWriter) complete(ctx context.Context, done []*run) (lost []uuid.UUID, err error) {
	p := o.w.client.completion(done)
	// This call commits at once, so it can afford the stronger locks of archiving. A batch handler's own transaction cannot.
	p.Wait, p.Archive = new(false), new(true)
	return workerCall(ctx, o.w, func(db gen.DB) ([]uuid.UUID, error) { return gen.CompleteMany(ctx, db, p) })
}

func (c *Client) completion(done []*run) gen.CompleteManyParams {
	p := gen.CompleteManyParams{Namespace: &c.namespace}
	p.TaskIDs, p.LeaseNumbers = taskRefs(done)
	if slices.ContainsFunc(done, func(r *run) bool { return r.result != nil }) {
		for _, r := range done {
			p.Results = append(p.Results, r.storedResult)
		}
	}
	return p
}

// replaceRefused replaces an outcome that the server has refused with err by a failure that has none of the handler's values. A success
// is discarded, because a retry would repeat its work. replaceRefused returns false if the outcome has no such values.
func (r *run) replaceRefused(err error) bool {
	if r.handedBack || r.replaced || r.err == nil && r.result == nil {
		return false
	}
	// The server's message may quote the value.
	reason := fmt.Errorf("the database has refused the handler's result or error with SQLSTATE %s", serverError(err).Code)
	if r.err == nil {
		reason = forceDiscard(reason)
	} else if d, ok := errors.AsType[discard](r.err); ok {
		reason = discard{err: reason, forced: d.forced}
	}
	r.err, r.trace, r.result, r.storedResult, r.replaced = reason, "", nil, nil, true
	r.log.Store(nil)
	return true
}

// closeKeys closes the resource keys that handlers asked to close. No task with such a key starts until the longest delay requested for
// that key has passed. closeKeys must run before the outcomes are written, because writing them frees the keys' capacity for other tasks.
// It returns an error only for an outage, which includes a lock timeout. Other errors are just logged, so that an invalid key does not
// block the outcomes.
func (o *outcomeWriter) closeKeys(ctx context.Context, runs []*run) error {
	longest := make(map[string]time.Duration)
	for _, r := range runs {
		if c := (closes{}); errors.As(r.err, &c) {
			for _, key := range c.keys {
				longest[key] = max(longest[key], c.delay)
				o.warnOfUnrelatedKey(r, key)
			}
		}
	}
	for key, delay := range longest {
		if key != cleanText(key) {
			o.w.log.Error("resource key not closed", "key", key, "error", "it is not valid text")
			continue
		}
		_, err := workerCall(ctx, o.w, func(db gen.DB) (struct{}, error) {
			return struct{}{}, gen.CloseScope(ctx, db, gen.CloseScopeParams{Key: key, Delay: &delay, Wait: new(false), Namespace: &o.w.client.namespace})
		})
		if conn.Unavailable(err) {
			return err
		} else if err != nil {
			o.w.log.Error("resource key not closed", "key", key, "error", err)
		}
	}
	return nil
}

// warnOfUnrelatedKey warns, once per task type, if a handler closes a resource key that its task does not have. The handler probably meant
// to hold back tasks like its own, but closing a key affects only the tasks that have it.
func (o *outcomeWriter) warnOfUnrelatedKey(r *run, key string) {
	class, isClass := strings.CutSuffix(key, "*")
	if slices.ContainsFunc(r.ResourceKeys, func(own string) bool { return own == key || isClass && strings.HasPrefix(own, class) }) {
		return
	}
	if _, warned := o.w.warnedOfUnrelatedKey.LoadOrStore(r.Name, true); !warned {
		o.w.log.Warn("task closed a resource key that it does not have, which holds back only tasks that have it: add the key to ResourceKeys",
			"task", r.ID, "name", r.Name, "key", key)
	}
}

func (o *outcomeWriter) fail(ctx context.Context, failed []*run) (lost []uuid.UUID, err error) {
	if err := o.closeKeys(ctx, failed); err != nil {
		return nil, err
	}
	p := gen.FailManyParams{Logs: o.w.logTails(failed), Wait: new(false), Namespace: &o.w.client.namespace}
	p.TaskIDs, p.LeaseNumbers = taskRefs(failed)
	for _, r := range failed {
		var after *time.Duration
		if retry := (retryAfter{}); errors.As(r.err, &retry) {
			after = &retry.delay
		}
		text := r.err.Error()
		p.Errors = append(p.Errors, cleanText(text[:min(len(text), maxErrorBytes)]))
		p.ErrorTypes = append(p.ErrorTypes, errcopy.TypeName(r.err))
		p.ErrorTraces = append(p.ErrorTraces, cleanText(r.trace))
		p.RetryAfter = append(p.RetryAfter, after)
		p.Discard = append(p.Discard, errors.As(r.err, new(discard)))
	}
	written, err := workerCall(ctx, o.w, func(db gen.DB) ([]gen.Failure, error) { return gen.FailMany(ctx, db, p) })
	for _, r := range failed {
		r.unconfirmed = r.unconfirmed || conn.Unreachable(err)
	}
	for i, f := range written {
		switch {
		case f.Result == gen.WriteResultOK:
			o.report(failed[i], f)
		case !failed[i].completed && failed[i].unconfirmed: // the earlier write has committed
			o.report(failed[i], gen.Failure{Status: failed[i].statusAfterFailure()})
		case !failed[i].completed:
			o.w.log.Warn("task failed after the worker had lost it", failed[i].failureAttributes()...)
			lost = append(lost, f.TaskID)
		case errors.Is(failed[i].err, errNotCommitted): // fail_many ignored the failure, so CompleteTx was committed after all
			o.observe(failed[i], Successful)
		default:
			o.w.log.Warn("task stays successful despite an error, because its CompleteTx was committed",
				"task", f.TaskID, "name", failed[i].Name, "error", failed[i].loggedError())
			o.observe(failed[i], Successful)
		}
	}
	return lost, err
}

// report logs a failure that has been written, and passes it to the worker's observer, which only package pgqueuetest sets. It increments
// w.failed if the task will not be retried, unless the handler discarded the task or returned ErrCancelled. Those final failures and panics
// need an operator's attention, so they are logged as errors.
func (o *outcomeWriter) report(r *run, f gen.Failure) {
	o.observe(r, f.Status)
	level, what := slog.LevelInfo, "task failed, will retry"
	switch d, discarded := errors.AsType[discard](r.err); {
	case f.Status == Failed || d.forced:
		level, what = slog.LevelError, "task failed permanently"
		o.w.failed.Add(1)
	case f.Status == Discarded && !discarded && !errors.Is(r.err, ErrCancelled):
		level, what = slog.LevelError, "task failed, and is not retried because it was superseded or cancelled, or has expired"
		o.w.failed.Add(1)
	case f.Status == Discarded:
		what = "task discarded"
	case r.trace != "":
		level = slog.LevelError
	}
	args := r.failureAttributes()
	if f.RunAfter != nil {
		args = append(args, "next", *f.RunAfter)
	}
	o.w.log.Log(context.Background(), level, what, args...)
}

// failureAttributes describes a failed attempt for the log.
func (r *run) failureAttributes() []any {
	args := []any{"task", r.ID, "name", r.Name, "attempt", r.Attempt, "max_attempts", r.MaxAttempts, "error", r.loggedError()}
	if kind := cmp.Or(errcopy.TypeName(r.err), r.panicType); kind != "" {
		args = append(args, "error_type", kind)
	}
	if r.trace != "" {
		args = append(args, "stack", r.trace)
	}
	return args
}

// statusAfterFailure returns the status that the run's failure gives its task, as far as the worker can tell.
func (r *run) statusAfterFailure() TaskStatus {
	switch {
	case errors.As(r.err, new(discard)) || errors.Is(r.err, ErrCancelled):
		return Discarded
	case r.Attempt < r.MaxAttempts:
		return Ready
	}
	return Failed
}

func (o *outcomeWriter) snooze(ctx context.Context, snoozed []*run) (lost []uuid.UUID, err error) {
	if err := o.closeKeys(ctx, snoozed); err != nil {
		return nil, err
	}
	p := gen.SnoozeManyParams{Wait: new(false), Namespace: &o.w.client.namespace}
	p.TaskIDs, p.LeaseNumbers = taskRefs(snoozed)
	for _, r := range snoozed {
		var s snooze
		errors.As(r.err, &s)
		if errors.Is(r.err, ErrNoKey) {
			o.w.log.Warn("task postponed, because it read a value for which this worker has no codec key", "task", r.ID, "name", r.Name, "error", r.loggedError())
		}
		p.Delays = append(p.Delays, s.delay)
	}
	return workerCall(ctx, o.w, func(db gen.DB) ([]uuid.UUID, error) { return gen.SnoozeMany(ctx, db, p) })
}

// taskRefs returns the runs' task IDs and lease numbers, which identify them in the database.
func taskRefs(runs []*run) (ids []uuid.UUID, leaseNumbers []int) {
	for _, r := range runs {
		ids, leaseNumbers = append(ids, r.ID), append(leaseNumbers, r.LeaseNumber)
	}
	return ids, leaseNumbers
}

// observeBatch passes the successes and snoozes of a batch that has been written to the worker's observer, which only package pgqueuetest
// sets. It skips the tasks listed in lost, whose outcomes the database ignored. The method report passes failures to the observer.
func (o *outcomeWriter) observeBatch(batch []*run, lost []uuid.UUID) {
	if o.w.observer == nil {
		return
	}
	for _, r := range batch {
		switch {
		case r.handedBack || slices.Contains(lost, r.ID):
		case r.err == nil:
			o.observe(r, Successful)
		case IsSnooze(r.err):
			o.observe(r, Ready)
		}
	}
}

func (o *outcomeWriter) observe(r *run, status TaskStatus) {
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
