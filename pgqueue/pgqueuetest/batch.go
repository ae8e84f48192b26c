package pgqueuetest

import (
	"cmp"
	"context"
	"testing"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// RunBatch is [Run] for a batch handler. It calls the handler once, with a task for each of args, and returns their outcomes in that order.
func RunBatch[T any](
	t testing.TB, taskType *pgqueue.TaskType[T], handler func(context.Context, *pgqueue.Batch[T]) error, args []T, options ...pgqueue.EnqueueOption,
) Outcomes {
	t.Helper()
	if len(args) == 0 {
		t.Fatal("pgqueuetest: a batch has at least one task")
	}
	var batch pgqueue.Batch[T]
	var err error
	outcomes := make(Outcomes, len(args))
	// The calls to Run are nested: each task's handler starts the next task, and the last task's handler calls the batch handler. So all
	// tasks are running while the batch handler runs.
	var start func(i int)
	start = func(i int) {
		t.Helper()
		outcomes[i] = Run(t, taskType, func(ctx context.Context, task *pgqueue.Task[T]) error {
			if batch.Tasks = append(batch.Tasks, task); i+1 < len(args) {
				start(i + 1)
			} else {
				err = handler(ctx, &batch)
			}
			return cmp.Or(batch.Err(task), err)
		}, args[i], options...)
	}
	start(0)
	return outcomes
}
