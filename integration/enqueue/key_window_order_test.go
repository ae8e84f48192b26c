package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// withDeclaredResources declares a task type with several resource keys. It returns a request of that type that has a window key and two
// resource keys of its own.
func (e *env) withDeclaredResources(t *testing.T) request {
	t.Helper()
	e.declare(t, gen.DeclareTaskParams{TaskName: "send", ResourceKeys: []string{"tenant:{$.tenant}", "user:{$.user}", "api"}})
	r := e.window("w", time.Hour)
	r.Payload, r.ResourceKeys = []byte(`{"tenant": 1, "user": 2}`), []string{"z", "b"}
	return r
}

// W5: if a task type declares resource keys, a repeated request still matches its window. Neither the session's planner settings nor the
// order of the request's own resource keys affects the comparison.
func TestW5_DeclaredResourceKeys(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	r := e.withDeclaredResources(t)
	id := e.create(t, r)
	if got := fmt.Sprint(e.task(t, id).ResourceKeys); got != "[api b tenant:1 user:2 z]" {
		t.Errorf("the resource keys are %s", got)
	}
	r.ResourceKeys = []string{"b", "z"}
	for name, setting := range map[string]string{"work_mem": "256kB", "enable_hashagg": "off", "enable_sort": "off"} {
		conn := e.session(t, readCommitted)
		exec(t, conn, "select set_config($1::text, $2::text, false)", name, setting)
		wantReused(t, enqueue(t, conn, r), id, gen.DuplicateMatchWindow)
	}
	r.ResourceKeys = []string{"b"}
	wantRejection(t, tryEnqueue(t, e.pool, r), "PQ001")
}

// W1: a repeated request matches a window that was stored by schema version 13. That version computed the request's fingerprint (the hash
// that identifies it) from unsorted resource keys; see _legacy_resource_key_order.
func TestW1_UnsortedResourceKeys(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	for name, order := range map[string]string{
		"as the task stores them": `'{z,user:2,api,b,tenant:1}'`,
		"after the task is pruned": `pgqueue._legacy_resource_key_order('{"tenant:{$.tenant}","user:{$.user}",api}',
			pgqueue._new_request('send', '{"tenant": 1, "user": 2}', p_resource_keys => '{z,b}'))`,
	} {
		t.Run(name, func(t *testing.T) {
			e := e.newNamespace()
			r := e.withDeclaredResources(t)
			id := e.create(t, r)
			keys := value[[]string](t, e.pool, "select "+order+"::text[]")
			fingerprint := value[[]byte](t, e.pool, "select pgqueue.fingerprint('send', $1::jsonb, window_key => 'w', resource_keys => $2::text[])", r.Payload, keys)
			exec(t, e.pool, "update pgqueue.unique_window set fingerprint = $2::bytea where namespace = $1::text", e.ns, fingerprint)
			exec(t, e.pool, "update pgqueue.task_live set resource_keys = $2::text[] where namespace = $1::text", e.ns, keys)
			if name == "after the task is pruned" {
				exec(t, e.pool, "delete from pgqueue.task where namespace = $1::text", e.ns)
			}
			wantReused(t, e.enqueue(t, r), id, gen.DuplicateMatchWindow)
		})
	}
}

// An enqueue with both an active key and a window key first finds the active key's holder, and then reads the holder's policy to store it
// in the new window. If the holder completes and is deleted between the two reads, the enqueue must create a new task.
func TestWindowIsNotLinkedToADeletedHolder(t *testing.T) {
	notOnCitus(t, "it stops the enqueue with a table lock")
	t.Parallel()
	e := newEnv(t)
	exec(t, e.pool, "select pgqueue.set_retention('0', namespace => $1::text)", e.ns)
	holder := e.claim(t, e.pool, e.lease(t, time.Hour), e.create(t, e.active("k")), "default")
	worker, producer := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, worker, "begin")
	// blocks the enqueue's read of the holder's policy, but not its lookup of the holder, which skips task_history
	exec(t, worker, "lock table pgqueue.task_history")
	var disposition string
	done := make(chan error, 1)
	go func() {
		done <- producer.QueryRow(t.Context(), `select disposition::text from pgqueue.enqueue('send', active_key => 'k', window_key => 'w',
			window_length => '1 hour', namespace => $1::text)`, e.ns).Scan(&disposition)
	}()
	pgtest.WaitBlocked(t, e.pool, producer.PgConn().PID())
	e.complete(t, worker, holder)
	exec(t, worker, "commit")
	if err := wait(t, done); err != nil || disposition != "CREATED" {
		t.Errorf("the enqueue returned %s, %v; want CREATED", disposition, err)
	}
	checkInvariants(t, e.pool)
}

// A batch enqueue finds the holders of its active keys before it waits for keys that other transactions have locked. If a holder is deleted
// during that wait, the receipt must still be REUSED, with policy_drift computed from that holder's policy.
func TestBatchReportsDriftFromADeletedHolder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	exec(t, e.pool, "select pgqueue.set_retention('0', namespace => $1::text)", e.ns)
	holder := e.claim(t, e.pool, e.lease(t, time.Hour), e.create(t, e.active("k")), "default")
	rival, producer := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, rival, "begin")
	exec(t, rival, "select pgqueue.enqueue('send', active_key => 'busy', namespace => $1::text)", e.ns)
	var disposition string
	var drift bool
	done := make(chan error, 1)
	go func() {
		done <- producer.QueryRow(t.Context(), `select disposition::text, policy_drift from pgqueue.enqueue_many('[
			{"task_name": "send", "active_key": "k", "window_key": "w", "window_length": "1 hour", "max_attempts": 7},
			{"task_name": "send", "active_key": "busy"}]', namespace => $1::text) where ordinal = 1`, e.ns).Scan(&disposition, &drift)
	}()
	pgtest.WaitBlocked(t, e.pool, producer.PgConn().PID())
	e.complete(t, e.pool, holder)
	exec(t, rival, "rollback")
	if err := wait(t, done); err != nil || disposition != "REUSED" || !drift {
		t.Errorf("the batch returned %s, policy drift %t, %v; want REUSED with drift", disposition, drift, err)
	}
	checkInvariants(t, e.pool)
}
