package lifecycle_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// waitingListener returns a session that listens for a worker which has just begun to wait.
func waitingListener(t *testing.T, e *Env) *pgx.Conn {
	t.Helper()
	lease := e.Lease(t, 24*time.Hour)
	listener := e.Session(t, ReadCommitted)
	Exec(t, listener, "select from pgqueue.poll($1, wait_for => '1 hour', namespace => $2)", lease, e.NS)
	Exec(t, listener, `listen "pgqueue:`+lease.String()+`"; listen "pgqueue:`+e.NS+`"`)
	return listener
}

// I9, L35: a call that wakes a worker at an ordinary commit can also be prepared.
func TestI9_PreparedOutcomes(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it prepares a transaction itself")
	t.Parallel()
	for _, call := range []string{
		"fail(TASK, 1, 'no', NS)",
		"fail_many(array[TASK], '{1}', '{no}', NS)",
		"snooze(TASK, 1, '1 second', NS)",
		"hand_back(array[TASK], '{1}', NS)",
		"close_lease(LEASE, NS)",
		"enqueue_unique('later', '2', active_key => 'k', on_duplicate => 'LATEST', NS)",
	} {
		function, _, _ := strings.Cut(call, "(")
		t.Run(function, func(t *testing.T) {
			e := NewEnv(t)
			lease := e.Lease(t, time.Hour)
			Exec(t, e.Pool, "select pgqueue.enqueue('now', namespace => $1)", e.NS)
			Exec(t, e.Pool, "select pgqueue.enqueue_unique('later', active_key => 'k', delay => '1 minute', namespace => $1)", e.NS)
			task := Value[string](t, e.Pool, "select id::text from pgqueue.claim($1, namespace => $2)", lease, e.NS)
			query := strings.NewReplacer("TASK", "'"+task+"'::uuid", "LEASE", "'"+lease.String()+"'", "NS", "namespace => '"+e.NS+"'").
				Replace("begin; select pgqueue." + call)
			listener, conn := waitingListener(t, e), e.Session(t, ReadCommitted)

			Exec(t, conn, query)
			Exec(t, conn, "prepare transaction '"+e.DB.Name+"'")
			Exec(t, conn, "rollback prepared '"+e.DB.Name+"'")

			Exec(t, conn, query)
			Exec(t, conn, "commit")
			if len(e.Notifications(t, listener)) == 0 {
				t.Error("an ordinary commit woke no worker")
			}
		})
	}
}

// I9, L35: only PREPARE TRANSACTION drops a notification, however the transaction is written.
func TestI9_EndsOfTransactions(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it prepares a transaction itself")
	t.Parallel()
	e := NewEnv(t)
	replace := "select pgqueue.enqueue_unique('t', to_jsonb(random()), active_key => 'k', on_duplicate => 'LATEST', " +
		"delay => '10 minutes', namespace => '" + e.NS + "')"
	Exec(t, e.Pool, replace)
	replace = strings.Replace(replace, "10 minutes", "0", 1)
	listener, conn := waitingListener(t, e), e.Session(t, ReadCommitted)
	expand := strings.NewReplacer("REPLACE", replace, "GID", e.DB.Name)
	for queries, want := range map[string]int{
		"begin; REPLACE; PREPARE  TRANSACTION 'GID''s'; | commit prepared 'GID''s'":                          0,
		"begin; REPLACE | /* a */ prepare transaction $$GID$$ /* b */ -- c | commit prepared 'GID'":          0,
		"begin; set constraints all immediate; REPLACE | prepare transaction E'GID' | commit prepared 'GID'": 0,
		"begin; savepoint s; REPLACE; rollback to s | commit":                                                0,
		"begin; savepoint s; REPLACE; rollback to s; REPLACE | commit":                                       1,
		"begin; REPLACE; REPLACE | commit and chain | REPLACE | end":                                         2,
		"begin; REPLACE; set constraints all immediate; REPLACE | commit":                                    1,
		"begin; REPLACE; set local pgqueue.notify = off | commit":                                            1,
		"begin; set local session_replication_role = replica; REPLACE | commit":                              1,
		"begin; declare c cursor with hold for REPLACE | commit | close c":                                   1,
		"REPLACE, '; prepare transaction ''GID'''":                                                           1,
	} {
		for query := range strings.SplitSeq(expand.Replace(queries), "|") {
			Exec(t, conn, query)
		}
		if got := e.Notifications(t, listener); len(got) != want {
			t.Errorf("%s: %d notifications, want %d", queries, len(got), want)
		}
	}
	if rows := Value[int](t, e.Pool, "select count(*) from pgqueue.deferred_notification"); rows != 0 {
		t.Errorf("%d rows remain", rows)
	}
}

// An enqueue or delete_namespace that wakes a worker leaves no trigger pending, which would keep its transaction from dropping the schema.
func TestEnqueueThenDropSchema(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	_, conn := StartOwnServer(t, map[string]string{"max_prepared_transactions": "1"})
	Exec(t, conn, "select from pgqueue.poll(pgqueue.open_lease('idle', '1 hour'), wait_for => '1 hour')")
	Exec(t, conn, `select pgqueue.enqueue('t'), pgqueue.enqueue_unique('t', active_key => 'a'),
			pgqueue.try_enqueue('t'), pgqueue.try_enqueue_unique('t', active_key => 'b'), pgqueue.enqueue_many('[{"task_name": "t"}]');
		select pgqueue.delete_namespace(force => true, namespace => 'default');
		drop schema pgqueue cascade`)
}

// L35: the shared test server allows two-phase commit. One that does not, as by default, notifies on both channels without the trigger.
func TestL35_WithoutTwoPhaseCommit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	_, conn := StartOwnServer(t, map[string]string{"max_prepared_transactions": "0"})
	for function, payload := range map[string]string{"poll": "", "claim": "default"} {
		lease := Value[string](t, conn, "select pgqueue.open_lease('idle', '1 hour', namespace => $1)::text", function)
		Exec(t, conn, "select from pgqueue."+function+"($1, wait_for => '1 hour', namespace => $2)", lease, function)
		Exec(t, conn, `listen "pgqueue:`+lease+`"; listen "pgqueue:`+function+`"`)
		Exec(t, conn, "select pgqueue.enqueue('t', namespace => $1)", function)
		ctx, cancel := context.WithTimeout(t.Context(), WaitTimeout)
		got, err := conn.WaitForNotification(ctx)
		cancel()
		if err != nil || got.Payload != payload {
			t.Errorf("%s: notified with %v, %v; want the payload %q", function, got, err, payload)
		}
	}
	Exec(t, conn, "select pgqueue.pause_queue('default', namespace => 'claim'), pgqueue.resume_queue('default', namespace => 'claim')")
	if size := Value[int](t, conn, "select pg_relation_size('pgqueue.deferred_notification')"); size != 0 {
		t.Errorf("the table of deferred notifications has %d bytes", size)
	}
}
