package integration_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// openTx begins a transaction on a session of its own.
func (h *clientEnv) openTx(t *testing.T) pgx.Tx {
	t.Helper()
	tx, err := h.conn(t).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return tx
}

func rollBack(t *testing.T, tx pgx.Tx) {
	t.Helper()
	if err := tx.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestL28_LockedRowDelaysOnlyItsOutcome(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const guard = "select pgqueue.guard($1::uuid, 1)"
	for name, c := range map[string]struct {
		lock    string
		outcome func(locked bool) error
		want    pgqueue.TaskStatus
	}{
		"success": {guard, func(bool) error { return nil }, pgqueue.Successful},
		"failure": {guard, func(bool) error { return pgqueue.Discard(nil) }, pgqueue.Discarded},
		"snooze":  {"select pgqueue.cancel($1::uuid)", func(bool) error { return pgqueue.Snooze(time.Hour) }, pgqueue.Ready},
		"resource key": {"select pgqueue.declare_scope('locked', 2), $1::uuid", func(locked bool) error {
			if locked {
				return pgqueue.Snooze(time.Hour, "locked")
			}
			return pgqueue.Snooze(time.Hour, "free")
		}, pgqueue.Ready},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const tasks, locked = 8, 2
			h, log := newClientEnv(t), &syncBuffer{}
			w := h.newWorker(logTo(t, log), func(c *pgqueue.WorkerConfig) { c.Concurrency = tasks })
			var runs atomic.Int32
			finish := make(chan struct{})
			pgqueue.Handle(w, plainJob, func(_ context.Context, task *pgqueue.Task[job]) error {
				runs.Add(1)
				ignoreContext(t, finish)
				return c.outcome(task.Args.N < locked)
			})
			var ids []pgqueue.TaskID
			for n := range tasks {
				ids = append(ids, h.enqueue(t, n))
			}
			startWorker(t, w)
			eventually(t, func() bool { return runs.Load() == tasks }, func() string { return "the tasks do not start" })
			tx := h.openTx(t)
			for _, id := range ids[:locked] {
				exec(t, tx, c.lock, id.String())
			}
			close(finish)
			written := func(task *pgqueue.TaskInfo) bool { return task.Status == c.want && task.LeaseNumber == 1 }
			for _, id := range append(ids[locked:], h.enqueue(t, tasks)) {
				h.await(t, id, "written", written)
			}
			h.awaitStatus(t, ids[0], pgqueue.Running)
			rollBack(t, tx)
			for _, id := range ids[:locked] {
				h.await(t, id, "written", written)
			}
			if runs.Load() != tasks+1 || strings.Contains(log.String(), "unavailable") || strings.Contains(log.String(), "level=ERROR") {
				t.Errorf("%d runs of %d tasks, or an outage or error in the log", runs.Load(), tasks+1)
			}
		})
	}
}

// The handler calls Guard and returns with that transaction still open, so the task's row stays locked. The worker must write the outcome
// once the lock is released, without running the task again.
func TestL28_OutcomeIsWrittenAfterLockRelease(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, log := newClientEnv(t), &syncBuffer{}
	w, tx := h.newWorker(logTo(t, log)), h.openTx(t)
	pgqueue.Handle(w, plainJob, func(ctx context.Context, task *pgqueue.Task[job]) error { return task.Guard(ctx, tx) })
	id := h.enqueue(t, 1)
	startWorker(t, w)
	log.await(t, "outcomes are waiting for a lock", 1)
	rollBack(t, tx)
	if task := h.awaitStatus(t, id, pgqueue.Successful); task.LeaseNumber != 1 {
		t.Errorf("task is %s", show(task))
	}
}

func TestL28_ShutdownSkipsLockedTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t)
	w := h.newWorker(func(c *pgqueue.WorkerConfig) { c.DrainTimeout = time.Millisecond })
	started, finish := make(chan struct{}, 3), make(chan struct{})
	pgqueue.Handle(w, plainJob, func(ctx context.Context, task *pgqueue.Task[job]) error {
		started <- struct{}{}
		if task.Args.N == 0 {
			ignoreContext(t, finish)
			return nil
		}
		<-ctx.Done()
		return ctx.Err()
	})
	finished, interrupted, unlocked := h.enqueue(t, 0), h.enqueue(t, 1), h.enqueue(t, 2)
	stop := startWorker(t, w)
	for range 3 {
		receive(t, started, "the start of a task")
	}
	tx := h.openTx(t)
	exec(t, tx, "select pgqueue.guard($1::uuid, 1), pgqueue.guard($2::uuid, 1)", finished.String(), interrupted.String())
	close(finish)
	stop()
	h.awaitStatus(t, unlocked, pgqueue.Ready)
	rollBack(t, tx)
	h.exec(t, "select pgqueue.reap_lost(namespace => 'default')")
	for _, id := range []pgqueue.TaskID{finished, interrupted} {
		if task := h.awaitStatus(t, id, pgqueue.Ready); task.Attempt != 0 {
			t.Errorf("task is %s", show(task))
		}
	}
}

func TestL28_OutcomesThatDoNotWait(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	var ids []uuid.UUID
	for _, key := range []string{"locked", "free"} {
		ids = append(ids, e.claim(t, e.pool, lease, e.create(t, e.active(key))).ID)
	}
	holder, err := e.session(t, readCommitted).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	exec(t, holder, "select pgqueue.guard($1::uuid, 1, $2::text)", ids[0].String(), e.ns)
	ctx, db, numbers, no := t.Context(), e.session(t, readCommitted), []int{1, 1}, new(false)
	_, completing := gen.CompleteMany(ctx, db, gen.CompleteManyParams{TaskIDs: ids, LeaseNumbers: numbers, Wait: no, Namespace: &e.ns})
	_, failing := gen.FailMany(ctx, db, gen.FailManyParams{TaskIDs: ids, LeaseNumbers: numbers, Errors: []string{"a", "b"}, Wait: no, Namespace: &e.ns})
	_, returning := gen.HandBack(ctx, db, gen.HandBackParams{TaskIDs: ids, LeaseNumbers: numbers, Wait: no, Namespace: &e.ns})
	for _, err := range []error{completing, failing, returning} {
		wantError(t, err, "55P03")
	}
	_, err = gen.HandBack(ctx, db, gen.HandBackParams{TaskIDs: ids, LeaseNumbers: numbers[:1], Namespace: &e.ns})
	wantError(t, err, "22023")

	tx, err := db.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	locked, err := gen.ListLocked(ctx, tx, gen.ListLockedParams{TaskIDs: ids, LeaseNumbers: numbers, Namespace: &e.ns})
	if err != nil || len(locked) != 1 || locked[0] != ids[0] {
		t.Errorf("locked: %v, %v", locked, err)
	}
	due := e.task(t, ids[1]).RunAfter
	// Call hand_back on another session while tx is still open. The call does not wait for locks, so its success also shows that
	// list_locked has left no task locked in tx.
	lost, err := gen.HandBack(ctx, e.session(t, readCommitted), gen.HandBackParams{TaskIDs: ids, LeaseNumbers: []int{7, 1}, Wait: no, Namespace: &e.ns})
	if task := e.task(t, ids[1]); err != nil || len(lost) != 1 || lost[0] != ids[0] || task.Status != gen.TaskStatusReady || task.Attempt != 0 || !task.RunAfter.Equal(due) {
		t.Errorf("lost %v, %v; task %s", lost, err, show(task))
	}
	exec(t, tx, "set local lock_timeout = '7s'")
	_, err = gen.CompleteMany(ctx, tx, gen.CompleteManyParams{TaskIDs: ids[1:], LeaseNumbers: numbers[1:], Wait: no, Namespace: &e.ns})
	if limit := value[string](t, tx, "show lock_timeout"); errors.Join(err, tx.Rollback(ctx)) != nil || limit != "7s" {
		t.Errorf("the caller's lock_timeout is %s after %v", limit, err)
	}
}
