package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// B1, A16: a batch waits for a key that another transaction has enqueued but not committed. The item is REUSED if that transaction commits,
// and CREATED if it rolls back.
func TestB1_A16_WaitsForAnUncommittedEnqueue(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, path := range []string{"set-based", "exact"} {
		for _, end := range []string{"commit", "rollback"} {
			t.Run(path+"/"+end, func(t *testing.T) {
				e := e.newNamespace()
				first := e.session(t, readCommitted)
				exec(t, first, "begin")
				id := wantCreated(t, enqueue(t, first, e.active("k")))
				all := e.actives("a", "k", "b", "k")
				if path == "exact" {
					all = append(all, batchItem{request: e.window("w", time.Hour)})
				}
				done := e.sendBatch(t, e.session(t, readCommitted), all)
				exec(t, first, end)
				got := wait(t, done)
				if got.err != nil {
					t.Fatal(got.err)
				}
				if end == "rollback" {
					id = wantCreated(t, got.receipts[1])
				} else {
					wantReused(t, got.receipts[1], id, gen.DuplicateMatchActive)
				}
				wantReused(t, got.receipts[3], id, gen.DuplicateMatchActive)
				e.checkNamespace(t)
			})
		}
	}
}

// B1, A21: a duplicate item in a batch does not wait for an open transaction that is completing the key's holder. A single enqueue behaves
// the same way.
func TestB1_A21_DuplicateOfACompletingTask(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	held := e.create(t, e.active("k"))
	handler := e.session(t, readCommitted)
	task := e.claim(t, e.pool, e.lease(t, time.Hour), held)
	exec(t, handler, "begin")
	e.complete(t, handler, task)
	got := e.enqueueMany(t, e.pool, e.actives("new", "k"))
	wantCreated(t, got[0])
	wantReused(t, got[1], held, gen.DuplicateMatchActive)
}

// B2, A16: lock_timeout and wait => false limit how long a batch waits for a key that an uncommitted enqueue or batch has locked. When the
// wait times out, the batch fails with a race error (SQLSTATE 40001) and writes nothing. With continue_on_conflict, only the item with that
// key fails.
func TestB2_A16_BoundedWaits(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "a session's lock_timeout does not reach the other nodes")
	t.Parallel()
	e := newEnv(t)
	// Each function takes the key "k" in a different way, in a transaction that the test leaves open.
	holders := map[string]func(t *testing.T, e *env, conn *pgx.Conn){
		"single":          func(t *testing.T, e *env, conn *pgx.Conn) { wantCreated(t, enqueue(t, conn, e.active("k"))) },
		"set-based batch": func(t *testing.T, e *env, conn *pgx.Conn) { e.enqueueMany(t, conn, e.actives("k", "other")) },
		"exact batch": func(t *testing.T, e *env, conn *pgx.Conn) {
			e.enqueueMany(t, conn, append(e.actives("k"), batchItem{request: e.window("other", time.Hour)}))
		},
	}
	for name, hold := range holders {
		for _, level := range levels {
			t.Run(name+"/"+level, func(t *testing.T) {
				e := e.newNamespace()
				first := e.session(t, readCommitted)
				exec(t, first, "begin")
				hold(t, e, first)
				rows := e.rows(t)
				all := append(e.actives("a", "k"), batchItem{request: e.window("w", time.Hour)})

				bounded := e.session(t, level, pgtest.RuntimeParam("lock_timeout", "50ms"))
				_, err := gen.EnqueueMany(t.Context(), bounded, e.batch(all))
				failed := wantRace(t, err, "lock_timeout")
				if !strings.Contains(failed.Message, "canceling statement due to lock timeout") {
					t.Errorf("the message is %q", failed.Message)
				}
				exec(t, bounded, "begin")
				got := e.enqueueMany(t, bounded, all, continueOnConflict)
				wantRejection(t, got[1], "40001")
				exec(t, bounded, "rollback")

				// This session has no lock_timeout, so only wait => false can end the wait.
				nonBlocking := e.session(t, level)
				_, err = gen.EnqueueMany(t.Context(), nonBlocking, e.batch(all, noWait))
				wantRace(t, err, "busy")
				if after := e.rows(t); after != rows {
					t.Errorf("%d rows were written", after-rows)
				}
				exec(t, nonBlocking, "begin")
				got = e.enqueueMany(t, nonBlocking, all, noWait, continueOnConflict)
				wantCreated(t, got[0])
				wantRejection(t, got[1], "40001")
				wantCreated(t, got[2])
				if bound := value[string](t, nonBlocking, "select current_setting('lock_timeout')"); bound != "0" {
					t.Errorf("lock_timeout is %s afterwards", bound)
				}
				exec(t, nonBlocking, "commit")
				exec(t, first, "commit")
				e.checkNamespace(t)
			})
		}
	}
}

// B1, I1-I3: at REPEATABLE READ and SERIALIZABLE, a batch reuses a holder that is pending in its snapshot. If a key was taken or its holder
// finished after the snapshot, the batch fails with a race error (SQLSTATE 40001). With continue_on_conflict, only that item fails, and the
// transaction remains usable.
func TestB1_I3_StricterLevels(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, level := range levels[1:] {
		t.Run(level, func(t *testing.T) {
			e := e.newNamespace()
			held := e.create(t, e.active("held"))
			ends := e.create(t, e.active("ends"))
			conn := e.session(t, level)
			exec(t, conn, "begin")
			value[int](t, conn, "select 1 from (select count(*) from pgqueue.task) c")
			e.create(t, e.active("taken"))
			e.discard(t, e.pool, ends)
			all := e.actives("held", "taken", "new", "ends", "new")
			all = append(all, batchItem{request: request{TaskName: "plain"}})

			exec(t, conn, "savepoint s")
			_, err := gen.EnqueueMany(t.Context(), conn, e.batch(all))
			wantRace(t, err, "key_taken")
			exec(t, conn, "rollback to savepoint s")
			got := e.enqueueMany(t, conn, all, continueOnConflict)
			wantReused(t, got[0], held, gen.DuplicateMatchActive)
			wantRejection(t, got[1], "40001")
			wantRejection(t, got[3], "40001")
			wantReused(t, got[4], wantCreated(t, got[2]), gen.DuplicateMatchActive)
			wantCreated(t, got[5])
			exec(t, conn, "commit")
			e.checkNamespace(t)
		})
	}
}

// B1, A6: a batch notifies a queue only if it created a task there and a worker is waiting on that queue. It sends one notification per
// such queue.
func TestB1_A6_Notifications(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	listener := e.session(t, readCommitted)
	exec(t, listener, `listen "pgqueue:`+e.ns+`"`)
	inQueue := func(queue string, keys ...string) []batchItem {
		all := e.actives(keys...)
		for i := range all {
			all[i].Queue = &queue
		}
		return all
	}
	// expect enqueues a batch and checks that exactly the queues in want are notified. It sends a sentinel notification after the batch,
	// and reads until the sentinel arrives, so that it has seen all of the batch's notifications.
	expect := func(what string, want []string, all ...[]batchItem) {
		t.Helper()
		var flat []batchItem
		for _, part := range all {
			flat = append(flat, part...)
		}
		e.enqueueMany(t, e.pool, flat)
		exec(t, e.pool, "select pg_notify($1::text, 'sentinel')", "pgqueue:"+e.ns)
		seen := map[string]int{}
		for {
			got, err := listener.WaitForNotification(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if got.Payload == "sentinel" {
				break
			}
			seen[got.Payload]++
		}
		for _, queue := range want {
			if seen[queue] != 1 {
				t.Errorf("%s: queue %s was notified %d times", what, queue, seen[queue])
			}
			delete(seen, queue)
		}
		if len(seen) > 0 {
			t.Errorf("%s: also notified: %v", what, seen)
		}
	}
	waits := func(queue, until string) {
		t.Helper()
		exec(t, e.pool, `insert into pgqueue.queue (namespace, name, waiting_until) values ($1::text, $2::text, now() + $3::text::interval)`, e.ns, queue, until)
	}
	expect("nobody waits", nil, inQueue("q", "a", "b"), inQueue("r", "c"))
	waits("q", "1 hour")
	waits("r", "1 hour")
	waits("s", "-1 second")
	expect("duplicates", nil, inQueue("q", "a", "b"), inQueue("r", "c"))
	expect("created", []string{"q", "r"}, inQueue("q", "d", "e", "d"), inQueue("r", "f"), inQueue("s", "g"))
	expect("some of it", []string{"r"}, inQueue("q", "d"), inQueue("r", "h"))
	// This duplicate names queue q, but its key's holder is in queue r. Neither queue is notified.
	expect("elsewhere", nil, inQueue("q", "h"))
	exact := batchItem{request: e.window("w", time.Hour)}
	exact.Queue = ptr("q")
	expect("exact", []string{"q"}, []batchItem{exact, exact})
	expect("exact duplicates", nil, []batchItem{exact})
}

// A16, B4: wait => false returns the race error for a locked key even if another session is already waiting for that key. A batch that kept
// trying instead could deadlock with the sessions that wait for its other keys.
func TestA16_NoWaitBehindAnotherWaiter(t *testing.T) {
	notOnCitus(t, "the locks are on another node")
	t.Parallel()
	e := newEnv(t)
	r := e.active("held")
	r.OnDuplicate = ptr("LATEST")
	e.create(t, r)
	first := e.session(t, readCommitted)
	exec(t, first, "begin")
	enqueue(t, first, r)
	done := e.startBlockedEnqueue(t, e.session(t, readCommitted), r)

	last := e.session(t, readCommitted, pgtest.RuntimeParam("statement_timeout", "20s"))
	got := e.enqueueMany(t, last, []batchItem{{request: r}, {request: e.active("k")}}, noWait, continueOnConflict)
	wantRejection(t, got[0], "40001")
	wantCreated(t, got[1])
	r.Wait = ptr(false)
	wantRejection(t, tryEnqueue(t, last, r), "40001")

	exec(t, first, "commit")
	if got := wait(t, done); got.err != nil || got.receipt.Disposition != gen.DispositionReplaced {
		t.Errorf("the waiting enqueue returned %s, %v; want REPLACED", show(got.receipt), got.err)
	}
}
