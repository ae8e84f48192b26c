package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// Case24: reclaiming tasks from expired leases is a plain function call, which needs no task, key or leader election of its own. If a call
// is interrupted, the next call reclaims all the tasks that the interrupted one would have reclaimed.
func TestReaperIsNotATask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	dead := e.lease(t, time.Hour)
	ids := []uuid.UUID{e.create(t, e.active("a")), e.create(t, e.active("b"))}
	e.claimMany(t, e.pool, dead, 2)
	e.expire(t, dead)
	dying := e.session(t, readCommitted)
	exec(t, dying, "begin")
	if reaped := e.reap(t, dying); reaped.Requeued != 2 {
		t.Fatalf("reaped %s", show(reaped))
	}
	if reaped := e.reap(t, e.pool); reaped.Requeued != 0 {
		t.Errorf("a second reaper took %s from the first", show(reaped))
	}
	exec(t, e.pool, "select pg_terminate_backend($1::integer)", int(dying.PgConn().PID()))
	deadline := time.Now().Add(waitTimeout)
	for reaped := e.reap(t, e.pool); reaped.Requeued != 2; reaped = e.reap(t, e.pool) {
		if time.Now().After(deadline) {
			t.Fatal("the tasks are not reaped")
		}
	}
	for _, id := range ids {
		if task := e.task(t, id); task.Status != gen.TaskStatusReady {
			t.Errorf("task is %s", show(task))
		}
	}
	checkInvariants(t, e.pool)
}

// Case25: there is no global timeout. Tasks under a short lease are reclaimed soon, those under a long one are not, and a task that
// requests a longer lease than its worker's gets it.
func TestLeaseLengths(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	short, long := e.lease(t, 30*time.Second), e.lease(t, 8*time.Hour)
	quick := e.add(t, gen.EnqueueParams{Queue: ptr("short")})
	patient := e.add(t, gen.EnqueueParams{Queue: ptr("short"), Lease: ptr(time.Hour)})
	slow := e.add(t, gen.EnqueueParams{Queue: ptr("long")})
	e.claimMany(t, e.pool, short, 2, "short")
	e.claimMany(t, e.pool, long, 1, "long")
	for _, step := range []struct {
		forward time.Duration
		ready   []uuid.UUID
	}{
		{30*time.Second - time.Microsecond, nil},
		{time.Microsecond, []uuid.UUID{quick}},
		{time.Hour - 31*time.Second, []uuid.UUID{quick}},
		{time.Second, []uuid.UUID{quick, patient}},
		{7*time.Hour - time.Second, []uuid.UUID{quick, patient}},
		{time.Second, []uuid.UUID{quick, patient, slow}},
	} {
		clock.forward(t, step.forward)
		e.reap(t, e.pool)
		var ready []uuid.UUID
		for _, id := range []uuid.UUID{quick, patient, slow} {
			if e.task(t, id).Status == gen.TaskStatusReady {
				ready = append(ready, id)
			}
		}
		if show(ready) != show(step.ready) {
			t.Errorf("after %s more, ready are %s, want %s", step.forward, show(ready), show(step.ready))
		}
	}
}

// Case29: keys are hashed to 128 bits, so collisions are negligible. The test checks that 10,000 similar keys have distinct hashes, and
// that each hash is the first 128 bits of the SHA-256 of the task name and key. The second check shows that the hash resists collisions
// among far more keys too.
func TestKeysDoNotCollide(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	const keys = 10_000
	got := value[string](t, e.pool, `
		select concat_ws(' ', count(distinct k), count(*) filter (where uuid_send(k) = substring(sha256(convert_to(format(E't%s\x01%s', i % 2, i / 2), 'UTF8')) for 16)))
		from generate_series(1, $1::integer) i
		cross join lateral (values (pgqueue._lock_key('t' || i % 2, (i / 2)::text))) v (k)`, keys)
	if want := fmt.Sprint(keys, keys); got != want {
		t.Errorf("different keys, and hashes of their texts: %s, want %s", got, want)
	}
	if same := value[bool](t, e.pool, "select pgqueue._lock_key('t', 'k') = pgqueue._window_key('t', 'k')"); same {
		t.Error("an active key and a window key share a hash")
	}
}

// Case54: the table unique_lock, which stores active keys, does not grow as tasks and their duplicates are enqueued. Completing a task
// deletes its key.
func TestLockTableStaysSmall(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	for round := range 3 {
		for i := range 50 {
			e.create(t, e.active(fmt.Sprintf("%d/%d", round, i)))
			e.enqueue(t, e.active(fmt.Sprintf("%d/%d", round, i)))
		}
		for _, task := range e.claimMany(t, e.pool, lease, 100) {
			e.complete(t, e.pool, task)
		}
	}
	if n := value[int](t, e.pool, "select count(*) from pgqueue.unique_lock where namespace = $1::text", e.ns); n != 0 {
		t.Errorf("%d keys of finished tasks are left", n)
	}
}

// L7, L10: if a task is pruned while a manual retry waits to lock its row, the retry fails with PQ008 (unknown task), not with an error
// about the task's status.
func TestL7_RetryOfAPrunedTask(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	id := e.create(t, e.active("k"))
	e.discard(t, e.pool, id)
	pruner, operator := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, pruner, "begin")
	exec(t, pruner, "select pgqueue.prune(failed_retention => '0', namespace => $1::text)", e.ns)
	done := make(chan error, 1)
	go func() {
		_, err := gen.Retry(t.Context(), operator, gen.RetryParams{TaskID: id, Namespace: &e.ns})
		done <- err
	}()
	pgtest.WaitBlocked(t, e.pool, operator.PgConn().PID())
	exec(t, pruner, "commit")
	wantError(t, wait(t, done), "PQ008")
}
