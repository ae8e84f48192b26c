package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// holdSnapshot opens a transaction and holds its snapshot until release is called. Until then, PostgreSQL cannot remove the row versions
// that later updates and deletes leave behind.
func (e *env) holdSnapshot(t testing.TB) (release func()) {
	t.Helper()
	conn := e.session(t, repeatableRead)
	exec(t, conn, "begin")
	exec(t, conn, "select count(*) from pgqueue.task where namespace = $1::text", e.ns)
	return func() { exec(t, conn, "commit") }
}

// entriesRead runs f in a transaction on conn, and returns how many index entries f read. indexes is a space-separated list of the indexes
// to count. The count is a measure of cost, because each entry requires a table lookup.
func entriesRead(t testing.TB, conn *pgx.Conn, indexes string, f func()) int64 {
	t.Helper()
	const read = "select sum(pg_stat_get_xact_tuples_returned(('pgqueue.' || i)::regclass))::bigint from unnest($1::text[]) i"
	exec(t, conn, "begin")
	before := value[int64](t, conn, read, strings.Fields(indexes))
	f()
	after := value[int64](t, conn, read, strings.Fields(indexes))
	exec(t, conn, "commit")
	return after - before
}

// repeatCommitted runs PL/pgSQL statements n times, and commits after each iteration. The statements can use the variables ns (the
// namespace), lease and i (the iteration, starting at 1).
func (e *env) repeatCommitted(t testing.TB, conn *pgx.Conn, lease uuid.UUID, n int, statements string) {
	t.Helper()
	exec(t, conn, fmt.Sprintf("do $$ declare ns text := '%s'; lease uuid := '%s'; begin for i in 1 .. %d loop %s; commit; end loop; end $$",
		e.ns, lease, n, statements))
}

const runOneTask = "perform pgqueue.complete(id, lease_number, namespace => ns) from pgqueue.claim(lease, namespace => ns)"

// backlogUnderSnapshot enqueues n tasks with the resource key k, which lets only one run at a time. It then runs the first 300 while
// another session holds a snapshot. The remaining tasks stay blocked on the key.
func (e *env) backlogUnderSnapshot(t testing.TB, n int) (conn *pgx.Conn, lease uuid.UUID) {
	t.Helper()
	conn, lease = e.session(t, readCommitted), e.lease(t, time.Hour)
	exec(t, conn, `select pgqueue.enqueue('work', resource_keys => '{k}', run_after => $2::timestamptz - interval '1 hour' + i * interval '1 ms', namespace => $1::text)
		from generate_series(1, $3::integer) i`, e.ns, noon, n)
	e.holdSnapshot(t)
	e.complete(t, conn, e.claimMany(t, conn, lease, n)[0])
	e.repeatCommitted(t, conn, lease, 299, runOneTask)
	return conn, lease
}

// M7: while an old snapshot is held, claiming and completing a task reads neither the dead versions of its resource key's rows nor the dead
// index entries of earlier tasks that waited for the key.
func TestM7_ResourceKey(t *testing.T) {
	notOnCitus(t, "the statistics of the rows are on the other nodes")
	slow.Long(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.limit(t, gen.DeclareScopeParams{Key: "k", Capacity: ptr(1), Rate: ptr(1000), Per: ptr(time.Second)})
	conn, lease := e.backlogUnderSnapshot(t, 1000)
	e.repeatCommitted(t, conn, lease, 600, "perform setval('pgqueue_test.ahead_by', i * 1000000); "+runOneTask)
	// Give a second key a row in resource_state. ANALYZE then finds only two live rows in a table of many pages. The queries must stay
	// efficient with those statistics.
	e.repeatCommitted(t, conn, lease, 9, `perform pgqueue.enqueue('work', queue => 'other', resource_keys => '{other}', namespace => ns);
		perform pgqueue.complete(id, lease_number, namespace => ns) from pgqueue.claim(lease, '{other}', namespace => ns)`)
	exec(t, conn, "analyze pgqueue.resource_key, pgqueue.resource_state, pgqueue.resource_start, pgqueue.task_live")
	for indexes, limit := range map[string]int64{"task_wait_idx": 100, "resource_key_pkey resource_state_pkey": 12, "resource_start_pkey": 10} {
		read := entriesRead(t, conn, indexes, func() { e.complete(t, conn, e.claimMany(t, conn, lease, 1)[0]) })
		if read > limit {
			t.Errorf("a task read %d entries of %s, want at most %d", read, indexes, limit)
		}
	}
	if started := value[int](t, conn, `select count(*) from pgqueue.task
		where status = 'SUCCESSFUL' and run_after <= $1::timestamptz - interval '1 hour' + interval '903 ms'`, noon); started != 903 {
		t.Errorf("%d of the first 903 tasks have run, want all", started)
	}
	checkInvariants(t, e.pool)
}

// M7, S8, S5: while an old snapshot is held, scans for the tasks that wait for a resource key start at a saved due time, called a floor
// (see _move_floors). A newly blocked task that sorts before the other waiting tasks, or is in another queue, must still be found and start
// next. In the case "contended", another transaction has locked the resource key, so the claim that blocks the task cannot update the
// floors. wake_step must then wake the task.
func TestM7_BlockedAheadOfTheBacklog(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	conn, lease := e.backlogUnderSnapshot(t, 320)
	early := noon.Add(-2 * time.Hour)
	for _, c := range []struct {
		name      string
		task      gen.EnqueueParams
		contended bool
	}{
		{name: "backdated", task: gen.EnqueueParams{RunAfter: &early}},
		{name: "higher priority", task: gen.EnqueueParams{Priority: ptr(5)}},
		{name: "other queue", task: gen.EnqueueParams{Queue: ptr("other")}},
		{name: "contended", task: gen.EnqueueParams{Priority: ptr(9)}, contended: true},
	} {
		running := e.claimMany(t, conn, lease, 1)[0]
		c.task.ResourceKeys = []string{"k"}
		id := e.add(t, c.task)
		other := e.session(t, readCommitted)
		exec(t, other, "begin")
		if c.contended {
			exec(t, other, "select from pgqueue.resource_key where namespace = $1::text for no key update", e.ns)
		}
		e.claimMany(t, conn, lease, 1, "other", "default")
		exec(t, other, "commit")
		if reason := e.waitsFor(t, id); reason != "key k" {
			t.Fatalf("%s: the task waits for %q, want key k", c.name, reason)
		}
		e.complete(t, conn, running)
		if c.contended {
			e.sweep(t)
		}
		e.complete(t, conn, e.claim(t, conn, lease, id, "other", "default"))
	}
	checkInvariants(t, e.pool)
}

// M7, S1, S13: however many tasks start with a resource key, the key's limit holds and each task gets a higher fencing token than the
// previous one. A claim whose snapshot predates the latest start fails with a serialization error instead of exceeding the limit.
func TestM7_BusyKeyKeepsItsLimit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	lease := e.lease(t, 24*time.Hour)
	e.add(t, gen.EnqueueParams{Queue: ptr("other"), ResourceKeys: []string{"k"}})
	var fence int64
	var running gen.ClaimedTask
	late := e.session(t, repeatableRead)
	for i := range 20 {
		exec(t, late, "begin")
		exec(t, late, "select count(*) from pgqueue.task where namespace = $1::text", e.ns)
		running = e.wantStarts(t, e.pool, lease, e.keyed(t, "k"))[0]
		if *running.Fence <= fence {
			t.Fatalf("start %d has the fence %d after %d", i, *running.Fence, fence)
		}
		fence = *running.Fence
		_, err := gen.Claim(t.Context(), late, gen.ClaimParams{LeaseID: lease, Queues: []string{"other"}, Namespace: &e.ns})
		wantError(t, err, "40001")
		exec(t, late, "rollback")
		if i < 19 {
			e.complete(t, e.pool, running)
		}
	}
	rowsAfterRelease := func() int {
		exec(t, e.pool, "select pgqueue.release_stale(namespace => $1::text)", e.ns)
		return value[int](t, e.pool, `select (select count(*) from pgqueue.resource_key where namespace = $1::text)
			+ (select count(*) from pgqueue.resource_state where namespace = $1::text)`, e.ns)
	}
	clock.forward(t, 2*time.Hour)
	if rows := rowsAfterRelease(); rows != 2 {
		t.Errorf("a key with a running task has %d rows, want 2", rows)
	}
	e.complete(t, e.pool, running)
	if rows := rowsAfterRelease(); rows != 0 {
		t.Errorf("an unused key has %d rows, want 0", rows)
	}
}

// M7: while an old snapshot is held, looking up a queue's row or a held active key reads the newest row version first, and so does not read
// the dead versions.
func TestM7_RewrittenRows(t *testing.T) {
	notOnCitus(t, "the statistics of the rows are on the other nodes")
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	conn, lease := e.session(t, readCommitted), e.lease(t, time.Hour)
	e.holdSnapshot(t)
	e.repeatCommitted(t, conn, lease, 1000, `perform pgqueue.claim(lease, wait_for => '1 hour', namespace => ns);
		perform pgqueue.claim(lease, wait_for => '0', polling => true, namespace => ns)`)
	e.repeatCommitted(t, conn, lease, 200, "perform pgqueue.enqueue('hot', active_key => 'k', namespace => ns); "+runOneTask)
	const hot = "select pgqueue.enqueue('hot', active_key => 'k', namespace => $1::text)"
	if read := entriesRead(t, conn, "queue_pkey", func() { exec(t, conn, hot, e.ns) }); read > 2 {
		t.Errorf("an enqueue read %d entries of queue_pkey, want at most 2", read)
	}
	read := entriesRead(t, conn, "unique_lock_pkey", func() {
		exec(t, conn, hot, e.ns)
		exec(t, conn, `select pgqueue.enqueue_many('[{"task_name": "hot", "active_key": "k"}]', namespace => $1::text)`, e.ns)
		e.complete(t, conn, e.claimMany(t, conn, lease, 1)[0])
	})
	if read > 10 {
		t.Errorf("two duplicates and an outcome read %d entries of unique_lock_pkey, want at most 10", read)
	}
}

// M7: routine maintenance stops deleting tasks while an old snapshot is held, and catches up afterwards. An explicit call of prune deletes
// tasks regardless.
func TestM7_CleanupWaits(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	conn := e.session(t, readCommitted)
	lease := value[uuid.UUID](t, conn, "select pgqueue.open_lease('w', '1 day', task_names => '{work}', namespace => $1::text)", e.ns)
	exec(t, conn, "select pgqueue.set_retention('1 second', '1 second', namespace => $1::text)", e.ns)
	e.limit(t, gen.DeclareScopeParams{Key: "k", Rate: ptr(1), Per: ptr(time.Millisecond)})
	const batch = 3000
	runBatch := func() {
		exec(t, conn, "select count(*) from pgqueue.enqueue_arrays(array_fill('work'::text, array[$2::integer]), namespace => $1::text)", e.ns, batch)
		exec(t, conn, `select count(*) from (select array_agg(id) as ids, array_agg(lease_number) as numbers
			from pgqueue.claim($2::uuid, max_tasks => $3::integer, namespace => $1::text)) c, pgqueue.complete_many(c.ids, c.numbers, namespace => $1::text)`,
			e.ns, lease, batch)
	}
	maintain := func() {
		clock.forward(t, time.Minute)
		for _, call := range []string{"archive_step(", "prune_step("} {
			exec(t, conn, "select pgqueue."+call+"namespace => $1::text)", e.ns)
		}
		exec(t, conn, "select pgqueue.list_unhandled($2::uuid, $1::text)", e.ns, lease)
	}
	release := e.holdSnapshot(t)
	for range 4 {
		runBatch()
		maintain()
	}
	if orOnCitus(true, false) {
		if read := entriesRead(t, conn, "task_pkey task_lease_idx task_history_age_idx", maintain); read > 100 {
			t.Errorf("maintenance read %d index entries, want at most 100", read)
		}
	}
	kept := e.tasks(t)
	if kept < batch {
		t.Fatalf("%d tasks are left, want at least the last %d", kept, batch)
	}

	// While an old snapshot prevents vacuuming, wake_step only rarely searches for resource keys that have waiting tasks (see _wake_step).
	// Between searches, it must still wake the tasks of the keys that the last search found. To test this, the second loop below postpones
	// the maintenance job 'search' indefinitely, so that only its first iteration can search.
	var limited []uuid.UUID
	for range 3 {
		limited = append(limited, e.keyed(t, "k"))
		clock.forward(t, time.Millisecond)
	}
	exec(t, conn, "update pgqueue.lease set task_names = null where namespace = $1::text", e.ns)
	for _, id := range limited {
		e.complete(t, conn, e.wantStarts(t, conn, lease, id)[0])
		e.wantStarts(t, conn, lease)
		clock.forward(t, 2*time.Millisecond)
		e.sweep(t)
		exec(t, conn, "update pgqueue.chore set due_at = 'infinity' where namespace = $1::text and name = 'search'", e.ns)
	}
	if orOnCitus(true, false) {
		exec(t, conn, "select pgqueue.enqueue('work', resource_keys => '{other}', namespace => $1::text) from generate_series(1, 200)", e.ns)
		running := e.claimMany(t, conn, lease, 200)[0]
		exec(t, conn, "select pgqueue.discard(id, namespace) from pgqueue.task where namespace = $1::text and status = 'READY'", e.ns)
		e.complete(t, conn, running)
		clock.forward(t, time.Second)
		if read := entriesRead(t, conn, "task_wait_idx", func() { exec(t, conn, "select pgqueue.wake_step($1::text)", e.ns) }); read > 20 {
			t.Errorf("a sweep read %d entries of task_wait_idx, want none of the 199 that the other key left", read)
		}
	}

	pruned := value[int](t, conn, "select (pgqueue.prune(max_tasks => 100, namespace => $1::text)).tasks", e.ns)
	if pruned != 100 {
		t.Errorf("prune deleted %d tasks, want 100", pruned)
	}
	release()
	// Retry, because an automatic ANALYZE may still hold an old snapshot for a short time.
	for deadline := time.Now().Add(time.Minute); e.tasks(t) > 0; maintain() {
		if time.Now().After(deadline) {
			t.Fatalf("%d tasks are left after the snapshot has ended", e.tasks(t))
		}
	}
	checkInvariants(t, e.pool)
}

// M7: archiving and pruning must not leave a multixact in the xmax of the rows that they delete. An index scan normally marks the entry of
// a deleted row as dead, so that later scans skip it, but it does not if xmax is a multixact. Each pruning step would then visit every row
// that was deleted since the last vacuum.
func TestM7_CleanupLeavesNoMultixacts(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "the rows have the transaction IDs of other nodes")
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	conn, lease := e.session(t, readCommitted), e.lease(t, time.Hour)
	e.add(t, gen.EnqueueParams{})
	e.complete(t, conn, e.claimMany(t, conn, lease, 1)[0])
	for _, c := range []struct{ table, step string }{{"task_live", "archive_step"}, {"task_history", "prune_step"}} {
		observer := e.session(t, repeatableRead) // still sees the row after it is deleted
		exec(t, observer, "begin")
		before := value[int64](t, observer, "select pg_current_xact_id()::text::bigint % (2 ^ 32)::bigint")
		exec(t, conn, "select pgqueue."+c.step+"($1::text)", e.ns)
		if xmax := value[int64](t, observer, "select xmax::text::bigint from pgqueue."+c.table); xmax <= before {
			t.Errorf("after %s, the row's xmax is %d, want a transaction ID above %d", c.step, xmax, before)
		}
		exec(t, observer, "commit")
		clock.stop(t, noon.AddDate(0, 0, 8))
	}
}
