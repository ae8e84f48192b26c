package integration_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var (
	tenantA  = pgqueue.PauseTarget{FairnessKey: "a"}
	typeSend = pgqueue.PauseTarget{TaskName: "send"}
)

func TestQ15_Q16_Pauses(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"a key, with earlier and later tasks": func(t *testing.T, q repairEnv) {
			q.load(t, "ab", 2)
			q.pause(t, tenantA)
			wantChanged(t, false)(q.c.PauseTasks(t.Context(), tenantA))
			q.load(t, "ac", 2)
			q.wantTurns(t, q.pool, "bcbc", 1, 1, 10)
			q.run(t, q.pool, "select pgqueue.pause_queue('other', $1::text)")
			pauses, err := q.c.Pauses(t.Context())
			if err != nil || len(pauses) != 2 || pauses[0].Queue != "other" || pauses[1].PauseTarget != tenantA || pauses[1].Waiting != 4 {
				t.Errorf("the pauses are %s, %v", show(pauses), err)
			}
			q.resume(t, tenantA)
			wantChanged(t, false)(q.c.ResumeTasks(t.Context(), tenantA))
			for _, task := range q.claimMany(t, q.pool, q.worker, 3) {
				if task.Attempt != 1 {
					t.Errorf("a held task has used an attempt: %s", show(task))
				}
			}
			q.wantTurns(t, q.pool, "a", 10)
			q.wantAudit(t, "pause_queue 0", "pause_tasks 0", "resume_tasks 0")
		},
		"a type, however its tasks become due": func(t *testing.T, q repairEnv) {
			failed := q.one(t, `"payload": 1`)
			q.settle(t, failed, gen.TaskStatusFailed)
			signalled := q.awaiting(t, "paid")
			graph := q.enqueueItems(t, `[{"task_name": "other"}, {"task_name": "send", "after": [1]}, {"task_name": "send"}]`)
			running := q.wantDue(t, graph[0], graph[2])
			q.pause(t, typeSend)
			q.retry(t, q.pool, failed)
			q.signal(t, signalled, "paid", 1, pgqueue.SignalSent)
			q.complete(t, q.pool, running[0])
			q.call(t, "fail", running[1], "'boom', retry_after => '0'")
			q.wantDue(t)
			if reason := q.waitsFor(t, failed); reason != "pause type send" {
				t.Errorf("the task waits for %q", reason)
			}
			remedy := value[string](t, q.pool,
				"select remedy from pgqueue.diagnose(namespace => $1::text) where check_name = 'paused_queues'", q.ns)
			exec(t, q.pool, strings.Trim(remedy, "`"))
			q.wantDue(t, failed, signalled, graph[1], graph[2])
		},
		"a type is not a key, and a task needs both resumed": func(t *testing.T, q repairEnv) {
			q.pause(t, pgqueue.PauseTarget{FairnessKey: "send"})
			q.wantDue(t, q.one(t, `"payload": 1`))
			id := q.one(t, `"fairness_key": "a"`)
			q.pause(t, tenantA)
			q.pause(t, typeSend)
			q.resume(t, typeSend)
			q.wantDue(t)
			q.resume(t, tenantA)
			q.wantDue(t, id)
		},
		"a batch": func(t *testing.T, q repairEnv) {
			q.pause(t, tenantA)
			q.one(t, `"fairness_key": "a"`)
			want := q.one(t, `"fairness_key": "b"`)
			got := value[string](t, q.pool, `select string_agg(id::text, ',') from pgqueue.claim(
				pgqueue.open_lease('w', task_names => '{send}', batch_names => '{send}', namespace => $1::text),
				max_tasks => 5, batch_of => 'send', namespace => $1::text)`, q.ns)
			if got != want.String() {
				t.Errorf("the batch has %s", got)
			}
		},
		"held tasks take no slot of a shared resource key": func(t *testing.T, q repairEnv) {
			running := q.wantDue(t, q.keyed(t, "api"))[0]
			q.load(t, "a", 3, `"resource_keys": ["api"]`)
			other := q.keyed(t, "api")
			q.wantDue(t)
			q.pause(t, tenantA)
			q.complete(t, q.pool, running)
			q.wantDue(t, other)
		},
		"a held task that was woken passes the slot on": func(t *testing.T, q repairEnv) {
			running := q.wantDue(t, q.keyed(t, "api"))[0]
			operator := q.open(t)
			q.run(t, operator, "select pgqueue.pause_tasks('a', namespace => $1::text)")
			q.load(t, "a", 1, `"resource_keys": ["api"]`)
			other := q.keyed(t, "api")
			q.wantDue(t)
			exec(t, operator, "commit")
			q.complete(t, q.pool, running)
			q.wantDue(t, other)
		},
		"held tasks expire, are replaced and are discarded": func(t *testing.T, q repairEnv) {
			expiring := q.one(t, `"fairness_key": "a", "expires_after": "1 minute"`)
			discarded := q.one(t, `"fairness_key": "a"`)
			latest := q.active("k")
			latest.OnDuplicate, latest.FairnessKey = new("LATEST"), new("a")
			replaced := q.create(t, latest)
			q.pause(t, tenantA)
			q.discard(t, q.pool, discarded)
			q.enqueue(t, latest)
			q.wantChange(t, pgqueue.TaskChange{Priority: new(1)}, "CHANGED", replaced)
			q.clock.forward(t, time.Minute)
			q.sweep(t)
			q.wantExpired(t, expiring)
			q.wantDue(t)
			latest.FairnessKey = new("b")
			q.enqueue(t, latest)
			q.wantDue(t, replaced)
		},
		"maintenance holds and releases a backlog": func(t *testing.T, q repairEnv) {
			const backlog = 2100
			q.load(t, "a", backlog)
			q.pause(t, tenantA)
			q.run(t, q.pool, "select pgqueue.wake_step($1::text, 5)")
			q.load(t, "a", 5)
			q.sweep(t)
			if got := q.held(t); got != backlog+5 {
				t.Fatalf("%d tasks are held", got)
			}
			q.resume(t, tenantA)
			q.run(t, q.pool, "select pgqueue.wake_step($1::text, 5)")
			if got := q.held(t); got != 0 {
				t.Fatalf("%d tasks are still held", got)
			}
		},
		"maintenance finds a task that committed behind its pass": func(t *testing.T, q repairEnv) {
			q.pause(t, typeSend)
			producer := q.open(t)
			enqueue(t, producer, q.active("k"))
			q.clock.forward(t, time.Millisecond)
			q.load(t, "b", 1)
			q.sweep(t)
			exec(t, producer, "commit")
			q.clock.forward(t, 10*time.Second)
			q.sweep(t)
			q.sweep(t)
			if q.held(t) != 1 {
				t.Error("the task is not held")
			}
		},
		"a limit on a fairness key gets a warning": func(t *testing.T, q repairEnv) {
			q.one(t, `"fairness_key": "tenant:13", "resource_keys": ["api:x"]`)
			for key, want := range map[string]string{
				"tenant:13": "pause that key.", "tenant:*": "pause that key.", "send": "pause that type.", "api:y": "hold none back.",
				"api:x": "", "api:*": "",
			} {
				if got, err := q.c.ScopeWarning(t.Context(), key); err != nil || !strings.HasSuffix(got, want) || (got == "") != (want == "") {
					t.Errorf("the warning for %s is %q, %v", key, got, err)
				}
			}
		},
		"bad input": func(t *testing.T, q repairEnv) {
			for _, target := range []pgqueue.PauseTarget{
				{}, {TaskName: "a", FairnessKey: "b"}, {FairnessKey: "tenant:*"}, {TaskName: "a\n"}, {TaskName: "\xff"},
				{FairnessKey: strings.Repeat("k", 513)},
			} {
				if _, err := q.c.PauseTasks(t.Context(), target); !errors.Is(err, pgqueue.ErrInvalidArgument) {
					t.Errorf("%q: %v", target, err)
				}
			}
		},
	})
}
