package integration_test

import (
	"maps"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// requeueMethods are the ways in which a running task becomes READY again.
var requeueMethods = map[string]func(t testing.TB, e *env, id uuid.UUID){
	"fail with attempts left": func(t testing.TB, e *env, id uuid.UUID) {
		e.fail(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), id), gen.TaskStatusReady)
	},
	"snooze for later": func(t testing.TB, e *env, id uuid.UUID) {
		task := e.claim(t, e.pool, e.lease(t, time.Hour), id)
		result, err := gen.Snooze(t.Context(), e.pool, gen.SnoozeParams{TaskID: id, LeaseNumber: task.LeaseNumber, Delay: time.Hour, Namespace: &e.ns})
		if err != nil || result != gen.WriteResultOK {
			t.Fatalf("%s, %v", result, err)
		}
	},
	"reap with attempts left": func(t testing.TB, e *env, id uuid.UUID) {
		lease := e.lease(t, time.Hour)
		e.claim(t, e.pool, lease, id)
		e.expire(t, lease)
		if reaped := e.reap(t, e.pool); reaped.Requeued != 1 {
			t.Fatalf("reaped %s", show(reaped))
		}
	},
	"close_lease gives back": func(t testing.TB, e *env, id uuid.UUID) {
		lease := e.lease(t, time.Hour)
		e.claim(t, e.pool, lease, id)
		if _, err := gen.CloseLease(t.Context(), e.pool, gen.CloseLeaseParams{LeaseID: lease, Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
	},
}

// S3, S5: every call that ends a task or makes it READY again frees the task's slot under its resource key's concurrency limit. The next
// task that waits for that key becomes claimable.
func TestS3_S5_EveryEndFreesTheSlot(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	all := maps.Clone(endings)
	maps.Copy(all, requeueMethods)
	for name, end := range all {
		t.Run(name, func(t *testing.T) {
			e := e.newNamespace()
			first, id, next := e.keyed(t, "k"), e.keyed(t, "k"), e.keyed(t, "k")
			running := e.wantStarts(t, e.pool, e.lease(t, time.Hour), first)[0]
			e.complete(t, e.pool, running)
			end(t, e, id)
			if waits := e.waitsFor(t, next); waits != "" {
				t.Fatalf("the next task waits for %q", waits)
			}
			// If end made the task id READY again, that task may be due and would be claimed before next, so postpone it.
			exec(t, e.pool, "update pgqueue.task set run_after = '9999-01-01' where namespace = $1::text and id = $2::uuid", e.ns, id.String())
			e.wantStarts(t, e.pool, e.lease(t, time.Hour), next)
			e.checkNamespace(t)
		})
	}
}

// S3, S5: deleting a running task's row directly also frees the task's slot in its resource key's concurrency limit. The DELETE itself
// wakes no waiting task, so the maintenance function wake_step must wake the next one.
func TestS3_S5_DeletedManually(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	first, next, lease := e.keyed(t, "k"), e.keyed(t, "k"), e.lease(t, time.Hour)
	e.wantStarts(t, e.pool, lease, first)
	e.sweep(t)
	e.wantStarts(t, e.pool, lease)
	exec(t, e.pool, "delete from pgqueue.task where namespace = $1::text and id = $2::uuid", e.ns, first.String())
	if due := e.sweep(t); due > time.Second {
		t.Errorf("the next sweep is due in %s", due)
	}
	e.wantStarts(t, e.pool, lease, next)
	checkInvariants(t, e.pool)
}

// S5: a call that ends a task does not block if another transaction has locked the resource key's row or the next task that waits for that
// key. The call leaves the locked task waiting, and wake_step wakes it later.
func TestS5_OutcomesNeverWaitForLocks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	e.limit(t, gen.DeclareScopeParams{Key: "k", Capacity: ptr(2)})
	ids := []uuid.UUID{e.keyed(t, "k"), e.keyed(t, "k"), e.keyed(t, "k")}
	lease := e.lease(t, time.Hour)
	running := e.wantStarts(t, e.pool, lease, ids[:2]...)
	other := e.session(t, readCommitted)
	exec(t, other, "begin")
	exec(t, other, "select from pgqueue.task where namespace = $1::text and id = $2::uuid for update", e.ns, ids[2].String())
	exec(t, other, "select from pgqueue.resource_key where namespace = $1::text for update", e.ns)
	impatient := e.session(t, readCommitted)
	exec(t, impatient, "set lock_timeout = '1ms'")
	e.complete(t, impatient, running[0])
	e.fail(t, impatient, running[1], gen.TaskStatusReady)
	exec(t, other, "rollback")
	if waits := e.waitsFor(t, ids[2]); waits != "key k" {
		t.Errorf("the task waits for %q", waits)
	}
	e.sweep(t)
	e.wantStarts(t, e.pool, lease, ids[2])
	checkInvariants(t, e.pool)
}

// S5: if tasks wait for more resource keys than one call of wake_step checks, the next call is due within a second and continues where the
// last one stopped. No key is missed.
func TestS5_ManyKeys(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	const keys = 2_100
	lease := e.lease(t, time.Hour)
	for _, started := range []int{keys, 0} {
		exec(t, e.pool, `select count(*) from pgqueue.enqueue_arrays(array_fill('work'::text, array[$1::integer]),
			resource_keys => (select jsonb_agg(jsonb_build_array('k' || 10000 + i)) from generate_series(1, $1::integer) i), namespace => $2::text)`, keys, e.ns)
		if claimed := e.claimMany(t, e.pool, lease, 10_000); len(claimed) != started {
			t.Fatalf("%d tasks start, want %d", len(claimed), started)
		}
	}
	exec(t, e.pool, "delete from pgqueue.task where namespace = $1::text and status = 'RUNNING' and resource_keys[1] > 'k11500'", e.ns)
	for range 3 {
		next, err := gen.WakeStep(t.Context(), e.pool, gen.WakeStepParams{Namespace: &e.ns})
		if err != nil || next > time.Second {
			t.Fatalf("the next step is due in %s, %v", next, err)
		}
		clock.forward(t, next)
	}
	if claimed := e.claimMany(t, e.pool, lease, 10_000); len(claimed) != 600 {
		t.Errorf("%d tasks start, want 600", len(claimed))
	}
}

// Case75: ending a task writes nothing to the row of its resource key, and a claim of many tasks with that key writes the row once.
func TestS3_WritesOfBusyKeys(t *testing.T) {
	notOnCitus(t, "the statistics of the rows are on the other nodes")
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	e.limit(t, gen.DeclareScopeParams{Key: "k", Capacity: ptr(100)})
	lease := e.lease(t, time.Hour)
	e.complete(t, e.pool, e.wantStarts(t, e.pool, lease, e.keyed(t, "k"))[0])
	for range 20 {
		e.keyed(t, "k")
	}
	conn := e.session(t, readCommitted)
	exec(t, conn, "begin")
	writes := func(want int) {
		t.Helper()
		if got := value[int](t, conn, "select pg_stat_get_xact_tuples_updated('pgqueue.resource_key'::regclass)"); got != want {
			t.Errorf("the key's row was written %d times, want %d", got, want)
		}
	}
	claimed := e.claimMany(t, conn, lease, 20)
	writes(1)
	for _, task := range claimed {
		e.complete(t, conn, task)
	}
	writes(1)
	exec(t, conn, "commit")
	if len(claimed) != 20 {
		t.Errorf("claimed %d", len(claimed))
	}
}

// S5: when a slot of a resource key is freed and a blocked task can start, a worker that waits on the task's queue is notified. This holds
// regardless of which call freed the slot.
func TestS5_WorkersAreNotified(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease, listener := e.lease(t, time.Hour), e.session(t, readCommitted)
	exec(t, listener, `listen "pgqueue:`+e.ns+`"`)
	first := e.keyed(t, "k")
	running := e.wantStarts(t, e.pool, lease, first)[0]
	next := e.add(t, gen.EnqueueParams{Queue: ptr("q"), ResourceKeys: []string{"k"}})
	waiting := func() {
		t.Helper()
		if claimed, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{
			LeaseID: lease, Queues: []string{"q"}, WaitFor: ptr(time.Hour), Namespace: &e.ns}); err != nil || len(claimed) > 0 {
			t.Fatalf("claimed %s, %v", show(claimed), err)
		}
		e.notifications(t, listener)
	}
	told := func(by string) {
		t.Helper()
		if got := e.notifications(t, listener); show(got) != `["q"]` {
			t.Errorf("%s: notified %s, want the queue q", by, show(got))
		}
	}
	waiting()
	e.complete(t, e.pool, running)
	told("complete")
	e.limit(t, gen.DeclareScopeParams{Key: "k", Capacity: ptr(0)})
	waiting()
	e.limit(t, gen.DeclareScopeParams{Key: "k"})
	e.sweep(t)
	told("the sweep")
	e.claim(t, e.pool, lease, next, "q")
}

// S4, Case72, Case73: a task keeps its slot in a resource key's concurrency limit while its lease is renewed. If its worker is killed,
// reap_lost reclaims the task and frees the slot.
func TestS4_KilledWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	first, next := e.add(t, gen.EnqueueParams{Priority: ptr(1), MaxAttempts: ptr(1), ResourceKeys: []string{"k"}}), e.keyed(t, "k")
	worker, other := e.lease(t, time.Minute), e.lease(t, 24*time.Hour)
	e.wantStarts(t, e.pool, worker, first)
	for range 100 {
		clock.forward(t, 50*time.Second)
		if renewal, err := gen.RenewLease(t.Context(), e.pool, gen.RenewLeaseParams{LeaseID: worker, Namespace: &e.ns}); err != nil || !renewal.Renewed {
			t.Fatalf("%s, %v", show(renewal), err)
		}
		e.reap(t, e.pool)
		if _, err := gen.ReleaseStale(t.Context(), e.pool, gen.ReleaseStaleParams{Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
	}
	e.sweep(t)
	e.wantStarts(t, e.pool, other)
	clock.forward(t, time.Minute)
	if reaped := e.reap(t, e.pool); reaped.Lost != 1 {
		t.Fatalf("reaped %s", show(reaped))
	}
	e.wantStarts(t, e.pool, other, next)
	checkInvariants(t, e.pool)
}

// S10, Case78: an enqueue neither locks nor writes a resource key's row. While several enqueues with a new key are uncommitted, other
// sessions can still enqueue, claim and complete tasks with that key.
func TestS10_OpenEnqueues(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for range 3 {
		enqueuer := e.session(t, readCommitted)
		exec(t, enqueuer, "begin")
		exec(t, enqueuer, "select pgqueue.enqueue('work', resource_keys => '{k,other}', namespace => $1::text) from generate_series(1, 3)", e.ns)
		if rows := value[int](t, enqueuer, "select count(*) from pgqueue.resource_key"); rows != 0 {
			t.Errorf("an enqueue wrote %d rows of resource keys", rows)
		}
	}
	impatient, lease := e.session(t, readCommitted), e.lease(t, time.Hour)
	exec(t, impatient, "set lock_timeout = '1ms'")
	for _, id := range []uuid.UUID{e.keyed(t, "other", "k"), e.keyed(t, "k")} {
		e.complete(t, impatient, e.wantStarts(t, impatient, lease, id)[0])
	}
}
