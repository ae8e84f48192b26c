package integration_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// S2, S8, Case85: a task that is scheduled, in backoff, in a paused queue or waiting for another resource key uses none of its resource
// key's capacity, and blocks no other task.
func TestS2_OnlyRunningTasksUseSlots(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	exec(t, e.pool, "select pgqueue.pause_queue('paused', $1::text)", e.ns)
	blocker := e.keyed(t, "busy")
	e.wantStarts(t, e.pool, lease, blocker)
	failed := e.keyed(t, "k")
	e.fail(t, e.pool, e.wantStarts(t, e.pool, lease, failed)[0], gen.TaskStatusReady)
	e.add(t, gen.EnqueueParams{Delay: ptr(24 * time.Hour), Priority: ptr(9), ResourceKeys: []string{"k"}})
	e.add(t, gen.EnqueueParams{Queue: ptr("paused"), Priority: ptr(9), ResourceKeys: []string{"k"}})
	e.add(t, gen.EnqueueParams{Priority: ptr(9), ResourceKeys: []string{"k", "busy"}})
	due := e.keyed(t, "k")
	exec(t, e.pool, "update pgqueue.task set run_after = now() + interval '1 day' where namespace = $1::text and id = $2::uuid", e.ns, failed.String())
	e.wantStarts(t, e.pool, lease, due)
	checkInvariants(t, e.pool)
}

// S6, Case80, Case98: waiting for a resource key does not use an attempt. The task keeps its lease number, due time and position in the
// queue, and is listed as READY with the key that it waits for. Its row is written only once, however often workers poll. Although the
// lease number is unchanged, another outcome for the previous attempt is rejected, because the task is not RUNNING.
func TestS6_WaitingUsesNoAttempt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	waiting := e.keyed(t, "k")
	first := e.wantStarts(t, e.pool, lease, waiting)[0]
	if _, err := gen.Fail(t.Context(), e.pool, gen.FailParams{TaskID: waiting, LeaseNumber: first.LeaseNumber, Error: "boom", RetryAfter: ptr(time.Duration(0)), Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	running := e.wantStarts(t, e.pool, lease, e.add(t, gen.EnqueueParams{Priority: ptr(1), ResourceKeys: []string{"k"}}))[0]
	if waits := e.waitsFor(t, waiting); waits != "key k" {
		t.Fatalf("the task waits for %q", waits)
	}
	const written = "select xmin::text || ctid::text from pgqueue.task where namespace = $1::text and id = $2::uuid"
	before, row := e.task(t, waiting), value[string](t, e.pool, written, e.ns, waiting.String())
	if before.Attempt != 1 || before.LeaseNumber != first.LeaseNumber {
		t.Errorf("the task is %s after its attempt %s", show(before), show(first))
	}
	for range 20 {
		e.wantStarts(t, e.pool, lease)
		e.sweep(t)
	}
	if now := value[string](t, e.pool, written, e.ns, waiting.String()); now != row {
		t.Errorf("the waiting task was written: %s, then %s", row, now)
	}
	e.wantFenced(t, e.pool, first)
	found, err := gen.FindTasks(t.Context(), e.pool, gen.FindTasksParams{Statuses: []string{"READY"}, Namespace: &e.ns})
	if err != nil || len(found.TaskIDs) != 1 || found.TaskIDs[0] != waiting {
		t.Errorf("READY are %s, %v", show(found), err)
	}
	e.complete(t, e.pool, running)
	second := e.wantStarts(t, e.pool, lease, waiting)[0]
	if second.Attempt != 2 || second.LeaseNumber != first.LeaseNumber+1 || !second.RunAfter.Equal(before.RunAfter) {
		t.Errorf("the second attempt is %s, the first was %s", show(second), show(first))
	}
	checkInvariants(t, e.pool)
}

// S7, Case81, Case82, Case96: the front of the queue has 10,000 tasks with one busy resource key. Each claim marks only a bounded number of
// them as blocked, and later claims do not scan the blocked ones.
func TestS7_ManyWaitingTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	const waiting, batch = 10_000, 500
	lease := e.lease(t, time.Hour)
	blocker := e.wantStarts(t, e.pool, lease, e.keyed(t, "k"))[0]
	exec(t, e.pool, `select count(*) from pgqueue.enqueue_arrays(array_fill('work'::text, array[$1::integer]),
		resource_keys => (select jsonb_agg('["k"]'::jsonb) from generate_series(1, $1::integer)), namespace => $2::text)`, waiting, e.ns)
	free := []uuid.UUID{e.keyed(t, "free"), e.keyed(t)}
	conn := e.session(t, readCommitted)
	for parked := 0; ; {
		claimed := e.claimMany(t, conn, lease, batch)
		now := int(e.explainScope(t, "k").Waiting)
		if now-parked > 10*batch {
			t.Fatalf("one claim has looked at %d tasks", now-parked)
		}
		parked = now
		if len(claimed) > 0 {
			if len(claimed) != len(free) || claimed[0].ID != free[0] || claimed[1].ID != free[1] || parked != waiting {
				t.Errorf("claimed %s while %d tasks wait", show(claimed), parked)
			}
			break
		}
	}
	exec(t, e.pool, "vacuum pgqueue.task")
	// The claims above may have saved a position (see "Positions" in functions/README.md). Delete it, because a claim that uses a position
	// sometimes rereads the newest tasks, even blocked ones, which would inflate the count below.
	exec(t, e.pool, "delete from pgqueue.claim_position where namespace = $1", e.ns)
	exec(t, conn, "begin")
	const walked = `select sum(pg_stat_get_xact_tuples_returned(i.indexrelid) + pg_stat_get_xact_numscans(i.indexrelid))::bigint + pg_stat_get_xact_tuples_returned(i.indrelid)
		from pg_catalog.pg_index i where i.indrelid = 'pgqueue.task_live'::regclass group by i.indrelid`
	before := value[int64](t, conn, walked)
	next := e.keyed(t, "free 2")
	e.wantStarts(t, conn, lease, next)
	e.complete(t, conn, blocker)
	if n := value[int64](t, conn, walked) - before; n > 100 {
		t.Errorf("a claim and an outcome walked over %d rows", n)
	}
	exec(t, conn, "commit")
	checkInvariants(t, e.pool)
}

// S8, Case77: the tasks that wait for a resource key start in order of priority, due time and ID. That order applies per queue: a freed
// slot wakes the first waiting task of each queue.
func TestS8_Order(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	lease := e.lease(t, time.Hour)
	running := e.wantStarts(t, e.pool, lease, e.keyed(t, "k"))[0]
	add := func(priority int, due time.Time) uuid.UUID {
		return e.add(t, gen.EnqueueParams{Priority: &priority, RunAfter: &due, ResourceKeys: []string{"k"}})
	}
	early := noon.Add(-time.Hour)
	low, late, first := add(-1, early), add(0, noon), add(0, early)
	twins := []uuid.UUID{add(5, early), add(5, early)}
	if twins[0].String() > twins[1].String() {
		twins[0], twins[1] = twins[1], twins[0]
	}
	other := e.add(t, gen.EnqueueParams{Queue: ptr("other"), Priority: ptr(-100), ResourceKeys: []string{"k"}})
	e.wantStarts(t, e.pool, lease)
	if claimed := e.claimMany(t, e.pool, lease, 1, "other"); len(claimed) != 0 {
		t.Fatalf("claimed %s", show(claimed))
	}
	for i, want := range []uuid.UUID{twins[0], twins[1], first, late, low} {
		e.complete(t, e.pool, running)
		if waits := e.waitsFor(t, other); i == 0 && waits != "" {
			t.Errorf("the first of the other queue waits for %q", waits)
		}
		running = e.wantStarts(t, e.pool, lease, want)[0]
	}
	e.complete(t, e.pool, running)
	e.claim(t, e.pool, lease, other, "other")
	checkInvariants(t, e.pool)
}

// S8: a new task queues behind the tasks that already wait for its resource key, even if the key's slot was freed without waking them.
// Here, the slot is freed by deleting the running task's row.
func TestS8_NewTaskQueuesBehindWaiters(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	first, older := e.keyed(t, "k"), e.keyed(t, "k")
	e.wantStarts(t, e.pool, lease, first)
	exec(t, e.pool, "delete from pgqueue.task where namespace = $1::text and id = $2::uuid", e.ns, first.String())
	e.keyed(t, "k")
	e.wantStarts(t, e.pool, lease, older)
	checkInvariants(t, e.pool)
}
