package integration_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// startable returns the result of count_startable for q's namespace. Each of the optional arguments is SQL text in the form "name =>
// value", and is added to the call.
func (q fairnessEnv) startable(t *testing.T, db gen.DB, arguments ...string) int {
	t.Helper()
	return value[int](t, db, "select pgqueue.count_startable("+strings.Join(append(arguments, "namespace => $1::text"), ", ")+")", q.ns)
}

// wantStartable checks that count_startable returns want, and that a new worker could claim exactly that many tasks. It rolls back the
// trial claim.
func (q fairnessEnv) wantStartable(t *testing.T, want int) {
	t.Helper()
	if got := q.startable(t, q.pool); got != want {
		t.Errorf("count_startable returns %d, want %d", got, want)
	}
	conn, err := q.pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Rollback(t.Context())
	exec(t, conn, "select pgqueue.reap_lost(namespace => $1::text), pgqueue.run_schedules(namespace => $1::text)", q.ns)
	exec(t, conn, "select pgqueue.wake_step($1::text, 10)", q.ns)
	claimed := value[int](t, conn, `select count(*) from pgqueue.claim(pgqueue.open_lease('new', namespace => $1::text), '{*}', 10000,
		namespace => $1::text)`, q.ns)
	if claimed != want {
		t.Errorf("a worker starts %d tasks, want %d", claimed, want)
	}
}

// perform calls a pgqueue function and appends the namespace argument. Write call without the schema and the closing parenthesis, as in
// "pause_queue('default'".
func (q fairnessEnv) perform(t *testing.T, call string) {
	t.Helper()
	exec(t, q.pool, "select pgqueue."+call+", namespace => $1::text)", q.ns)
}

// take claims up to n tasks of any queue under the lease q.worker.
func (q fairnessEnv) take(t *testing.T, n int) {
	t.Helper()
	q.perform(t, fmt.Sprintf("claim('%s', '{*}', %d", q.worker, n))
}

func TestQ4_Startable(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base := newFairnessEnv(t)
	for name, test := range map[string]func(*testing.T, fairnessEnv){
		"due tasks": func(t *testing.T, q fairnessEnv) {
			q.wantStartable(t, 0)
			q.load(t, "ab-", 2)
			q.load(t, "a-", 1, `"priority": 5`, `"queue": "mail"`)
			q.load(t, "c-", 2, `"delay": "1 minute"`)
			q.wantStartable(t, 8)
			for arguments, want := range map[string]int{"'{mail}'": 2, "'{mail,mail,other}'": 2, "'{mail,*}'": 8, "max_tasks => 3": 3} {
				if got := q.startable(t, q.pool, arguments); got != want {
					t.Errorf("%s: %d, want %d", arguments, got, want)
				}
			}
			q.clock.forward(t, time.Minute)
			q.wantStartable(t, 12)
			q.perform(t, "pause_queue('default'")
			q.wantStartable(t, 2)
		},
		"running tasks": func(t *testing.T, q fairnessEnv) {
			q.load(t, "-", 5)
			q.take(t, 3)
			q.wantStartable(t, 2)
			q.perform(t, "pause_queue('default'")
			if all, mail := q.startable(t, q.pool, "null, true"), q.startable(t, q.pool, "'{mail}', true"); all != 3 || mail != 0 {
				t.Errorf("with running tasks: %d in all and %d in another queue, want 3 and 0", all, mail)
			}
			q.clock.forward(t, 25*time.Hour) // the lease expires
			q.wantStartable(t, 0)
			q.perform(t, "resume_queue('default'")
			q.wantStartable(t, 5)
		},
		"capacity": func(t *testing.T, q fairnessEnv) {
			q.perform(t, "declare_scope('k:*', capacity => 3")
			q.load(t, "-", 5, `"resource_keys": ["k:1"]`)
			q.load(t, "-", 5, `"resource_keys": ["k:1"]`, `"queue": "mail"`)
			q.load(t, "-", 2, `"resource_keys": ["k:2"]`)
			q.wantStartable(t, 5)
			q.take(t, 100)
			q.wantStartable(t, 0)
			q.perform(t, "declare_scope('k:*', capacity => 4")
			q.wantStartable(t, 1)
		},
		"a full key does not use up another": func(t *testing.T, q fairnessEnv) {
			q.perform(t, "close_scope('closed', delay => '1 hour'")
			q.load(t, "-", 2, `"resource_keys": ["closed", "free"]`)
			q.wantStartable(t, 0)
			q.load(t, "-", 2, `"resource_keys": ["free"]`)
			q.wantStartable(t, 1)
		},
		"rate": func(t *testing.T, q fairnessEnv) {
			q.perform(t, "declare_scope('api', rate => 2, per => '1 minute'")
			q.load(t, "-", 7, `"resource_keys": ["api"]`, `"queue": "calls"`)
			q.take(t, 100)
			q.wantStartable(t, 0)
			q.clock.forward(t, 2*time.Minute)
			q.wantStartable(t, 2)
			if own, other := q.startable(t, q.pool, "'{calls}'"), q.startable(t, q.pool, "'{mail}'"); own != 2 || other != 0 {
				t.Errorf("%d in the tasks' queue and %d in another, want 2 and 0", own, other)
			}
			q.perform(t, "pause_queue('calls'")
			q.wantStartable(t, 0)
		},
		"waits": func(t *testing.T, q fairnessEnv) {
			q.load(t, "-", 4, `"sequence_key": "s"`)
			q.perform(t, `enqueue_many('[{"task_name": "first"}, {"task_name": "second", "after": [1]}]'`)
			q.wantStartable(t, 2)
			q.take(t, 100)
			q.wantStartable(t, 0)
		},
		"expiry": func(t *testing.T, q fairnessEnv) {
			q.load(t, "-", 1)
			q.load(t, "a-", 2, `"expires_after": "1 minute"`)
			q.wantStartable(t, 5)
			q.clock.forward(t, time.Minute)
			q.wantStartable(t, 1)
		},
		"pauses": func(t *testing.T, q fairnessEnv) {
			q.load(t, "ab", 1)
			q.take(t, 2)
			q.perform(t, "pause_tasks(fairness_key => 'a'")
			q.perform(t, "pause_tasks(task_name => 'report'")
			// These tasks are enqueued after the pauses. No claim or maintenance has marked the paused ones as blocked yet, so
			// count_startable must exclude them itself.
			q.load(t, "ab-", 2)
			q.perform(t, "enqueue('report'")
			q.perform(t, `declare_schedule('nightly', '{"task_name": "report"}', every => '1 hour'`)
			q.wantStartable(t, 4)
			q.clock.forward(t, 25*time.Hour) // the lease expires, and the schedule is due
			q.wantStartable(t, 5)
			q.perform(t, "resume_tasks(fairness_key => 'a'")
			q.wantStartable(t, 8)
		},
		"schedules": func(t *testing.T, q fairnessEnv) {
			q.perform(t, "declare_task('report', queue => 'reports'")
			q.perform(t, `declare_schedule('a', '{"task_name": "report"}', every => '1 hour'`)
			q.perform(t, `declare_schedule('b', '{"task_name": "report", "queue": "mail"}', every => '1 hour'`)
			q.perform(t, `declare_schedule('c', '{"task_name": "other"}', every => '1 hour'`)
			q.wantStartable(t, 0)
			q.clock.forward(t, time.Hour)
			q.wantStartable(t, 3)
			queues := value[[]string](t, q.pool, `select array_agg(q || ' ' || pgqueue.count_startable(array[q], namespace => $1::text))
				from pgqueue.list_queues($1::text) q`, q.ns)
			if want := []string{"default 1", "mail 1", "reports 1"}; !slices.Equal(queues, want) {
				t.Errorf("by queue: %q, want %q", queues, want)
			}
			q.perform(t, "pause_schedule('a'")
			q.perform(t, "pause_queue('mail'")
			q.wantStartable(t, 1)
		},
		"queues between known ones": func(t *testing.T, q fairnessEnv) {
			q.perform(t, "declare_task('declared', queue => 'm'")
			for _, queue := range []string{"a", "b", "m", "y", "z"} {
				q.load(t, "-", 1, `"queue": "`+queue+`"`)
			}
			if got := value[string](t, q.pool, "select string_agg(q, '') from pgqueue.list_queues($1::text) q", q.ns); got != "abmyz" {
				t.Errorf("list_queues returns %s", got)
			}
		},
		"queues without claimable tasks": func(t *testing.T, q fairnessEnv) {
			q.perform(t, "close_scope('closed', delay => '1 hour'")
			q.load(t, "-", 1, `"queue": "blocked"`, `"resource_keys": ["closed"]`)
			q.load(t, "-", 1, `"queue": "running"`)
			q.take(t, 10)
			if got := value[string](t, q.pool, "select string_agg(q, ' ') from pgqueue.list_queues($1::text) q", q.ns); got != "blocked running" {
				t.Errorf("list_queues returns %s", got)
			}
		},
		"bad arguments": func(t *testing.T, q fairnessEnv) {
			for _, arguments := range []string{"max_tasks => 0", "max_tasks => 100001", "'{}'", "'{null}'", `'{""}'`, "'{{a},{b}}'"} {
				_, err := q.pool.Exec(t.Context(), "select pgqueue.count_startable("+arguments+")")
				wantError(t, err, "22023")
			}
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, base.inNewNamespace(t)) }) // not in parallel, because the subtests share the clock
	}
}

func TestQ4_StartableBehindABlockedBacklog(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := oldSnapshotEnv{newFairnessEnv(t).inNewNamespace(t)} // oldSnapshotEnv is needed only for its reads method
	q.perform(t, "close_scope('closed', delay => '1 hour'")
	q.load(t, "a", 5000, `"resource_keys": ["closed"]`)
	if os.Getenv(pgtest.CitusURLEnv) != "" { // a function's planner settings do not apply on other Citus nodes, so a good plan needs statistics
		exec(t, q.pool, "analyze pgqueue.task_live")
	}
	count := func() (n int) {
		t.Helper()
		if reads := q.reads(t, func(db gen.DB) { n = q.startable(t, db, "max_tasks => 10") }); reads > 3500 {
			t.Errorf("the count read %d index entries", reads)
		}
		return n
	}
	if n := count(); n != 1 {
		t.Errorf("%d, want 1, because the sample cannot rule out a task that could start", n)
	}
	q.load(t, "bc", 2)
	if n := count(); n != 4 {
		t.Errorf("%d, want the 4 tasks of other fairness keys", n)
	}
}

func TestQ4_StartableUnderAnOldSnapshot(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newOldSnapshotEnv(t, newQuietFairnessEnv(t), `'{}'`)
	q.load(t, "-", 3)
	q.take(t, 1)
	count := func(want int, arguments ...string) int64 {
		t.Helper()
		q.clock.forward(t, time.Second)
		return q.reads(t, func(db gen.DB) {
			if got := q.startable(t, db, arguments...); got != want {
				t.Errorf("%v: %d, want %d", arguments, got, want)
			}
		})
	}
	if reads := count(2); reads > 100 {
		t.Errorf("it read %d entries, although the worker has a position for the same queues", reads)
	}
	if first, second := count(2, "'{default}'"), count(2, "'{default}'"); first < deadTasks || second > 100 {
		t.Errorf("without a worker's position, the first call read %d entries and the second %d", first, second)
	}
	q.load(t, "-", 1, `"run_after": "2000-01-01Z"`) // this task sorts before the index position that count_startable has saved
	q.load(t, "-", 1, `"queue": "new"`)
	if reads := count(4); reads > 100 {
		t.Errorf("after new tasks, it read %d entries", reads)
	}
	if os.Getenv(pgtest.CitusURLEnv) == "" { // on Citus, count_startable always writes; see _pin_shard
		conn := q.session(t, readCommitted)
		exec(t, conn, "begin read only")
		if got := q.startable(t, conn); got != 4 {
			t.Errorf("in a read-only transaction: %d, want 4", got)
		}
	}
}

// While maintenance defers cleanup because of an old snapshot (see _defer_cleanup), indexes accumulate dead entries. count_startable must
// then avoid scanning the dead entries in task_lease_idx and at the front of task_wait_idx.
func TestQ4_StartableWhileCleanupWaits(t *testing.T) {
	slow.Long(t)
	notOnCitus(t, "the index statistics are on the other nodes")
	t.Parallel()
	q := newFairnessEnv(t)
	conn, lease := q.backlogUnderSnapshot(t, 310)
	exec(t, conn, `insert into pgqueue.chore (namespace, name, due_at, position) values ($1::text, 'snapshot', now(), '{"waiting": true}')`, q.ns)
	exec(t, conn, "select pgqueue.close_lease($1, namespace => $2::text)", q.worker, q.ns)
	exec(t, conn, "select pgqueue.claim($1, namespace => $2::text)", lease, q.ns)
	q.perform(t, "declare_scope('k', capacity => 4")
	var got int
	reads := entriesRead(t, conn, "task_lease_idx task_wait_idx", func() { got = q.startable(t, conn, "include_running => true") })
	if got != 4 || reads > 100 {
		t.Errorf("%d tasks after reading %d entries, want 3 for the key's free slots and 1 for the lease", got, reads)
	}
}
