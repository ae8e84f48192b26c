package pgqueue

import (
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// Retry orders a FAILED, LOST or DISCARDED task to run again; see pgqueue.retry. The answer names the newer task that holds the
// key meanwhile, if there is one. Errors: ErrUnknownTask, ErrInvalidState.
func (c *Client) Retry(ctx context.Context, id TaskID) (Retried, error) {
	return c.RetryWith(ctx, id, RetryOptions{})
}

// RetryOptions control how a task is retried.
type RetryOptions struct {
	// IgnoreMembers runs the task without waiting for the members of its sealed group. It has no effect on an open group.
	IgnoreMembers bool
}

// RetryWith is Retry with options. By default a task whose group was never released keeps its dependencies; see [Client.ExplainTask].
func (c *Client) RetryWith(ctx context.Context, id TaskID, options RetryOptions) (Retried, error) {
	return call(ctx, c, func(db gen.DB) (Retried, error) {
		return gen.Retry(ctx, db, gen.RetryParams{TaskID: id, IgnoreMembers: optional(options.IgnoreMembers), Namespace: &c.namespace})
	})
}

// Discard closes a READY, FAILED or LOST task. Errors: ErrUnknownTask, ErrInvalidState.
func (c *Client) Discard(ctx context.Context, id TaskID) error {
	_, err := call(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.Discard(ctx, db, gen.DiscardParams{TaskID: id, Namespace: &c.namespace})
	})
	return err
}

// Cancel asks a RUNNING task to stop, its handler's context is cancelled at the worker's next renewal; a READY task is DISCARDED
// at once. It returns the status after the call. Errors: ErrUnknownTask, ErrInvalidState.
func (c *Client) Cancel(ctx context.Context, id TaskID) (TaskStatus, error) {
	return call(ctx, c, func(db gen.DB) (TaskStatus, error) {
		return gen.Cancel(ctx, db, gen.CancelParams{TaskID: id, Namespace: &c.namespace})
	})
}

// PauseQueue stops claims from a queue; ResumeQueue lets them go on. Tasks that run are not touched.
func (c *Client) PauseQueue(ctx context.Context, queue string) error {
	_, err := call(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.PauseQueue(ctx, db, gen.PauseQueueParams{Queue: queue, Namespace: &c.namespace})
	})
	return err
}

// ResumeQueue ends a pause.
func (c *Client) ResumeQueue(ctx context.Context, queue string) error {
	_, err := call(ctx, c, func(db gen.DB) (struct{}, error) {
		return struct{}{}, gen.ResumeQueue(ctx, db, gen.ResumeQueueParams{Queue: queue, Namespace: &c.namespace})
	})
	return err
}

// ForgetWindow ends a window early, and tells whether there was one.
func (c *Client) ForgetWindow(ctx context.Context, taskName, windowKey string) (bool, error) {
	return call(ctx, c, func(db gen.DB) (bool, error) {
		return gen.ForgetWindow(ctx, db, gen.ForgetWindowParams{TaskName: taskName, WindowKey: windowKey, Namespace: &c.namespace})
	})
}

// AdoptPending takes active keys for the pending tasks of a declared type that have none; see pgqueue.adopt_pending.
func (c *Client) AdoptPending(ctx context.Context, taskName string) ([]Adoption, error) {
	return call(ctx, c, func(db gen.DB) ([]Adoption, error) {
		return gen.AdoptPending(ctx, db, gen.AdoptPendingParams{TaskName: taskName, Namespace: &c.namespace})
	})
}

// Reap takes back the tasks of workers whose lease has expired; see pgqueue.reap_lost. Every worker does it by itself.
func (c *Client) Reap(ctx context.Context) (Reaped, error) {
	return call(ctx, c, func(db gen.DB) (Reaped, error) {
		return gen.ReapLost(ctx, db, gen.ReapLostParams{Namespace: &c.namespace})
	})
}

// RetentionOptions say for which tasks SetRetention is, and how long they are kept. Nil for Retention or FailedRetention takes a setting back.
// Fields of [gen.SetRetentionParams]: Retention, FailedRetention, TaskName, Queue, Namespace.
type RetentionOptions = gen.SetRetentionParams

// SetRetention says how long tasks are kept after their end: those of a type, of a queue, or all of the namespace; see pgqueue.set_retention.
// Where nothing is set, SUCCESSFUL tasks are kept for 7 days and others for 30. A Retention of 0 deletes a task as it completes.
func (c *Client) SetRetention(ctx context.Context, options RetentionOptions) (err error) {
	if options.Namespace, err = c.ownNamespace(options.Namespace); err != nil {
		return err
	}
	_, err = call(ctx, c, func(db gen.DB) (struct{}, error) { return struct{}{}, gen.SetRetention(ctx, db, options) })
	return err
}

// PruneOptions say what Prune deletes; nil takes the defaults of pgqueue.prune, and of MaxTasks 1,000.
// Fields of [gen.PruneParams]: Retention, FailedRetention, MaxTasks, After, Namespace, DiscardedRetention, LostRetention.
type PruneOptions = gen.PruneParams

// Prune deletes settled tasks past their retention in batches, each a transaction, until none is left; see pgqueue.prune. Workers do it by
// themselves.
func (c *Client) Prune(ctx context.Context, options PruneOptions) (total Pruned, err error) {
	for more := true; more; {
		var part Pruned
		if part, more, err = c.PruneBatch(ctx, options); err != nil {
			return total, err
		}
		total.Tasks += part.Tasks
		total.Windows += part.Windows
		total.Locks += part.Locks
		total.LastID, options.After = part.LastID, part.LastID
	}
	return total, nil
}

// PruneBatch is one step of Prune. more tells that another step may find more.
func (c *Client) PruneBatch(ctx context.Context, options PruneOptions) (part Pruned, more bool, err error) {
	batch := 1000
	if options.MaxTasks != nil {
		batch = *options.MaxTasks
	}
	options.MaxTasks = &batch
	if options.Namespace, err = c.ownNamespace(options.Namespace); err != nil {
		return part, false, err
	}
	part, err = call(ctx, c, func(db gen.DB) (Pruned, error) { return gen.Prune(ctx, db, options) })
	more = err == nil && (part.Tasks >= int64(batch) || part.Windows >= int64(batch))
	return part, more, err
}
