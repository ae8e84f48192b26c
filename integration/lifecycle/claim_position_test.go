package integration_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// deadTasks is the number of tasks that newOldSnapshotEnv completes while an old snapshot is open, which keeps their dead entries in
// task_claim_idx. Claims skip such entries by saving a position, a list of the index ranges that contain claimable tasks (see "Positions"
// in functions/README.md). A position stays valid for 2 ms per index entry that was read to build it, so with 3000 dead entries it lasts at
// least 6 s.
const deadTasks = 3000

// oldSnapshotEnv is a namespace in which another session holds an old snapshot. Since that snapshot was taken, deadTasks tasks have been
// enqueued and completed, so VACUUM cannot remove their index entries.
type oldSnapshotEnv struct{ fairnessEnv }

// newOldSnapshotEnv creates an oldSnapshotEnv in a new namespace. fields is a SQL expression for a jsonb object with extra enqueue options
// for the deadTasks tasks that this function enqueues and completes. The expression may use i, the task's number.
func newOldSnapshotEnv(t *testing.T, base fairnessEnv, fields string) oldSnapshotEnv {
	t.Helper()
	q := oldSnapshotEnv{base.inNewNamespace(t)}
	q.holdSnapshot(t)
	q.worker = value[uuid.UUID](t, q.pool, "select pgqueue.open_lease('w', '1 day', '{*}', namespace => $1)", q.ns)
	exec(t, q.pool, `select count(*) from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', 'dead') || `+fields+`) from generate_series(1, $2::integer) i), namespace => $1::text)`,
		q.ns, deadTasks)
	exec(t, q.pool, `select count(*) from (select array_agg(id) ids, array_agg(lease_number) numbers from pgqueue.claim($1, max_tasks => $3,
		namespace => $2::text)) c, pgqueue.complete_many(c.ids, c.numbers, namespace => $2::text)`, q.worker, q.ns, deadTasks)
	q.clock.forward(t, time.Minute)
	return q
}

// reads runs f and returns the cost of its reads in task_claim_idx, in index entries (see _claim_reads). It uses a new session, as a
// connection pooler might, so f cannot benefit from the session state of earlier claims.
func (q oldSnapshotEnv) reads(t *testing.T, f func(gen.DB)) int64 {
	t.Helper()
	conn := q.db.Conn(t, atLevel(readCommitted)) // positions are not saved at stricter levels
	const counter = "select pgqueue._claim_reads($1)"
	exec(t, conn, "begin")
	before := value[int64](t, conn, counter, q.ns)
	f(conn)
	reads := value[int64](t, conn, counter, q.ns) - before
	exec(t, conn, "commit")
	if err := conn.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return reads
}

// savePosition makes one claim, which finds no task but saves a claim position (see deadTasks). It then advances the clock by 50 ms.
func (q oldSnapshotEnv) savePosition(t *testing.T) {
	t.Helper()
	q.wantTurns(t, q.pool, "", 1)
	q.clock.forward(t, 50*time.Millisecond)
}

// ignoringOpenTransactions makes the cost of a claim independent of other tests. Normally a claim records which transactions are in
// progress on the server, including those of other tests. When one of them ends, the next claim searches the index again for tasks that the
// transaction may have written. This version of _record_open_transactions records no transactions.
const ignoringOpenTransactions = `create or replace function pgqueue._record_open_transactions(
		p_namespace text, p_position pgqueue.claim_position, p_now timestamptz)
	returns pgqueue.claim_position language plpgsql stable
	as 'begin p_position.valid_at := p_now; p_position.searched_from := null; return p_position; end'`

// newQuietFairnessEnv is like newFairnessEnv, but other tests' transactions cannot affect what a claim reads or finds.
func newQuietFairnessEnv(t *testing.T, options ...pgtest.Option) fairnessEnv {
	t.Helper()
	return newFairnessEnv(t, append(options, pgtest.WithSetup(ignoringOpenTransactions))...)
}

func TestL32_Case54_ClaimsSkipDeadRowsUnderOldSnapshot(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base := newQuietFairnessEnv(t, pgtest.Private())
	for name, fields := range map[string]string{
		"plain":            `'{}'::jsonb`,
		"other priorities": `jsonb_build_object('priority', i % 5)`,
		"fairness keys":    `jsonb_build_object('fairness_key', chr(97 + i % 3))`,
		"a key for each":   `jsonb_build_object('fairness_key', 'a' || i)`,
		"other queues":     `jsonb_build_object('queue', 'q' || i % 50)`,
	} {
		if !slow.IsLong() && name != "plain" && name != "fairness keys" {
			continue
		}
		q := newOldSnapshotEnv(t, base, fields)
		if reads := q.reads(t, func(db gen.DB) { q.wantTurns(t, db, "", 1) }); reads < deadTasks {
			t.Fatalf("%s: the first claim read only %d entries", name, reads)
		}
		q.savePosition(t)
		// Claims must stay cheap even with tasks that sort before the dead index entries. One such task stays locked at the front of the
		// queue, and the loop enqueues others with a run_after in the past.
		locked := q.add(t, gen.EnqueueParams{TaskName: "-", RunAfter: new(noon.Add(-time.Hour))})
		locker := q.session(t, readCommitted)
		exec(t, locker, "begin")
		exec(t, locker, "select pgqueue.reschedule($1::uuid, priority => 0, namespace => $2::text)", locked, q.ns)
		for i := range 12 {
			key := []string{"-", "b"}[i%2]
			q.load(t, key, 1, []string{`"delay": "0"`, `"delay": "1 ms"`, `"run_after": "2000-01-01Z"`}[i%3])
			q.clock.forward(t, 70*time.Millisecond)
			reads := q.reads(t, func(db gen.DB) {
				q.wantTurns(t, db, key, 2)
				exec(t, db, "select pgqueue.claim($1, wait_for => '6 s', namespace => $2::text)", q.worker, q.ns)
				exec(t, db, "select pgqueue.next_due($1, namespace => $2::text)", q.worker, q.ns)
			})
			if reads > deadTasks/10 {
				t.Errorf("%s: round %d read %d entries", name, i, reads)
			}
		}
		exec(t, locker, "rollback")
		q.wantTurns(t, q.pool, "-", 2)
	}
	checkInvariants(t, base.pool)
}

// L32: a task that stays locked at the front of a backlog does not make claims reread the index entries of the tasks that were claimed
// after it.
func TestL32_PositionSkipsALockedTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newQuietFairnessEnv(t), `'{}'::jsonb`)
	locked := q.add(t, gen.EnqueueParams{TaskName: "first"})
	q.clock.forward(t, time.Millisecond)
	q.load(t, "-", 1000)
	locker := q.session(t, readCommitted)
	exec(t, locker, "begin")
	exec(t, locker, "select pgqueue.reschedule($1::uuid, priority => 0, namespace => $2::text)", locked, q.ns)
	q.clock.forward(t, time.Minute)
	for range 9 {
		q.claimMany(t, q.pool, q.worker, 100)
		q.clock.forward(t, 70*time.Millisecond)
	}
	if reads := q.reads(t, func(db gen.DB) { q.wantTurns(t, db, "-", 1) }); reads > 300 {
		t.Errorf("a claim read %d entries after 900 tasks had overtaken a locked one", reads)
	}
	exec(t, locker, "rollback")
	q.wantTurns(t, q.pool, "first", 1)
}

// L32: when a saved claim position (see deadTasks) expires while the old snapshot is still open, claims postpone the full index scan that
// would rebuild the position. The test advances the clock by 30 minutes, and claims once after each minute.
func TestL32_NoFullScanWhileTheSnapshotLasts(t *testing.T) {
	notOnCitus(t, "a claim sees only the snapshots of the node that it calls")
	slow.Long(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newQuietFairnessEnv(t), `'{}'::jsonb`)
	q.savePosition(t)
	for minutes := range 30 {
		q.clock.forward(t, time.Minute)
		if reads := q.reads(t, func(db gen.DB) { q.wantTurns(t, db, "", 1) }); reads > deadTasks/10 {
			t.Fatalf("after %d minutes a claim read %d entries", minutes+1, reads)
		}
	}
}

func TestL32_ClaimFromManyQueues(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := oldSnapshotEnv{newFairnessEnv(t)}
	exec(t, q.pool, `select count(*) from pgqueue.enqueue_arrays(array_fill('t'::text, '{600}'),
		queues => array(select 'q' || i / 2 from generate_series(0, 599) i), namespace => $1::text)`, q.ns)
	served := map[string]bool{}
	for range 10 {
		if reads := q.reads(t, func(db gen.DB) { served[q.claimMany(t, db, q.worker, 1, "*")[0].Queue] = true }); reads > 50 {
			t.Errorf("a claim of one task from 300 queues read %d entries", reads)
		}
	}
	if len(served) != 10 {
		t.Errorf("10 claims served the queues %v", served)
	}
}

func TestL33_LateCommit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newFairnessEnv(t), `'{}'::jsonb`)
	q.savePosition(t)
	producer := q.session(t, readCommitted)
	exec(t, producer, "begin")
	exec(t, producer, "select pgqueue.enqueue('late', priority => 1, namespace => $1::text)", q.ns)
	for range 4 {
		q.clock.forward(t, 700*time.Millisecond)
		q.wantTurns(t, q.pool, "", 1)
	}
	exec(t, producer, "commit")
	q.wantTurns(t, q.pool, "late", 1)
}

// L33: a claim finds the tasks of a batch enqueue that waited an hour for a window key's lock. These tasks are easy to miss: a claim that
// uses a saved position (see deadTasks) searches for new tasks by the timestamps in their IDs, and the batch generated its IDs before the
// wait. The batch also has no transaction ID while it waits, so claims do not see it as in progress.
func TestL33_BatchThatWaited(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newQuietFairnessEnv(t), `'{}'::jsonb`)
	holder, producer := q.session(t, readCommitted), q.session(t, readCommitted)
	exec(t, holder, "begin")
	exec(t, holder, "select pgqueue.enqueue('a', window_key => 'k', window_length => '1 day', namespace => $1::text)", q.ns)
	exec(t, producer, "begin")
	done := make(chan error, 1)
	go func() {
		_, err := producer.Exec(t.Context(), `select from pgqueue.enqueue_many(
			'[{"task_name": "a", "window_key": "k", "window_length": "1 day"}, {"task_name": "b"}]', namespace => $1::text)`, q.ns)
		done <- err
	}()
	pgtest.WaitBlocked(t, q.pool, producer.PgConn().PID())
	q.clock.forward(t, time.Hour)
	q.savePosition(t)
	exec(t, holder, "rollback")
	if err := wait(t, done); err != nil {
		t.Fatal(err)
	}
	exec(t, producer, "commit")
	q.wantTurns(t, q.pool, "ab", 2)
}

// L32: after a burst of enqueues, reading all the new tasks to update the saved claim position (see deadTasks) costs more than scanning the
// index from the front. The first claim then replaces the position, so that the next claim does not read those tasks again.
func TestL32_PositionIsReplacedAfterABurst(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newQuietFairnessEnv(t, pgtest.Private()), `'{}'::jsonb`)
	q.savePosition(t)
	// The higher priority sorts these tasks before the dead index entries, so a scan from the front finds them cheaply.
	q.load(t, "-", 2*deadTasks, `"priority": 1`)
	q.clock.forward(t, time.Second)
	q.wantTurns(t, q.pool, "-", 1)
	conn := q.session(t, readCommitted)
	exec(t, conn, "begin")
	q.wantTurns(t, conn, "-", 1)
	if n := value[int](t, conn, `select sum(pg_stat_get_xact_tuples_returned(oid))::integer from pg_class
		where relnamespace = 'pgqueue'::regnamespace`); n > 100 {
		t.Errorf("the second claim after a burst read %d rows", n)
	}
}

// L33: a claim at REPEATABLE READ saves no claim position (see "Positions" in functions/README.md). The write could conflict with a
// position that was saved after the claim's snapshot was taken. The new position would also omit the tasks that this snapshot cannot see.
func TestL33_RepeatableReadSavesNoPosition(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newQuietFairnessEnv(t), `'{}'::jsonb`)
	q.savePosition(t)
	strict := q.session(t, repeatableRead)
	exec(t, strict, "begin")
	exec(t, strict, "select from pgqueue.lease where namespace = $1 for key share", q.ns)
	q.wantTurns(t, q.pool, "", 1)
	q.load(t, "-", 1)
	q.clock.forward(t, time.Second)
	q.wantTurns(t, strict, "", 1)
	exec(t, strict, "commit")
	q.wantTurns(t, q.pool, "-", 1)
}

// L33: claims eventually find a task that the saved claim position (see deadTasks) does not cover. The test creates two such tasks: one
// whose enqueue stalled after reading the clock, and one whose row was edited by hand.
func TestL33_PositionIsOnlyAHint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newQuietFairnessEnv(t), `'{}'::jsonb`)
	q.savePosition(t)
	q.wantTurns(t, q.pool, "", 1)
	q.clock.forward(t, -200*time.Millisecond) // simulates an enqueue that stalls for 200 ms after reading the clock
	q.add(t, gen.EnqueueParams{TaskName: "stalled"})
	q.clock.forward(t, 200*time.Millisecond+1024*time.Millisecond)
	q.wantTurns(t, q.pool, "stalled", 1)

	id := q.add(t, gen.EnqueueParams{TaskName: "edited", Delay: new(24 * time.Hour)})
	q.clock.forward(t, 2*time.Minute)
	q.wantTurns(t, q.pool, "", 1)
	exec(t, q.pool, "update pgqueue.task_live set run_after = $3 where namespace = $1 and id = $2", q.ns, id, noon)
	started := ""
	for range 24 { // two hours
		q.clock.forward(t, 5*time.Minute)
		started += q.turns(t, q.pool, 1)
	}
	if started != "edited" {
		t.Errorf("started %q after a task was edited by hand", started)
	}
}

// L33: after a random series of calls, claim and next_due return the same results whether or not they use a saved claim position. The
// comment on deadTasks explains positions.
func TestL33_SameTasksWithoutAPosition(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	base := newFairnessEnv(t)
	for seed := range uint64(3) {
		q, random := newOldSnapshotEnv(t, base, `jsonb_build_object('priority', 2)`), rand.New(rand.NewPCG(seed, 0))
		pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
		exec(t, q.pool, "select pgqueue.declare_scope('one', capacity => 1, namespace => $1::text)", q.ns)
		q.setWeight(t, "a", 1+int(seed))
		leases := []uuid.UUID{q.worker, q.lease(t, 24*time.Hour), q.handling(t, "x").worker}
		slowSession, reference := q.session(t, readCommitted), q.session(t, readCommitted)
		exec(t, slowSession, "begin")

		enqueue := func(db gen.DB, options string) {
			exec(t, db, fmt.Sprintf("select pgqueue.enqueue(%s, queue => %s, priority => %s, fairness_key => %s, %s, %s, namespace => $1::text)",
				pick("'x'", "'y'"), pick("null", "null", "'other'"), pick("0", "0", "1"), pick("null", "'a'", "'b'"),
				pick("delay => null", "delay => null", "delay => '200 ms'", "run_after => timestamptz '2000-01-01' + $2::integer * interval '1 s'"),
				options)+" where $2::integer >= 0", q.ns, random.IntN(1000))
		}
		// change picks a random unlocked task with the given status, if there is one, and calls a SQL function on it. The parameter call is
		// the start of the SQL call: the function's name and its arguments, without the namespace and the closing parenthesis.
		change := func(db gen.DB, status, call string) {
			task := value[*uuid.UUID](t, db, `select (select id from pgqueue.task_live where namespace = $1 and status::text = $2 and name <> 'dead'
				and (lock_key is null or not $4) -- a LATEST enqueue may wait for its key's task
				order by md5(created_at::text || $3::integer) limit 1 for no key update skip locked)`, q.ns, status, random.IntN(1000), db == gen.DB(slowSession))
			if task != nil {
				exec(t, db, "select pgqueue."+call+", namespace => $1::text) from pgqueue.get_task($2::uuid, $1::text)", q.ns, *task)
			}
		}
		calls := [][2]string{
			{"RUNNING", "complete(id, lease_number"},
			{"RUNNING", "complete(id, lease_number"},
			{"RUNNING", "fail(id, lease_number, 'e', retry_after => '100 ms'"},
			{"RUNNING", "snooze(id, lease_number, delay => '0'"},
			{"RUNNING", "hand_back(array[id], array[lease_number]"},
			{"READY", "reschedule(id, priority => 3"},
			{"READY", "reschedule(id, run_after => '1999-01-01'"},
			{"READY", "run_now(array[id]"},
			{"READY", "run_now(array[id], delay => '300 ms'"},
			{"READY", "discard(id"},
			{"DISCARDED", "retry(id"},
		}
		claims, withPosition := 0, 0
		for step := range 300 {
			q.clock.forward(t, time.Duration(1+random.IntN(80))*time.Millisecond)
			switch n := random.IntN(20); {
			case n < 4:
				enqueue(q.pool, pick("metadata => null", "resource_keys => '{one}'", "active_key => 'k', on_duplicate => 'LATEST'"))
			case n < 5:
				enqueue(slowSession, "metadata => null")
			case n < 6:
				change(slowSession, "READY", "reschedule(id, delay => '0'")
			case n < 7:
				exec(t, slowSession, pick("commit and chain", "rollback and chain"))
			case n < 13:
				call := calls[random.IntN(len(calls))]
				change(q.pool, call[0], call[1])
			default:
				lease, size := leases[random.IntN(len(leases))], 1+random.IntN(3)
				observe := func(db gen.DB) []string {
					seen := []string{value[string](t, db, "select pgqueue.next_due($1, namespace => $2::text)::text", lease, q.ns)}
					for _, task := range q.claimMany(t, db, lease, size) {
						seen = append(seen, task.ID.String())
					}
					return seen
				}
				exec(t, reference, "begin")
				exec(t, reference, "delete from pgqueue.claim_position where namespace = $1", q.ns)
				want := observe(reference)
				exec(t, reference, "rollback")
				claims++
				withPosition += value[int](t, q.pool, `select count(ranges) from pgqueue._load_position($1, $2, $3, pgqueue._now())`, q.ns,
					value[[]string](t, q.pool, "select coalesce(queues, '{default}') from pgqueue.lease where namespace = $1 and id = $2", q.ns, lease),
					value[[]string](t, q.pool, "select task_names from pgqueue.lease where namespace = $1 and id = $2", q.ns, lease))
				if got := observe(q.pool); !slices.Equal(got, want) {
					t.Fatalf("seed %d, step %d: next_due and the claim returned %v, and without a position %v", seed, step, got, want)
				}
			}
		}
		exec(t, slowSession, "commit")
		if withPosition < claims*2/3 {
			t.Errorf("seed %d: only %d of %d claims had a position", seed, withPosition, claims)
		}
	}
	checkInvariants(t, base.pool)
}
