package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
)

// diagnosisCase is one kind of problem that diagnose must find.
type diagnosisCase struct {
	check    string
	severity gen.Severity
	words    string // expected in the description
	cause    func(t *testing.T, e *env, clock clock)
	// The checks named here may report a finding too, because this case cannot avoid triggering them.
	also []string
	// byHand means that the remedy suggested by diagnose has no command that fixes the problem, so the test does not run it.
	byHand bool
}

var diagnosisCases = map[string]diagnosisCase{
	"no worker": {
		check: "waiting_tasks", severity: gen.SeverityCritical, words: "No worker serves queue default: a task has been due for 6 minutes.", byHand: true,
		cause: func(t *testing.T, e *env, clock clock) {
			e.create(t, e.active("k"))
			clock.forward(t, 6*time.Minute)
		},
	},
	"halted sequence": {
		check: "sequences", severity: gen.SeverityWarning, words: "of type send became FAILED 0 seconds ago, and 1 task waits behind it.",
		cause: func(t *testing.T, e *env, clock clock) {
			clock.stop(t, noon)
			e.fail(t, e.pool, e.wantDue(t, e.sequence(t, 2)[0])[0], gen.TaskStatusFailed)
		},
	},
	"sequence without maintenance": {
		check: "sequences", severity: gen.SeverityCritical, words: "is next in its sequence, but has not got its turn",
		cause: func(t *testing.T, e *env, clock clock) {
			ids := e.sequence(t, 2)
			e.discard(t, e.pool, ids[1])
			e.runInOrder(t, ids[0])
			e.sequence(t, 1)
			clock.forward(t, 3*time.Minute)
		},
	},
	"no worker for the queue": {
		check: "waiting_tasks", severity: gen.SeverityWarning, words: "No worker serves queue other: a task has been due for 0 seconds.", byHand: true,
		cause: func(t *testing.T, e *env, clock clock) {
			clock.stop(t, noon)
			e.openWorkerLease(t, []string{"default"}, nil)
			e.create(t, e.active("served"))
			e.create(t, request{TaskName: "t", Queue: ptr("other"), Namespace: &e.ns})
		},
	},
	"no handler": {
		check: "waiting_tasks", severity: gen.SeverityWarning, words: "No worker of queue default can run misspelt: a task has been due for 2 minutes.",
		cause: func(t *testing.T, e *env, clock clock) {
			e.openWorkerLease(t, []string{"*"}, []string{"send"})
			e.openWorkerLease(t, []string{"other"}, nil)
			e.create(t, e.active("served"))
			e.create(t, request{TaskName: "misspelt", Namespace: &e.ns})
			clock.forward(t, 2*time.Minute)
		},
	},
	"failures": {
		check: "failures", severity: gen.SeverityWarning, words: "6 of the last 50 tasks of type send failed, 5 of them permanently. Most common error: boom",
		cause: func(t *testing.T, e *env, clock clock) {
			lease := e.lease(t, time.Hour)
			for i := range 50 {
				r := e.active(fmt.Sprint(i))
				r.Backoff = ptr(time.Hour) // diagnose counts a READY task as failed only while it waits for its retry
				if i < 5 {
					r.MaxAttempts = ptr(1)
				}
				task := e.claim(t, e.pool, lease, e.create(t, r))
				switch {
				case i < 5:
					e.fail(t, e.pool, task, gen.TaskStatusFailed)
				case i < 6:
					e.fail(t, e.pool, task, gen.TaskStatusReady)
				default:
					e.complete(t, e.pool, task)
				}
			}
			// The main sample that diagnose reads is the 2000 newest tasks, so fill it with tasks that have not run yet. diagnose must
			// still find the older failures.
			exec(t, e.pool, `insert into pgqueue.task (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, payload)
				select $1::text, pgqueue._new_id(pgqueue._now()), 'send', 'default', 'READY', true, 0, 1, pgqueue._now(), pgqueue._now(), '1'
				from generate_series(1, 2000)`, e.ns)
		},
	},
	"failures that are tried again": {
		check: "failures", severity: gen.SeverityWarning, words: "5 of the last 5 tasks of type send failed, 0 of them permanently", byHand: true,
		cause: func(t *testing.T, e *env, _ clock) {
			lease := e.lease(t, time.Hour)
			for i := range 5 {
				r := e.active(fmt.Sprint(i))
				r.Backoff = ptr(time.Hour)
				e.fail(t, e.pool, e.claim(t, e.pool, lease, e.create(t, r)), gen.TaskStatusReady)
			}
		},
	},
	"paused queue": {
		check: "paused_queues", severity: gen.SeverityWarning, words: "Queue o'clock has been paused for 3 hours",
		cause: func(t *testing.T, e *env, clock clock) {
			e.create(t, request{TaskName: "t", Queue: ptr("o'clock"), Namespace: &e.ns})
			if err := gen.PauseQueue(t.Context(), e.pool, gen.PauseQueueParams{Queue: "o'clock", Namespace: &e.ns}); err != nil {
				t.Fatal(err)
			}
			clock.forward(t, 3*time.Hour)
		},
		also: []string{"waiting_tasks"}, // once resumed, the queue has a due task but no worker
	},
	"busy resource key": {
		check: "resource_keys", severity: gen.SeverityWarning, words: "Resource key it's:1 blocks 2 tasks, due for 6 minutes: its capacity is 1, and task ",
		cause: func(t *testing.T, e *env, clock clock) {
			e.blockOnResourceKey(t, 2, "it's:1")
			clock.forward(t, 6*time.Minute)
			exec(t, e.pool, "select pgqueue.wake_step($1)", e.ns)
		},
	},
	"closed resource key": {
		check: "resource_keys", severity: gen.SeverityWarning, words: "Resource key api:acme blocks 1 task, due for 6 minutes: it is closed for another 5",
		cause: func(t *testing.T, e *env, clock clock) {
			exec(t, e.pool, "select pgqueue.close_scope('api:*', delay => '1 hour', namespace => $1)", e.ns)
			e.blockOnResourceKey(t, 1, "api:acme")
			clock.forward(t, 6*time.Minute)
			exec(t, e.pool, "select pgqueue.wake_step($1)", e.ns)
		},
	},
	"rate of a resource key": {
		check: "resource_keys", severity: gen.SeverityWarning, words: "blocks 1 task, due for 6 minutes: only 1 may start within 2 hours.",
		cause: func(t *testing.T, e *env, clock clock) {
			exec(t, e.pool, "select pgqueue.declare_scope('mail:*', rate => 1, per => '2 hours', namespace => $1)", e.ns)
			e.blockOnResourceKey(t, 1, "mail:acme")
			clock.forward(t, 6*time.Minute)
			exec(t, e.pool, "select pgqueue.wake_step($1)", e.ns)
		},
	},
	"nobody looks after resource keys": {
		check: "resource_keys", severity: gen.SeverityWarning, words: "it has free capacity, but its tasks have not been woken.",
		cause: func(t *testing.T, e *env, clock clock) {
			e.blockOnResourceKey(t, 1, "tenant:42")
			exec(t, e.pool, "delete from pgqueue.task where status = 'RUNNING'")
			clock.forward(t, 6*time.Minute)
		},
	},
	"nobody runs schedules": {
		check: "schedules", severity: gen.SeverityWarning, words: `Schedule "sync" has been due for 5 minutes: run_schedules is not being called.`,
		cause: func(t *testing.T, e *env, clock clock) {
			e.schedule(t, gen.DeclareScheduleParams{Name: "sync", Every: ptr(time.Minute)})
			clock.forward(t, 6*time.Minute+10*time.Second)
		},
	},
	"schedule whose task is refused": {
		check: "schedules", severity: gen.SeverityWarning, words: `Schedule "sync" has been due for 5 minutes: its task cannot be enqueued (`, byHand: true,
		cause: func(t *testing.T, e *env, clock clock) {
			e.schedule(t, gen.DeclareScheduleParams{Name: "sync", Every: ptr(time.Minute)})
			exec(t, e.pool, "select pgqueue.declare_task('work', active_key_selector => '$.id', namespace => $1)", e.ns)
			clock.forward(t, time.Minute)
			e.runSchedules(t, e.pool)
			clock.forward(t, 5*time.Minute+10*time.Second)
		},
	},
	"open group": { // O22
		check: "groups", severity: gen.SeverityWarning, words: "of type report has waited for 25 hours: its group is open",
		cause: func(t *testing.T, e *env, clock clock) {
			e.openGroup(t, `{"task_name": "report"}`)
			clock.forward(t, 25*time.Hour)
		},
	},
	"silent worker": {
		check: "expired_leases", severity: gen.SeverityWarning, words: "1 worker stopped sending heartbeats 5 minutes ago",
		cause: func(t *testing.T, e *env, clock clock) {
			e.claim(t, e.pool, e.lease(t, time.Minute), e.create(t, e.active("k")))
			clock.forward(t, 6*time.Minute+10*time.Second)
		},
	},
	"nobody prunes": {
		check: "retention", severity: gen.SeverityWarning, words: "Pruning is overdue: some tasks should have been deleted 8 days ago",
		cause: func(t *testing.T, e *env, clock clock) {
			e.settle(t, e.create(t, e.active("k")), gen.TaskStatusSuccessful)
			clock.forward(t, 15*24*time.Hour)
		},
		also: []string{"expired_leases"},
	},
	"nobody archives": {
		check: "archiving", severity: gen.SeverityWarning, words: "finished over an hour ago are not archived",
		cause: func(t *testing.T, e *env, _ clock) {
			e.addFinishedTasks(t, 1000, gen.TaskStatusSuccessful, 2*time.Hour)
			exec(t, e.pool, "update pgqueue.task set lease_id = id where namespace = $1::text", e.ns)
		},
	},
	"old windows": {
		check: "expired_windows", severity: gen.SeverityWarning, words: "windows that expired 8 days ago",
		cause: func(t *testing.T, e *env, clock clock) {
			e.discard(t, e.pool, e.create(t, e.window("w", time.Hour)))
			clock.forward(t, 8*24*time.Hour+2*time.Hour)
		},
	},
	"stale locks": {
		check: "stale_locks", severity: gen.SeverityWarning, words: "Of 9500 sampled active keys, 9500 belong",
		cause: func(t *testing.T, e *env, _ clock) {
			exec(t, e.pool, "insert into pgqueue.unique_lock select $1::text, gen_random_uuid(), gen_random_uuid() from generate_series(1, 9500) i", e.ns)
		},
	},
	"broken row": {
		check: "invariants", severity: gen.SeverityCritical, words: `Invariant violation: "claimable means READY and waiting for nothing"`, byHand: true,
		cause: func(t *testing.T, e *env, _ clock) {
			e.create(t, e.active("k"))
			exec(t, e.pool, "update pgqueue.task set claimable = false")
		},
	},
	"old transaction": {
		check: "old_snapshots", severity: gen.SeverityWarning, words: "application report, idle in transaction) holds a snapshot that is 11 minutes old",
		cause: func(t *testing.T, e *env, clock clock) {
			conn := e.session(t, repeatableRead, pgtest.RuntimeParam("application_name", "report"))
			exec(t, conn, "begin")
			exec(t, conn, "select from pgqueue.task")
			clock.forward(t, 11*time.Minute)
		},
	},
	"prepared transaction": {
		check: "old_snapshots", severity: gen.SeverityWarning, words: "holds a snapshot that is 2 hours old",
		cause: func(t *testing.T, e *env, clock clock) {
			conn := e.session(t, readCommitted)
			exec(t, conn, "begin")
			exec(t, conn, "create table pgqueue.forgotten ()")
			exec(t, conn, "prepare transaction 'it''s "+e.db.Name+"'")
			clock.forward(t, 2*time.Hour)
		},
	},
	"dead rows": {
		check: "dead_rows", severity: gen.SeverityWarning, words: "pgqueue.unique_lock has 100000 dead rows, and autovacuum is not processing it: it is off. Last vacuum: never.",
		cause: func(t *testing.T, e *env, _ clock) {
			exec(t, e.pool, "alter table pgqueue.unique_lock set (autovacuum_enabled = off)")
			exec(t, e.pool, "insert into pgqueue.unique_lock select $1::text, gen_random_uuid(), gen_random_uuid() from generate_series(1, 100000) i", e.ns)
			exec(t, e.pool, "delete from pgqueue.unique_lock")
		},
		also: []string{"settings"},
	},
	// If the insert's statistics reach the server after the vacuum's, the server counts the inserted rows twice, which makes a table or
	// index look less bloated. The next two cases create enough bloat for diagnose to detect it even then.
	"bloated table": {
		check: "bloat", severity: gen.SeverityWarning, words: "Table pgqueue.attempt takes 1",
		cause: func(t *testing.T, e *env, _ clock) {
			exec(t, e.pool, "alter table pgqueue.attempt set (fillfactor = 10)")
			exec(t, e.pool, `insert into pgqueue.attempt select $1::text, gen_random_uuid(), 1, 1, 'FAILED', 'w', now(), now(), repeat('x', 450)
				from generate_series(1, 20000)`, e.ns)
			exec(t, e.pool, "alter table pgqueue.attempt reset (fillfactor)")
			exec(t, e.pool, "vacuum analyze pgqueue.attempt")
		},
	},
	"bloated index": {
		check: "bloat", severity: gen.SeverityWarning, words: "Index pgqueue.attempt_pkey takes 1",
		cause: func(t *testing.T, e *env, _ clock) {
			exec(t, e.pool, "insert into pgqueue.attempt select repeat('n', 48), gen_random_uuid(), 1, 1, 'FAILED', 'w', now(), now() from generate_series(1, 200000)")
			exec(t, e.pool, "alter index pgqueue.attempt_pkey set (fillfactor = 10)")
			exec(t, e.pool, "reindex index pgqueue.attempt_pkey")
			exec(t, e.pool, "alter index pgqueue.attempt_pkey reset (fillfactor)")
			exec(t, e.pool, "vacuum analyze pgqueue.attempt")
		},
	},
	"autovacuum off for a table": {
		check: "settings", severity: gen.SeverityWarning, words: "autovacuum is off for table pgqueue.task",
		cause: func(t *testing.T, e *env, _ clock) {
			exec(t, e.pool, "alter table pgqueue.task_live set (autovacuum_enabled = off)")
		},
	},
	"rights of everybody": {
		check: "privileges", severity: gen.SeverityWarning, words: "Every role (PUBLIC) has 3 privileges not granted by a grant_* function, such as execute on function claim.",
		cause: func(t *testing.T, e *env, _ clock) {
			exec(t, e.pool, "grant usage on schema pgqueue to public")
			exec(t, e.pool, "grant execute on function pgqueue.claim to public")
			exec(t, e.pool, "grant select on pgqueue.task_view to public")
		},
	},
	"rights by hand": {
		check: "privileges", severity: gen.SeverityWarning, words: "has a privilege not granted by a grant_* function, such as select on table task.",
		cause: func(t *testing.T, e *env, _ clock) {
			name := e.role(t, "it's a role")
			e.grant(t, gen.RoleKindReader, name)
			exec(t, e.pool, "grant select on pgqueue.task to "+quoted(name))
		},
	},
}
