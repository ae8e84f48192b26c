package pgqueue

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// TaskOptions are the defaults and the keys of a task type whose arguments are a T. The zero value is right for a type that is
// not unique.
type TaskOptions[T any] struct {
	// Queue defaults to "default".
	Queue string
	// Priority from -100 to 100, higher first. Defaults to 0.
	Priority int
	// MaxAttempts defaults to 10.
	MaxAttempts int
	// Backoff is the delay before the second attempt, doubled with each further one up to MaxBackoff. Default to 5 s and 1 h.
	Backoff, MaxBackoff time.Duration
	// Timeout ends the context of an attempt. Defaults to none.
	Timeout time.Duration
	// Lease is the least time that a silent worker keeps a task. Defaults to the worker's.
	Lease time.Duration

	// UniqueWhileActive makes the active key: while a task of it waits or runs, an enqueue returns that task.
	UniqueWhileActive func(args T) string
	// UniquePayload derives the active key from name, queue and payload. It excludes UniqueWhileActive. Arguments with invalid UTF-8
	// are rejected, because JSON would make different strings equal.
	UniquePayload bool
	// UniqueRequest makes the window key: for Window after the first acceptance, the same request returns the same task, and
	// another request with the key is refused with ErrConflict.
	UniqueRequest func(args T) string
	Window        time.Duration
	// Latest is for work that must see the newest state: a task that waits takes over the payload of a new enqueue, and one that runs is followed by one
	// more. It needs an active key.
	Latest bool
	// Delay postpones each task, unless the enqueue has WithDelay or WithRunAfter. With Latest it debounces: the task starts once no enqueue has come for
	// Delay, but no later than DelayAtMost after the first. Both apply only to enqueues through this Go type.
	Delay, DelayAtMost time.Duration

	// ResourceKeys name what the task uses, such as "tenant:42" and "api:acme", at most 16. It starts only when each of them has a place free:
	// a key has one place, unless Client.DeclareScope says otherwise.
	ResourceKeys func(args T) []string
}

// TaskType is a kind of task with arguments of type T, which travel as JSON.
type TaskType[T any] struct {
	name    string
	options TaskOptions[T]
}

// Define makes a task type. It panics on options that contradict each other: a type is defined once, at program start.
func Define[T any](name string, options TaskOptions[T]) *TaskType[T] {
	switch {
	case name == "":
		panic("pgqueue: Define: the name is empty")
	case options.UniquePayload && options.UniqueWhileActive != nil:
		panic(fmt.Sprintf("pgqueue: Define(%q): UniquePayload and UniqueWhileActive exclude each other", name))
	case (options.UniqueRequest != nil) != (options.Window > 0):
		panic(fmt.Sprintf("pgqueue: Define(%q): UniqueRequest and a positive Window come together", name))
	case options.Latest && !options.UniquePayload && options.UniqueWhileActive == nil:
		panic(fmt.Sprintf("pgqueue: Define(%q): Latest needs UniqueWhileActive", name))
	case options.DelayAtMost != 0 && (!options.Latest || options.Delay <= 0 || options.Delay > options.DelayAtMost):
		panic(fmt.Sprintf("pgqueue: Define(%q): DelayAtMost needs Latest and a positive Delay that does not exceed it", name))
	}
	for _, d := range []*time.Duration{&options.Backoff, &options.MaxBackoff, &options.Timeout, &options.Lease, &options.Window} {
		*d = wholeMilliseconds(*d)
	}
	return &TaskType[T]{name: name, options: options}
}

// wholeMilliseconds rounds a positive duration to the database's resolution, but never to 0.
func wholeMilliseconds(d time.Duration) time.Duration {
	if d <= 0 {
		return d
	}
	return max(d.Round(time.Millisecond), time.Millisecond)
}

// Name returns the name of the type, as it stands in the database.
func (t *TaskType[T]) Name() string { return t.name }

// Enqueue enqueues a task and commits it.
func (t *TaskType[T]) Enqueue(ctx context.Context, c *Client, args T, options ...EnqueueOption) (Receipt, error) {
	return c.Enqueue(ctx, t.Request(args, options...))
}

// EnqueueTx enqueues a task in the caller's transaction: both commit or neither. A refusal leaves the transaction usable.
func (t *TaskType[T]) EnqueueTx(ctx context.Context, c *Client, tx DB, args T, options ...EnqueueOption) (Receipt, error) {
	return c.EnqueueTx(ctx, tx, t.Request(args, options...))
}

// Request returns what Enqueue sends. Arguments that make no request, because their key is empty for example, are an error of the call that sends it.
func (t *TaskType[T]) Request(args T, options ...EnqueueOption) Request {
	var r Request
	t.fill(&r, args, options)
	return r
}

// fill makes a request where it is to stay: one is large, and a batch has many.
func (t *TaskType[T]) fill(r *Request, args T, options []EnqueueOption) {
	payload, err := t.encode(args)
	if err != nil {
		r.err = fmt.Errorf("pgqueue: arguments of task %s: %w", t.name, err)
		return
	}
	o := &t.options
	*r = Request{
		TaskName: t.name, Payload: payload, Queue: o.Queue, Priority: optional(o.Priority), MaxAttempts: o.MaxAttempts,
		Backoff: o.Backoff, MaxBackoff: o.MaxBackoff, Timeout: o.Timeout, Lease: o.Lease, Unique: o.UniquePayload, Latest: o.Latest,
		byPayload: o.UniquePayload, Delay: o.Delay, DelayAtMost: o.DelayAtMost,
	}
	if o.UniqueWhileActive != nil {
		if r.ActiveKey = o.UniqueWhileActive(args); r.ActiveKey == "" {
			*r = Request{err: emptyKey(t.name, "active_key")}
			return
		}
	}
	if o.UniqueRequest != nil {
		if r.WindowKey = o.UniqueRequest(args); r.WindowKey == "" {
			*r = Request{err: emptyKey(t.name, "window_key")}
			return
		}
		r.Window = o.Window
	}
	if o.ResourceKeys != nil {
		r.ResourceKeys = o.ResourceKeys(args)
	}
	for _, option := range options {
		option(r)
	}
	overridden := o.Delay > 0 && (r.Delay == 0 || r.Delay == o.Delay && !r.RunAfter.IsZero())
	if overridden || r.Delay < 0 {
		r.Delay, r.DelayAtMost = 0, 0
	}
}

// Requests returns what EnqueueMany sends, for example for the members of a group.
func (t *TaskType[T]) Requests(args []T, options ...EnqueueOption) []Request {
	requests := make([]Request, len(args))
	for i, a := range args {
		t.fill(&requests[i], a, options)
	}
	return requests
}

func emptyKey(name, what string) error {
	return &Error{Code: "PQ006", Message: fmt.Sprintf("invalid_key: the %s that task type %s made is empty", what, name), err: ErrInvalidKey}
}

// Definition is a task type of any arguments, for Client.Register.
type Definition interface {
	declaration() gen.DeclareTaskParams
}

func (t *TaskType[T]) declaration() gen.DeclareTaskParams {
	o := &t.options
	p := gen.DeclareTaskParams{
		TaskName: t.name, Queue: optional(o.Queue), Priority: optional(o.Priority), MaxAttempts: optional(o.MaxAttempts),
		Backoff: optional(o.Backoff), MaxBackoff: optional(o.MaxBackoff), Timeout: optional(o.Timeout), Lease: optional(o.Lease),
		WindowLength: optional(o.Window), KeepLimits: new(true),
	}
	yes, whole := true, "$"
	if o.UniqueWhileActive != nil {
		p.ActiveKeyRequired = &yes
	}
	if o.UniquePayload {
		p.ActiveKeySelector = &whole
	}
	if o.UniqueRequest != nil {
		p.WindowKeyRequired = &yes
	}
	p.OnDuplicate = (&Request{Latest: o.Latest}).onDuplicate()
	return p
}

// Register declares the types in the database: their defaults, and that their active and window keys are required, also of enqueues from
// SQL or other languages. It replaces an earlier declaration, but keeps its resource_keys and max_payload_bytes, which only
// pgqueue.declare_task can set. TaskOptions.ResourceKeys is a Go function, so it applies only to enqueues through the Go type.
func (c *Client) Register(ctx context.Context, types ...Definition) error {
	for _, t := range types {
		p := t.declaration()
		p.Namespace = &c.namespace
		_, err := call(ctx, c, func(db gen.DB) (struct{}, error) { return struct{}{}, gen.DeclareTask(ctx, db, p) })
		if err != nil {
			return err
		}
	}
	return nil
}

// EnqueueOption changes one enqueue of a task type.
type EnqueueOption func(*Request)

// WithQueue puts the task into another queue than its type's.
func WithQueue(queue string) EnqueueOption { return func(r *Request) { r.Queue = queue } }

// WithPriority gives the task another priority than its type's, from -100 to 100, higher first.
func WithPriority(priority int) EnqueueOption { return func(r *Request) { r.Priority = &priority } }

// WithRunAfter is the earliest start of the task.
func WithRunAfter(t time.Time) EnqueueOption { return func(r *Request) { r.RunAfter = t } }

// WithDelay is the earliest start of the task, from the server's now on. A negative delay means now.
func WithDelay(d time.Duration) EnqueueOption { return func(r *Request) { r.Delay = d } }

// WithDelayAtMost lets the task start no later than so long after the first of several enqueues that each put it off with WithDelay; see Request.Latest.
func WithDelayAtMost(d time.Duration) EnqueueOption {
	return func(r *Request) { r.DelayAtMost = d }
}

// WithGroup lets the task join an open group; see Client.OpenGroup.
func WithGroup(id TaskID) EnqueueOption { return func(r *Request) { r.GroupID = id } }

// WithActiveKey gives the active key of a type that makes none.
func WithActiveKey(key string) EnqueueOption { return func(r *Request) { r.ActiveKey = key } }

// WithWindowKey gives the window key of a type that makes none. The window is rounded to milliseconds.
func WithWindowKey(key string, window time.Duration) EnqueueOption {
	return func(r *Request) { r.WindowKey, r.Window = key, wholeMilliseconds(window) }
}

// WithResourceKeys gives the task more resource keys, besides those of its type.
func WithResourceKeys(keys ...string) EnqueueOption {
	return func(r *Request) { r.ResourceKeys = slices.Concat(r.ResourceKeys, keys) }
}

// WithMaxAttempts gives the task another number of attempts than its type's.
func WithMaxAttempts(n int) EnqueueOption { return func(r *Request) { r.MaxAttempts = n } }

// WithMetadata stores a JSON value with the task. It is part of the request that a window key stands for.
func WithMetadata(metadata json.RawMessage) EnqueueOption {
	return func(r *Request) { r.Metadata = metadata }
}

// WithNoWait answers ErrRace at once where the key is held by a transaction that is not committed yet.
func WithNoWait() EnqueueOption { return func(r *Request) { r.NoWait = true } }
