package pgqueue

// This file contains the code that handles each enqueue option individually: its struct field, its validation and its SQL argument.

import (
	"encoding/json"
	"fmt"
	"time"
	"unicode/utf8"
)

// Request describes an enqueue without a [TaskType]. A field with the zero value uses the default that is declared in the database for
// TaskName, or else the built-in default.
//
// Unlike in a TaskType, an empty key means none. To have an empty key rejected, declare the type with [Client.Register].
type Request struct {
	TaskName string
	// Payload is any JSON value. Defaults to null.
	Payload json.RawMessage
	// Unique derives the active key from the task name, queue and payload. It is ignored if ActiveKey is set, or if WindowKey is set
	// without Latest.
	Unique bool
	// ActiveKey deduplicates against READY and RUNNING tasks. It is 1 to 512 bytes of UTF-8 without control
	// characters. Empty means that the request passes no key.
	ActiveKey string
	// WindowKey is an idempotency key. For the duration Window after the first request is accepted, repeating the request returns the same
	// task.
	WindowKey string
	Window    time.Duration
	// WindowKeyOnly compares requests by WindowKey alone. Until Window has elapsed, any request with that key returns the first request's
	// task, instead of ErrConflict or ErrCompositionConflict. Use it if repeated requests can differ, as redelivered webhooks do.
	WindowKeyOnly bool
	// Latest is for work that must see the newest state, such as indexing. If a task with the active key is waiting, its payload is
	// replaced with this one. If one is running, a single follow-up task is enqueued to run after it. Together with Delay, Latest debounces
	// requests: the task starts once no request has arrived for the duration Delay, but no later than DelayAtMost after the first request.
	Latest      bool
	DelayAtMost time.Duration
	// GroupID is an open group that the new or existing task joins; see Client.OpenGroup.
	GroupID TaskID
	// SequenceKey, such as "customer:42", makes the tasks of a namespace that share it run one at a time, in the order in which
	// their enqueues commit. It has the same limits as ActiveKey. A task that ends unsuccessfully halts its sequence until it is
	// retried or discarded, unless it has ContinueSequence.
	SequenceKey      string
	ContinueSequence bool

	// Queue defaults to "default".
	Queue string
	// Priority ranges from -100 to 100, and higher runs first. Defaults to 0.
	Priority *int
	// FairnessKey identifies the owner of the work, such as "tenant:42". Within a queue and priority, the keys that have due
	// tasks take turns; see Client.SetFairnessWeight. It has the same limits as ActiveKey.
	FairnessKey string
	// RunAfter is the earliest start time. Delay sets it relative to the server's clock. Set at most one. A Delay of zero counts
	// as none, unless it comes from [WithDelay], as in WithDelay(0)(&request).
	RunAfter time.Time
	Delay    time.Duration
	// ScheduledAt is the time that the task is meant for, such as the date of a report. It is passed to the handler and does not delay the
	// task. Defaults to the requested start time.
	ScheduledAt time.Time
	// ExpiresAt is the time from which no attempt starts. The task is then discarded, and its active key is free. A running
	// attempt is not interrupted. ExpiresAfter sets it relative to when the task is first due. Set at most one.
	ExpiresAt    time.Time
	ExpiresAfter time.Duration

	// MaxAttempts defaults to 10. Backoff is the delay before a retry, and doubles for each later one. MaxBackoff limits every such delay,
	// including the first. Backoff defaults to 5 s, and MaxBackoff to the larger of 1 h and Backoff. Timeout limits each attempt, and
	// defaults to none.
	MaxAttempts                  int
	Backoff, MaxBackoff, Timeout time.Duration
	// Lease is the minimum time without a heartbeat before this task can be reclaimed from its worker. Defaults to the length of the
	// worker's lease.
	Lease time.Duration

	// ResourceKeys name up to 16 resources that the task uses. It starts only when each has a free slot; see
	// Client.DeclareScope.
	ResourceKeys []string
	// ResourceCosts is how much of each key's rate a start uses, from 0 to 1,000,000,000. Each name must be one of the task's resource
	// keys, or its class, such as "tenant:*". A key without an entry has the cost that is declared for the type, or 1.
	ResourceCosts map[string]int
	Metadata      json.RawMessage
	// NoWait makes the enqueue return ErrRace immediately, instead of waiting, if an uncommitted transaction has locked one of the
	// request's active, window or sequence keys.
	NoWait bool
	// Reuse leaves the holder of the active key as it is, even if the type is declared with LATEST. Latest takes precedence.
	Reuse bool

	err error // an error from building the request, which is returned when it is enqueued; see TaskType.Request
	// byPayload makes Unique derive an active key from the payload even if the request has a window key; see TaskOptions.UniquePayload.
	byPayload bool
	problems  []keyProblem
	hasDelay  bool // WithDelay has set Delay, so it is sent even if it is zero
}

// bind copies the fields of a.requests to the arguments of an SQL call. Each line below names three possible destinations for a field: a
// key in a JSON item, an argument of a single enqueue, and an array argument of a batch. a.form selects which one is used.
//
// bind leaves GroupID and NoWait to its callers, because they apply to a whole call and not to each request in it. For a single enqueue,
// the caller also handles Unique, which selects the SQL function: try_enqueue_unique instead of try_enqueue.
func (a *arguments) bind() {
	one, many := &a.single, &a.arrays
	bindValue(a, "queue", &one.Queue, &many.Queues, func(r *Request) *string { return optional(r.Queue) })
	bindValue(a, "priority", &one.Priority, &many.Priorities, func(r *Request) *int { return r.Priority })
	bindValue(a, "run_after", &one.RunAfter, &many.RunAfters, func(r *Request) *time.Time { return truncateTime(r.RunAfter) })
	bindValue(a, "delay", &one.Delay, &many.Delays, (*Request).delay)
	bindValue(a, "scheduled_at", &one.ScheduledAt, &many.ScheduledAts, func(r *Request) *time.Time { return truncateTime(r.ScheduledAt) })
	bindValue(a, "active_key", &one.ActiveKey, &many.ActiveKeys, func(r *Request) *string { return optional(r.ActiveKey) })
	bindValue(a, "window_key", &one.WindowKey, &many.WindowKeys, func(r *Request) *string { return optional(r.WindowKey) })
	bindValue(a, "window_length", &one.WindowLength, &many.WindowLengths, func(r *Request) *time.Duration { return optional(r.Window) })
	bindValue(a, "on_duplicate", &one.OnDuplicate, &many.OnDuplicates, (*Request).onDuplicate)
	bindValue(a, "delay_at_most", &one.DelayAtMost, &many.DelaysAtMost, func(r *Request) *time.Duration { return optional(r.DelayAtMost) })
	bindValue(a, "max_attempts", &one.MaxAttempts, &many.MaxAttempts, func(r *Request) *int { return optional(r.MaxAttempts) })
	bindValue(a, "backoff", &one.Backoff, &many.Backoffs, func(r *Request) *time.Duration { return optional(r.Backoff) })
	bindValue(a, "max_backoff", &one.MaxBackoff, &many.MaxBackoffs, func(r *Request) *time.Duration { return optional(r.MaxBackoff) })
	bindValue(a, "timeout", &one.Timeout, &many.Timeouts, func(r *Request) *time.Duration { return optional(r.Timeout) })
	bindValue(a, "lease", &one.Lease, &many.Leases, func(r *Request) *time.Duration { return optional(r.Lease) })
	bindValue(a, "fairness_key", &one.FairnessKey, &many.FairnessKeys, func(r *Request) *string { return optional(r.FairnessKey) })
	bindValue(a, "sequence_key", &one.SequenceKey, &many.SequenceKeys, func(r *Request) *string { return optional(r.SequenceKey) })
	bindValue(a, "continue_sequence", &one.ContinueSequence, &many.ContinueSequences,
		func(r *Request) *bool { return optional(r.ContinueSequence) })
	bindValue(a, "expires_at", &one.ExpiresAt, &many.ExpiresAts, func(r *Request) *time.Time { return truncateTime(r.ExpiresAt) })
	bindValue(a, "expires_after", &one.ExpiresAfter, &many.ExpiresAfters, func(r *Request) *time.Duration { return optional(r.ExpiresAfter) })
	bindValue(a, "window_key_only", &one.WindowKeyOnly, &many.WindowKeysOnly, func(r *Request) *bool { return optional(r.WindowKeyOnly) })
	bindValue(a, "unique", new(*bool), &many.Uniques, func(r *Request) *bool { return optional(r.Unique) })
	bindJSON(a, "payload", &one.Payload, &many.Payloads, func(r *Request) json.RawMessage { return r.Payload })
	bindJSON(a, "metadata", &one.Metadata, &many.Metadata, func(r *Request) json.RawMessage { return r.Metadata })
	bindJSON(a, "resource_costs", &one.ResourceCosts, &many.ResourceCosts, func(r *Request) json.RawMessage { return encodeCosts(r.ResourceCosts) })
	bindStrings(a, "resource_keys", &one.ResourceKeys, &many.ResourceKeys, func(r *Request) []string { return r.ResourceKeys })
}

// delay returns the SQL argument. Zero makes a task that LATEST replaces due, whereas nil leaves its start time as it is.
// A window tells the two apart unless the request is LATEST, and stored windows were opened with nil.
func (r *Request) delay() *time.Duration {
	if r.hasDelay && r.RunAfter.IsZero() && (r.Latest || r.WindowKey == "") {
		return new(r.Delay)
	}
	return optional(r.Delay)
}

func (r *Request) onDuplicate() *string {
	switch {
	case r.Latest:
		return new("LATEST")
	case r.byPayload && r.Unique && r.ActiveKey == "" && r.WindowKey != "":
		return new("BY_PAYLOAD")
	case r.Reuse:
		return new("REUSE")
	}
	return nil
}

// Check validates the request on the client. It catches values that PostgreSQL cannot represent, which would
// abort the transaction before the server could validate them.
func (r Request) Check() error {
	if r.err != nil {
		return r.err
	}
	for _, t := range []struct{ what, text string }{
		{"active_key", r.ActiveKey}, {"window_key", r.WindowKey}, {"fairness_key", r.FairnessKey}, {"sequence_key", r.SequenceKey},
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
	if err := checkCosts("resource_costs", r.ResourceCosts); err != nil {
		return err
	}
	if err := r.checkNumbers(); err != nil {
		return err
	}
	if err := checkJSON("payload", r.Payload); err != nil {
		return err
	}
	return checkJSON("metadata", r.Metadata)
}

// checkNumbers rejects durations without a unit, and values that would be truncated or overflow when they are encoded for the database.
func (r Request) checkNumbers() error {
	if lacksUnit(r.Window) {
		return &Error{Code: "PQ007", Message: fmt.Sprintf("invalid_window: window_length (%s) %s", r.Window, noUnit), err: ErrInvalidWindow}
	}
	if err := checkUnit("delay_at_most", r.DelayAtMost); err != nil {
		return err
	}
	if r.Window%time.Microsecond != 0 {
		return &Error{Code: "PQ007", Message: fmt.Sprintf("invalid_window: window_length is %s, it must be in whole milliseconds", r.Window), err: ErrInvalidWindow}
	}
	for _, d := range []struct {
		what   string
		length time.Duration
	}{{"backoff", r.Backoff}, {"max_backoff", r.MaxBackoff}, {"timeout", r.Timeout}, {"lease", r.Lease}, {"expires_after", r.ExpiresAfter}} {
		if d.length == 0 {
			continue
		}
		if err := checkUnit(d.what, d.length); err != nil {
			return err
		}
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
		{"expires_at", r.ExpiresAt},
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

// TaskOptions set the defaults and keys of a task type with arguments of type T. The zero value defines a type
// without uniqueness.
type TaskOptions[T any] struct {
	// Queue defaults to "default".
	Queue string
	// Priority ranges from -100 to 100, and higher runs first. Defaults to 0.
	Priority int
	// MaxAttempts defaults to 10.
	MaxAttempts int
	// Backoff is the delay before a retry, doubles for each later one, and defaults to 5 seconds. MaxBackoff limits every such delay,
	// including the first, and defaults to the larger of 1 hour and Backoff.
	Backoff, MaxBackoff time.Duration
	// Timeout limits each attempt by cancelling its context. Defaults to none.
	Timeout time.Duration
	// Lease is the minimum time without a heartbeat before a task can be reclaimed from its worker. Defaults to the length of the worker's
	// lease.
	Lease time.Duration
	// ExpiresAfter is how long after a task is first due an attempt may still start. After that the task is discarded instead of
	// being started or retried, and its active key is free. A running attempt is not interrupted. Defaults to never.
	ExpiresAfter time.Duration

	// UniqueWhileActive returns the active key. While a task with that key is waiting or running, enqueues return
	// that task.
	UniqueWhileActive func(args T) string
	// UniquePayload derives the active key from the task name, queue and payload. It cannot be combined with UniqueWhileActive. Define
	// panics if JSON drops a field of T that is not tagged `json:"-"`, because different arguments would get the same key.
	//
	// JSON drops a field, at any depth, that is unexported, shares its name with an embedded field, or is next to an embedded marshaler
	// such as time.Time. Types with their own MarshalJSON, and values in fields of an interface type, are not checked.
	UniquePayload bool
	// UniqueRequest returns the window key, an idempotency key. For the duration Window after the first request is accepted, repeating that
	// request returns the same task, and a different request with that key fails with ErrConflict. Window is rounded to milliseconds.
	UniqueRequest func(args T) string
	Window        time.Duration
	// ActiveKeyTemplate and WindowKeyTemplate, such as "order:{$.shop}:{$.id}", describe the keys that UniqueWhileActive and UniqueRequest
	// return, with JSON paths into the payload. After Client.Register, the database builds the same keys for producers that pass none, and
	// rejects other keys with ErrKeyMismatch. To change one in a rolling deploy, give it a new prefix and set Config.Release. They cannot be
	// used with a Codec.
	ActiveKeyTemplate, WindowKeyTemplate string
	// WindowKeyOnly compares requests only by the key that UniqueRequest returns. A different request with the same key then returns the
	// first request's task instead of ErrConflict.
	WindowKeyOnly bool
	// Latest is for work that must see the newest state. If a task with the same key is waiting, an enqueue replaces its payload.
	// If one is running, a single follow-up task is enqueued to run after it. It requires an active key.
	Latest bool
	// Delay postpones each task, unless the enqueue has WithDelay or WithRunAfter. Together with Latest, it debounces enqueues: the task
	// starts once there has been no enqueue for the duration Delay, but no later than DelayAtMost after the first enqueue. Delay and
	// DelayAtMost apply only to enqueues through this TaskType, not to other producers of the same task name.
	Delay, DelayAtMost time.Duration

	// ResourceKeys returns up to 16 resources that the task uses, such as "tenant:42" and "api:acme". The task
	// starts only when each has a free slot. A key's concurrency limit is 1 unless Client.DeclareScope sets another.
	ResourceKeys func(args T) []string
	// ResourceCosts returns how much of each key's rate a start uses, such as an estimate of tokens. See Request.ResourceCosts and
	// Task.ReportUsage.
	ResourceCosts func(args T) map[string]int
	// FairnessKey returns the owner of the work, such as "tenant:42", or "" for no key. See Request.FairnessKey.
	FairnessKey func(args T) string

	// OnFailure is the type of the failure task, which the database enqueues in the transaction that ends a task as FAILED or
	// LOST. A task that a handler has started also gets one if it is discarded, expires or is cancelled, unless a newer task
	// supersedes it (see Latest).
	//
	// The type must have the same argument type, or json.RawMessage. The failure task gets the same payload and metadata, and no
	// keys. Its handler calls Task.Failure for details. OnFailure takes effect only through Client.Register, which declares both
	// types. Worker.Run returns an error if that declaration is missing.
	OnFailure Definition
	// OnFailureDiscarded also enqueues the OnFailure task for a task that is discarded, expires or is cancelled before it has started.
	OnFailureDiscarded bool

	// SequenceKey returns the key, such as "customer:42", whose tasks run one at a time and in order. It must not be empty. See
	// Request.SequenceKey.
	SequenceKey func(args T) string
	// ContinueSequence lets a sequence continue after a task has ended unsuccessfully. By default it halts until an operator retries
	// or discards that task. It requires SequenceKey.
	ContinueSequence bool
}

// conflict describes the first conflict between the options, if any.
func (o *TaskOptions[T]) conflict() string {
	switch {
	case o.UniquePayload && o.UniqueWhileActive != nil:
		return "UniquePayload and UniqueWhileActive are mutually exclusive"
	case (o.UniqueRequest != nil) != (o.Window > 0):
		return "UniqueRequest and a positive Window must be set together"
	case o.WindowKeyOnly && o.UniqueRequest == nil:
		return "WindowKeyOnly needs UniqueRequest"
	case o.ActiveKeyTemplate != "" && o.UniqueWhileActive == nil: // or the type would have no key until it is registered
		return "ActiveKeyTemplate needs UniqueWhileActive"
	case o.WindowKeyTemplate != "" && o.UniqueRequest == nil:
		return "WindowKeyTemplate needs UniqueRequest"
	case o.ExpiresAfter < 0:
		return "ExpiresAfter must not be negative"
	case o.Latest && !o.UniquePayload && o.UniqueWhileActive == nil:
		return "Latest needs UniqueWhileActive"
	case o.ContinueSequence && o.SequenceKey == nil:
		return "ContinueSequence needs SequenceKey"
	case o.DelayAtMost != 0 && (!o.Latest || o.Delay <= 0 || o.Delay > o.DelayAtMost):
		return "DelayAtMost needs Latest and a positive Delay that does not exceed it"
	}
	return o.failureConflict()
}

// fill builds the request for args in *r, and stores any error in r.err. It does not return the Request by value, because the struct is
// large and a batch would have to copy one for each task.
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
		byPayload: o.UniquePayload, Delay: o.Delay, DelayAtMost: o.DelayAtMost, ContinueSequence: o.ContinueSequence,
		ExpiresAfter: o.ExpiresAfter, WindowKeyOnly: o.WindowKeyOnly,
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
	if o.SequenceKey != nil {
		if r.SequenceKey = o.SequenceKey(args); r.SequenceKey == "" {
			*r = Request{err: emptyKey(t.name, "sequence_key")}
			return
		}
	}
	if o.ResourceKeys != nil {
		r.ResourceKeys = o.ResourceKeys(args)
	}
	if o.ResourceCosts != nil {
		r.ResourceCosts = o.ResourceCosts(args)
	}
	if o.FairnessKey != nil {
		r.FairnessKey = o.FairnessKey(args)
	}
	r.applyOptions(options)
	overridden := o.Delay > 0 && (r.Delay == 0 || r.Delay == o.Delay && !r.RunAfter.IsZero())
	if overridden || r.Delay < 0 {
		r.Delay, r.DelayAtMost = 0, 0
	}
}
