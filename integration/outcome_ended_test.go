package integration_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// endings lists every way to end a claimed or waiting task, for tests of what its end releases.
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

// A3: whatever ends a task deletes its key's row in the same call, and never waits for a lock on that row.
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

// L7, A1: a task that was retried alongside a newer holder gets its key back when that holder ends, for any reason, before a new task can
// take it. Among several, the first that is still pending gets it.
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

// L7: if the key was not handed over, because the newer task was deleted directly or the key was locked when it ended, the next enqueue
// does it. Maintenance leaves that key alone.
func TestL7_NextEnqueueHandsTheKeyOn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, level := range levels {
		conn := e.session(t, level)
		for name, ask := range map[string]func(e *env) gen.Receipt{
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
				if r := ask(e); r.TaskID == nil || *r.TaskID != old {
					t.Errorf("%s at %s: the receipt is %s, want REUSED %s", name, level, show(r), old)
				}
				e.checkNamespace(t)
			}
		}
	}
}

// A blocked task is READY, is not claimed, and no operator command unblocks it. A finished one waits again when it is retried.
func TestWaitingTaskIsNotWoken(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	id, lease := e.add(t, gen.EnqueueParams{}), e.lease(t, time.Hour)
	exec(t, e.pool, "update pgqueue.task set claimable = false, waits_for = 'approval' where namespace = $1::text", e.ns)
	for name, order := range map[string]func(){
		"none":  func() {},
		"retry": func() { e.discard(t, e.pool, id); e.retry(t, e.pool, id) },
		"reschedule": func() {
			if _, err := gen.Reschedule(t.Context(), e.pool, gen.RescheduleParams{TaskID: id, Delay: ptr(time.Duration(0)), Namespace: &e.ns}); err != nil {
				t.Fatal(err)
			}
		},
	} {
		order()
		if claimed := e.claimMany(t, e.pool, lease, 1); len(claimed) != 0 {
			t.Errorf("%s: claimed %s", name, show(claimed))
		}
		if task := e.task(t, id); task.Status != gen.TaskStatusReady || task.WaitsFor == nil || *task.WaitsFor != "approval" {
			t.Errorf("%s: the task is %s", name, show(task))
		}
		checkInvariants(t, e.pool)
	}
}
