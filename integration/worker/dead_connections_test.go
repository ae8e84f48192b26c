package worker_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// A worker whose connections all die silently continues on new ones.
func TestWorkerDeadConnections(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	w := &LossyNetwork{}
	lossy := h.WithLossyNetwork(t, w)
	// Calls on a dead connection time out after a third of the lease, and claims after the whole lease.
	worker := lossy.NewWorker(func(c *pgqueue.WorkerConfig) { c.Lease = 3 * time.Second })
	pgqueue.Handle(worker, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
	StartWorker(t, worker)
	h.AwaitStatus(t, h.EnqueueJob(t, 1), pgqueue.Successful)

	w.Each(func(w *LossyConn) {
		w.Mu.Lock()
		defer w.Mu.Unlock()
		w.Dead = true
	})
	h.AwaitStatus(t, h.EnqueueJob(t, 2), pgqueue.Successful)
	// Close the dead connections, which the server would otherwise detect only much later. A transaction on one of them may still lock the
	// lease's row, and would block the worker from closing the lease when it stops.
	w.Each(func(w *LossyConn) {
		w.Mu.Lock()
		defer w.Mu.Unlock()
		if w.Dead {
			w.Close()
		}
	})
}

// An outcome sent on a dead connection is resent before the lease expires, so the task does not run again.
func TestWorkerOutcomeOnDeadConnection(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	lossy := h.WithLossyNetwork(t, &LossyNetwork{KillOn: "pgqueue.complete_many"})
	worker := lossy.NewWorker(WithShortLease)
	var runs atomic.Int32
	pgqueue.Handle(worker, PlainJob, func(context.Context, *pgqueue.Task[Job]) error {
		runs.Add(1)
		return nil
	})
	StartWorker(t, worker)
	task := h.AwaitStatus(t, h.EnqueueJob(t, 1), pgqueue.Successful)
	if n := runs.Load(); n != 1 || task.LeaseNumber != 1 {
		t.Errorf("the task ran %d times, and is %+v", n, task)
	}
}

// If the job reap, the only one with the argument "every", is sent on a dead connection, the worker soon retries it and reclaims the tasks of another worker's expired lease.
func TestWorkerReapsOnDeadConnection(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	id := h.EnqueueJob(t, 1)
	h.Exec(t, "select pgqueue.claim(pgqueue.open_lease('dead'))")
	h.Exec(t, "update pgqueue.lease set renewed_at = 'epoch', expires_at = 'epoch'")
	lossy := h.WithLossyNetwork(t, &LossyNetwork{KillOn: "every =>"})
	worker := lossy.NewWorker()
	pgqueue.Handle(worker, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
	StartWorker(t, worker)
	h.AwaitStatus(t, id, pgqueue.Successful)
}

// If a worker's connections are terminated, the worker immediately goes on running tasks, however long its lease is.
func TestWorkerCutConnections(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t, pgtest.Private())
	worker := h.NewWorker(func(c *pgqueue.WorkerConfig) { c.ReapInterval = time.Hour })
	pgqueue.Handle(worker, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return nil })
	StartWorker(t, worker)
	h.AwaitStatus(t, h.EnqueueJob(t, 1), pgqueue.Successful)
	admin := h.DB.Conn(t)
	for n := range 3 {
		if _, err := admin.Exec(t.Context(), `select pg_terminate_backend(pid) from pg_stat_activity
			where datname = current_database() and pid <> pg_backend_pid()`); err != nil {
			t.Fatal(err)
		}
		var receipt pgqueue.Receipt
		retry(t, h, func() (err error) {
			receipt, err = PlainJob.Enqueue(t.Context(), h.Client, Job{N: n + 2})
			return err
		})
		awaitSuccess(t, h, receipt.TaskID)
	}
}

// retry repeats a call that may hit a closed connection.
func retry(t *testing.T, h *ClientEnv, call func() error) {
	t.Helper()
	var err error
	for began := time.Now(); time.Since(began) < WaitTimeout; time.Sleep(50 * time.Millisecond) {
		if err = call(); err == nil {
			return
		}
	}
	t.Fatal(err)
}

func awaitSuccess(t *testing.T, h *ClientEnv, id pgqueue.TaskID) {
	t.Helper()
	retry(t, h, func() error {
		task, err := h.Task(t.Context(), id)
		if err == nil && task.Status != pgqueue.Successful {
			err = fmt.Errorf("task is %s", task.Status)
		}
		return err
	})
}
