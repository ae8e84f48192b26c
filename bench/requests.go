package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	orderTimeout = time.Minute
	orderWindow  = 24 * time.Hour

	// Suffixes of system names. The report compares systems that have the same suffix.
	windowKeys = ", window keys"
	noOptions  = ", no options"
)

var (
	plainOrder  = pgqueue.Define(taskName, pgqueue.TaskOptions[order]{})
	uniqueOrder = pgqueue.Define(taskName, pgqueue.TaskOptions[order]{UniqueWhileActive: order.key})

	// Once a type with a key is registered, enqueues of its name without a key are rejected. Workloads load tasks named taskName without a
	// key, so these types need other names.
	headlineOrder = pgqueue.Define("ship", pgqueue.TaskOptions[order]{Timeout: orderTimeout, UniqueWhileActive: order.key})
	windowOrder   = pgqueue.Define("charge", pgqueue.TaskOptions[order]{Timeout: orderTimeout, UniqueRequest: order.key, Window: orderWindow})
	latestOrder   = pgqueue.Define("index", pgqueue.TaskOptions[order]{Timeout: orderTimeout, UniqueWhileActive: order.key, Latest: true})
	selectedOrder = pgqueue.Define("notify", pgqueue.TaskOptions[order]{Timeout: orderTimeout})
)

// requestKind describes the requests that pgqueue's keyed enqueues send.
type requestKind struct {
	task    *pgqueue.TaskType[order]
	traced  bool
	tenants int                                              // if set, tasks rotate among this many resource keys
	declare func(ctx context.Context, q *pgqueueQueue) error // nil for an undeclared type
}

var (
	// headline is an ordinary application's request: a registered type with a timeout, an active key and trace metadata.
	headline       = registered(headlineOrder)
	withoutOptions = requestKind{task: uniqueOrder}
	// keyFromPayload has the server derive the active key from the payload. Only SQL can declare its selector, $.number.
	keyFromPayload = requestKind{task: selectedOrder, traced: true, declare: func(ctx context.Context, q *pgqueueQueue) error {
		_, err := q.pool.Exec(ctx, "select pgqueue.declare_task($1, timeout => $2, active_key_selector => '$.number')", selectedOrder.Name(), orderTimeout)
		return err
	}}
)

func registered(task *pgqueue.TaskType[order]) requestKind {
	return requestKind{task: task, traced: true, declare: func(ctx context.Context, q *pgqueueQueue) error { return q.client.Register(ctx, task) }}
}

func (k requestKind) request(number int) pgqueue.Request {
	r := k.task.Request(newOrder(number))
	if k.traced {
		r.Metadata = traceMetadata()
	}
	if k.tenants > 0 {
		r.ResourceKeys = []string{fmt.Sprintf("tenant:%d", number%k.tenants)}
	}
	return r
}

func pgqueueNoOptionsSystem() system { return pgqueueSending(noOptions, withoutOptions) }
func pgqueueWindowSystem() system    { return pgqueueSending(windowKeys, registered(windowOrder)) }
func pgqueueLatestSystem() system    { return pgqueueSending(", LATEST", registered(latestOrder)) }
func pgqueueSelectorSystem() system  { return pgqueueSending(", key from the payload", keyFromPayload) }

// pgqueueTenantsSystem sends the headline request for 20 tenants, each of which may run two tasks at a time.
func pgqueueTenantsSystem() system {
	kind := headline
	kind.tenants = 20
	kind.declare = func(ctx context.Context, q *pgqueueQueue) error {
		if _, err := q.pool.Exec(ctx, "select pgqueue.declare_scope('tenant:*', capacity => 2)"); err != nil {
			return err
		}
		return headline.declare(ctx, q)
	}
	return pgqueueSending(", tenant limits", kind)
}

// pgqueueSending returns a pgqueue system that sends the given kind of request instead of the headline one.
func pgqueueSending(suffix string, kind requestKind) system {
	s := pgqueueSystem()
	s.name += suffix
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) { return openPgqueueFor(ctx, pool, kind) }
	return s
}
