package integration_test

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// openTransaction starts a transaction in a new session, and takes its snapshot.
func (e *env) openTransaction(t testing.TB, level string) *pgx.Conn {
	t.Helper()
	conn := e.session(t, level)
	exec(t, conn, "begin")
	exec(t, conn, "select 1")
	return conn
}

func (e *env) closeLeaseKeeping(t testing.TB, db gen.DB, lease uuid.UUID, keep ...uuid.UUID) int64 {
	t.Helper()
	released, err := gen.CloseLease(t.Context(), db, gen.CloseLeaseParams{LeaseID: lease, Keep: keep, Namespace: &e.ns})
	if err != nil {
		t.Fatalf("close_lease: %v", err)
	}
	return released
}

func (e *env) wantAttempt(t testing.TB, id uuid.UUID, status gen.TaskStatus, attempt int) {
	t.Helper()
	if task := e.task(t, id); task.Status != status || task.Attempt != attempt {
		t.Fatalf("the task is %s with attempt %d, want %s with %d", task.Status, task.Attempt, status, attempt)
	}
}

func (e *env) wantRenewal(t testing.TB, lease uuid.UUID, want bool) {
	t.Helper()
	renewal, err := gen.RenewLease(t.Context(), e.pool, gen.RenewLeaseParams{LeaseID: lease, Namespace: &e.ns})
	if err != nil || renewal.Renewed != want {
		t.Fatalf("renew_lease: %s, %v; want renewed = %t", show(renewal), err, want)
	}
}

func (e *env) wantAllLeasesClosed(t testing.TB) {
	t.Helper()
	if n := value[int](t, e.pool, "select count(*) from pgqueue.lease where namespace = $1::text and closed_at is null", e.ns); n != 0 {
		t.Errorf("%d leases are not closed", n)
	}
	e.checkNamespace(t)
}

// L26: above READ COMMITTED, close_lease and reap_lost cannot see a claim that commits after their snapshot was taken. A later call must
// still reclaim the claimed task, even if that call also runs above READ COMMITTED.
func TestL26_ClaimAfterSnapshot(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	database := newEnv(t)
	for _, level := range []string{repeatableRead, serializable} {
		for _, call := range []string{"close_lease", "reap_lost"} {
			t.Run(level+"/"+call, func(t *testing.T) {
				e := database.newNamespace()
				lease, id := e.lease(t, time.Hour), e.add(t, gen.EnqueueParams{})
				claimer := e.openTransaction(t, readCommitted)
				e.claim(t, claimer, lease, id)
				attempts := 0
				if call == "reap_lost" {
					e.expire(t, lease)
					attempts = 1
				}
				strict := e.openTransaction(t, level)
				exec(t, claimer, "commit")
				if call == "close_lease" {
					e.closeLeaseKeeping(t, strict, lease)
				}
				e.reap(t, strict)
				e.reap(t, strict)
				exec(t, strict, "commit")
				e.checkNamespace(t)
				e.wantRenewal(t, lease, false)
				e.reap(t, strict)
				e.wantAttempt(t, id, gen.TaskStatusReady, attempts)
				e.wantAllLeasesClosed(t)
			})
		}
		t.Run(level+"/kept", func(t *testing.T) {
			e := database.newNamespace()
			lease, id := e.lease(t, time.Hour), e.add(t, gen.EnqueueParams{})
			strict := e.openTransaction(t, level)
			e.claim(t, e.pool, lease, id)
			e.closeLeaseKeeping(t, strict, lease, id)
			exec(t, strict, "commit")
			e.reap(t, e.pool)
			e.wantRenewal(t, lease, true)
			e.wantAttempt(t, id, gen.TaskStatusRunning, 1)
		})
	}
}

// L26: reap_lost reclaims running tasks whose lease is closed or deleted, and leaves those of live leases running. A database upgraded from
// schema version 13 can contain such orphaned tasks.
func TestL26_OrphanedTasks(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	var leases, ids []uuid.UUID
	for i := range 5 {
		leases, ids = append(leases, e.lease(t, time.Hour)), append(ids, e.add(t, gen.EnqueueParams{Queue: ptr(string(rune('a' + i)))}))
		e.claim(t, e.pool, leases[i], ids[i], string(rune('a'+i)))
	}
	exec(t, e.pool, "delete from pgqueue.lease where namespace = $1::text and id in ($2::uuid, $3::uuid)", e.ns, leases[0], leases[4])
	exec(t, e.pool, "update pgqueue.lease set closed_at = now(), expires_at = null where namespace = $1::text and id = $2::uuid", e.ns, leases[2])
	e.reap(t, e.pool)
	for i, status := range []gen.TaskStatus{"READY", "RUNNING", "READY", "RUNNING", "READY"} {
		e.wantAttempt(t, ids[i], status, 1)
	}
	e.checkNamespace(t)
}

// L27: if another transaction has locked one task of a lease, close_lease and reap_lost still release the lease's other tasks. The locked
// task is released by a reap_lost call after that transaction ends.
func TestL27_LockedTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	database := newEnv(t)
	for call, attempts := range map[string]int{"close_lease": 0, "reap_lost": 1} {
		t.Run(call, func(t *testing.T) {
			e := database.newNamespace()
			lease := e.lease(t, time.Hour)
			locked := e.claim(t, e.pool, lease, e.add(t, gen.EnqueueParams{}))
			free := e.claim(t, e.pool, lease, e.add(t, gen.EnqueueParams{}))
			handler := e.openTransaction(t, readCommitted)
			exec(t, handler, "select pgqueue.guard($1::uuid, $2::integer, $3::text)", locked.ID, locked.LeaseNumber, e.ns)
			if call == "reap_lost" {
				e.expire(t, lease)
			} else if released := e.closeLeaseKeeping(t, e.pool, lease); released != 1 {
				t.Errorf("close_lease released %d tasks, want 1", released)
			}
			e.reap(t, e.pool)
			e.wantAttempt(t, free.ID, gen.TaskStatusReady, attempts)
			e.wantAttempt(t, locked.ID, gen.TaskStatusRunning, 1)
			e.checkNamespace(t)
			exec(t, handler, "rollback")
			e.reap(t, e.pool)
			e.wantAttempt(t, locked.ID, gen.TaskStatusReady, attempts)
			e.wantAllLeasesClosed(t)
		})
	}
}

// L27: a session that stalls in an uncommitted claim or heartbeat holds a lock on its lease. That lock does not prevent close_lease or
// reap_lost from releasing the lease's other tasks.
func TestL27_LockedLease(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	database := newEnv(t)
	for _, stalledIn := range []string{"claim", "heartbeat"} {
		for call, attempts := range map[string]int{"close_lease": 0, "reap_lost": 1} {
			t.Run(stalledIn+"/"+call, func(t *testing.T) {
				e := database.newNamespace()
				lease := e.lease(t, time.Hour)
				earlier := e.claim(t, e.pool, lease, e.add(t, gen.EnqueueParams{}))
				later := e.add(t, gen.EnqueueParams{})
				stalled := e.openTransaction(t, readCommitted)
				e.claim(t, stalled, lease, later)
				if call == "reap_lost" {
					e.expire(t, lease)
				}
				if stalledIn == "heartbeat" {
					exec(t, stalled, "select pgqueue.renew_lease($1::uuid, $2::text)", lease, e.ns)
				}
				if call == "close_lease" {
					e.closeLeaseKeeping(t, e.pool, lease)
				}
				e.reap(t, e.pool)
				e.wantAttempt(t, earlier.ID, gen.TaskStatusReady, attempts)
				exec(t, stalled, "commit")
				e.checkNamespace(t)
				e.wantRenewal(t, lease, stalledIn == "heartbeat")
				if stalledIn == "heartbeat" {
					e.closeLeaseKeeping(t, e.pool, lease)
					attempts = 0
				}
				e.reap(t, e.pool)
				e.wantAttempt(t, later, gen.TaskStatusReady, attempts)
				e.wantAllLeasesClosed(t)
			})
		}
	}
}

// A worker that lost the response to a claim calls close_lease with the tasks that it wants to keep. If that claim is still uncommitted,
// close_lease must wait for it, and then release the task that it claimed.
func TestCloseLeaseWithKeptTasksWaitsForClaim(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	kept := e.claim(t, e.pool, lease, e.add(t, gen.EnqueueParams{}))
	lost := e.add(t, gen.EnqueueParams{})
	claimer, closer := e.openTransaction(t, readCommitted), e.session(t, readCommitted)
	e.claim(t, claimer, lease, lost)
	done := make(chan error, 1)
	go func() {
		_, err := gen.CloseLease(t.Context(), closer, gen.CloseLeaseParams{LeaseID: lease, Keep: []uuid.UUID{kept.ID}, Namespace: &e.ns})
		done <- err
	}()
	pgtest.WaitBlocked(t, e.pool, closer.PgConn().PID())
	exec(t, claimer, "commit")
	if err := wait(t, done); err != nil {
		t.Fatal(err)
	}
	e.wantAttempt(t, lost, gen.TaskStatusReady, 0)
	e.wantAttempt(t, kept.ID, gen.TaskStatusRunning, 1)
	e.wantRenewal(t, lease, true)
}

// A21: _lockable returns false for a task that an uncommitted claim has updated. If that claim committed during a SKIP LOCKED query, the
// query would otherwise lock the row's new version, and keep the lock although the task is now RUNNING. _lockable returns true after the
// claim has rolled back, and for a task that _pin_tasks has only locked FOR KEY SHARE.
func TestA21_RowsOfAnOpenClaim(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "the test reads system columns")
	t.Parallel()
	database := newEnv(t)
	for name, c := range map[string]struct {
		fairnessKey *string
		weighted    bool
	}{"plain": {}, "fair": {fairnessKey: ptr("a")}, "weighted": {ptr("a"), true}} {
		t.Run(name, func(t *testing.T) {
			e := database.newNamespace()
			if c.weighted {
				exec(t, e.pool, "select pgqueue.set_fairness_weight('a', 2, $1::text)", e.ns)
			}
			id, other := e.add(t, gen.EnqueueParams{FairnessKey: c.fairnessKey}), e.openTransaction(t, readCommitted)
			wantLockable := func(want bool) {
				t.Helper()
				if got := value[bool](t, e.pool, "select pgqueue._lockable(xmin, xmax, tableoid, ctid) from pgqueue.task_live where id = $1::uuid", id); got != want {
					t.Errorf("_lockable is %t, want %t", got, want)
				}
			}
			exec(t, other, "savepoint claim")
			e.claim(t, other, e.lease(t, time.Hour), id)
			wantLockable(false)
			exec(t, other, "rollback to savepoint claim")
			wantLockable(true)
			exec(t, other, "select pgqueue._pin_tasks($1::text, array[$2::uuid])", e.ns, id)
			wantLockable(true)
		})
	}
}
