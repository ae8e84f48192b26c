package operate_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var toMail = pgqueue.TaskChange{Queue: "mail"}

func TestQ12_Q13_ChangeTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"each state has its result": func(t *testing.T, q repairEnv) {
			successful := q.One(t, `"payload": 1`)
			q.Settle(t, successful, gen.TaskStatusSuccessful)
			running := q.WantDue(t, q.One(t, `"payload": 2`))[0].ID
			ready, there := q.One(t, `"payload": 3`), q.One(t, `"queue": "mail", "delay": "1 day"`)
			q.wantChange(t, toMail, "finished, running, CHANGED, UNCHANGED, unknown, CHANGED", successful, running, ready, there, uuid.New(), ready)
			q.wantChange(t, toMail, "UNCHANGED", ready)
			q.WantDue(t)
			q.Claim(t, q.Pool, q.Worker, ready, "mail")
			q.wantAudit(t, "change_tasks 1")
		},
		"a moved task shows no key that it does not hold": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"payload": 1, "unique": true`)
			const holders = `select count(h.task_id) || ' of ' || count(t.active_key)
				from unnest($2::text[]) t (active_key)
				left join lateral pgqueue.pending_holder($3::text, t.active_key, $1::text) h on t.active_key is not null`
			wantHeld := func(want string) {
				t.Helper()
				var name string
				keys := make([]*string, 2)
				NoError(t, q.Pool.QueryRow(t.Context(), "select name, active_key from pgqueue.get_task($2, $1)", q.NS, id).Scan(&name, &keys[0]))
				keys[1] = Value[*string](t, q.Pool, "select active_key from pgqueue.task_view where namespace = $1 and id = $2", q.NS, id)
				if got := Value[string](t, q.Pool, holders, q.NS, keys, name); got != want {
					t.Errorf("%s keys that get_task and task_view show are held, want %s", got, want)
				}
			}
			wantHeld("2 of 2")
			q.wantChange(t, toMail, "CHANGED", id)
			wantHeld("0 of 0")
			q.wantChange(t, pgqueue.TaskChange{Queue: "default"}, "CHANGED", id)
			wantHeld("2 of 2")
		},
		"priority and start time": func(t *testing.T, q repairEnv) {
			first, second := q.One(t, `"fairness_key": "a"`), q.One(t, `"fairness_key": "a", "delay": "1 day"`)
			q.wantChange(t, pgqueue.TaskChange{Delay: new(time.Minute)}, "CHANGED, CHANGED", first, second)
			q.wantChange(t, pgqueue.TaskChange{Priority: new(5)}, "CHANGED", second)
			q.CheckNamespace(t)
			q.WantDue(t)
			q.Clock.Forward(t, time.Minute)
			q.WantStarts(t, q.Pool, q.Worker, second, first)
		},
		"a start time moves no deadline and passes no expiry": func(t *testing.T, q repairEnv) {
			suspended, expiring := q.awaiting(t, "paid"), q.Create(t, q.Code())
			q.wantChange(t, pgqueue.TaskChange{RunAfter: Noon.Add(time.Minute)}, "suspended, expiry", suspended, expiring)
			q.wantChange(t, toMail, "CHANGED, CHANGED", suspended, expiring)
			q.WantExpiry(t, expiring, time.Minute)
			q.Discard(t, q.Pool, expiring)
			q.signal(t, suspended, "paid", true, pgqueue.SignalSent)
			q.Claim(t, q.Pool, q.Worker, suspended, "mail")
		},
		"attempts": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"max_attempts": 5`)
			q.Call(t, "fail", q.WantDue(t, id)[0], "'boom', retry_after => '0'")
			q.wantChange(t, pgqueue.TaskChange{MaxAttempts: 1}, "attempts", id)
			q.wantChange(t, pgqueue.TaskChange{MaxAttempts: 2}, "CHANGED", id)
			q.Fail(t, q.Pool, q.WantDue(t, id)[0], gen.TaskStatusFailed)
		},
		"an unsuccessful task is counted where it ended": func(t *testing.T, q repairEnv) {
			archived := q.One(t, `"payload": 1`)
			q.Settle(t, archived, gen.TaskStatusFailed)
			q.ArchiveAll(t)
			live := q.One(t, `"payload": 2`)
			q.Settle(t, live, gen.TaskStatusFailed)
			q.wantChange(t, pgqueue.TaskChange{Delay: new(time.Minute)}, "finished, finished", archived, live)
			q.wantChange(t, pgqueue.TaskChange{Queue: "mail", MaxAttempts: 3}, "CHANGED, CHANGED", archived, live)
			q.CheckNamespace(t)
			q.ArchiveAll(t)
			kept := Value[string](t, q.Pool, "select string_agg(queue || ' ' || failed, ',') from pgqueue.queue_stats($1::text) where failed > 0", q.NS)
			failed := Value[string](t, q.Pool, `select string_agg(queue || ' ' || failed_total, ',') from pgqueue.counters
				where namespace = $1::text and failed_total > 0`, q.NS)
			if kept != "mail 2" || failed != "default 2" {
				t.Errorf("kept: %s, failed: %s", kept, failed)
			}
			q.Retry(t, q.Pool, archived)
			q.Fail(t, q.Pool, q.Claim(t, q.Pool, q.Worker, archived, "mail"), gen.TaskStatusReady)
		},
		"keys stay those of the request": func(t *testing.T, q repairEnv) {
			window, derived := q.Window("w", time.Hour), Request{TaskName: "send", Namespace: &q.NS}
			ids := []uuid.UUID{q.Create(t, window), q.Create(t, derived), q.Create(t, q.Active("k"))}
			q.wantChange(t, pgqueue.TaskChange{Queue: "mail", Priority: new(1)}, "CHANGED, CHANGED, CHANGED", ids...)
			WantReused(t, q.Enqueue(t, window), ids[0], gen.DuplicateMatchWindow)
			WantReused(t, q.Enqueue(t, derived), ids[1], gen.DuplicateMatchActive)
			WantReused(t, q.Enqueue(t, q.Active("k")), ids[2], gen.DuplicateMatchActive)
		},
		"dependencies, sequences and limits still apply": func(t *testing.T, q repairEnv) {
			first := q.One(t, `"sequence_key": "s", "resource_keys": ["r"]`)
			running := q.WantDue(t, first)[0]
			graph := q.EnqueueItems(t, `[{"task_name": "send", "sequence_key": "s"}, {"task_name": "send", "after": [1]}]`)
			limited := q.Keyed(t, "r")
			q.WantDue(t)
			q.wantChange(t, toMail, "CHANGED, CHANGED, CHANGED", graph[0], graph[1], limited)
			if got := q.ClaimMany(t, q.Pool, q.Worker, 10, "mail"); len(got) > 0 {
				t.Fatalf("claimed %s", Show(got))
			}
			q.Complete(t, q.Pool, running)
			started := q.ClaimMany(t, q.Pool, q.Worker, 10, "mail")
			if len(started) != 2 {
				t.Fatalf("claimed %s", Show(started))
			}
			q.Complete(t, q.Pool, started[0])
			q.Complete(t, q.Pool, started[1])
			q.Claim(t, q.Pool, q.Worker, graph[1], "mail")
		},
		"a claim with a position finds a moved task": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"queue": "mails"`)
			q.Load(t, "-", 700, `"expires_after": "1 s"`)
			q.Clock.Forward(t, time.Minute)
			q.WantDue(t) // this claim saves a scan position past the expired tasks; see "Positions" in functions/README.md
			q.Clock.Forward(t, time.Millisecond)
			q.wantChange(t, pgqueue.TaskChange{Queue: "default"}, "CHANGED", id)
			q.WantDue(t, id)
		},
		"the remedy of an unserved queue moves its tasks": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"queue": "it's"`)
			q.run(t, q.Pool, "select pgqueue.close_lease($2::uuid, namespace => $1::text)", q.Worker)
			remedy := Value[string](t, q.Pool,
				"select remedy from pgqueue.diagnose(namespace => $1::text) where check_name = 'waiting_tasks'", q.NS)
			Exec(t, q.Pool, strings.Replace(strings.Split(remedy, "`")[1], "RIGHT_QUEUE", "default", 1))
			q.WantDue(t, id)
		},
		"bad input changes nothing": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"payload": 1`)
			for _, change := range []pgqueue.TaskChange{
				{}, {Queue: "*"}, {Queue: "a\x00"}, {Queue: "mail", Priority: new(101)}, {MaxAttempts: -1}, {Delay: new(-time.Second)},
				{RunAfter: Noon, Delay: new(time.Second)},
			} {
				for _, ids := range [][]uuid.UUID{nil, {id}} {
					if _, err := q.c.ChangeTasks(t.Context(), ids, change); !errors.Is(err, pgqueue.ErrInvalidArgument) {
						t.Errorf("%s: %v", Show(change), err)
					}
				}
			}
			for _, ids := range []string{"'{null}'", "array(select gen_random_uuid() from generate_series(0, 10000))"} {
				WantError(t, ErrorOf(q.Pool.Exec(t.Context(), "select pgqueue.change_tasks("+ids+", 'mail', namespace => $1::text)", q.NS)), "22023")
			}
			q.wantChange(t, toMail, "")
			q.WantDue(t, id)
			q.wantAudit(t)
		},
	})
}
