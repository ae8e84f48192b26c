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

	// The following task types have their own names instead of taskName. Once a type with a key is registered, pgqueue rejects any enqueue
	// of that name without a key, and workloads need to enqueue taskName without one.
	headlineOrder = pgqueue.Define("ship", pgqueue.TaskOptions[order]{Timeout: orderTimeout, UniqueWhileActive: order.key})
	windowOrder   = pgqueue.Define("charge", pgqueue.TaskOptions[order]{Timeout: orderTimeout, UniqueRequest: order.key, Window: orderWindow})
	latestOrder   = pgqueue.Define("index", pgqueue.TaskOptions[order]{Timeout: orderTimeout, UniqueWhileActive: order.key, Latest: true})
	selectedOrder = pgqueue.Define("notify", pgqueue.TaskOptions[order]{Timeout: orderTimeout})
)

// requestKind describes the requests that a pgqueueQueue sends when a workload enqueues tasks with a deduplication key.
type requestKind struct {
	task    *pgqueue.TaskType[order]
	traced  bool
	tenants int                                              // if set, tasks rotate among this many resource keys
	declare func(ctx context.Context, q *pgqueueQueue) error // declares the task type in the database; nil if the type stays undeclared
}

var (
	// headline is the request that the benchmark's main enqueue figures are measured with. Like an ordinary application's request, it has a
	// registered type with a timeout, an active key and trace metadata.
	headline       = registered(headlineOrder)
	withoutOptions = requestKind{task: uniqueOrder}
	// keyFromPayload has the server derive the active key from the payload with the JSON path $.number. It declares the task type in SQL,
	// because the Go client has no option for such a path.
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

// pgqueueTenantsSystem sends the default request (see headline) with a resource key that names one of 20 tenants. Each tenant may run two
// tasks at a time.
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

// pgqueueSending returns a pgqueue system whose keyed enqueues send the given kind of request. suffix is appended to the system's name.
func pgqueueSending(suffix string, kind requestKind) system {
	s := pgqueueSystem()
	s.name += suffix
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) { return openPgqueueFor(ctx, pool, kind) }
	return s
}
