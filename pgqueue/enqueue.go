package pgqueue

import (
	"context"
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/gen"
)

// Request describes an enqueue without a [TaskType]. Zero fields use the defaults of the type declared in the
// database, or the built-in ones.
type Request struct {
	TaskName string
	// Payload is any JSON value. Defaults to null.
	Payload json.RawMessage
	// Unique derives the active key from name, queue and payload when neither key is given. With Latest it also does so next to a WindowKey.
	Unique bool
	// ActiveKey deduplicates against READY and RUNNING tasks. It is 1 to 512 bytes of UTF-8 without control
	// characters.
	ActiveKey string
	// WindowKey is an idempotency key that identifies this request for Window after it is first accepted.
	WindowKey string
	Window    time.Duration
	// Latest is for work that must see the newest state, such as indexing. It replaces the payload of the active
	// key's waiting task, or adds one follower behind its running task. With Delay it debounces: the task starts
	// after that long without a request, but no later than DelayAtMost after the first.
	Latest      bool
	DelayAtMost time.Duration
	// GroupID is an open group that the new or existing task joins; see Client.OpenGroup.
	GroupID TaskID

	// Queue defaults to "default".
	Queue string
	// Priority ranges from -100 to 100, and higher runs first. Defaults to 0.
	Priority *int
	// FairnessKey names whose work this is, such as "tenant:42". Within a queue and priority, the keys that have due
	// tasks take turns; see Client.SetFairnessWeight. It has the same limits as ActiveKey.
	FairnessKey string
	// RunAfter is the earliest start time. Delay sets it relative to the server's clock. Set at most one.
	RunAfter time.Time
	Delay    time.Duration
	// ScheduledAt is the task's logical time, passed to its handler. Defaults to the requested start.
	ScheduledAt time.Time

	// MaxAttempts defaults to 10, Backoff to 5 s (doubled with each attempt), MaxBackoff to 1 h, Timeout of an attempt to none.
	MaxAttempts                  int
	Backoff, MaxBackoff, Timeout time.Duration
	// Lease is the minimum time a worker keeps this task without a heartbeat. Defaults to the worker's lease.
	Lease time.Duration

	// ResourceKeys name up to 16 resources that the task uses. It starts only when each has a free slot; see
	// Client.DeclareScope.
	ResourceKeys []string
	Metadata     json.RawMessage
	// NoWait returns ErrRace immediately if an uncommitted transaction holds the key.
	NoWait bool

	err error // see TaskType.Request
	// byPayload makes Unique apply together with a window key; see TaskOptions.UniquePayload.
	byPayload bool
}

// Enqueue enqueues and commits one task. Concurrent calls may share a transaction; see Config.NoCoalescing.
func (c *Client) Enqueue(ctx context.Context, r Request) (Receipt, error) {
	return c.throughOne(ctx, r, func(ctx context.Context, r Request) (Receipt, error) { return finish(c.enqueue(ctx, r)) })
}

func (c *Client) enqueue(ctx context.Context, r Request) (gen.Receipt, error) {
	if err := r.Check(); err != nil {
		return gen.Receipt{}, err
	}
	if c.coalescer == nil || !r.coalescible() {
		return c.send(ctx, r)
	}
	return c.coalescer.enqueue(ctx, r)
}

// send enqueues a checked request by itself.
func (c *Client) send(ctx context.Context, r Request) (gen.Receipt, error) {
	return call(ctx, c, func(db gen.DB) (gen.Receipt, error) { return c.try(ctx, db, r) })
}

// EnqueueTx enqueues one task in the caller's pgx or database/sql transaction (see [SQLTx]), so they commit
// together. A rejection, including ErrRace, leaves the transaction usable.
func (c *Client) EnqueueTx(ctx context.Context, tx DB, r Request) (Receipt, error) {
	return c.throughOne(ctx, r, func(ctx context.Context, r Request) (Receipt, error) {
		if err := r.Check(); err != nil {
			return Receipt{}, err
		}
		found, err := c.try(ctx, tx, r)
		if err == nil && found.ErrorCode != nil && *found.ErrorCode == codeRace {
			if fresh := c.freshRead(ctx, r.TaskName, found); fresh != nil {
				found = *fresh
			}
		}
		return finish(found, c.txError(ctx, err))
	})
}

func finish(g gen.Receipt, err error) (Receipt, error) {
	if err == nil {
		err = refusal(g)
	}
	if err != nil {
		return Receipt{}, err
	}
	return receiptFrom(g), nil
}

// try always calls the form that reports refusals as values, so that they do not abort the caller's transaction.
func (c *Client) try(ctx context.Context, db gen.DB, r Request) (gen.Receipt, error) {
	p := gen.TryEnqueueParams{
		TaskName: r.TaskName, Payload: r.Payload, Queue: optional(r.Queue), Priority: r.Priority,
		RunAfter: start(r.RunAfter), Delay: optional(r.Delay), ScheduledAt: start(r.ScheduledAt),
		ActiveKey: optional(r.ActiveKey), WindowKey: optional(r.WindowKey), WindowLength: optional(r.Window),
		OnDuplicate: r.onDuplicate(), DelayAtMost: optional(r.DelayAtMost), GroupID: optional(r.GroupID),
		MaxAttempts: optional(r.MaxAttempts), Backoff: optional(r.Backoff), MaxBackoff: optional(r.MaxBackoff),
		Timeout: optional(r.Timeout), Lease: optional(r.Lease),
		ResourceKeys: r.ResourceKeys, FairnessKey: optional(r.FairnessKey), Metadata: r.Metadata, Namespace: &c.namespace,
	}
	if r.NoWait {
		wait := false
		p.Wait = &wait
	}
	if r.Unique {
		return gen.TryEnqueueUnique(ctx, db, gen.TryEnqueueUniqueParams(p))
	}
	return gen.TryEnqueue(ctx, db, p)
}

func (r *Request) onDuplicate() *string {
	switch {
	case r.Latest:
		return new("LATEST")
	case r.byPayload && r.Unique && r.ActiveKey == "" && r.WindowKey != "":
		return new("BY_PAYLOAD")
	}
	return nil
}

// item is the request as an item of enqueue_many. Items have no GroupID and NoWait: the caller must pass these on or reject them.
func (r Request) item() (map[string]any, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	item := map[string]any{"task_name": r.TaskName}
	put(item, "queue", r.Queue)
	put(item, "active_key", r.ActiveKey)
	put(item, "window_key", r.WindowKey)
	put(item, "fairness_key", r.FairnessKey)
	put(item, "unique", r.Unique)
	put(item, "on_duplicate", value(r.onDuplicate()))
	put(item, "max_attempts", r.MaxAttempts)
	for name, length := range map[string]time.Duration{
		"delay": r.Delay, "delay_at_most": r.DelayAtMost, "window_length": r.Window, "backoff": r.Backoff, "max_backoff": r.MaxBackoff, "timeout": r.Timeout, "lease": r.Lease,
	} {
		put(item, name, intervalText(length))
	}
	for name, at := range map[string]time.Time{"run_after": r.RunAfter, "scheduled_at": r.ScheduledAt} {
		if !at.IsZero() {
			item[name] = start(at)
		}
	}
	if r.Priority != nil {
		item["priority"] = *r.Priority
	}
	if r.ResourceKeys != nil {
		item["resource_keys"] = r.ResourceKeys
	}
	if r.Payload != nil {
		item["payload"] = r.Payload
	}
	if r.Metadata != nil {
		item["metadata"] = r.Metadata
	}
	return item, nil
}

func (r Request) itemJSON() (json.RawMessage, error) {
	item, err := r.item()
	if err != nil {
		return nil, err
	}
	return json.Marshal(item)
}

func put[T comparable](item map[string]any, name string, value T) {
	if value != *new(T) {
		item[name] = value
	}
}

func intervalText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return interval(d)
}

// interval is a length as the server reads it. PostgreSQL 14 takes no number above 2^31.
func interval(d time.Duration) string {
	return fmt.Sprintf("%d minutes %d microseconds", d/time.Minute, (d % time.Minute).Microseconds())
}

// Check validates the request on the client. It catches values that PostgreSQL cannot represent, which would
// abort the transaction before the server could validate them.
func (r Request) Check() error {
	if r.err != nil {
		return r.err
	}
	for _, t := range []struct{ what, text string }{
		{"active_key", r.ActiveKey}, {"window_key", r.WindowKey}, {"fairness_key", r.FairnessKey},
	} {
		if !utf8.ValidString(t.text) {
			return &Error{Code: "PQ006", Message: fmt.Sprintf("invalid_key: %s is not valid UTF-8: %q", t.what, t.text), err: ErrInvalidKey}
		}
		if hasNUL(t.text) {
			return &Error{Code: "PQ006", Message: fmt.Sprintf("invalid_key: %s has a control character: %q", t.what, t.text), err: ErrInvalidKey}
		}
	}
	for _, t := range []struct{ what, text string }{{"task_name", r.TaskName}, {"queue", r.Queue}} {
		if !utf8.ValidString(t.text) || hasNUL(t.text) {
			return invalidArgument("%s is not valid text: %q", t.what, t.text)
		}
	}
	for _, k := range r.ResourceKeys {
		if !utf8.ValidString(k) || hasNUL(k) {
			return invalidArgument("resource key is not valid text: %q", k)
		}
	}
	if err := r.checkNumbers(); err != nil {
		return err
	}
	if err := checkJSON("payload", r.Payload); err != nil {
		return err
	}
	return checkJSON("metadata", r.Metadata)
}

// checkNumbers finds what would be cut off or wrapped around on its way to the database.
func (r Request) checkNumbers() error {
	if r.Window%time.Microsecond != 0 {
		return &Error{Code: "PQ007", Message: fmt.Sprintf("invalid_window: window_length is %s, it must be in whole milliseconds", r.Window), err: ErrInvalidWindow}
	}
	for _, d := range []struct {
		what   string
		length time.Duration
	}{{"backoff", r.Backoff}, {"max_backoff", r.MaxBackoff}, {"timeout", r.Timeout}, {"lease", r.Lease}} {
		if d.length%time.Microsecond != 0 {
			return invalidArgument("%s is %s, it must be in whole milliseconds", d.what, d.length)
		}
	}
	for _, t := range []struct {
		what string
		time time.Time
	}{
		{"run_after", r.RunAfter},
		{"scheduled_at", r.ScheduledAt},
	} {
		if year := t.time.UTC().Year(); year < 1 || year > 9999 {
			return invalidArgument("%s is in the year %d, it must be from 1 to 9999", t.what, year)
		}
	}
	if r.Priority != nil && int64(*r.Priority) != int64(int32(*r.Priority)) {
		return invalidArgument("priority is %d, it must be from -100 to 100", *r.Priority)
	}
	if int64(r.MaxAttempts) != int64(int32(r.MaxAttempts)) {
		return invalidArgument("max_attempts is %d, it must be from 1 to 10000", r.MaxAttempts)
	}
	return nil
}

func invalidArgument(format string, args ...any) error {
	return &Error{Code: "22023", Message: fmt.Sprintf(format, args...), err: ErrInvalidArgument}
}

// start cuts an instant to microseconds, which is what the database keeps. In the text of a batch the server would round it, and a
// window key would stand for another request than in a call of its own.
func start(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return new(t.UTC().Truncate(time.Microsecond))
}

func optional[T comparable](v T) *T {
	if v == *new(T) {
		return nil
	}
	return new(v) // with &v, each call would allocate
}
