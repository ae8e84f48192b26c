package pgqueue

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"
)

// Hooks are callbacks for tracing and metrics. Nil fields are skipped. Middleware wraps the hooks, so they are the innermost layer. They
// are called synchronously, and from many goroutines concurrently.
//
// Deprecated: Use [Middleware].
type Hooks struct {
	// Enqueue is called before a single enqueue and may change the request's metadata. The function it returns receives the result.
	Enqueue func(ctx context.Context, r *Request) (context.Context, func(Receipt, error))
	// EnqueueMany is like Enqueue, but is called before a batch of requests is enqueued.
	EnqueueMany func(ctx context.Context, requests []Request) (context.Context, func([]Outcome, error))
	// Execute is called before a handler, which runs with the returned context. The function it returns receives the result.
	Execute func(ctx context.Context, e Execution) (context.Context, func(ExecutionResult))
	// Claimed is called after each claim with the number of tasks claimed.
	Claimed func(ctx context.Context, worker string, tasks int, took time.Duration, err error)
	// Written is called after each attempt to store the outcomes of handlers.
	Written func(ctx context.Context, worker string, outcomes int, took time.Duration, err error)
}

// Execution describes a task that is about to run.
//
// Deprecated: Use [Middleware], whose Handle receives the [Task].
type Execution struct {
	Worker               string
	ID                   TaskID
	Name, Queue          string
	Attempt, MaxAttempts int
	Metadata             json.RawMessage
	// Waited is the time from when the task was due to its claim, both by the server's clock.
	Waited time.Duration
}

// ExecutionResult describes how a handler ended. BrokenOff means that it was interrupted because the worker shut down or lost its
// lease.
//
// Deprecated: Use [Middleware], whose Handle receives the handler's error.
type ExecutionResult struct {
	Err       error
	BrokenOff bool
	Took      time.Duration
}

// appendTo appends the Claimed and Written hooks to middleware, as one Middleware. The other hooks cannot be converted, because a
// Middleware lacks information that they need: the worker's name for Execute, and whether the call is a single enqueue or a batch for
// Enqueue and EnqueueMany.
func (h *Hooks) appendTo(middleware []Middleware) []Middleware {
	if h.Claimed == nil && h.Written == nil {
		return middleware
	}
	return append(slices.Clip(middleware), Middleware{Claimed: h.Claimed, Written: h.Written})
}

func (h *Hooks) wrapEnqueue(next func(context.Context, Request) (Receipt, error)) func(context.Context, Request) (Receipt, error) {
	if h.Enqueue == nil {
		return next
	}
	return func(ctx context.Context, r Request) (Receipt, error) {
		ctx, done := h.Enqueue(ctx, &r)
		receipt, err := next(ctx, r)
		done(receipt, err)
		return receipt, err
	}
}

func (h *Hooks) wrapBatch(next EnqueueFunc) EnqueueFunc {
	if h.EnqueueMany == nil {
		return next
	}
	return func(ctx context.Context, requests []Request) ([]Outcome, error) {
		requests = slices.Clone(requests) // the hook may change them
		ctx, done := h.EnqueueMany(ctx, requests)
		outcomes, err := next(ctx, requests)
		done(outcomes, err)
		return outcomes, err
	}
}

func (h *Hooks) wrapHandler(worker string, next handler) handler {
	if h.Execute == nil {
		return next
	}
	return func(ctx context.Context, r *run) (err error) {
		ctx, done := h.Execute(ctx, Execution{
			Worker: worker, ID: r.ID, Name: r.Name, Queue: r.Queue, Attempt: r.Attempt, MaxAttempts: r.MaxAttempts,
			Metadata: r.Metadata, Waited: r.ClaimedAt.Sub(r.RunAfter),
		})
		start := time.Now()
		err = errExited // overwritten below, unless the handler calls runtime.Goexit
		defer func() {
			if p := recover(); p != nil {
				err = r.panicked(p)
			}
			cause := context.Cause(ctx)
			wasInterrupted := err != nil && (errors.Is(cause, ErrShutdown) || errors.Is(cause, ErrLeaseLost))
			done(ExecutionResult{Err: err, BrokenOff: wasInterrupted, Took: time.Since(start)})
		}()
		return next(ctx, r)
	}
}
