package integration_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// J1, J2, J3: tasks start in weighted round-robin order of their fairness keys, regardless of how many tasks each claim requests and which
// session makes it.
func TestJ1_WeightedRoundRobin(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base := newFairnessEnv(t)
	sessions := []gen.DB{base.pool, base.session(t, serializable)}
	for seed := range uint64(12) {
		q, random := base.inNewNamespace(t), rand.New(rand.NewPCG(seed, 0))
		rounds := make([][]string, 25)
		for _, key := range strings.Split("abcd-", "")[seed%4 : 4+seed%3%2] {
			n, weight := 1+random.IntN(len(rounds)), 1
			if key != "-" && seed%5 > 0 {
				weight += random.IntN(4)
				q.setWeight(t, key, weight)
			}
			q.load(t, key, n, fmt.Sprintf(`"delay": "%d s"`, random.IntN(2)))
			q.load(t, key, 1, `"delay": "1 day"`)
			for i := range n {
				rounds[i/weight] = append(rounds[i/weight], fmt.Sprint(key, i+1))
			}
		}
		q.clock.forward(t, time.Second)
		var got []string
		for full := true; full; {
			size := []int{1, 1, 2, 3, 7, 30}[random.IntN(6)]
			tasks := q.claimMany(t, sessions[random.IntN(2)], q.worker, size)
			for _, task := range tasks {
				got = append(got, task.Name+string(task.Payload))
			}
			full = len(tasks) == size
		}
		if want := slices.Concat(rounds...); !slices.Equal(got, want) {
			t.Errorf("seed %d:\n got %v\nwant %v", seed, got, want)
		}
	}
	checkInvariants(t, base.pool)
}

func TestJ1_PriorityComesFirst(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, q fairnessEnv) {
		q.load(t, "-", 1, `"priority": 100`)
		q.load(t, "z", 1, `"priority": 9, "delay": "1 hour"`)
		q.load(t, "cd", 2, `"priority": 1`)
		q.load(t, "-", 2)
		q.load(t, "ab", 2, `"priority": -100`)
		exec(t, q.pool, "select pgqueue.pause_queue('default', $1)", q.ns)
		q.wantTurns(t, q.pool, "", 5)
		exec(t, q.pool, "select pgqueue.resume_queue('default', $1)", q.ns)
		q.wantTurns(t, q.pool, "-cdcd--abab", 2, 6, 9)
	})
}

// J1, N2: the order in which tasks are claimed does not depend on the query plan. This matters on Citus, where a function's planner
// settings do not apply on other nodes.
func TestJ1_WithoutIndexScans(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, q fairnessEnv) {
		exec(t, q.pool, "alter function pgqueue.claim set enable_seqscan = on set enable_indexscan = off set enable_bitmapscan = off")
		q.load(t, "-", 4)
		q.load(t, "ab", 2)
		exec(t, q.pool, "analyze pgqueue.task_live")
		q.handling(t, "a").wantTurns(t, q.pool, "a", 1)
		q.wantTurns(t, q.pool, "ab-b---", 1, 1, 10)
	})
}

func TestJ2_WeightsApplyToTheBacklog(t *testing.T) {
	t.Parallel()
	q := newFairnessEnv(t)
	q.load(t, "a", 20, `"fairness_key": "paid:1"`)
	q.load(t, "b", 20, `"fairness_key": "paid:2"`)
	q.load(t, "-", 20)
	q.wantTurns(t, q.pool, "ab-", 3)
	q.setWeight(t, "paid:*", 3)
	q.setWeight(t, "paid:2", 2)
	q.wantTurns(t, q.pool, "aaabb-", 6)
	exec(t, q.pool, "select pgqueue.set_fairness_weight('paid:2', namespace => $1)", q.ns)
	q.wantTurns(t, q.pool, "aaabbb-", 7)
	for _, bad := range []string{"'k', 0", "'k', 101", "'', 1", "null, 1", "'*', 1", "'a*', 1"} {
		_, err := q.pool.Exec(t.Context(), "select pgqueue.set_fairness_weight("+bad+")")
		wantError(t, err, "22023")
	}
}

// J3: an uncommitted claim blocks neither other claims nor enqueues. Other claims still find the delayed tasks that have become due.
func TestJ3_OpenTransactions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, base fairnessEnv) {
		for _, level := range []string{readCommitted, repeatableRead, serializable} {
			first, second := base.session(t, level), base.session(t, readCommitted)
			for _, delay := range []string{`"delay": "0"`, `"delay": "1 ms"`} {
				q := base.inNewNamespace(t)
				q.load(t, "abc", 3, delay)
				exec(t, first, "begin")
				q.wantTurns(t, first, "a", 1)
				q.wantTurns(t, second, "abcabcbc", 1, 1, 1, 9)
				q.load(t, "a", 1)
				exec(t, first, "rollback")
				q.wantTurns(t, second, "aa", 9)
			}
		}
	})
}

// J3: workers that handle different task types rotate through the fairness keys independently of each other.
func TestJ3_WorkersWithDifferentTypes(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, q fairnessEnv) {
		q.load(t, "abc", 4)
		first, second := q.handling(t, "a", "b"), q.handling(t, "c")
		for _, want := range []string{"a", "b", "a", "b"} {
			first.wantTurns(t, q.pool, want, 1)
			second.wantTurns(t, q.pool, "c", 1)
		}
		second.wantTurns(t, q.pool, "", 1)
	})
}

func TestJ4_BlockedKeyLosesItsTurn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base := newFairnessEnv(t)
	for _, limit := range []string{"capacity => 2", "rate => 2, per => '1 hour'"} {
		q := base.inNewNamespace(t)
		exec(t, q.pool, "select pgqueue.declare_scope('tenant:*', "+limit+", namespace => $1)", q.ns)
		q.setWeight(t, "a", 100)
		q.load(t, "a", 200, `"resource_keys": ["tenant:a"]`)
		q.wantTurns(t, q.pool, "aa", 2)
		q.load(t, "b", 2, `"resource_keys": ["tenant:b"]`)
		q.wantTurns(t, q.pool, "bb", 1, 1)
		if n := value[int](t, q.pool, "select count(waits_for) from pgqueue.task where namespace = $1", q.ns); n != 2 {
			t.Errorf("%s: %d tasks were blocked in two turns", limit, n)
		}
	}
}

// J5: whichever function postpones a task, next_due reports the new due time. Once the task is due, it is claimed in its fairness key's
// next turn.
func TestJ5_PostponedTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base := newFairnessEnv(t)
	for _, call := range []string{
		"fail(id, lease_number, 'e', retry_after => '1 minute'", "snooze(id, lease_number, delay => '1 minute'",
		"reschedule(id, delay => '1 minute'", "run_now(array[id], delay => '1 minute'",
		"enqueue('b', active_key => 'k', on_duplicate => 'LATEST', delay => '1 minute'",
	} {
		q := base.inNewNamespace(t)
		id := q.add(t, gen.EnqueueParams{TaskName: "b", FairnessKey: new("b"), ActiveKey: new("k")})
		if strings.Contains(call, "lease_number") {
			q.wantTurns(t, q.pool, "b", 1)
		}
		exec(t, q.pool, "select pgqueue."+call+", namespace => $1::text) from pgqueue.get_task($2::uuid, $1::text)", q.ns, id)
		if due := value[string](t, q.pool, "select pgqueue.next_due($1, namespace => $2)::text", q.worker, q.ns); due != "00:01:00" {
			t.Errorf("%s: the next task is due in %s", call, due)
		}
		checkInvariants(t, q.pool)
		q.load(t, "a-", 9)
		q.turns(t, q.pool, 4)
		q.clock.forward(t, time.Minute)
		if got := q.turns(t, q.pool, 1, 1, 1); !strings.Contains(got, "b") {
			t.Errorf("%s: started %q", call, got)
		}
	}
}

func TestJ5_ManyTasksBecomeDue(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newFairnessEnv(t)
	q.load(t, "a", 1500, `"delay": "1 minute"`)
	q.load(t, "c", 1, `"delay": "1 minute"`)
	q.load(t, "a", 1500, `"delay": "1 minute"`)
	q.load(t, "b", 1, `"delay": "1 minute"`)
	q.clock.forward(t, time.Minute)
	q.wantTurns(t, q.pool, "abca", 1, 1, 1, 1)
	for i, task := range q.claimMany(t, q.pool, q.worker, 200) {
		if string(task.Payload) != fmt.Sprint(i+3) {
			t.Fatalf("task %s started in position %d", task.Payload, i+3)
		}
	}
}

// J5, L13: claims do not repeatedly read the index entries of tasks that they cannot claim: tasks that are not due, tasks of types that the
// worker does not handle, and tasks that were already claimed but whose dead entries remain because of an old snapshot.
func TestJ5_ClaimsStayCheap(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, base fairnessEnv) {
		exec(t, base.pool, ignoringOpenTransactions)
		const crowd = 3000
		conn, report := base.session(t, readCommitted), base.session(t, repeatableRead)
		exec(t, report, "begin")
		exec(t, report, "select 1")
		manyKeys := func(q fairnessEnv, delay string) {
			exec(t, q.pool, `select count(*) from pgqueue.enqueue_many((select jsonb_agg(jsonb_build_object('task_name', 'x', 'fairness_key', 'a' || i, 'delay', $3::text))
			from generate_series(1, $2::integer) i), namespace => $1::text)`, q.ns, crowd, delay)
		}
		for name, prepare := range map[string]func(fairnessEnv){
			"future":       func(q fairnessEnv) { manyKeys(q, "1 day") },
			"other types":  func(q fairnessEnv) { manyKeys(q, "0") },
			"their timers": func(q fairnessEnv) { manyKeys(q, "1 s") },
			"claimed":      func(q fairnessEnv) { q.load(t, "a", crowd); q.turns(t, q.pool, crowd) },
		} {
			q := base.inNewNamespace(t).handling(t, "a", "b", "c")
			prepare(q)
			q.load(t, "ab", 13)
			q.clock.forward(t, time.Minute)
			exec(t, conn, "begin")
			q.turns(t, conn, 2, 2, 2)
			const walked = "select pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass)"
			before := value[int64](t, conn, walked)
			if got := q.turns(t, conn, slices.Repeat([]int{1}, 22)...); len(got) != 20 || strings.Contains(got, "aa") {
				t.Errorf("%s: started %q", name, got)
			}
			q.load(t, "c", 1)
			q.wantTurns(t, conn, "c", 1)
			if n := value[int64](t, conn, walked) - before; n > crowd {
				t.Errorf("%s: the claims read %d index entries", name, n)
			}
			exec(t, conn, "commit")
		}
	})
}

// J5: query plans that were cached while the queue had few tasks do not scan the whole backlog after it has grown.
func TestJ5_PlansSuitABacklog(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, q fairnessEnv) {
		conn := q.session(t, readCommitted)
		want := []string{"aba", "baa"}
		if q.weighted {
			q.setWeight(t, "a", 2)
			want = []string{"aab", "aab"}
		}
		const many = 1500
		const read = `select sum(pg_stat_get_xact_tuples_returned(oid))::bigint from pg_class where relnamespace = 'pgqueue'::regnamespace`
		for i, n := range []int{2, many} {
			q.load(t, "a", n)
			q.load(t, "b", 1, `"delay": "1 ms"`)
			exec(t, conn, "begin")
			before := value[int64](t, conn, read)
			q.wantTurns(t, conn, want[i], 3)
			if rows := value[int64](t, conn, read) - before; rows > many/10 {
				t.Errorf("with a backlog of %d, a claim read %d rows", n, rows)
			}
			exec(t, conn, "commit")
		}
	})
}

// J1: fairness keys take turns even while task_claim_idx lacks the column lane, as it does during an online upgrade (see _lanes_indexed).
func TestJ1_BeforeTheIndexIsRebuilt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withAndWithoutWeights(t, func(t *testing.T, q fairnessEnv) {
		exec(t, q.pool, "drop index pgqueue.task_claim_idx")
		exec(t, q.pool, "create index task_claim_idx on pgqueue.task_live (namespace, queue, priority desc, run_after, id) where claimable")
		q.load(t, "-", 1)
		q.load(t, "ab", 2)
		q.wantTurns(t, q.pool, "-abab", 1, 1, 9)

		// With the old index, a claim must not read the whole backlog to look for fairness keys. Once the index is rebuilt with the lane
		// column, a claim in the same session must find the new fairness key "c" despite that backlog.
		conn := q.session(t, readCommitted)
		q.load(t, "-", 1000)
		const walked = "select pg_stat_get_xact_tuples_returned('pgqueue.task_claim_idx'::regclass)"
		exec(t, conn, "begin")
		before := value[int](t, conn, walked)
		q.wantTurns(t, conn, "-", 1)
		if n := value[int](t, conn, walked) - before; n > 100 {
			t.Errorf("the claim read %d index entries", n)
		}
		exec(t, conn, "commit")
		exec(t, q.pool, "drop index pgqueue.task_claim_idx")
		exec(t, q.pool, "create index task_claim_idx on pgqueue.task_live (namespace, queue, priority desc, lane, run_after, id) where claimable")
		q.load(t, "c", 1)
		q.wantTurns(t, conn, "c", 1)
	})
}

func TestJ3_UnusedCursorsAreDeleted(t *testing.T) {
	t.Parallel()
	q := newFairnessEnv(t)
	q.load(t, "a", 1)
	q.wantTurns(t, q.pool, "a", 1)
	for _, want := range []int{1, 0} {
		q.clock.forward(t, 20*24*time.Hour)
		exec(t, q.pool, "select pgqueue.release_stale()")
		if n := value[int](t, q.pool, "select count(*) from pgqueue.rotation"); n != want {
			t.Errorf("%d cursors, want %d", n, want)
		}
	}
}
