package integration_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var toMail = pgqueue.TaskChange{Queue: "mail"}

func TestQ12_Q13_ChangeTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"each state has its result": func(t *testing.T, q repairEnv) {
			successful := q.one(t, `"payload": 1`)
			q.settle(t, successful, gen.TaskStatusSuccessful)
			running := q.wantDue(t, q.one(t, `"payload": 2`))[0].ID
			ready, there := q.one(t, `"payload": 3`), q.one(t, `"queue": "mail", "delay": "1 day"`)
			q.wantChange(t, toMail, "finished, running, CHANGED, UNCHANGED, unknown, CHANGED", successful, running, ready, there, uuid.New(), ready)
			q.wantChange(t, toMail, "UNCHANGED", ready)
			q.wantDue(t)
			q.claim(t, q.pool, q.worker, ready, "mail")
			q.wantAudit(t, "change_tasks 1")
		},
		"priority and start time": func(t *testing.T, q repairEnv) {
			first, second := q.one(t, `"fairness_key": "a"`), q.one(t, `"fairness_key": "a", "delay": "1 day"`)
			q.wantChange(t, pgqueue.TaskChange{Delay: new(time.Minute)}, "CHANGED, CHANGED", first, second)
			q.wantChange(t, pgqueue.TaskChange{Priority: new(5)}, "CHANGED", second)
			q.checkNamespace(t)
			q.wantDue(t)
			q.clock.forward(t, time.Minute)
			q.wantStarts(t, q.pool, q.worker, second, first)
		},
		"a start time moves no deadline and passes no expiry": func(t *testing.T, q repairEnv) {
			suspended, expiring := q.awaiting(t, "paid"), q.create(t, q.code())
			q.wantChange(t, pgqueue.TaskChange{RunAfter: noon.Add(time.Minute)}, "suspended, expiry", suspended, expiring)
			q.wantChange(t, toMail, "CHANGED, CHANGED", suspended, expiring)
			q.wantExpiry(t, expiring, time.Minute)
			q.discard(t, q.pool, expiring)
			q.signal(t, suspended, "paid", true, pgqueue.SignalSent)
			q.claim(t, q.pool, q.worker, suspended, "mail")
		},
		"attempts": func(t *testing.T, q repairEnv) {
			id := q.one(t, `"max_attempts": 5`)
			q.call(t, "fail", q.wantDue(t, id)[0], "'boom', retry_after => '0'")
			q.wantChange(t, pgqueue.TaskChange{MaxAttempts: 1}, "attempts", id)
			q.wantChange(t, pgqueue.TaskChange{MaxAttempts: 2}, "CHANGED", id)
			q.fail(t, q.pool, q.wantDue(t, id)[0], gen.TaskStatusFailed)
		},
		"an unsuccessful task is counted where it ended": func(t *testing.T, q repairEnv) {
			archived := q.one(t, `"payload": 1`)
			q.settle(t, archived, gen.TaskStatusFailed)
			q.archiveAll(t)
			live := q.one(t, `"payload": 2`)
			q.settle(t, live, gen.TaskStatusFailed)
			q.wantChange(t, pgqueue.TaskChange{Delay: new(time.Minute)}, "finished, finished", archived, live)
			q.wantChange(t, pgqueue.TaskChange{Queue: "mail", MaxAttempts: 3}, "CHANGED, CHANGED", archived, live)
			q.checkNamespace(t)
			q.archiveAll(t)
			kept := value[string](t, q.pool, "select string_agg(queue || ' ' || failed, ',') from pgqueue.queue_stats($1::text) where failed > 0", q.ns)
			failed := value[string](t, q.pool, `select string_agg(queue || ' ' || failed_total, ',') from pgqueue.counters
				where namespace = $1::text and failed_total > 0`, q.ns)
			if kept != "mail 2" || failed != "default 2" {
				t.Errorf("kept: %s, failed: %s", kept, failed)
			}
			q.retry(t, q.pool, archived)
			q.fail(t, q.pool, q.claim(t, q.pool, q.worker, archived, "mail"), gen.TaskStatusReady)
		},
		"keys stay those of the request": func(t *testing.T, q repairEnv) {
			window, derived := q.window("w", time.Hour), request{TaskName: "send", Namespace: &q.ns}
			ids := []uuid.UUID{q.create(t, window), q.create(t, derived), q.create(t, q.active("k"))}
			q.wantChange(t, pgqueue.TaskChange{Queue: "mail", Priority: new(1)}, "CHANGED, CHANGED, CHANGED", ids...)
			wantReused(t, q.enqueue(t, window), ids[0], gen.DuplicateMatchWindow)
			wantReused(t, q.enqueue(t, derived), ids[1], gen.DuplicateMatchActive)
			wantReused(t, q.enqueue(t, q.active("k")), ids[2], gen.DuplicateMatchActive)
		},
		"dependencies, sequences and limits still apply": func(t *testing.T, q repairEnv) {
			first := q.one(t, `"sequence_key": "s", "resource_keys": ["r"]`)
			running := q.wantDue(t, first)[0]
			graph := q.enqueueItems(t, `[{"task_name": "send", "sequence_key": "s"}, {"task_name": "send", "after": [1]}]`)
			limited := q.keyed(t, "r")
			q.wantDue(t)
			q.wantChange(t, toMail, "CHANGED, CHANGED, CHANGED", graph[0], graph[1], limited)
			if got := q.claimMany(t, q.pool, q.worker, 10, "mail"); len(got) > 0 {
				t.Fatalf("claimed %s", show(got))
			}
			q.complete(t, q.pool, running)
			started := q.claimMany(t, q.pool, q.worker, 10, "mail")
			if len(started) != 2 {
				t.Fatalf("claimed %s", show(started))
			}
			q.complete(t, q.pool, started[0])
			q.complete(t, q.pool, started[1])
			q.claim(t, q.pool, q.worker, graph[1], "mail")
		},
		"a claim with a position finds a moved task": func(t *testing.T, q repairEnv) {
			id := q.one(t, `"queue": "mails"`)
			q.load(t, "-", 700, `"expires_after": "1 s"`)
			q.clock.forward(t, time.Minute)
			q.wantDue(t) // this claim saves a scan position past the expired tasks; see "Positions" in functions/README.md
			q.clock.forward(t, time.Millisecond)
			q.wantChange(t, pgqueue.TaskChange{Queue: "default"}, "CHANGED", id)
			q.wantDue(t, id)
		},
		"the remedy of an unserved queue moves its tasks": func(t *testing.T, q repairEnv) {
			id := q.one(t, `"queue": "it's"`)
			q.run(t, q.pool, "select pgqueue.close_lease($2::uuid, namespace => $1::text)", q.worker)
			remedy := value[string](t, q.pool,
				"select remedy from pgqueue.diagnose(namespace => $1::text) where check_name = 'waiting_tasks'", q.ns)
			exec(t, q.pool, strings.Replace(strings.Split(remedy, "`")[1], "RIGHT_QUEUE", "default", 1))
			q.wantDue(t, id)
		},
		"bad input changes nothing": func(t *testing.T, q repairEnv) {
			id := q.one(t, `"payload": 1`)
			for _, change := range []pgqueue.TaskChange{
				{}, {Queue: "*"}, {Queue: "a\x00"}, {Queue: "mail", Priority: new(101)}, {MaxAttempts: -1}, {Delay: new(-time.Second)},
				{RunAfter: noon, Delay: new(time.Second)},
			} {
				for _, ids := range [][]uuid.UUID{nil, {id}} {
					if _, err := q.c.ChangeTasks(t.Context(), ids, change); !errors.Is(err, pgqueue.ErrInvalidArgument) {
						t.Errorf("%s: %v", show(change), err)
					}
				}
			}
			for _, ids := range []string{"'{null}'", "array(select gen_random_uuid() from generate_series(0, 10000))"} {
				wantError(t, errorOf(q.pool.Exec(t.Context(), "select pgqueue.change_tasks("+ids+", 'mail', namespace => $1::text)", q.ns)), "22023")
			}
			q.wantChange(t, toMail, "")
			q.wantDue(t, id)
			q.wantAudit(t)
		},
	})
}
