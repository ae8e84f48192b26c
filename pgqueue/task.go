package pgqueue

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// Task is a task as its handler gets it.
type Task[T any] struct {
	// Args are the decoded payload.
	Args T

	ID       TaskID
	Name     string
	Queue    string
	Payload  json.RawMessage
	Metadata json.RawMessage
	// ResourceKeys are those of the enqueue and of the task's type.
	ResourceKeys []string
	Priority     int
	// Attempt counts from 1 to MaxAttempts.
	Attempt, MaxAttempts int
	// LeaseNumber grows with every execution of the task: a fencing token for what the handler writes elsewhere.
	LeaseNumber int
	// Fence is higher than that of every earlier execution of any task with one of the resource keys, and 0 for a task without them. Another
	// system that keeps the highest it has seen can refuse a handler that comes too late.
	Fence     int64
	CreatedAt time.Time
	// ScheduledAt is the time that the task is for; nil where it was to start at once.
	ScheduledAt *time.Time
	// Waited is the time from when the task was due to its claim, both by the server's clock.
	Waited time.Duration

	client *Client
	run    *run
}

// left is what the handler leaves. A task that was made by hand, in a test, has no run of a worker.
func (t *Task[T]) left() *run {
	if t.run == nil {
		t.run = &run{}
	}
	return t.run
}

// Result is what SetResult has stored so far, as JSON.
func (t *Task[T]) Result() json.RawMessage { return t.left().result }

// Progress is what SetProgress has stored last, as JSON.
func (t *Task[T]) Progress() json.RawMessage { return t.left().progress }

// StatusAfter tells what becomes of the task when its handler returns err: Successful, Ready when it runs again, Failed after the last attempt, or Discarded.
func (t *Task[T]) StatusAfter(err error) TaskStatus {
	switch {
	case err == nil:
		return Successful
	case errors.As(err, new(snooze)):
		return Ready
	case errors.As(err, new(discard)):
		return Discarded
	case t.Attempt < t.MaxAttempts:
		return Ready
	}
	return Failed
}

const mostResultBytes = 1 << 20

// SetResult stores a value with the task when the handler returns nil. It may have 1 MiB as JSON.
func (t *Task[T]) SetResult(v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("pgqueue: result of task %s: %w", t.ID, err)
	}
	if len(text) > mostResultBytes {
		return invalidArgument("result has %d bytes, at most %d are allowed", len(text), mostResultBytes)
	}
	if err := checkJSON("result", text); err != nil {
		return err
	}
	t.left().result = text
	return nil
}

// SetProgress stores how far the task is: any JSON value, for people to see. It writes the task's row, so it is not for a tight
// loop. It returns ErrLeaseLost when the task is no longer this execution's.
func (t *Task[T]) SetProgress(ctx context.Context, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("pgqueue: progress of task %s: %w", t.ID, err)
	}
	if err := checkJSON("progress", text); err != nil {
		return err
	}
	t.left().progress = text
	if t.client == nil {
		return nil
	}
	written, err := call(ctx, t.client, func(db gen.DB) (gen.WriteResult, error) {
		return gen.SetProgress(ctx, db, gen.SetProgressParams{TaskID: t.ID, LeaseNumber: t.LeaseNumber, Progress: text, Namespace: &t.client.namespace})
	})
	if err == nil && written == gen.WriteResultLeaseLost {
		err = ErrLeaseLost
	}
	return err
}

// Guard keeps what a handler writes to the queue's database apart from what other tasks with its resource keys write there, even if the
// worker loses its lease. It is called in the transaction that writes. It returns ErrLeaseLost when the task is no longer this execution's;
// the handler then rolls back. Otherwise the task can't be taken from it before the transaction ends. SetProgress and Client.Cancel wait as
// long.
func (t *Task[T]) Guard(ctx context.Context, tx DB) error {
	if t.client == nil {
		return nil
	}
	if err := gen.Guard(ctx, tx, gen.GuardParams{TaskID: t.ID, LeaseNumber: t.LeaseNumber, Namespace: &t.client.namespace}); err != nil {
		return wrap(err)
	}
	return t.client.trackTx(ctx, tx)
}

// CompleteTx makes the task SUCCESSFUL in the handler's own transaction, with the result of SetResult: what the handler writes there
// and the end of the task commit together or not at all. The handler commits, and returns nil. It returns ErrLeaseLost when the task
// is no longer this execution's; the handler then rolls back. A handler that returns nil without having committed has failed. Where the
// task has resource keys it needs no Guard besides.
func (t *Task[T]) CompleteTx(ctx context.Context, tx DB) error {
	if t.client == nil {
		t.left().completed = true
		return nil
	}
	if len(t.run.ResourceKeys) > 0 { // a LOST task may still complete, but its places may have been given to others
		if err := t.Guard(ctx, tx); err != nil {
			return err
		}
	}
	written, err := gen.Complete(ctx, tx, gen.CompleteParams{
		TaskID: t.ID, LeaseNumber: t.LeaseNumber, Result: t.run.result, Namespace: &t.client.namespace,
	})
	switch {
	case err != nil:
		return wrap(err)
	case written == gen.WriteResultLeaseLost:
		return ErrLeaseLost
	}
	t.run.completed = true
	return nil
}

// Causes of a handler's context, for context.Cause.
var (
	// ErrLeaseLost: the worker could not renew its lease in time; the task may already run elsewhere.
	ErrLeaseLost = errors.New("pgqueue: the lease of the task is lost")
	// ErrCancelled: an operator asked the task to stop.
	ErrCancelled = errors.New("pgqueue: the task was asked to stop")
	// ErrShutdown: the worker stops and could not wait longer; the task goes back to the queue.
	ErrShutdown = errors.New("pgqueue: the worker stops")
	// ErrTimeout: the attempt ran longer than its type allows.
	ErrTimeout = errors.New("pgqueue: the attempt timed out")
)

type snooze struct{ delay time.Duration }

func (s snooze) Error() string { return fmt.Sprintf("snooze for %s", s.delay) }

// Snooze is an error that a handler returns to run again later, without using up an attempt. Until then no other task with one of the
// resource keys in closed starts either: for a system behind them that says "try again later".
func Snooze(delay time.Duration, closed ...string) error {
	return closing(snooze{max(delay, 0)}, delay, closed)
}

// IsSnooze reports whether err is or wraps the result of Snooze.
func IsSnooze(err error) bool { return errors.As(err, new(snooze)) }

// RequestedDelay returns the delay that err asks for through Snooze or RetryAfter, or 0.
func RequestedDelay(err error) time.Duration {
	if s, ok := errors.AsType[snooze](err); ok {
		return s.delay
	}
	retry, _ := errors.AsType[retryAfter](err)
	return retry.delay
}

// errNoReason stands in for a nil error in Discard and RetryAfter.
var errNoReason = errors.New("no reason given")

type discard struct{ err error }

func (d discard) Error() string { return "discard: " + d.err.Error() }
func (d discard) Unwrap() error { return d.err }

// Discard is an error that a handler returns to end the task for good, although attempts are left. The reason may be nil.
func Discard(reason error) error { return discard{cmp.Or(reason, errNoReason)} }

type retryAfter struct {
	err   error
	delay time.Duration
}

func (r retryAfter) Error() string { return r.err.Error() }
func (r retryAfter) Unwrap() error { return r.err }

// RetryAfter is an error that a handler returns to fail with a delay of its own in place of the backoff. Until then no other task with one
// of the resource keys in closed starts either, as with Snooze.
func RetryAfter(delay time.Duration, err error, closed ...string) error {
	return closing(retryAfter{cmp.Or(err, errNoReason), max(delay, 0)}, delay, closed)
}

// closes is an error that closes resource keys for a time.
type closes struct {
	error

	keys  []string
	delay time.Duration
}

func (c closes) Unwrap() error { return c.error }

func closing(err error, delay time.Duration, keys []string) error {
	if len(keys) == 0 || delay <= 0 {
		return err
	}
	return closes{err, keys, delay}
}

// handler runs a claimed task.
type handler func(ctx context.Context, r *run) error

// registration is what a worker knows of a task type.
type registration struct {
	run   handler
	queue string // where its tasks go unless an enqueue says otherwise
}

// Handle sets the handler of a task type. It must be called before Run.
//
// The handler's context ends when the attempt times out, an operator cancels the task, the lease is lost, or the worker cannot
// wait longer at its end; context.Cause tells which. An error, or a panic, ends the attempt as failed: see Snooze, Discard and
// RetryAfter.
func Handle[T any](w *Worker, t *TaskType[T], f func(ctx context.Context, task *Task[T]) error) {
	w.handle(t.name, registration{run: typed(w.client, f), queue: cmp.Or(t.options.Queue, defaultQueue)})
}

// HandleOther sets the handler for tasks of all names that have none of their own.
func HandleOther(w *Worker, f func(ctx context.Context, task *Task[json.RawMessage]) error) {
	w.other = typed(w.client, f)
}

func typed[T any](client *Client, f func(ctx context.Context, task *Task[T]) error) handler {
	return func(ctx context.Context, r *run) error {
		var args T
		if err := json.Unmarshal(r.Payload, &args); err != nil {
			return fmt.Errorf("decode payload: %w", err)
		}
		return f(ctx, newTask(client, r, args))
	}
}

func newTask[T any](client *Client, r *run, args T) *Task[T] {
	return &Task[T]{
		Args: args, ID: r.ID, Name: r.Name, Queue: r.Queue, Payload: r.Payload, Metadata: r.Metadata, ResourceKeys: r.ResourceKeys,
		Priority: r.Priority, Attempt: r.Attempt, MaxAttempts: r.MaxAttempts, LeaseNumber: r.LeaseNumber, Fence: value(r.Fence),
		CreatedAt: r.CreatedAt, ScheduledAt: r.ScheduledAt, Waited: r.ClaimedAt.Sub(r.RunAfter),
		client: client, run: r,
	}
}
