package integration_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestX1_NoAttemptStartsAfterTheExpiry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	expiryCases(t, map[string]func(*testing.T, expiryEnv){
		"the instant itself": func(t *testing.T, q expiryEnv) {
			for _, members := range []string{`"delay": "0"`, `"fairness_key": "a"`, `"fairness_key": "a", "delay": "1 s"`, `"resource_keys": ["r"]`} {
				q.clock.stop(t, noon)
				at := noon.Add(time.Minute)
				q.one(t, fmt.Sprintf(`%s, "expires_at": %s`, members, show(at)))
				live := q.one(t, fmt.Sprintf(`%s, "expires_at": %s`, members, show(at.Add(time.Microsecond))))
				q.clock.stop(t, at)
				q.wantDue(t, live)
			}
		},
		"prefetching": func(t *testing.T, q expiryEnv) {
			ids := q.enqueueItems(t, `[{"task_name": "a", "expires_after": "1 s"}, {"task_name": "a", "expires_after": "1 s"},
				{"task_name": "a", "expires_after": "5 s"}]`)
			got, err := gen.Claim(t.Context(), q.pool, gen.ClaimParams{LeaseID: q.worker, MaxTasks: new(3), Prefetch: new(2), Namespace: &q.ns})
			if err != nil || len(got) != 2 || got[0].ID != ids[0] || got[1].ID != ids[2] {
				t.Fatalf("claimed %s, %v; want the first and the third of %v", show(got), err, ids)
			}
			q.wantDue(t, ids[1])
		},
		"a running attempt finishes": func(t *testing.T, q expiryEnv) {
			task := q.wantDue(t, q.create(t, q.code()))[0]
			q.clock.forward(t, 2*time.Minute)
			q.sweep(t)
			q.complete(t, q.pool, task)
			q.wantStatus(t, task.ID, gen.TaskStatusSuccessful)
		},
		"an expired waiter uses no wake-up": func(t *testing.T, q expiryEnv) {
			ids := q.enqueueItems(t, `[{"task_name": "a", "resource_keys": ["r"]}, {"task_name": "a", "resource_keys": ["r"], "expires_after": "1 s"},
				{"task_name": "a", "resource_keys": ["r"]}]`)
			first := q.wantDue(t, ids[0])[0]
			q.clock.forward(t, time.Second)
			q.complete(t, q.pool, first)
			q.wantDue(t, ids[2])
		},
	})
}

func TestX2_ExpiredTasksAreDiscarded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	expiryCases(t, map[string]func(*testing.T, expiryEnv){
		"a retry that would be too late": func(t *testing.T, q expiryEnv) {
			id := q.create(t, q.code())
			q.call(t, "fail", q.wantDue(t, id)[0], "'boom', retry_after => '59 s'")
			q.clock.forward(t, 59*time.Second)
			q.fail(t, q.pool, q.wantDue(t, id)[0], gen.TaskStatusDiscarded)
			q.wantExpired(t, id)
			q.create(t, q.code())
		},
		"the last attempt fails as usual": func(t *testing.T, q expiryEnv) {
			task := q.wantDue(t, q.one(t, `"max_attempts": 1, "expires_after": "1 s"`))[0]
			q.clock.forward(t, time.Minute)
			q.fail(t, q.pool, task, gen.TaskStatusFailed)
		},
		"a snooze, a hand-back and a reclaim": func(t *testing.T, q expiryEnv) {
			const item = `{"task_name": "a", "expires_after": "1 minute"}`
			ids := q.enqueueItems(t, "["+item+","+item+","+item+"]")
			tasks := q.wantDue(t, ids...)
			q.call(t, "snooze", tasks[0], "'1 minute'")
			q.wantExpired(t, ids[0])
			q.clock.forward(t, 2*time.Hour)
			exec(t, q.pool, "select pgqueue.hand_back(array[$1::uuid], '{1}', $2::text)", ids[1], q.ns)
			if got := q.reap(t, q.pool); got.Discarded != 1 {
				t.Errorf("reap_lost: %+v", got)
			}
			q.wantExpired(t, ids...)
		},
		"a wait whose deadline is after the expiry": func(t *testing.T, q expiryEnv) {
			id := q.create(t, q.code())
			for _, signal := range []string{"first", "second"} {
				task := q.wantDue(t, id)[0]
				q.call(t, "await_signal", task, "'"+signal+"', '1 day'")
				q.call(t, "snooze", task, "'1 day'")
				q.clock.forward(t, 30*time.Second)
				exec(t, q.pool, "select pgqueue.send_signal($1::text, task_id => $2::uuid, namespace => $3::text)", signal, id, q.ns)
			}
			q.wantDue(t)
			if got := value[string](t, q.pool, `select disposition::text
				from pgqueue.send_signal('third', task_name => 'send', active_key => 'user:1', namespace => $1::text)`, q.ns); got != "NOT_FOUND" {
				t.Errorf("a signal by the expired key: %s", got)
			}
			q.sweep(t)
			q.wantExpired(t, id)
		},
		"paused, blocked and scheduled, with dependents": func(t *testing.T, q expiryEnv) {
			exec(t, q.pool, "select pgqueue.pause_queue('paused', $1::text)", q.ns)
			ids := q.enqueueItems(t, `[{"task_name": "a", "queue": "paused", "expires_after": "1 s"}, {"task_name": "b", "delay": "1 day"},
				{"task_name": "c", "after": [2], "expires_after": "1 s"}, {"task_name": "d", "delay": "1 day", "expires_at": "2000-01-01Z"},
				{"task_name": "needs", "after": [1]}, {"task_name": "finally", "after": [1, 3], "needs_success": false}]`)
			q.clock.forward(t, time.Second)
			exec(t, q.pool, "select pgqueue.maintain(namespace => $1::text)", q.ns)
			q.wantExpired(t, ids[0], ids[2], ids[3])
			q.wantStatus(t, ids[4], gen.TaskStatusDiscarded)
			q.wantDue(t, ids[5])
		},
		"a sequence continues, in order": func(t *testing.T, q expiryEnv) {
			const short, lasting = `{"task_name": "a", "sequence_key": "s", "expires_after": "1 s"}`, `{"task_name": "a", "sequence_key": "s"}`
			ids := q.enqueueItems(t, "["+short+","+short+","+lasting+","+short+","+lasting+"]")
			q.fail(t, q.pool, q.wantDue(t, ids[0])[0], gen.TaskStatusDiscarded)
			q.clock.forward(t, time.Second)
			q.sweep(t)
			q.wantExpired(t, ids[0], ids[1], ids[3])
			q.complete(t, q.pool, q.wantDue(t, ids[2])[0])
			q.clock.forward(t, time.Second)
			q.sweep(t)
			q.wantDue(t, ids[4])
		},
		"failure tasks and errors": func(t *testing.T, q expiryEnv) {
			exec(t, q.pool, "select pgqueue.declare_task('alert', expires_after => '1 s', namespace => $1::text)", q.ns)
			exec(t, q.pool, "select pgqueue.declare_task('send', on_failure => 'alert', on_failure_discarded => true, namespace => $1::text)", q.ns)
			failed := q.one(t, `"expires_after": "1 s"`)
			q.fail(t, q.pool, q.wantDue(t, failed)[0], gen.TaskStatusDiscarded)
			q.one(t, `"expires_after": "1 s"`)
			q.clock.forward(t, time.Minute)
			q.sweep(t)
			q.clock.forward(t, time.Minute)
			if got := value[string](t, q.pool, `select string_agg(f.status || ' ' || f.error, ', ')
				from unnest($1::text[]::uuid[]) id, pgqueue.get_failure(id, namespace => $2::text) f`,
				uuid.UUIDs(slices.Collect(maps.Keys(q.claimAllDue(t)))).Strings(), q.ns); got != "DISCARDED expired, DISCARDED expired" {
				t.Errorf("the failure tasks report %s", got)
			}
			for range 2 {
				if got := value[string](t, q.pool, "select string_agg(error || ' ' || tasks, ', ') from pgqueue.list_errors(namespace => $1::text)",
					q.ns); got != "boom 1" {
					t.Errorf("list_errors: %s", got)
				}
				exec(t, q.pool, "select pgqueue.archive_step($1::text)", q.ns)
			}
		},
		"maintain in a namespace where nothing else waits": func(t *testing.T, q expiryEnv) {
			id := q.create(t, q.code())
			q.clock.forward(t, time.Minute)
			exec(t, q.pool, "select pgqueue.maintain(namespace => $1::text)", q.ns)
			q.wantExpired(t, id)
		},
	})
}

func TestX4_ExpiryOfTypesSchedulesAndLatest(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	expiryCases(t, map[string]func(*testing.T, expiryEnv){
		"a type": func(t *testing.T, q expiryEnv) {
			exec(t, q.pool, "select pgqueue.declare_task('send', expires_after => '5 minutes', timeout => '1 s', namespace => $1::text)", q.ns)
			q.wantExpiry(t, q.create(t, q.active("a")), 5*time.Minute)
			q.wantExpiry(t, q.create(t, q.code()), time.Minute)
			q.wantExpiry(t, q.one(t, `"delay": "1 hour"`), 65*time.Minute)
			q.wantExpiry(t, q.one(t, `"run_after": "2000-01-01Z"`), 5*time.Minute)
			q.wantExpiry(t, q.one(t, `"expires_at": `+show(noon.Add(time.Hour))), time.Hour)
		},
		"a schedule that catches up": func(t *testing.T, q expiryEnv) {
			exec(t, q.pool, `select pgqueue.declare_schedule('s', '{"task_name": "send", "active_key": "k", "expires_after": "90 s"}',
				every => '1 minute', catch_up => '1 hour', namespace => $1::text)`, q.ns)
			q.clock.forward(t, 3*time.Minute)
			for range 3 {
				exec(t, q.pool, "select pgqueue.run_schedules(namespace => $1::text)", q.ns)
			}
			// The schedule has three ticks to catch up on, at 1, 2 and 3 minutes. The first tick's task expired at 150 seconds, so the
			// second tick creates a new task with the same active key. The third tick is deduplicated against that new task.
			second := value[uuid.UUID](t, q.pool, "select last_task_id from pgqueue.list_schedules($1::text)", q.ns)
			q.wantExpiry(t, second, 210*time.Second)
			q.wantDue(t, second)
		},
		"LATEST": func(t *testing.T, q expiryEnv) {
			r := q.code()
			r.OnDuplicate = new("LATEST")
			id := q.create(t, r)
			q.clock.forward(t, 50*time.Second)
			q.enqueue(t, r)
			q.wantExpiry(t, id, 110*time.Second)
			q.clock.forward(t, 50*time.Second)
			task := q.wantDue(t, id)[0]
			follower := q.one(t, `"active_key": "user:1", "on_duplicate": "LATEST", "expires_after": "1 s"`)
			q.clock.forward(t, time.Second)
			q.fail(t, q.pool, task, gen.TaskStatusReady) // The newer task has expired, so the failed task is retried instead of being superseded by it.
			q.sweep(t)
			q.wantExpired(t, follower)
			wantReused(t, q.enqueue(t, q.code()), id, gen.DuplicateMatchActive)
		},
		"a window": func(t *testing.T, q expiryEnv) {
			r := q.window("w", time.Hour)
			r.ExpiresAt = new(noon.Add(time.Minute))
			id := q.create(t, r)
			q.clock.forward(t, 2*time.Minute)
			for _, drift := range []bool{false, true} {
				got := q.enqueue(t, r)
				if wantReused(t, got, id, gen.DuplicateMatchWindow); *got.PolicyDrift != drift {
					t.Errorf("policy_drift is not %t", drift)
				}
				r.ExpiresAt = new(noon.Add(time.Hour))
			}
			q.wantExpiry(t, id, time.Minute)
		},
		"bad input": func(t *testing.T, q expiryEnv) {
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
				_, err := q.pool.Exec(t.Context(), "select pgqueue."+call+", namespace => $1::text)", q.ns)
				wantInvalidArgument(t, err, want)
			}
		},
	})
}

func TestX6_OperatorsAndExpiry(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	expiryCases(t, map[string]func(*testing.T, expiryEnv){
		"retry": func(t *testing.T, q expiryEnv) {
			id := q.create(t, q.code())
			q.call(t, "snooze", q.wantDue(t, id)[0], "'1 hour'")
			q.retry(t, q.pool, id)
			q.wantExpiry(t, id, time.Minute)
			q.clock.forward(t, time.Minute)
			exec(t, q.pool, "select pgqueue.wake_step($1::text, 1), pgqueue.archive_step($1::text)", q.ns)
			p := gen.RetryParams{TaskID: id, Namespace: &q.ns}
			_, err := gen.Retry(t.Context(), q.pool, p)
			wantError(t, err, "PQ009")
			q.wantExpired(t, id)
			q.create(t, q.code())
			q.clock.forward(t, time.Minute)
			p.IgnoreExpiry = new(true)
			if got, err := gen.Retry(t.Context(), q.pool, p); err != nil || !*got.HoldsKey {
				t.Fatalf("retry: %s, %v; want it to take the key of the expired task", show(got), err)
			}
			q.wantDue(t, id)
		},
		"an expired dependent is not revived": func(t *testing.T, q expiryEnv) {
			ids := q.enqueueItems(t, `[{"task_name": "a"}, {"task_name": "b", "after": [1], "expires_after": "1 minute"}]`)
			q.discard(t, q.pool, ids[0])
			q.clock.forward(t, time.Minute)
			q.retry(t, q.pool, ids[0])
			q.wantStatus(t, ids[1], gen.TaskStatusDiscarded)
		},
		"run_now and reschedule": func(t *testing.T, q expiryEnv) {
			id := q.create(t, q.code())
			reschedule := func(p gen.RescheduleParams) error {
				p.TaskID, p.Namespace = id, &q.ns
				return errorOf(gen.Reschedule(t.Context(), q.pool, p))
			}
			if got := value[time.Time](t, q.pool, "select run_after from pgqueue.run_now(array[$1::uuid], delay => '1 minute', namespace => $2::text)",
				id, q.ns); !got.Equal(noon) {
				t.Errorf("run_now postponed the task to %s", got)
			}
			wantError(t, reschedule(gen.RescheduleParams{Delay: new(time.Minute)}), "PQ009")
			noError(t, reschedule(gen.RescheduleParams{Delay: new(time.Minute), ExpiresAt: new(noon.Add(time.Hour))}))
			q.wantExpiry(t, id, time.Hour)
			q.clock.forward(t, time.Hour)
			wantError(t, reschedule(gen.RescheduleParams{ExpiresAt: new(noon.Add(2 * time.Hour))}), "PQ009")
			exec(t, q.pool, "select pgqueue.run_now(array[$1::uuid], namespace => $2::text)", id, q.ns)
			q.wantDue(t)
		},
	})
}

func TestX7_ExpiredTasksAreFoundAndCounted(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := expiryEnv{newFairnessEnv(t)}
	ids := q.enqueueItems(t, `[{"task_name": "a", "expires_after": "1 s"}, {"task_name": "a", "expires_after": "1 s"},
		{"task_name": "b", "queue": "q", "expires_after": "2 hours"}, {"task_name": "c", "after": [1]}, {"task_name": "d", "expires_after": "1 s"}]`)
	q.discard(t, q.pool, ids[4])
	for _, wait := range []time.Duration{time.Minute, 2 * time.Hour} {
		q.clock.forward(t, wait)
		q.sweep(t)
	}
	wantCounts := func(since *time.Time, want string) {
		t.Helper()
		got, err := gen.CountExpired(t.Context(), q.pool, gen.CountExpiredParams{Since: since, Namespace: &q.ns})
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("count_expired since %v: %v, %v; want %s", since, got, err, want)
		}
	}
	for _, step := range []string{"wake_step(", "archive_step(", "prune(failed_retention => '0', "} {
		for reason, want := range map[string]int{"expired": 3, "member": 1, "superseded": 0} {
			got := value[int](t, q.pool, "select cardinality(task_ids) from pgqueue.find_tasks(discard_reason => $1::text, namespace => $2::text)", reason, q.ns)
			if got != want {
				t.Errorf("before %s): found %d tasks with the reason %s, want %d", step, got, reason, want)
			}
		}
		exec(t, q.pool, "select pgqueue."+step+"namespace => $1::text)", q.ns)
		wantCounts(nil, "[{q b 1}]")
		wantCounts(new(noon.Add(90*time.Second)), "[{default a 2} {q b 1}]")
		wantCounts(new(noon.Add(2*time.Minute)), "[{q b 1}]")
	}
	if q.tasks(t) != 0 {
		t.Error("the tasks were not pruned")
	}
	q.checkNamespace(t)
}

// Claims and maintenance each scan a backlog of expired tasks only once, even while an old snapshot prevents the removal of the tasks'
// index entries.
func TestX5_ExpiredBacklogIsScannedOnce(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "the counters are those of one node")
	t.Parallel()
	const backlog = 2200
	base := newQuietFairnessEnv(t)
	for _, key := range []string{"-", "a"} {
		q := oldSnapshotEnv{base.inNewNamespace(t)}
		q.holdSnapshot(t)
		q.load(t, key, backlog, `"expires_after": "1 s"`)
		q.clock.forward(t, time.Minute)
		q.savePosition(t)
		conn := q.session(t, readCommitted)
		for step, more := 1, true; more; step++ {
			q.load(t, key, 1)
			if reads := q.reads(t, func(db gen.DB) { q.wantTurns(t, db, key, 2) }); reads > backlog/10 {
				t.Errorf("key %s, step %d: the claim read %d entries", key, step, reads)
			}
			if reads := entriesRead(t, conn, "task_cancel_expiry_idx", func() {
				more = value[bool](t, conn, "select pgqueue.wake_step($1::text) = '0'", q.ns)
			}); reads > 1010 || more != (step < 3) {
				t.Fatalf("key %s, step %d: maintenance read %d entries, more: %t", key, step, reads, more)
			}
		}
		if got := q.countStatus(t, gen.TaskStatusDiscarded); got != backlog {
			t.Errorf("key %s: %d tasks are discarded", key, got)
		}
	}
}
