package integration_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// endings lists every way to settle a task. Each function takes a READY task, and claims it first if necessary. Tests use it to check that
// a task releases what it holds, such as its active key, however it is settled.
var endings = map[string]func(t testing.TB, e *env, id uuid.UUID){
	"complete": func(t testing.TB, e *env, id uuid.UUID) { e.settle(t, id, gen.TaskStatusSuccessful) },
	"complete_many": func(t testing.TB, e *env, id uuid.UUID) {
		task := e.claim(t, e.pool, e.lease(t, time.Hour), id)
		lost, err := gen.CompleteMany(t.Context(), e.pool, gen.CompleteManyParams{
			TaskIDs: []uuid.UUID{id}, LeaseNumbers: []int{task.LeaseNumber}, Namespace: &e.ns})
		if err != nil || len(lost) != 0 {
			t.Fatalf("complete_many: %v, %v", lost, err)
		}
	},
	"complete, not to be kept": func(t testing.TB, e *env, id uuid.UUID) {
		e.keepNothing(t, "")
		e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), id))
	},
	"fail":      func(t testing.TB, e *env, id uuid.UUID) { e.settle(t, id, gen.TaskStatusFailed) },
	"reap_lost": func(t testing.TB, e *env, id uuid.UUID) { e.settle(t, id, gen.TaskStatusLost) },
	"discard":   func(t testing.TB, e *env, id uuid.UUID) { e.settle(t, id, gen.TaskStatusDiscarded) },
	"cancel":    func(t testing.TB, e *env, id uuid.UUID) { e.cancel(t, id) },
	"snooze": func(t testing.TB, e *env, id uuid.UUID) {
		task := e.claim(t, e.pool, e.lease(t, time.Hour), id)
		e.cancel(t, id)
		if _, err := gen.Snooze(t.Context(), e.pool, gen.SnoozeParams{TaskID: id, LeaseNumber: task.LeaseNumber, Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
	},
	"close_lease": func(t testing.TB, e *env, id uuid.UUID) {
		lease := e.lease(t, time.Hour)
		e.claim(t, e.pool, lease, id)
		e.cancel(t, id)
		if _, err := gen.CloseLease(t.Context(), e.pool, gen.CloseLeaseParams{LeaseID: lease, Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
	},
}

func (e *env) cancel(t testing.TB, id uuid.UUID) {
	t.Helper()
	if _, err := gen.Cancel(t.Context(), e.pool, gen.CancelParams{TaskID: id, Namespace: &e.ns}); err != nil {
		t.Fatalf("cancel: %v", err)
	}
}

// A3: every call that settles a task also deletes the row of the task's active key. If another transaction has locked that row, the call
// leaves the row in place instead of waiting.
func TestA3_EveryEndFreesTheKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			e := e.newNamespace()
			end(t, e, e.create(t, e.active("k")))
			if holder := e.keyHolder(t); holder != uuid.Nil {
				t.Errorf("the key still points to %s", holder)
			}
			id := e.create(t, e.active("k"))
			e.leaveStale(t, func() { end(t, e, id) })
			if holder := e.keyHolder(t); holder != id {
				t.Errorf("the key that somebody had locked points to %s, want %s", holder, id)
			}
			e.create(t, e.active("k"))
			e.checkNamespace(t)
		})
	}
}

// L7, A1: a task can be retried manually while a newer task holds its active key. When that holder settles, for any reason, the retried
// task regains the key before a new task can take it. If several tasks were retried, the first one that is still pending gets the key.
func TestL7_KeyReturnsToTheRetriedTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			e := e.newNamespace()
			var old []uuid.UUID
			for range 3 {
				id := e.create(t, e.active("k"))
				e.discard(t, e.pool, id)
				old = append(old, id)
			}
			newest := e.create(t, e.active("k"))
			for _, id := range old {
				if r := e.retry(t, e.pool, id); r.KeyHolderID == nil || *r.KeyHolderID != newest {
					t.Fatalf("retried %s, want it beside %s", show(r), newest)
				}
			}
			e.checkNamespace(t)
			e.discard(t, e.pool, old[0])
			exec(t, e.pool, "update pgqueue.task set run_after = '9999-01-01' where namespace = $1::text and id <> $2::uuid", e.ns, newest.String())
			end(t, e, newest)
			for _, id := range old[1:] {
				if holder := e.keyHolder(t); holder != id {
					t.Errorf("the key points to %s, want %s", holder, id)
				}
				wantReused(t, e.enqueue(t, e.active("k")), id, gen.DuplicateMatchActive)
				e.discard(t, e.pool, id)
			}
			e.create(t, e.active("k"))
			e.checkNamespace(t)
		})
	}
}

// L7: if a task is retried while a newer task holds its active key, it normally regains the key when that holder settles. That does not
// happen immediately if the holder's row is deleted directly, or if the holder settles while the key's row in unique_lock is locked. In
// those cases, the next enqueue with that key transfers the key to the retried task. Until then, release_stale must not delete the key's
// row.
func TestL7_NextEnqueueTransfersTheKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, level := range levels {
		conn := e.session(t, level)
		for name, enqueueDuplicate := range map[string]func(e *env) gen.Receipt{
			"enqueue_unique": func(e *env) gen.Receipt { return enqueue(t, conn, e.active("k")) },
			"enqueue_many":   func(e *env) gen.Receipt { return e.enqueueMany(t, conn, e.actives("k"))[0] },
		} {
			for _, deleted := range []bool{true, false} {
				e := e.newNamespace()
				old := e.create(t, e.active("k"))
				e.discard(t, e.pool, old)
				newer := e.create(t, e.active("k"))
				e.retry(t, e.pool, old)
				e.leaveStale(t, func() { e.discard(t, e.pool, newer) })
				if deleted {
					exec(t, e.pool, "delete from pgqueue.task where namespace = $1::text and id = $2::uuid", e.ns, newer.String())
				}
				if released, err := gen.ReleaseStale(t.Context(), e.pool, gen.ReleaseStaleParams{Namespace: &e.ns}); err != nil || released != 0 {
					t.Errorf("released %d, %v", released, err)
				}
				e.checkNamespace(t)
				if r := enqueueDuplicate(e); r.TaskID == nil || *r.TaskID != old {
					t.Errorf("%s at %s: the receipt is %s, want REUSED %s", name, level, show(r), old)
				}
				e.checkNamespace(t)
			}
		}
	}
}

// A blocked task has the status READY but cannot be claimed. It stays blocked when it is rescheduled, and when it is discarded and then
// retried.
func TestWaitingTaskIsNotWoken(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	id, lease := e.add(t, gen.EnqueueParams{}), e.lease(t, time.Hour)
	exec(t, e.pool, "update pgqueue.task set claimable = false, waits_for = 'approval' where namespace = $1::text", e.ns)
	for name, scenario := range map[string]func(){
		"none":  func() {},
		"retry": func() { e.discard(t, e.pool, id); e.retry(t, e.pool, id) },
		"reschedule": func() {
			if _, err := gen.Reschedule(t.Context(), e.pool, gen.RescheduleParams{TaskID: id, Delay: ptr(time.Duration(0)), Namespace: &e.ns}); err != nil {
				t.Fatal(err)
			}
		},
	} {
		scenario()
		if claimed := e.claimMany(t, e.pool, lease, 1); len(claimed) != 0 {
			t.Errorf("%s: claimed %s", name, show(claimed))
		}
		if task := e.task(t, id); task.Status != gen.TaskStatusReady || task.WaitsFor == nil || *task.WaitsFor != "approval" {
			t.Errorf("%s: the task is %s", name, show(task))
		}
		checkInvariants(t, e.pool)
	}
}
