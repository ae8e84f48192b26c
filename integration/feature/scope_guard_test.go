package integration_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func (e *env) guard(t testing.TB, db gen.DB, task gen.ClaimedTask) error {
	t.Helper()
	return gen.Guard(t.Context(), db, gen.GuardParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &e.ns})
}

// S13: after a transaction has called guard, the task keeps its slot of the resource key until the transaction ends, even if the lease
// expires. Once the task has been reclaimed, further calls of guard fail.
func TestS13_GuardKeepsTheSlot(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	first, next := e.keyed(t, "k"), e.keyed(t, "k")
	lost, lease := e.lease(t, time.Hour), e.lease(t, time.Hour)
	task := e.wantStarts(t, e.pool, lost, first)[0]
	handler := e.session(t, readCommitted)
	exec(t, handler, "begin")
	if err := e.guard(t, handler, task); err != nil {
		t.Fatal(err)
	}
	e.expire(t, lost)
	if reaped := e.reap(t, e.pool); reaped.Requeued != 0 {
		t.Errorf("reaped %s", show(reaped))
	}
	e.sweep(t)
	e.wantStarts(t, e.pool, lease)
	exec(t, handler, "commit")
	if reaped := e.reap(t, e.pool); reaped.Requeued != 1 {
		t.Errorf("reaped %s after the transaction", show(reaped))
	}
	exec(t, e.pool, "update pgqueue.task set run_after = '9999-01-01' where namespace = $1::text and id = $2::uuid", e.ns, first.String())
	e.wantStarts(t, e.pool, lease, next)
	wantError(t, e.guard(t, e.pool, task), "PQ011")
	checkInvariants(t, e.pool)
}

// S13: guard waits for a concurrent reap_lost that is reclaiming the task, and then fails with PQ011 (the task is no longer running under
// this lease number). Above READ COMMITTED it fails with 40001 instead, because the task has changed since the snapshot.
func TestS13_GuardRacesReaper(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for level, code := range map[string]string{readCommitted: "PQ011", repeatableRead: "40001", serializable: "40001"} {
		e := e.newNamespace()
		lost := e.lease(t, time.Hour)
		task := e.wantStarts(t, e.pool, lost, e.keyed(t, "k"))[0]
		e.expire(t, lost)
		reaper, handler := e.session(t, readCommitted), e.session(t, level)
		exec(t, reaper, "begin")
		if reaped := e.reap(t, reaper); reaped.Requeued != 1 {
			t.Fatalf("reaped %s", show(reaped))
		}
		done := make(chan error, 1)
		go func() {
			done <- gen.Guard(t.Context(), handler, gen.GuardParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &e.ns})
		}()
		pgtest.WaitBlocked(t, e.pool, handler.PgConn().PID())
		exec(t, reaper, "commit")
		wantError(t, wait(t, done), code)
	}
}

// S13: guard succeeds only if the task ID, lease number and namespace all match a running task. The transaction that called guard may also
// complete the task.
func TestS13_GuardIsExact(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	other := e.newNamespace()
	task := e.wantStarts(t, e.pool, e.lease(t, time.Hour), e.keyed(t))[0]
	waiting := gen.ClaimedTask{ID: e.add(t, gen.EnqueueParams{})}
	for _, wrong := range []gen.ClaimedTask{{ID: task.ID, LeaseNumber: task.LeaseNumber - 1}, {ID: task.ID, LeaseNumber: task.LeaseNumber + 1}, {ID: uuid.New(), LeaseNumber: 1}, waiting} {
		wantError(t, e.guard(t, e.pool, wrong), "PQ011")
	}
	wantError(t, other.guard(t, e.pool, task), "PQ011")
	tx, err := e.session(t, readCommitted).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := e.guard(t, tx, task); err != nil {
		t.Fatal(err)
	}
	e.complete(t, tx, task)
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantError(t, e.guard(t, e.pool, task), "PQ011")
}

// S13: the fencing token (Fence) increases with each start on a resource key. This holds even if the clock is set back, after the key has
// been idle for a long time, and among the tasks of one claim.
func TestS13_Fence(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.limit(t, gen.DeclareScopeParams{Key: "a", Capacity: ptr(3)})
	lease := e.lease(t, 24*time.Hour)
	last := map[string]int64{}
	round := func(what string) {
		t.Helper()
		for _, keys := range [][]string{{"a"}, {"a", "b"}, {"c", "a"}, nil} {
			e.keyed(t, keys...)
		}
		started := 0
		for range 2 {
			for _, task := range e.claimMany(t, e.pool, lease, 3) {
				started++
				if (task.Fence == nil) != (len(task.ResourceKeys) == 0) {
					t.Errorf("%s: the fence of %s", what, show(task))
				}
				for _, key := range task.ResourceKeys {
					if *task.Fence <= last[key] {
						t.Errorf("%s: the fence of %s is %d after %d", what, key, *task.Fence, last[key])
					}
					last[key] = *task.Fence
				}
				e.complete(t, e.pool, task)
			}
		}
		if started != 4 {
			t.Errorf("%s: %d tasks started", what, started)
		}
	}
	round("first")
	round("at the same time")
	clock.stop(t, noon.Add(-time.Hour))
	lease = e.lease(t, 24*time.Hour)
	round("clock set back")
	clock.forward(t, 4*time.Hour)
	if _, err := gen.ReleaseStale(t.Context(), e.pool, gen.ReleaseStaleParams{Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	if left := value[int](t, e.pool, "select count(*) from pgqueue.resource_key where namespace = $1::text", e.ns); left != 0 {
		t.Errorf("%d keys that nobody uses are left", left)
	}
	round("long after")
}
