package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/interleave"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// twoProducers returns a spec in which sessions a and b enqueue the same key. Session a does so in a transaction, after setting a
// savepoint.
func twoProducers(setup ...string) interleave.Spec {
	query := "select (r).disposition, (r).duplicate_match, (r).task_id is not null from (select pgqueue.enqueue_unique('send', active_key => 'k') as r) x"
	return interleave.Spec{
		Setup:      setup,
		Isolations: interleave.AllLevels,
		Sessions: []interleave.Session{
			{Name: "a", Setup: []string{"begin", "savepoint before"}, Steps: []interleave.Step{
				{Name: "a enqueues", SQL: query}, {Name: "a commits", SQL: "commit"}, {Name: "a rolls back", SQL: "rollback"},
				{Name: "a rolls back to savepoint", SQL: "rollback to savepoint before"}, {Name: "a goes on", SQL: "commit"},
			}},
			{Name: "b", Steps: []interleave.Step{{Name: "b enqueues", SQL: query}}},
		},
		After: func(t testing.TB, s *interleave.State) {
			want := 1
			if _, both := s.Results["a goes on"]; both && s.Results["b enqueues"].Err != nil {
				want = 0
			}
			if n := value[int](t, s.Conn, "select count(*) from pgqueue.task where status in ('READY', 'RUNNING')"); n != want {
				t.Errorf("%d pending tasks, want %d", n, want)
			}
			checkInvariants(t, s.Conn)
		},
	}
}

var (
	created = []string{"CREATED|NULL|t"}
	reused  = []string{"REUSED|ACTIVE|t"}

	waitOrders = []interleave.Order{
		{Name: "commit", Steps: []interleave.At{
			{Step: "a enqueues", Rows: created},
			{Step: "b enqueues", Blocks: true, Rows: reused, ErrorAt: race40001},
			{Step: "a commits", Unblocks: []string{"b enqueues"}},
		}},
		{Name: "rollback", Steps: []interleave.At{
			{Step: "a enqueues", Rows: created},
			{Step: "b enqueues", Blocks: true, Rows: created},
			{Step: "a rolls back", Unblocks: []string{"b enqueues"}},
		}},
		{Name: "rolled back to savepoint before", Steps: []interleave.At{
			{Step: "a enqueues", Rows: created},
			{Step: "a rolls back to savepoint"},
			{Step: "b enqueues", Rows: created},
			{Step: "a goes on"},
		}},
	}

	rollbackToSavepoint = interleave.Order{Name: "rollback to savepoint", Steps: []interleave.At{
		{Step: "a enqueues", Rows: created},
		{Step: "b enqueues", Blocks: true, Rows: created},
		{Step: "a rolls back to savepoint", Unblocks: []string{"b enqueues"}},
		{Step: "a goes on"},
	}}
	// Above READ COMMITTED, session a's enqueue writes its rows in a subtransaction. That subtransaction has ended when session b starts to
	// wait, so PostgreSQL makes b wait for a's top-level transaction. Rolling back to the savepoint therefore does not unblock b.
	// At SERIALIZABLE, a's reads still count as conflicts after that rollback, so b fails with 40001 once a commits.
	lateRollbackToSavepoint = interleave.Order{Name: "rollback to savepoint, freed at the end", Steps: []interleave.At{
		{Step: "a enqueues", Rows: created},
		{Step: "b enqueues", Blocks: true, Rows: created, ErrorAt: map[interleave.Isolation]string{interleave.Serializable: "40001"}},
		{Step: "a rolls back to savepoint"},
		{Step: "a goes on", Unblocks: []string{"b enqueues"}},
	}}
)

// A16, Case01, Case08, Case44: a duplicate of an uncommitted enqueue waits for that transaction. If the transaction commits, the duplicate
// returns REUSED, or fails with 40001 above READ COMMITTED (Case02). If it rolls back, entirely or to a savepoint, the duplicate returns
// CREATED.
func TestA16_WaitsForAnUncommittedEnqueue(t *testing.T) {
	t.Parallel()
	runWaits(t)
}

// runWaits runs the interleavings of twoProducers in two subtests. In the first, session a uses READ COMMITTED and session b uses each
// isolation level in turn. In the second, both sessions use the same level: first REPEATABLE READ, then SERIALIZABLE.
func runWaits(t *testing.T, setup ...string) {
	t.Run("a at read committed", func(t *testing.T) {
		t.Parallel()
		spec := twoProducers(setup...)
		spec.Sessions[0].Isolation = interleave.ReadCommitted
		spec.Orders = append([]interleave.Order{rollbackToSavepoint}, waitOrders...)
		interleave.Run(t, spec)
	})
	t.Run("both", func(t *testing.T) {
		slow.Test(t)
		t.Parallel()
		spec := twoProducers(setup...)
		spec.Isolations = []interleave.Isolation{interleave.RepeatableRead, interleave.Serializable}
		spec.Orders = append([]interleave.Order{lateRollbackToSavepoint}, waitOrders...)
		interleave.Run(t, spec)
	})
}

// A18, Case12: two enqueues compete for a key whose previous holder is settled or deleted. The results are the same as for a key that was
// never used.
func TestA18_TwoTakeovers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, setup := range map[string][]string{
		"settled": settledHolder,
		"gone":    append(settledHolder[:3:3], "delete from pgqueue.task"),
	} {
		t.Run(name, func(t *testing.T) {
			if name != "settled" {
				slow.Long(t)
			}
			t.Parallel()
			runWaits(t, setup...)
		})
	}
}

// A16, Case07: lock_timeout limits how long an enqueue waits for a key. On timeout, the enqueue writes nothing and fails with 40001, and
// the message includes PostgreSQL's lock timeout message. With wait => false, it fails with 40001 immediately.
func TestA16_BoundedWaits(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "a session's lock_timeout does not reach the other nodes")
	t.Parallel()
	e := newEnv(t)
	for _, level := range levels {
		for _, name := range []string{"free", "settled", "window"} {
			t.Run(level+"/"+name, func(t *testing.T) {
				e := e.newNamespace()
				r := e.active("k")
				switch name {
				case "settled":
					id := e.create(t, r)
					e.leaveStale(t, func() { e.discard(t, e.pool, id) })
				case "window":
					r = e.window("k", time.Hour)
				}
				rows := e.rows(t)
				first := e.session(t, readCommitted)
				exec(t, first, "begin")
				wantCreated(t, enqueue(t, first, r))

				limited := e.session(t, level, pgtest.RuntimeParam("lock_timeout", "50ms"))
				_, err := gen.EnqueueUnique(t.Context(), limited, r)
				failed := wantRace(t, err, "lock_timeout")
				if text := "canceling statement due to lock timeout"; !strings.Contains(failed.Message, text) || member(t, []byte(failed.Detail), "error") != text {
					t.Errorf("the error is %s, %s; want the server's own text in it", failed.Message, failed.Detail)
				}
				exec(t, limited, "begin")
				got := tryEnqueue(t, limited, r)
				wantRejection(t, got, "40001")
				if cause := member(t, got.ErrorDetail, "cause"); cause != "lock_timeout" {
					t.Errorf("the cause is %s", cause)
				}
				exec(t, limited, "commit")

				// This session starts without a lock_timeout, so only the option wait => false keeps the first enqueue from blocking. The
				// session then sets a lock_timeout, which enqueues with that option must leave unchanged.
				nonBlocking := e.session(t, level)
				r.Wait = ptr(false)
				_, err = gen.EnqueueUnique(t.Context(), nonBlocking, r)
				wantRace(t, err, "busy")
				exec(t, nonBlocking, "begin")
				exec(t, nonBlocking, "set local lock_timeout = '7s'")
				got = tryEnqueue(t, nonBlocking, r)
				wantRejection(t, got, "40001")
				free := e.active("another key")
				free.Wait = ptr(false)
				enqueue(t, nonBlocking, free)
				if bound := value[string](t, nonBlocking, "select current_setting('lock_timeout')"); bound != "7s" {
					t.Errorf("lock_timeout became %s", bound)
				}
				exec(t, nonBlocking, "rollback")

				exec(t, first, "rollback")
				if n := e.rows(t); n != rows {
					t.Errorf("%d rows are left, want %d", n, rows)
				}
				wantCreated(t, enqueue(t, limited, r))
				e.checkNamespace(t)
			})
		}
	}
}

// A16, Case07: if statement_timeout or a cancel request interrupts the wait for a key, the enqueue fails with 57014 (query_canceled) and
// writes nothing.
func TestA16_CancelledWait(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	first := e.session(t, readCommitted)
	exec(t, first, "begin")
	wantCreated(t, enqueue(t, first, e.active("k")))
	second := e.session(t, readCommitted, pgtest.RuntimeParam("statement_timeout", "50ms"))
	_, err := gen.EnqueueUnique(t.Context(), second, e.active("k"))
	wantError(t, err, "57014")
	third := e.session(t, readCommitted)
	done := e.startBlockedEnqueue(t, third, e.active("k"))
	exec(t, e.pool, "select pg_cancel_backend($1::int)", int(third.PgConn().PID()))
	wantError(t, wait(t, done).err, "57014")
	exec(t, first, "rollback")
	if n := e.rows(t); n != 0 {
		t.Errorf("%d rows are left", n)
	}
}

// A16, Case07: a duplicate waits for an enqueue in a prepared transaction as it does for one in an open transaction, even after the
// preparing session has disconnected.
func TestA16_PreparedTransaction(t *testing.T) {
	notOnCitus(t, "it prepares a transaction itself")
	t.Parallel()
	e := newEnv(t)
	for _, end := range []string{"commit prepared", "rollback prepared"} {
		e := e.newNamespace()
		name := "'" + e.db.Name + end + "'"
		first := e.session(t, readCommitted)
		exec(t, first, "begin")
		id := wantCreated(t, enqueue(t, first, e.active("k")))
		exec(t, first, "prepare transaction "+name)
		first.Close(t.Context())

		done := e.startBlockedEnqueue(t, e.session(t, readCommitted), e.active("k"))
		exec(t, e.pool, end+" "+name)
		got := wait(t, done)
		if got.err != nil {
			t.Fatal(got.err)
		}
		if end == "commit prepared" {
			wantReused(t, got.receipt, id, gen.DuplicateMatchActive)
		} else {
			wantCreated(t, got.receipt)
		}
		e.checkNamespace(t)
	}
}

// A10, A16: while an enqueue waits for its key, the transaction that holds the key completes its task. The waiting enqueue then creates a
// new task. Neither its created_at nor the timestamp in its ID may precede the first task's finished_at, or the two would appear to have
// held the key at the same time.
func TestA16_CreatedAfterTheWait(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for name, r := range map[string]request{"active": e.active("k"), "both": e.both("k", "w")} {
		t.Run(name, func(t *testing.T) {
			lease := e.lease(t, time.Hour)
			first := e.session(t, readCommitted)
			exec(t, first, "begin")
			other := wantCreated(t, enqueue(t, first, e.active("k")))
			done := e.startBlockedEnqueue(t, e.session(t, readCommitted), r)
			e.complete(t, first, e.claim(t, first, lease, other))
			exec(t, first, "commit")
			got := wait(t, done)
			if got.err != nil {
				t.Fatal(got.err)
			}
			created, ended := e.task(t, wantCreated(t, got.receipt)), *e.task(t, other).FinishedAt
			if created.CreatedAt.Before(ended) || !got.receipt.CreatedAt.Equal(created.CreatedAt) {
				t.Errorf("created at %s, receipt %s, the other ended at %s", created.CreatedAt, got.receipt.CreatedAt, ended)
			}
			if seconds, nanoseconds := created.ID.Time().UnixTime(); time.Unix(seconds, nanoseconds).Before(ended.Truncate(time.Millisecond)) {
				t.Errorf("the id %s is older than %s", created.ID, ended)
			}
			checkInvariants(t, e.pool)
			e.discard(t, e.pool, created.ID)
		})
	}
}

// A16: an enqueue with wait => false is rejected only while another transaction has locked its active key. Sessions with distinct keys are
// never rejected, however busy the server is.
func TestA16_NoWaitRejectsOnlyLockedKeys(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	e := newEnv(t)
	const sessions = 8
	calls := orOnCitus(3000, 300)
	pool := e.db.Pool(t, atLevel(readCommitted), withStatementTimeout(), pgtest.MaxConns(sessions))
	rejected := make([]int, sessions)
	runCallers(sessions, func(session int) {
		for i := range calls {
			r := e.active(fmt.Sprint(session, " ", i))
			r.Wait = ptr(false)
			got, err := gen.TryEnqueueUnique(t.Context(), pool, gen.TryEnqueueUniqueParams(r))
			if err != nil {
				t.Error(err)
				return
			} else if got.ErrorCode != nil {
				rejected[session]++
			}
		}
	})
	for session, n := range rejected {
		if n > 0 {
			t.Errorf("session %d: %d of %d keys were rejected as busy, although no transaction held them", session, n, calls)
		}
	}
}

// A16: an enqueue that times out waiting for a table lock fails with 55P03 (lock_not_available), whatever its wait argument is. It must not
// fail with 40001, which would mean that another transaction holds the key.
func TestA16_TableLock(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	holder, bounded := e.session(t, readCommitted), e.session(t, readCommitted, pgtest.RuntimeParam("lock_timeout", "50ms"))
	exec(t, holder, "begin")
	exec(t, holder, "lock table pgqueue.unique_lock in share mode")
	for _, wait := range []bool{true, false} {
		r := e.active("k")
		r.Wait = &wait
		wantRejection(t, tryEnqueue(t, bounded, r), "55P03")
		for _, item := range []request{r, e.both("k", "w")} {
			p := e.batch([]batchItem{{request: item}})
			p.Wait = &wait
			_, err := gen.EnqueueMany(t.Context(), bounded, p)
			wantError(t, err, "55P03")
		}
	}
	exec(t, holder, "rollback")
	if n := e.rows(t); n != 0 {
		t.Errorf("%d rows are left", n)
	}
}

// both returns a request with the given active key and window key.
func (e *env) both(active, window string) request {
	r := e.window(window, time.Hour)
	r.ActiveKey = &active
	return r
}
