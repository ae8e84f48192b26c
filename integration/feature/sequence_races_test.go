package integration_test

import (
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// beginAt opens a transaction and takes its snapshot.
func (e *env) beginAt(t testing.TB, level string) *pgx.Conn {
	t.Helper()
	conn := e.session(t, level)
	exec(t, conn, "begin")
	exec(t, conn, "select from pgqueue.task where namespace = $1::text", e.ns) // on Citus, this takes the snapshot on the node that stores the namespace
	return conn
}

// Z6, A21: a transaction that ends a task and one that enqueues into the same sequence do not wait for each other. The next task still
// runs, even though neither transaction sees the other's changes.
func TestZ6_OpenTransactions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	scenarios(t, map[string]func(*testing.T, *env){
		"the last task ends while a producer is open": func(t *testing.T, e *env) {
			running, producer := e.wantDue(t, e.sequence(t, 1)...)[0], e.beginAt(t, readCommitted)
			id := wantCreated(t, enqueue(t, producer, e.inSequence("s")))
			e.complete(t, e.pool, running)
			e.wake(t)
			exec(t, producer, "commit")
			e.wake(t)
			e.runInOrder(t, id)
		},
		"a task is enqueued while the last one's outcome is open": func(t *testing.T, e *env) {
			running, worker := e.wantDue(t, e.sequence(t, 1)...)[0], e.beginAt(t, readCommitted)
			e.complete(t, worker, running)
			id := e.sequence(t, 1)[0]
			e.wake(t)
			e.wantDue(t)
			exec(t, worker, "commit")
			e.wake(t)
			e.runInOrder(t, id)
		},
		"the next task is locked by a LATEST request": func(t *testing.T, e *env) {
			running, producer, r := e.wantDue(t, e.sequence(t, 1)...)[0], e.beginAt(t, readCommitted), e.latest("k", "1")
			r.SequenceKey = ptr("s")
			id := e.create(t, r)
			wantReplaced(t, enqueue(t, producer, r), id)
			e.complete(t, e.pool, running)
			e.wake(t)
			exec(t, producer, "commit")
			e.wake(t)
			e.runInOrder(t, id)
		},
		"the next task changes after the outcome's snapshot": func(t *testing.T, e *env) {
			ids := e.sequence(t, 3)
			running, worker := e.wantDue(t, ids[0])[0], e.beginAt(t, repeatableRead)
			e.discard(t, e.pool, ids[1])
			e.complete(t, worker, running)
			exec(t, worker, "commit")
			e.wake(t)
			e.runInOrder(t, ids[2])
		},
	})
}

// Z1, Z9: an enqueue waits for an uncommitted enqueue with the same sequence key, so the tasks run in commit order.
func TestZ9_Producers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, *env){
		"other keys and duplicates do not wait": func(t *testing.T, e *env) {
			r := e.inSequence("s")
			id := e.create(t, r)
			enqueue(t, e.beginAt(t, readCommitted), e.inSequence("s"))
			wantReused(t, e.enqueue(t, r), id, gen.DuplicateMatchActive)
			r = e.inSequence("s")
			r.Wait = ptr(false)
			wantRace(t, errorOf(gen.EnqueueUnique(t.Context(), e.pool, r)), "busy")
			receipts := e.enqueueMany(t, e.pool, []batchItem{{request: r}, {request: e.inSequence("t")}, {request: r}}, noWait, continueOnConflict)
			wantRejection(t, receipts[0], "40001")
			wantRejection(t, receipts[2], "40001")
			e.wantDue(t, id, wantCreated(t, receipts[1]))
		},
		"batches with opposite orders do not deadlock": func(t *testing.T, e *env) {
			blocker, done := e.beginAt(t, readCommitted), make(chan error, 2)
			enqueue(t, blocker, e.inSequence("b"))
			for _, keys := range []string{"{a,b,c}", "{c,b,a}"} {
				conn := e.session(t, readCommitted)
				go func() {
					done <- errorOf(conn.Exec(t.Context(), "select pgqueue.enqueue_arrays('{t,t,t}', sequence_keys => $1::text::text[], namespace => $2)",
						keys, e.ns))
				}()
				pgtest.WaitBlocked(t, e.pool, conn.PgConn().PID())
			}
			exec(t, blocker, "commit")
			noError(t, wait(t, done))
			noError(t, wait(t, done))
		},
	}
	for end, kept := range map[string]int{"commit": 2, "rollback": 1} {
		cases["the second waits for a "+end] = func(t *testing.T, e *env) {
			producer := e.beginAt(t, readCommitted)
			first := wantCreated(t, enqueue(t, producer, e.inSequence("s")))
			waiting := e.startBlockedEnqueue(t, e.session(t, readCommitted), e.inSequence("s"))
			exec(t, producer, end)
			second := wait(t, waiting)
			noError(t, second.err)
			e.runInOrder(t, []uuid.UUID{first, wantCreated(t, second.receipt)}[2-kept:]...)
		}
	}
	scenarios(t, cases)
}

// Z9: at REPEATABLE READ, a producer's snapshot may no longer show the current end of a sequence. The enqueue is then rejected with
// SQLSTATE 40001. It never inserts the task at the wrong position.
func TestZ9_Snapshots(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, *env){}
	for name, c := range map[string]struct {
		since func(t *testing.T, e *env, first uuid.UUID) // what happens after the snapshot
		races bool
	}{
		"the last task ends":      {func(t *testing.T, e *env, first uuid.UUID) { e.runInOrder(t, first) }, false},
		"another task is added":   {func(t *testing.T, e *env, _ uuid.UUID) { e.sequence(t, 1) }, true},
		"it is found to be empty": {func(t *testing.T, e *env, first uuid.UUID) { e.runInOrder(t, first); e.wake(t) }, true},
		"it moves past the next number": {func(t *testing.T, e *env, first uuid.UUID) {
			for _, id := range []uuid.UUID{first, e.sequence(t, 3)[0]} {
				e.complete(t, e.pool, e.wantDue(t, id)[0])
			}
		}, true},
	} {
		for _, batch := range []bool{false, true} {
			cases[fmt.Sprint(name, ", batch ", batch)] = func(t *testing.T, e *env) {
				first, producer := e.sequence(t, 1)[0], e.beginAt(t, repeatableRead)
				c.since(t, e, first)
				var receipt gen.Receipt
				if batch {
					receipt = e.enqueueMany(t, producer, []batchItem{{request: e.inSequence("s")}}, continueOnConflict)[0]
				} else {
					receipt = tryEnqueue(t, producer, e.inSequence("s"))
				}
				exec(t, producer, "commit")
				if e.wake(t); !c.races {
					e.runInOrder(t, wantCreated(t, receipt))
				} else if wantRejection(t, receipt, "40001"); member(t, receipt.ErrorDetail, "cause") != "sequence_changed" {
					t.Errorf("the cause is in %s, want sequence_changed", receipt.ErrorDetail)
				}
			}
		}
	}
	scenarios(t, cases)
}
