package pgqueue

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/internal/errcopy"
)

const (
	// maxErrorDepth is the length at which a chain of wrapped errors is assumed to be a cycle.
	maxErrorDepth = 10000
	// maxErrorBytes is the length at which an error's text is truncated. The database stores the first 65,536 characters of an error, and
	// each character takes up to 4 bytes.
	maxErrorBytes = 4 << 16
)

// frozenError is a copy of an error that a handler returned. Unlike the original's methods, its methods run no user code, so the worker's
// own goroutines can call them safely.
type frozenError struct {
	text, kind string
	// directives holds copies of the wrapped errors that tell the worker how to end the attempt: those made by Snooze, Discard and
	// RetryAfter, and any request to close resource keys (see the type closes).
	directives []error
	original   error
}

func (f *frozenError) Error() string   { return f.text }
func (f *frozenError) Unwrap() []error { return f.directives }

// OriginalType implements the interface of errcopy.TypeName.
func (f *frozenError) OriginalType() string { return f.kind }

// freeze copies err into a frozenError. It must run on the handler's goroutine, because err's methods may block or call runtime.Goexit. If
// they panic, or if err wraps itself, ok is false and the copy's text describes that problem.
func (r *run) freeze(err error) (f *frozenError, ok bool) {
	f = &frozenError{original: err}
	defer func() {
		if p := recover(); p != nil {
			f.text = fmt.Sprintf("the handler returned a broken error of type %T: %v", err, r.panicked(p))
		}
	}()
	if wrapsDeeperThan(err, maxErrorDepth) {
		f.text = fmt.Sprintf("the handler returned a broken error of type %T: it wraps itself", err)
		return f, false
	}
	if s, found := snoozeIn(err); found {
		f.directives = append(f.directives, snooze{delay: s.delay})
		if !s.suspension { // little may remain of a sleep or wait
			r.warnOfUnit("Snooze", s.delay)
		}
	}
	if r.discardsAfter(err) {
		d, found := errors.AsType[discard](err) // otherwise err comes from SetResult
		f.directives = append(f.directives, discard{err: errNoReason, forced: d.forced || !found})
	}
	if retry, found := errors.AsType[retryAfter](err); found {
		f.directives = append(f.directives, RetryAfter(retry.delay, nil))
		r.warnOfUnit("RetryAfter", retry.delay)
	}
	if c, found := errors.AsType[closes](err); found {
		f.directives = append(f.directives, closes{errNoReason, slices.Clone(c.keys), c.delay})
	}
	if errors.Is(err, ErrNoKey) {
		f.directives = append(f.directives, ErrNoKey)
	}
	f.kind = errcopy.TypeName(err)
	f.text = err.Error()
	return f, true
}

func wrapsDeeperThan(err error, depth int) bool {
	return depth == 0 || slices.ContainsFunc(causesOf(err), func(part error) bool { return wrapsDeeperThan(part, depth-1) })
}

// causesOf returns the errors that err wraps directly.
func causesOf(err error) (causes []error) {
	switch e := err.(type) { //nolint:errorlint // its callers walk the tree themselves
	case interface{ Unwrap() error }:
		causes = []error{e.Unwrap()}
	case interface{ Unwrap() []error }:
		causes = slices.Clone(e.Unwrap())
	}
	return slices.DeleteFunc(causes, func(cause error) bool { return cause == nil })
}

// panicked records the stack of a panic and returns the error that the attempt ends with.
func (r *run) panicked(p any) error {
	r.trace, r.panicType = string(debug.Stack()), fmt.Sprintf("%T", p)
	return errors.New("panic: " + describePanic(p))
}

// describePanic formats a panic value, and returns a placeholder if formatting it panics. Package fmt recovers from a panic in an Error or
// String method, but not from a second panic while it prints the value of the first.
func describePanic(p any) (text string) {
	defer func() {
		if recover() != nil {
			text = fmt.Sprintf("unprintable value of type %T", p)
		}
	}()
	return fmt.Sprint(p)
}

// callback runs f, the middleware callback with the given name, and waits for it. It logs a panic or runtime.Goexit in f. f runs on a new
// goroutine, so that runtime.Goexit cannot end the calling goroutine.
func (w *Worker) callback(name string, f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		returned := false
		defer func() {
			if returned {
				return
			}
			reason := "runtime.Goexit"
			if p := recover(); p != nil {
				reason = "panic: " + describePanic(p)
			}
			w.log.Error("middleware callback failed", "callback", name, "error", reason, "stack", string(debug.Stack()))
		}()
		f()
		returned = true
	}()
	<-done
}

func (w *Worker) onClaimed(ctx context.Context, tasks int, took time.Duration, err error) {
	for _, m := range w.client.middleware {
		if f := m.Claimed; f != nil {
			w.callback("Claimed", func() { f(ctx, w.config.Name, tasks, took, err) })
		}
	}
}

func (w *Worker) onWritten(ctx context.Context, outcomes int, took time.Duration, err error) {
	for _, m := range w.client.middleware {
		if f := m.Written; f != nil {
			w.callback("Written", func() { f(ctx, w.config.Name, outcomes, took, err) })
		}
	}
}
