package enqueue_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// withDeclaredResources declares a task type with several resource keys. It returns a request of that type that has a window key and two
// resource keys of its own.
func withDeclaredResources(t *testing.T, e *Env) Request {
	t.Helper()
	e.Declare(t, gen.DeclareTaskParams{TaskName: "send", ResourceKeys: []string{"tenant:{$.tenant}", "user:{$.user}", "api"}})
	r := e.Window("w", time.Hour)
	r.Payload, r.ResourceKeys = []byte(`{"tenant": 1, "user": 2}`), []string{"z", "b"}
	return r
}

// W5: if a task type declares resource keys, a repeated request still matches its window. Neither the session's planner settings nor the
// order of the request's own resource keys affects the comparison.
func TestW5_DeclaredResourceKeys(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	r := withDeclaredResources(t, e)
	id := e.Create(t, r)
	if got := fmt.Sprint(e.Task(t, id).ResourceKeys); got != "[api b tenant:1 user:2 z]" {
		t.Errorf("the resource keys are %s", got)
	}
	r.ResourceKeys = []string{"b", "z"}
	for name, setting := range map[string]string{"work_mem": "256kB", "enable_hashagg": "off", "enable_sort": "off"} {
		conn := e.Session(t, ReadCommitted)
		Exec(t, conn, "select set_config($1::text, $2::text, false)", name, setting)
		WantReused(t, Enqueue(t, conn, r), id, gen.DuplicateMatchWindow)
	}
	r.ResourceKeys = []string{"b"}
	WantRejection(t, TryEnqueue(t, e.Pool, r), "PQ001")
}

// W1: a repeated request matches a window that was stored by schema version 13. That version computed the request's fingerprint (the hash
// that identifies it) from unsorted resource keys; see _legacy_resource_key_order.
func TestW1_UnsortedResourceKeys(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	for name, order := range map[string]string{
		"as the task stores them": `'{z,user:2,api,b,tenant:1}'`,
		"after the task is pruned": `pgqueue._legacy_resource_key_order('{"tenant:{$.tenant}","user:{$.user}",api}',
			pgqueue._new_request('send', '{"tenant": 1, "user": 2}', p_resource_keys => '{z,b}'))`,
	} {
		t.Run(name, func(t *testing.T) {
			e := e.NewNamespace()
			r := withDeclaredResources(t, e)
			id := e.Create(t, r)
			keys := Value[[]string](t, e.Pool, "select "+order+"::text[]")
			fingerprint := Value[[]byte](t, e.Pool, "select pgqueue.fingerprint('send', $1::jsonb, window_key => 'w', resource_keys => $2::text[])", r.Payload, keys)
			Exec(t, e.Pool, "update pgqueue.unique_window set fingerprint = $2::bytea where namespace = $1::text", e.NS, fingerprint)
			Exec(t, e.Pool, "update pgqueue.task_live set resource_keys = $2::text[] where namespace = $1::text", e.NS, keys)
			if name == "after the task is pruned" {
				Exec(t, e.Pool, "delete from pgqueue.task where namespace = $1::text", e.NS)
			}
			WantReused(t, e.Enqueue(t, r), id, gen.DuplicateMatchWindow)
		})
	}
}

// An enqueue with both an active key and a window key first finds the active key's holder, and then reads the holder's policy to store it
// in the new window. If the holder completes and is deleted between the two reads, the enqueue must create a new task.
func TestWindowIsNotLinkedToADeletedHolder(t *testing.T) {
	NotOnCitus(t, "it stops the enqueue with a table lock")
	t.Parallel()
	e := NewEnv(t)
	Exec(t, e.Pool, "select pgqueue.set_retention('0', namespace => $1::text)", e.NS)
	holder := e.Claim(t, e.Pool, e.Lease(t, time.Hour), e.Create(t, e.Active("k")), "default")
	worker, producer := e.Session(t, ReadCommitted), e.Session(t, ReadCommitted)
	Exec(t, worker, "begin")
	// blocks the enqueue's read of the holder's policy, but not its lookup of the holder, which skips task_history
	Exec(t, worker, "lock table pgqueue.task_history")
	var disposition string
	done := make(chan error, 1)
	go func() {
		done <- producer.QueryRow(t.Context(), `select disposition::text from pgqueue.enqueue('send', active_key => 'k', window_key => 'w',
			window_length => '1 hour', namespace => $1::text)`, e.NS).Scan(&disposition)
	}()
	pgtest.WaitBlocked(t, e.Pool, producer.PgConn().PID())
	e.Complete(t, worker, holder)
	Exec(t, worker, "commit")
	if err := Wait(t, done); err != nil || disposition != "CREATED" {
		t.Errorf("the enqueue returned %s, %v; want CREATED", disposition, err)
	}
	CheckInvariants(t, e.Pool)
}

// A batch enqueue finds the holders of its active keys before it waits for keys that other transactions have locked. If a holder is deleted
// during that wait, the receipt must still be REUSED, with policy_drift computed from that holder's policy.
func TestBatchReportsDriftFromADeletedHolder(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	Exec(t, e.Pool, "select pgqueue.set_retention('0', namespace => $1::text)", e.NS)
	holder := e.Claim(t, e.Pool, e.Lease(t, time.Hour), e.Create(t, e.Active("k")), "default")
	rival, producer := e.Session(t, ReadCommitted), e.Session(t, ReadCommitted)
	Exec(t, rival, "begin")
	Exec(t, rival, "select pgqueue.enqueue('send', active_key => 'busy', namespace => $1::text)", e.NS)
	var disposition string
	var drift bool
	done := make(chan error, 1)
	go func() {
		done <- producer.QueryRow(t.Context(), `select disposition::text, policy_drift from pgqueue.enqueue_many('[
			{"task_name": "send", "active_key": "k", "window_key": "w", "window_length": "1 hour", "max_attempts": 7},
			{"task_name": "send", "active_key": "busy"}]', namespace => $1::text) where ordinal = 1`, e.NS).Scan(&disposition, &drift)
	}()
	pgtest.WaitBlocked(t, e.Pool, producer.PgConn().PID())
	e.Complete(t, e.Pool, holder)
	Exec(t, rival, "rollback")
	if err := Wait(t, done); err != nil || disposition != "REUSED" || !drift {
		t.Errorf("the batch returned %s, policy drift %t, %v; want REUSED with drift", disposition, drift, err)
	}
	CheckInvariants(t, e.Pool)
}
