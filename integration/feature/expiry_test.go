package feature_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestX1_NoAttemptStartsAfterTheExpiry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ExpiryCases(t, map[string]func(*testing.T, ExpiryEnv){
		"the instant itself": func(t *testing.T, q ExpiryEnv) {
			for _, members := range []string{`"delay": "0"`, `"fairness_key": "a"`, `"fairness_key": "a", "delay": "1 s"`, `"resource_keys": ["r"]`} {
				q.Clock.Stop(t, Noon)
				at := Noon.Add(time.Minute)
				q.One(t, fmt.Sprintf(`%s, "expires_at": %s`, members, Show(at)))
				live := q.One(t, fmt.Sprintf(`%s, "expires_at": %s`, members, Show(at.Add(time.Microsecond))))
				q.Clock.Stop(t, at)
				q.WantDue(t, live)
			}
		},
		"prefetching": func(t *testing.T, q ExpiryEnv) {
			ids := q.EnqueueItems(t, `[{"task_name": "a", "expires_after": "1 s"}, {"task_name": "a", "expires_after": "1 s"},
				{"task_name": "a", "expires_after": "5 s"}]`)
			got, err := gen.Claim(t.Context(), q.Pool, gen.ClaimParams{LeaseID: q.Worker, MaxTasks: new(3), Prefetch: new(2), Namespace: &q.NS})
			if err != nil || len(got) != 2 || got[0].ID != ids[0] || got[1].ID != ids[2] {
				t.Fatalf("claimed %s, %v; want the first and the third of %v", Show(got), err, ids)
			}
			q.WantDue(t, ids[1])
		},
		"a running attempt finishes": func(t *testing.T, q ExpiryEnv) {
			task := q.WantDue(t, q.Create(t, q.Code()))[0]
			q.Clock.Forward(t, 2*time.Minute)
			q.Sweep(t)
			q.Complete(t, q.Pool, task)
			q.WantStatus(t, task.ID, gen.TaskStatusSuccessful)
		},
		"an expired waiter uses no wake-up": func(t *testing.T, q ExpiryEnv) {
			ids := q.EnqueueItems(t, `[{"task_name": "a", "resource_keys": ["r"]}, {"task_name": "a", "resource_keys": ["r"], "expires_after": "1 s"},
				{"task_name": "a", "resource_keys": ["r"]}]`)
			first := q.WantDue(t, ids[0])[0]
			q.Clock.Forward(t, time.Second)
			q.Complete(t, q.Pool, first)
			q.WantDue(t, ids[2])
		},
	})
}

func TestX2_ExpiredTasksAreDiscarded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ExpiryCases(t, map[string]func(*testing.T, ExpiryEnv){
		"a retry that would be too late": func(t *testing.T, q ExpiryEnv) {
			id := q.Create(t, q.Code())
			q.Call(t, "fail", q.WantDue(t, id)[0], "'boom', retry_after => '59 s'")
			q.Clock.Forward(t, 59*time.Second)
			q.Fail(t, q.Pool, q.WantDue(t, id)[0], gen.TaskStatusDiscarded)
			q.WantExpired(t, id)
			q.Create(t, q.Code())
		},
		"the last attempt fails as usual": func(t *testing.T, q ExpiryEnv) {
			task := q.WantDue(t, q.One(t, `"max_attempts": 1, "expires_after": "1 s"`))[0]
			q.Clock.Forward(t, time.Minute)
			q.Fail(t, q.Pool, task, gen.TaskStatusFailed)
		},
		"a snooze, a hand-back and a reclaim": func(t *testing.T, q ExpiryEnv) {
			const item = `{"task_name": "a", "expires_after": "1 minute"}`
			ids := q.EnqueueItems(t, "["+item+","+item+","+item+"]")
			tasks := q.WantDue(t, ids...)
			q.Call(t, "snooze", tasks[0], "'1 minute'")
			q.WantExpired(t, ids[0])
			q.Clock.Forward(t, 2*time.Hour)
			Exec(t, q.Pool, "select pgqueue.hand_back(array[$1::uuid], '{1}', $2::text)", ids[1], q.NS)
			if got := q.Reap(t, q.Pool); got.Discarded != 1 {
				t.Errorf("reap_lost: %+v", got)
			}
			q.WantExpired(t, ids...)
		},
		"a wait whose deadline is after the expiry": func(t *testing.T, q ExpiryEnv) {
			id := q.Create(t, q.Code())
			for _, signal := range []string{"first", "second"} {
				task := q.WantDue(t, id)[0]
				q.Call(t, "await_signal", task, "'"+signal+"', '1 day'")
				q.Call(t, "snooze", task, "'1 day'")
				q.Clock.Forward(t, 30*time.Second)
				Exec(t, q.Pool, "select pgqueue.send_signal($1::text, task_id => $2::uuid, namespace => $3::text)", signal, id, q.NS)
			}
			q.WantDue(t)
			if got := Value[string](t, q.Pool, `select disposition::text
				from pgqueue.send_signal('third', task_name => 'send', active_key => 'user:1', namespace => $1::text)`, q.NS); got != "NOT_FOUND" {
				t.Errorf("a signal by the expired key: %s", got)
			}
			q.Sweep(t)
			q.WantExpired(t, id)
		},
		"paused, blocked and scheduled, with dependents": func(t *testing.T, q ExpiryEnv) {
			Exec(t, q.Pool, "select pgqueue.pause_queue('paused', $1::text)", q.NS)
			ids := q.EnqueueItems(t, `[{"task_name": "a", "queue": "paused", "expires_after": "1 s"}, {"task_name": "b", "delay": "1 day"},
				{"task_name": "c", "after": [2], "expires_after": "1 s"}, {"task_name": "d", "delay": "1 day", "expires_at": "2000-01-01Z"},
				{"task_name": "needs", "after": [1]}, {"task_name": "finally", "after": [1, 3], "needs_success": false}]`)
			q.Clock.Forward(t, time.Second)
			Exec(t, q.Pool, "select pgqueue.maintain(namespace => $1::text)", q.NS)
			q.WantExpired(t, ids[0], ids[2], ids[3])
			q.WantStatus(t, ids[4], gen.TaskStatusDiscarded)
			q.WantDue(t, ids[5])
		},
		"a sequence continues, in order": func(t *testing.T, q ExpiryEnv) {
			const short, lasting = `{"task_name": "a", "sequence_key": "s", "expires_after": "1 s"}`, `{"task_name": "a", "sequence_key": "s"}`
			ids := q.EnqueueItems(t, "["+short+","+short+","+lasting+","+short+","+lasting+"]")
			q.Fail(t, q.Pool, q.WantDue(t, ids[0])[0], gen.TaskStatusDiscarded)
			q.Clock.Forward(t, time.Second)
			q.Sweep(t)
			q.WantExpired(t, ids[0], ids[1], ids[3])
			q.Complete(t, q.Pool, q.WantDue(t, ids[2])[0])
			q.Clock.Forward(t, time.Second)
			q.Sweep(t)
			q.WantDue(t, ids[4])
		},
		"failure tasks and errors": func(t *testing.T, q ExpiryEnv) {
			Exec(t, q.Pool, "select pgqueue.declare_task('alert', expires_after => '1 s', namespace => $1::text)", q.NS)
			Exec(t, q.Pool, "select pgqueue.declare_task('send', on_failure => 'alert', on_failure_discarded => true, namespace => $1::text)", q.NS)
			failed := q.One(t, `"expires_after": "1 s"`)
			q.Fail(t, q.Pool, q.WantDue(t, failed)[0], gen.TaskStatusDiscarded)
			q.One(t, `"expires_after": "1 s"`)
			q.Clock.Forward(t, time.Minute)
			q.Sweep(t)
			q.Clock.Forward(t, time.Minute)
			if got := Value[string](t, q.Pool, `select string_agg(f.status || ' ' || f.error, ', ')
				from unnest($1::text[]::uuid[]) id, pgqueue.get_failure(id, namespace => $2::text) f`,
				uuid.UUIDs(slices.Collect(maps.Keys(q.ClaimAllDue(t)))).Strings(), q.NS); got != "DISCARDED expired, DISCARDED expired" {
				t.Errorf("the failure tasks report %s", got)
			}
			for range 2 {
				if got := Value[string](t, q.Pool, "select string_agg(error || ' ' || tasks, ', ') from pgqueue.list_errors(namespace => $1::text)",
					q.NS); got != "boom 1" {
					t.Errorf("list_errors: %s", got)
				}
				Exec(t, q.Pool, "select pgqueue.archive_step($1::text)", q.NS)
			}
		},
		"maintain in a namespace where nothing else waits": func(t *testing.T, q ExpiryEnv) {
			id := q.Create(t, q.Code())
			q.Clock.Forward(t, time.Minute)
			Exec(t, q.Pool, "select pgqueue.maintain(namespace => $1::text)", q.NS)
			q.WantExpired(t, id)
		},
	})
}

func TestX4_ExpiryOfTypesSchedulesAndLatest(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ExpiryCases(t, map[string]func(*testing.T, ExpiryEnv){
		"a type": func(t *testing.T, q ExpiryEnv) {
			Exec(t, q.Pool, "select pgqueue.declare_task('send', expires_after => '5 minutes', timeout => '1 s', namespace => $1::text)", q.NS)
			q.WantExpiry(t, q.Create(t, q.Active("a")), 5*time.Minute)
			q.WantExpiry(t, q.Create(t, q.Code()), time.Minute)
			q.WantExpiry(t, q.One(t, `"delay": "1 hour"`), 65*time.Minute)
			q.WantExpiry(t, q.One(t, `"run_after": "2000-01-01Z"`), 5*time.Minute)
			q.WantExpiry(t, q.One(t, `"expires_at": `+Show(Noon.Add(time.Hour))), time.Hour)
		},
		"a schedule that catches up": func(t *testing.T, q ExpiryEnv) {
			Exec(t, q.Pool, `select pgqueue.declare_schedule('s', '{"task_name": "send", "active_key": "k", "expires_after": "90 s"}',
				every => '1 minute', catch_up => '1 hour', namespace => $1::text)`, q.NS)
			q.Clock.Forward(t, 3*time.Minute)
			for range 3 {
				Exec(t, q.Pool, "select pgqueue.run_schedules(namespace => $1::text)", q.NS)
			}
			// The schedule has three ticks to catch up on, at 1, 2 and 3 minutes. The first tick's task expired at 150 seconds, so the
			// second tick creates a new task with the same active key. The third tick is deduplicated against that new task.
			second := Value[uuid.UUID](t, q.Pool, "select last_task_id from pgqueue.list_schedules($1::text)", q.NS)
			q.WantExpiry(t, second, 210*time.Second)
			q.WantDue(t, second)
		},
		"LATEST": func(t *testing.T, q ExpiryEnv) {
			r := q.Code()
			r.OnDuplicate = new("LATEST")
			id := q.Create(t, r)
			q.Clock.Forward(t, 50*time.Second)
			q.Enqueue(t, r)
			q.WantExpiry(t, id, 110*time.Second)
			q.Clock.Forward(t, 50*time.Second)
			task := q.WantDue(t, id)[0]
			follower := q.One(t, `"active_key": "user:1", "on_duplicate": "LATEST", "expires_after": "1 s"`)
			q.Clock.Forward(t, time.Second)
			q.Fail(t, q.Pool, task, gen.TaskStatusReady) // The newer task has expired, so the failed task is retried instead of being superseded by it.
			q.Sweep(t)
			q.WantExpired(t, follower)
			WantReused(t, q.Enqueue(t, q.Code()), id, gen.DuplicateMatchActive)
		},
		"a window": func(t *testing.T, q ExpiryEnv) {
			r := q.Window("w", time.Hour)
			r.ExpiresAt = new(Noon.Add(time.Minute))
			id := q.Create(t, r)
			q.Clock.Forward(t, 2*time.Minute)
			for _, drift := range []bool{false, true} {
				got := q.Enqueue(t, r)
				if WantReused(t, got, id, gen.DuplicateMatchWindow); *got.PolicyDrift != drift {
					t.Errorf("policy_drift is not %t", drift)
				}
				r.ExpiresAt = new(Noon.Add(time.Hour))
			}
			q.WantExpiry(t, id, time.Minute)
		},
		"bad input": func(t *testing.T, q ExpiryEnv) {
			for call, want := range map[string]string{
				"enqueue('a', expires_after => '0'":                                                 "expires_after is 00:00:00",
				"enqueue('a', expires_after => '1 month'":                                           "expires_after is 1 mon",
				"enqueue('a', expires_at => 'infinity'":                                             "expires_at is infinity",
				"enqueue('a', expires_at => '2050-01-01Z', expires_after => '1 s'":                  "mutually exclusive",
				"enqueue('a', expires_at => '2050-01-01Z', run_after => '2050-01-01Z'":              "later than run_after",
				"enqueue('a', expires_after => '0', resource_keys => '{a}', delay => '1 s'":         "expires_after",
				"enqueue_arrays('{a}', expires_afters => '{-1 s}'":                                  "item 1: expires_after",
				"enqueue_arrays('{a}', expires_ats => '{null,null}'":                                "expires_ats has 2",
				"declare_task('a', expires_after => '-1 s'":                                         "expires_after",
				`declare_schedule('s', '{"task_name": "a", "expires_after": "0"}', '@daily'`:        "expires_after",
				`declare_schedule('s', '{"task_name": "a", "expires_at": "2050-01-01Z"}', '@daily'`: "use expires_after",
				"find_tasks(discard_reason => 'exp'":                                                "discard_reason",
			} {
				_, err := q.Pool.Exec(t.Context(), "select pgqueue."+call+", namespace => $1::text)", q.NS)
				WantInvalidArgument(t, err, want)
			}
		},
	})
}

func TestX6_OperatorsAndExpiry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ExpiryCases(t, map[string]func(*testing.T, ExpiryEnv){
		"retry": func(t *testing.T, q ExpiryEnv) {
			id := q.Create(t, q.Code())
			q.Call(t, "snooze", q.WantDue(t, id)[0], "'1 hour'")
			q.Retry(t, q.Pool, id)
			q.WantExpiry(t, id, time.Minute)
			q.Clock.Forward(t, time.Minute)
			Exec(t, q.Pool, "select pgqueue.wake_step($1::text, 1), pgqueue.archive_step($1::text)", q.NS)
			p := gen.RetryParams{TaskID: id, Namespace: &q.NS}
			_, err := gen.Retry(t.Context(), q.Pool, p)
			WantError(t, err, "PQ009")
			q.WantExpired(t, id)
			q.Create(t, q.Code())
			q.Clock.Forward(t, time.Minute)
			p.IgnoreExpiry = new(true)
			if got, err := gen.Retry(t.Context(), q.Pool, p); err != nil || !*got.HoldsKey {
				t.Fatalf("retry: %s, %v; want it to take the key of the expired task", Show(got), err)
			}
			q.WantDue(t, id)
		},
		"an expired dependent is not revived": func(t *testing.T, q ExpiryEnv) {
			ids := q.EnqueueItems(t, `[{"task_name": "a"}, {"task_name": "b", "after": [1], "expires_after": "1 minute"}]`)
			q.Discard(t, q.Pool, ids[0])
			q.Clock.Forward(t, time.Minute)
			q.Retry(t, q.Pool, ids[0])
			q.WantStatus(t, ids[1], gen.TaskStatusDiscarded)
		},
		"run_now and reschedule": func(t *testing.T, q ExpiryEnv) {
			id := q.Create(t, q.Code())
			reschedule := func(p gen.RescheduleParams) error {
				p.TaskID, p.Namespace = id, &q.NS
				return ErrorOf(gen.Reschedule(t.Context(), q.Pool, p))
			}
			if got := Value[time.Time](t, q.Pool, "select run_after from pgqueue.run_now(array[$1::uuid], delay => '1 minute', namespace => $2::text)",
				id, q.NS); !got.Equal(Noon) {
				t.Errorf("run_now postponed the task to %s", got)
			}
			WantError(t, reschedule(gen.RescheduleParams{Delay: new(time.Minute)}), "PQ009")
			NoError(t, reschedule(gen.RescheduleParams{Delay: new(time.Minute), ExpiresAt: new(Noon.Add(time.Hour))}))
			q.WantExpiry(t, id, time.Hour)
			q.Clock.Forward(t, time.Hour)
			WantError(t, reschedule(gen.RescheduleParams{ExpiresAt: new(Noon.Add(2 * time.Hour))}), "PQ009")
			Exec(t, q.Pool, "select pgqueue.run_now(array[$1::uuid], namespace => $2::text)", id, q.NS)
			q.WantDue(t)
		},
	})
}

func TestX7_ExpiredTasksAreFoundAndCounted(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := ExpiryEnv{FairnessEnv: NewFairnessEnv(t)}
	ids := q.EnqueueItems(t, `[{"task_name": "a", "expires_after": "1 s"}, {"task_name": "a", "expires_after": "1 s"},
		{"task_name": "b", "queue": "q", "expires_after": "2 hours"}, {"task_name": "c", "after": [1]}, {"task_name": "d", "expires_after": "1 s"}]`)
	q.Discard(t, q.Pool, ids[4])
	for _, wait := range []time.Duration{time.Minute, 2 * time.Hour} {
		q.Clock.Forward(t, wait)
		q.Sweep(t)
	}
	wantCounts := func(since *time.Time, want string) {
		t.Helper()
		got, err := gen.CountExpired(t.Context(), q.Pool, gen.CountExpiredParams{Since: since, Namespace: &q.NS})
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("count_expired since %v: %v, %v; want %s", since, got, err, want)
		}
	}
	for _, step := range []string{"wake_step(", "archive_step(", "prune(failed_retention => '0', "} {
		for reason, want := range map[string]int{"expired": 3, "member": 1, "superseded": 0} {
			got := Value[int](t, q.Pool, "select cardinality(task_ids) from pgqueue.find_tasks(discard_reason => $1::text, namespace => $2::text)", reason, q.NS)
			if got != want {
				t.Errorf("before %s): found %d tasks with the reason %s, want %d", step, got, reason, want)
			}
		}
		Exec(t, q.Pool, "select pgqueue."+step+"namespace => $1::text)", q.NS)
		wantCounts(nil, "[{q b 1}]")
		wantCounts(new(Noon.Add(90*time.Second)), "[{default a 2} {q b 1}]")
		wantCounts(new(Noon.Add(2*time.Minute)), "[{q b 1}]")
	}
	if q.Tasks(t) != 0 {
		t.Error("the tasks were not pruned")
	}
	q.CheckNamespace(t)
}

// Claims and maintenance each scan a backlog of expired tasks only once, even while an old snapshot prevents the removal of the tasks'
// index entries.
func TestX5_ExpiredBacklogIsScannedOnce(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "the counters are those of one node")
	const backlog = 2200
	base := NewQuietFairnessEnv(t, pgtest.Alone())
	for _, key := range []string{"-", "a"} {
		q := OldSnapshotEnv{FairnessEnv: base.InNewNamespace(t)}
		q.HoldSnapshot(t)
		q.Load(t, key, backlog, `"expires_after": "1 s"`)
		q.Clock.Forward(t, time.Minute)
		q.SavePosition(t)
		conn := q.Session(t, ReadCommitted)
		for step, more := 1, true; more; step++ {
			q.Load(t, key, 1)
			if reads := q.Reads(t, func(db gen.DB) { q.WantTurns(t, db, key, 2) }); reads > backlog/10 {
				t.Errorf("key %s, step %d: the claim read %d entries", key, step, reads)
			}
			if reads := EntriesRead(t, conn, "task_cancel_expiry_idx", func() {
				more = Value[bool](t, conn, "select pgqueue.wake_step($1::text) = '0'", q.NS)
			}); reads > 1010 || more != (step < 3) {
				t.Fatalf("key %s, step %d: maintenance read %d entries, more: %t", key, step, reads, more)
			}
		}
		if got := q.CountStatus(t, gen.TaskStatusDiscarded); got != backlog {
			t.Errorf("key %s: %d tasks are discarded", key, got)
		}
	}
}
