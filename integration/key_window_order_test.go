package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// withDeclaredResources declares a type with several resource keys, and returns a request of it with a window key.
func (e *env) withDeclaredResources(t *testing.T) request {
	t.Helper()
	e.declare(t, gen.DeclareTaskParams{TaskName: "send", ResourceKeys: []string{"tenant:{$.tenant}", "user:{$.user}", "api"}})
	r := e.window("w", time.Hour)
	r.Payload, r.ResourceKeys = []byte(`{"tenant": 1, "user": 2}`), []string{"z", "b"}
	return r
}

// W5: if a type declares resource keys, equality depends neither on the session's planner settings nor on the order of the caller's own.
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

// W1: schema 13 hashed declared resource keys in the order of a hash table. Its windows still match.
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

// A holder can finish and be deleted after an enqueue has found it, and before it reads the policy for the new window.
func TestWindowIsNotLinkedToADeletedHolder(t *testing.T) {
	notOnCitus(t, "it stops the enqueue with a table lock")
	t.Parallel()
	e := newEnv(t)
	exec(t, e.pool, "select pgqueue.set_retention('0', namespace => $1::text)", e.ns)
	holder := e.claim(t, e.pool, e.lease(t, time.Hour), e.create(t, e.active("k")), "default")
	worker, producer := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, worker, "begin")
	exec(t, worker, "lock table pgqueue.task_history") // the first read of the holder needs only task_live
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

// A batch finds its duplicates before it waits for its keys, so the holder can be gone by the time the window is linked to it.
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
