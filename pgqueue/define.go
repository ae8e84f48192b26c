package pgqueue

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// TaskOptions set the defaults and keys of a task type with arguments of type T. The zero value defines a type
// without uniqueness.
type TaskOptions[T any] struct {
	// Queue defaults to "default".
	Queue string
	// Priority from -100 to 100, higher first. Defaults to 0.
	Priority int
	// MaxAttempts defaults to 10.
	MaxAttempts int
	// Backoff is the delay before the first retry. It doubles with each retry, up to MaxBackoff. The defaults are 5
	// s and 1 h.
	Backoff, MaxBackoff time.Duration
	// Timeout limits each attempt by cancelling its context. Defaults to none.
	Timeout time.Duration
	// Lease is the minimum time a worker keeps a task without a heartbeat. Defaults to the worker's lease.
	Lease time.Duration

	// UniqueWhileActive returns the active key. While a task with that key is waiting or running, enqueues return
	// that task.
	UniqueWhileActive func(args T) string
	// UniquePayload derives the active key from name, queue and payload. It excludes UniqueWhileActive. Arguments with invalid UTF-8
	// are rejected, because JSON would make different strings equal.
	UniquePayload bool
	// UniqueRequest returns the window key, an idempotency key. For Window after the first accepted request,
	// repeating it returns the same task, and a different request with that key fails with ErrConflict.
	UniqueRequest func(args T) string
	Window        time.Duration
	// Latest is for work that must see the newest state. An enqueue replaces the payload of a waiting task, or adds
	// one follower behind a running task. It requires an active key.
	Latest bool
	// Delay postpones each task, unless the enqueue has WithDelay or WithRunAfter. With Latest it debounces: the task starts once no enqueue has come for
	// Delay, but no later than DelayAtMost after the first. Both apply only to enqueues through this Go type.
	Delay, DelayAtMost time.Duration

	// ResourceKeys returns up to 16 resources that the task uses, such as "tenant:42" and "api:acme". The task
	// starts only when each has a free slot. A key's concurrency limit is 1 unless Client.DeclareScope sets another.
	ResourceKeys func(args T) []string
	// FairnessKey returns whose work the task is, such as "tenant:42", or "" for no key. See Request.FairnessKey.
	FairnessKey func(args T) string
}

// TaskType is a kind of task whose arguments, of type T, are encoded as JSON.
type TaskType[T any] struct {
	name    string
	options TaskOptions[T]
}

// Define creates a task type. Call it once per type, at startup. It panics if the options conflict.
func Define[T any](name string, options TaskOptions[T]) *TaskType[T] {
	switch {
	case name == "":
		panic("pgqueue: Define: the name is empty")
	case options.UniquePayload && options.UniqueWhileActive != nil:
		panic(fmt.Sprintf("pgqueue: Define(%q): UniquePayload and UniqueWhileActive are mutually exclusive", name))
	case (options.UniqueRequest != nil) != (options.Window > 0):
		panic(fmt.Sprintf("pgqueue: Define(%q): UniqueRequest and a positive Window must be set together", name))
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

// Name returns the type's name in the database.
func (t *TaskType[T]) Name() string { return t.name }

// Enqueue enqueues a task and commits it.
func (t *TaskType[T]) Enqueue(ctx context.Context, c *Client, args T, options ...EnqueueOption) (Receipt, error) {
	return c.Enqueue(ctx, t.Request(args, options...))
}

// EnqueueTx enqueues a task in the caller's transaction, so they commit together. A rejection leaves the
// transaction usable.
func (t *TaskType[T]) EnqueueTx(ctx context.Context, c *Client, tx DB, args T, options ...EnqueueOption) (Receipt, error) {
	return c.EnqueueTx(ctx, tx, t.Request(args, options...))
}

// Request returns the request that Enqueue would send. Invalid arguments, such as those with an empty key, are
// reported when it is sent.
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
	if o.FairnessKey != nil {
		r.FairnessKey = o.FairnessKey(args)
	}
	for _, option := range options {
		option(r)
	}
	overridden := o.Delay > 0 && (r.Delay == 0 || r.Delay == o.Delay && !r.RunAfter.IsZero())
	if overridden || r.Delay < 0 {
		r.Delay, r.DelayAtMost = 0, 0
	}
}

// Requests returns the requests that EnqueueMany would send, for example to use as group members.
func (t *TaskType[T]) Requests(args []T, options ...EnqueueOption) []Request {
	requests := make([]Request, len(args))
	for i, a := range args {
		t.fill(&requests[i], a, options)
	}
	return requests
}

func emptyKey(name, what string) error {
	return &Error{Code: "PQ006", Message: fmt.Sprintf("invalid_key: the %s computed by task type %s is empty", what, name), err: ErrInvalidKey}
}

// Definition is a [TaskType] with any argument type, for [Client.Register].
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
// SQL or other languages. It replaces an earlier declaration, but keeps its resource_keys, fairness_key and max_payload_bytes, which only
// pgqueue.declare_task can set. TaskOptions.ResourceKeys and FairnessKey are Go functions, so they apply only to enqueues through the Go type.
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

// EnqueueOption customizes a single enqueue.
type EnqueueOption func(*Request)

// WithQueue overrides the type's queue.
func WithQueue(queue string) EnqueueOption { return func(r *Request) { r.Queue = queue } }

// WithPriority overrides the type's priority. The range is -100 to 100, and higher runs first.
func WithPriority(priority int) EnqueueOption { return func(r *Request) { r.Priority = &priority } }

// WithRunAfter sets the task's earliest start time.
func WithRunAfter(t time.Time) EnqueueOption { return func(r *Request) { r.RunAfter = t } }

// WithDelay delays the task, by the server's clock. A negative delay counts as zero.
func WithDelay(d time.Duration) EnqueueOption { return func(r *Request) { r.Delay = d } }

// WithDelayAtMost bounds debouncing: repeated enqueues with WithDelay postpone the task to at most this long
// after the first. See Request.Latest.
func WithDelayAtMost(d time.Duration) EnqueueOption {
	return func(r *Request) { r.DelayAtMost = d }
}

// WithGroup adds the task to an open group; see [Client.OpenGroup].
func WithGroup(id TaskID) EnqueueOption { return func(r *Request) { r.GroupID = id } }

// WithActiveKey sets the active key, for a type that does not compute one.
func WithActiveKey(key string) EnqueueOption { return func(r *Request) { r.ActiveKey = key } }

// WithWindowKey sets the window key, for a type that does not compute one. The window is rounded to
// milliseconds.
func WithWindowKey(key string, window time.Duration) EnqueueOption {
	return func(r *Request) { r.WindowKey, r.Window = key, wholeMilliseconds(window) }
}

// WithResourceKeys adds resource keys to those of the type.
func WithResourceKeys(keys ...string) EnqueueOption {
	return func(r *Request) { r.ResourceKeys = slices.Concat(r.ResourceKeys, keys) }
}

// WithMaxAttempts overrides the type's attempt limit.
func WithMaxAttempts(n int) EnqueueOption { return func(r *Request) { r.MaxAttempts = n } }

// WithMetadata stores a JSON value with the task. It counts when requests with the same window key are compared.
func WithMetadata(metadata json.RawMessage) EnqueueOption {
	return func(r *Request) { r.Metadata = metadata }
}

// WithNoWait returns ErrRace immediately if an uncommitted transaction holds the key.
func WithNoWait() EnqueueOption { return func(r *Request) { r.NoWait = true } }
