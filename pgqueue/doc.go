// Package pgqueue is the Go client for a task queue inside PostgreSQL. The database deduplicates tasks when they
// are enqueued, so uniqueness holds across languages, processes and isolation levels.
//
// Install the schema with [github.com/pgqueue/pgqueue/sql.Migrate] or the command pgqueue migrate.
//
// # Tasks
//
// A task has a type and JSON-encoded arguments. Define each type once, with its defaults and key function:
//
//	type SendInvoice struct {
//		OrderID int64 `json:"order_id"`
//	}
//
//	var sendInvoice = pgqueue.Define("send_invoice", pgqueue.TaskOptions[SendInvoice]{
//		Queue:             "billing",
//		UniqueWhileActive: func(a SendInvoice) string { return fmt.Sprintf("order:%d", a.OrderID) },
//	})
//
// Enqueue a task on its own ([TaskType.Enqueue]), in your transaction ([TaskType.EnqueueTx]) or in a batch
// ([TaskType.EnqueueMany]). The [Receipt] reports whether a task was CREATED or an existing one was REUSED:
//
//	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
//	receipt, err := sendInvoice.Enqueue(ctx, client, SendInvoice{OrderID: 42})
//
// Concurrent Enqueue calls are batched into one transaction, so throughput is not limited by the commit rate.
// Each call gets its own result. [Config].NoCoalescing turns this off.
//
// # Keys
//
// An active key (UniqueWhileActive, UniquePayload) deduplicates against waiting and running tasks, and is
// released when its task finishes. A window key (UniqueRequest, Window) is an idempotency key that lasts for a
// fixed time, whatever happens to the task. Using it for a different request fails with [ErrConflict]. A type
// can have both. A task with an expiry (ExpiresAfter) never starts after it, and then releases its active key.
//
// Delivery is at least once, so handlers must be idempotent. Keys do not prevent overlapping runs: when a worker
// misses its heartbeats, its tasks are reclaimed even though their handlers may still be running.
// [Task.CompleteTx] commits a handler's writes atomically with the task's completion. For external systems,
// [Task].Fence is a fencing token across tasks that share a resource key. [Task].LeaseNumber only orders the
// runs of a single task.
//
// # Workers
//
// A worker runs tasks until its context is cancelled, then performs a graceful shutdown:
//
//	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"billing"}, Concurrency: 50})
//	pgqueue.Handle(w, sendInvoice, func(ctx context.Context, t *pgqueue.Task[SendInvoice]) error {
//		return send(ctx, t.Args.OrderID)
//	})
//	err = w.Run(ctx)
//
// If a handler returns an error, the task is retried with backoff until it runs out of attempts. Return
// [Snooze], [RetryAfter] or [Discard] for finer control. The handler's context is cancelled when the task is
// cancelled or times out, or the worker loses its lease. [HandleBatch] passes many tasks to one call.
//
// Workers open their own connections. If handlers use the client's pool, give it at least Concurrency
// connections (pool_max_conns in the connection string), or they will wait for each other.
//
// # Workflows
//
// A handler can save its progress with [Step], and can [Sleep], wait for a signal ([AwaitSignal]) or run other tasks and
// wait for them ([SpawnChildren]) without holding a slot.
//
// # Errors
//
// A rejected call writes nothing and returns an [*Error]. Use [errors.Is] to compare it with the Err variables.
package pgqueue
