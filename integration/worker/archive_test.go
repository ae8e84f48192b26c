package worker_test

import (
	"context"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// The constraint rejects a completion by update, so the task can succeed only by moving straight to the history.
func TestM9_WorkerArchivesAsItCompletes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t)
	h.Exec(t, "create or replace function pgqueue._min_archive_batch() returns integer language sql immutable as 'select 1'")
	h.Exec(t, "alter table pgqueue.task_live add check (status <> 'SUCCESSFUL')")
	w := h.NewWorker()
	pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
	id := h.EnqueueJob(t, 1)
	StartWorker(t, w)
	h.AwaitStatus(t, id, pgqueue.Successful)
}
