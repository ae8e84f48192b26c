package integration_test

import (
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

const (
	failingChain = `[{"task_name": "extract", "max_attempts": 1}, {"task_name": "load", "active_key": "k", "after": [1]}, {"task_name": "report", "after": [2]}]`
	reusingFlow  = `[{"task_name": "send", "active_key": "k"}, {"task_name": "report", "after": [1]}]`
)

// G8, G12: a discarded task that becomes READY again keeps its dependencies and its scheduled start time.
func TestG12_RetryKeepsDependencies(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	failed := func(t *testing.T, e *env, items string) []uuid.UUID {
		t.Helper()
		ids := e.enqueueItems(t, items)
		e.fail(t, e.pool, e.wantDue(t, ids[0])[0], gen.TaskStatusFailed)
		return ids
	}
	scenarios(t, map[string]func(*testing.T, *env){
		"start time": func(t *testing.T, e *env) {
			ids := failed(t, e, `[{"task_name": "export", "max_attempts": 1},
				{"task_name": "delete", "delay": "30 days", "after": [1]}, {"task_name": "delete", "delay": "30 days", "after": [1]}]`)
			e.retry(t, e.pool, ids[2])
			e.retry(t, e.pool, ids[0])
			e.complete(t, e.pool, e.wantDue(t, ids[0])[0])
			e.wantDue(t)
			if free := e.claimableNames(t); free != "delete delete" {
				t.Errorf("%q wait only for their time", free)
			}
		},
		"retries in reverse order": func(t *testing.T, e *env) {
			ids := failed(t, e, failingChain)
			for i := 2; i > 0; i-- {
				e.retry(t, e.pool, ids[i])
				e.wake(t)
				e.wantDue(t)
				if said := e.stuckFindings(t); !strings.Contains(said, "member "+ids[i-1].String()) {
					t.Errorf("diagnose says %q", said)
				}
			}
			e.retry(t, e.pool, ids[0])
			for _, id := range ids {
				e.complete(t, e.pool, e.wantDue(t, id)[0])
			}
		},
		"ignore_members skips members but no approval": func(t *testing.T, e *env) {
			ids, approval := failed(t, e, failingChain), e.openGroup(t, `{"task_name": "deploy"}`)
			e.discard(t, e.pool, approval)
			for _, id := range []uuid.UUID{ids[1], approval} {
				exec(t, e.pool, "select pgqueue.retry($1, $2, ignore_members => true)", id, e.ns)
			}
			e.complete(t, e.pool, e.wantDue(t, ids[1])[0])
			e.wantDue(t, ids[2])
		},
		"late success": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, failingChain)
			lost := e.wantDue(t, ids[0])[0]
			e.expireLeases(t)
			e.reap(t, e.pool)
			if text := value[string](t, e.pool, "select error from pgqueue.list_settled(array[$1::uuid], $2)", ids[1], e.ns); text != "member "+ids[0].String()+" did not succeed" {
				t.Errorf("the error is %q", text)
			}
			e.complete(t, e.pool, lost)
			e.complete(t, e.pool, e.wantDue(t, ids[1])[0])
			e.wantDue(t, ids[2])
		},
	})
}

// G5, G9, M3: a group still reports the outcomes of its members after their retention period has ended.
func TestG9_OutcomesOutliveMembers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	finish := func(t *testing.T, e *env, report uuid.UUID, want ...string) {
		t.Helper()
		e.wake(t)
		running := e.wantDue(t, report)[0]
		e.wantOutcomes(t, report, want...)
		e.complete(t, e.pool, running)
	}
	scenarios(t, map[string]func(*testing.T, *env){
		"reused by its active key": func(t *testing.T, e *env) {
			e.keepNothing(t, "")
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			ids := e.enqueueItems(t, reusingFlow)
			e.completeWith(t, e.pool, running, "7")
			finish(t, e, ids[1], "SUCCESSFUL:7")
		},
		"completed before the join commits": func(t *testing.T, e *env) {
			e.keepNothing(t, "")
			for _, level := range levels {
				running := e.wantDue(t, e.create(t, e.active("k")))[0]
				producer := e.session(t, level)
				exec(t, producer, "begin")
				report := value[uuid.UUID](t, producer, `select task_id from pgqueue.enqueue_many('`+reusingFlow+`', namespace => $1) where ordinal = 2`, e.ns)
				e.completeWith(t, e.pool, running, "7")
				e.prune(t, e.pool)
				exec(t, producer, "commit")
				finish(t, e, report, "SUCCESSFUL:7")
			}
		},
		"joined after the worker's snapshot": func(t *testing.T, e *env) {
			e.keepNothing(t, "")
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			worker := e.session(t, repeatableRead)
			exec(t, worker, "begin")
			exec(t, worker, "select 1")
			ids := e.enqueueItems(t, reusingFlow)
			e.completeWith(t, worker, running, "7")
			exec(t, worker, "commit")
			finish(t, e, ids[1], "SUCCESSFUL:7")
		},
		"reused by its window after it was deleted": func(t *testing.T, e *env) {
			const part = `{"task_name": "part", "window_key": "w", "window_length": "1 hour"}`
			e.keepNothing(t, "")
			e.complete(t, e.pool, e.wantDue(t, e.enqueueItems(t, `[`+part+`]`)...)[0])
			finish(t, e, e.enqueueItems(t, `[`+part+`, {"task_name": "report", "after": [1]}]`)[1], "SUCCESSFUL:")
		},
		"pruned before a sibling is retried": func(t *testing.T, e *env) {
			e.keepNothing(t, "")
			ids := e.enqueueItems(t, `[{"task_name": "good"}, {"task_name": "bad", "max_attempts": 1}, {"task_name": "report", "after": [1, 2]}]`)
			running := e.wantDue(t, ids[0], ids[1])
			e.completeWith(t, e.pool, running[0], "1")
			e.fail(t, e.pool, running[1], gen.TaskStatusFailed)
			if pruned := value[int](t, e.pool, "select tasks from pgqueue.prune(namespace => $1)", e.ns); pruned != 1 {
				t.Errorf("pruned %s, want the successful member", show(pruned))
			}
			e.retry(t, e.pool, ids[1])
			e.completeWith(t, e.pool, e.wantDue(t, ids[1])[0], "2")
			finish(t, e, ids[2], "SUCCESSFUL:1", "SUCCESSFUL:2")
		},
	})
}

// G2, G3: a group waits for everything that joined it.
func TestG2_EveryJoinCounts(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	scenarios(t, map[string]func(*testing.T, *env){
		"a join after the snapshot of the seal": func(t *testing.T, e *env) {
			for _, level := range []string{repeatableRead, serializable} {
				group, sealer := e.openGroup(t, `{"task_name": "report"}`), e.session(t, level)
				exec(t, sealer, "begin")
				exec(t, sealer, "select 1")
				part := e.add(t, gen.EnqueueParams{GroupID: &group})
				exec(t, sealer, "select pgqueue.seal_group($1, true, $2)", group, e.ns)
				exec(t, sealer, "select pgqueue.maintain(namespace => $1)", e.ns)
				exec(t, sealer, "commit")
				e.complete(t, e.pool, e.wantDue(t, part)[0])
				e.wantDue(t, group)
			}
		},
		"a group in a group": func(t *testing.T, e *env) {
			outer := e.openGroup(t, `{"task_name": "ship", "needs_success": true}`)
			inner := value[uuid.UUID](t, e.pool, `select task_id from pgqueue.open_group('{"task_name": "pay"}', $1, group_id => $2)`, e.ns, outer)
			e.seal(t, outer, false)
			e.discard(t, e.pool, inner)
			if n := e.countStatus(t, gen.TaskStatusDiscarded); n != 2 {
				t.Errorf("%d tasks are discarded, want both", n)
			}
			_, err := e.pool.Exec(t.Context(), `select pgqueue.open_group('{"task_name": "pay", "after": [1]}', $1)`, e.ns)
			wantError(t, err, "22023")
		},
		"a reused member behind many approvals": func(t *testing.T, e *env) {
			exec(t, e.pool, `select count(pgqueue.open_group('{"task_name": "approval"}', $1)) from generate_series(1, 1100)`, e.ns)
			running := e.wantDue(t, e.create(t, e.active("k")))[0]
			ids := e.enqueueItems(t, reusingFlow)
			e.complete(t, e.pool, running)
			e.wake(t)
			e.wantDue(t, ids[1])
		},
	})
}

// G14: the report of a dependency cycle lists exactly the tasks in the cycle, and discarding one of them breaks the cycle.
func TestG14_Cycles(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	waitsFor := map[string][]string{"a": {"b"}, "b": {"c", "open"}, "c": {"a"}, "outside": {"a"}, "self": {"self"}}
	ids := map[string]uuid.UUID{}
	for _, key := range []string{"outside", "a", "b", "c", "self", "open"} {
		ids[key] = e.openGroup(t, `{"task_name": "send", "active_key": "`+key+`"}`)
	}
	for key, members := range waitsFor {
		for _, member := range members {
			r := e.active(member)
			r.GroupID = ptr(ids[key])
			e.enqueue(t, r)
		}
		e.seal(t, ids[key], false)
	}
	e.wantDue(t, ids["self"])
	violations := value[string](t, e.pool, "select coalesce(string_agg(task_id::text, ' '), '') from pgqueue.check_invariants($1)", e.ns)
	for _, report := range []string{violations, e.stuckFindings(t)} {
		for key, id := range ids {
			if inCycle := len(key) == 1; strings.Contains(report, id.String()) != inCycle {
				t.Errorf("%s (%s) is in the cycle: %t, but the report is %q", key, id, inCycle, report)
			}
		}
	}
	e.discard(t, e.pool, ids["b"])
	e.wake(t)
	e.wantDue(t, ids["a"])
	checkInvariants(t, e.pool)
}
