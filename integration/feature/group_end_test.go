package integration_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// G6, G7, O25: a group member counts as ended once it is settled or deleted. If it did not succeed, a task that needs its success is
// discarded, and so are that task's own dependents. Each discarded task records the member that caused this. A task that does not need the
// member's success runs.
func TestG7_HowMembersEnd(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	end := func(status gen.TaskStatus) func(*env, uuid.UUID) {
		return func(e *env, id uuid.UUID) { e.settle(t, id, status) }
	}
	for name, way := range map[string]func(*env, uuid.UUID){
		"successful": end(gen.TaskStatusSuccessful), "failed": end(gen.TaskStatusFailed), "lost": end(gen.TaskStatusLost), "discarded": end(gen.TaskStatusDiscarded),
		"deleted": func(e *env, id uuid.UUID) { exec(t, e.pool, "delete from pgqueue.task where id = $1", id) },
	} {
		t.Run(name, func(t *testing.T) {
			e := e.newNamespace()
			ids := e.items(t, []map[string]any{
				{"task_name": "member"}, {"task_name": "needs", "after": []int{1}}, {"task_name": "next", "after": []int{2}},
				{"task_name": "any", "after": []int{1}, "needs_success": false},
			})
			way(e, ids[0])
			if name == "deleted" {
				e.wake(t)
			}
			if name == "successful" {
				if free := e.claimableNames(t); free != "any needs" {
					t.Errorf("%q may start", free)
				}
				return
			}
			if free := e.claimableNames(t); free != "any" {
				t.Errorf("%q may start", free)
			}
			for i, id := range ids[1:3] {
				if task, want := e.task(t, id), "member "+ids[i].String(); task.Status != gen.TaskStatusDiscarded || task.WaitsFor == nil || *task.WaitsFor != want {
					t.Errorf("%s is %s, want it discarded because of %s", task.Name, show(task), want)
				}
			}
			e.checkNamespace(t)
		})
	}
}

// G8, O26: retrying the failed member makes all tasks that were discarded because of it wait again.
func TestG8_RetryRestoresDiscardedDependents(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	ids := e.graph(t, nil, nil, []int{1, 2}, []int{3})
	byHand := e.graph(t, []int{}, []int{1})
	e.discard(t, e.pool, byHand[1])
	exec(t, e.pool, "update pgqueue.task set max_attempts = 1")
	running := e.claimAllDue(t)
	e.complete(t, e.pool, running[byHand[0]])
	e.fail(t, e.pool, running[ids[0]], gen.TaskStatusFailed)
	e.fail(t, e.pool, running[ids[1]], gen.TaskStatusFailed)
	if status := e.task(t, ids[3]).Status; status != gen.TaskStatusDiscarded {
		t.Fatalf("the last task is %s", status)
	}
	for _, id := range ids[:2] {
		if r := e.retry(t, e.pool, id); r.WaitingTasks != 1 {
			t.Errorf("%d tasks wait for the one that is tried again, want 1", r.WaitingTasks)
		}
		e.complete(t, e.pool, e.claim(t, e.pool, lease, id))
	}
	e.complete(t, e.pool, e.claim(t, e.pool, lease, ids[2]))
	e.complete(t, e.pool, e.claim(t, e.pool, lease, ids[3]))
	if status := e.task(t, byHand[1]).Status; status != gen.TaskStatusDiscarded {
		t.Errorf("a task that somebody had discarded is %s", status)
	}
	checkInvariants(t, e.pool)
}

// G9, O27: the task that waits for a group can read the members' results. The members are not pruned until that task has finished.
func TestG9_Results(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	ids := e.graph(t, nil, nil, []int{2, 1})
	running := e.claimAllDue(t)
	for i, id := range ids[:2] {
		task := running[id]
		if _, err := gen.Complete(t.Context(), e.pool, gen.CompleteParams{
			TaskID: task.ID, LeaseNumber: task.LeaseNumber, Result: json.RawMessage(fmt.Sprint(i + 1)), Namespace: &e.ns,
		}); err != nil {
			t.Fatal(err)
		}
	}
	prune := func(want int) {
		t.Helper()
		exec(t, e.pool, "update pgqueue.task set finished_at = pgqueue._add_delay(finished_at, '-1 year') where finished_at is not null")
		if pruned := e.prune(t, e.pool); int(pruned.Tasks) != want {
			t.Errorf("%d tasks were pruned, want %d", pruned.Tasks, want)
		}
	}
	prune(0)
	last := e.claim(t, e.pool, lease, ids[2])
	prune(0)
	if got := e.members(t, last.ID); len(got) != 2 || string(got[0].Result) != "1" || string(got[1].Result) != "2" || got[0].Status != gen.TaskStatusSuccessful {
		t.Errorf("the results are %s", show(got))
	}
	e.complete(t, e.pool, last)
	prune(3)
	if n := value[int](t, e.pool, "select count(*) from pgqueue.group_member"); n != 0 {
		t.Errorf("%d members are left", n)
	}
}

// G2, O17, O18, O20: the task that waits for a group is released exactly once, even if two concurrent transactions complete the last two
// members and neither sees the other's change.
func TestG2_LastTwoCompleteConcurrently(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	// Disable the lock timeout. Otherwise the second call would wait only briefly for the first, and leave the release to wake_step.
	exec(t, e.pool, "create or replace function pgqueue._set_lock_timeout(p_limit text) returns void language plpgsql as 'begin end'")
	lease := e.lease(t, time.Hour)
	first, second := e.session(t, readCommitted), e.session(t, readCommitted)
	for range 100 * *long {
		ids := e.graph(t, nil, nil, []int{1, 2})
		running := e.claimAllDue(t)
		exec(t, first, "begin")
		e.complete(t, first, running[ids[0]])
		done := make(chan struct{})
		go func() { defer close(done); e.complete(t, second, running[ids[1]]) }()
		pgtest.WaitBlocked(t, e.pool, second.PgConn().PID())
		exec(t, first, "commit")
		wait(t, done)
		e.complete(t, e.pool, e.claim(t, e.pool, lease, ids[2]))
	}
	checkInvariants(t, e.pool)
}

// G8: once the task that waited for a group has run, retrying a member does not affect that task, and the retry reports no waiting tasks.
func TestG8_RetryAfterDependentHasRun(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	ids := e.items(t, []map[string]any{{"task_name": "member"}, {"task_name": "any", "after": []int{1}, "needs_success": false}})
	e.settle(t, ids[0], gen.TaskStatusFailed)
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), ids[1]))
	if r := e.retry(t, e.pool, ids[0]); r.WaitingTasks != 0 {
		t.Errorf("%d tasks wait for it", r.WaitingTasks)
	}
	if free := e.claimableNames(t); free != "member" {
		t.Errorf("%q may start", free)
	}
	checkInvariants(t, e.pool)
}

// G8: a task needs the success of two members, and one of them has failed. The task is discarded once both have ended, that is, when the
// other member completes. If a retry of the failed member races with that completion, the discarded task must become READY again and wait
// for the retried member.
func TestG8_RetryMeetsDiscard(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	ids := e.graph(t, nil, nil, []int{1, 2})
	running := e.claimAllDue(t)
	exec(t, e.pool, "update pgqueue.task set max_attempts = 1")
	e.fail(t, e.pool, running[ids[0]], gen.TaskStatusFailed)
	ending, retrying := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, ending, "begin")
	e.complete(t, ending, running[ids[1]])
	done := make(chan struct{})
	go func() { defer close(done); e.retry(t, retrying, ids[0]) }()
	pgtest.WaitBlocked(t, e.pool, retrying.PgConn().PID())
	exec(t, ending, "commit")
	wait(t, done)
	e.complete(t, e.pool, e.claim(t, e.pool, lease, ids[0]))
	e.complete(t, e.pool, e.claim(t, e.pool, lease, ids[2]))
	checkInvariants(t, e.pool)
}

// G2, O18: the worker reports the outcome of a group's last member, and its connection is killed before or after each write statement in
// turn. The task that waits for the group is released exactly once, and only when the outcome commits.
func TestG2_KilledAtEachStatement(t *testing.T) {
	slow.Long(t)
	notOnCitus(t, "it sets a trigger on a table of the queue")
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	exec(t, e.pool, `create function public.kill() returns trigger language plpgsql as $$
		declare v_left integer := nullif(current_setting('test.statements', true), '');
		begin
			if v_left = 0 then perform pg_terminate_backend(pg_backend_pid(), 10000); end if;
			perform set_config('test.statements', (v_left - 1)::text, false);
			return null;
		end $$`)
	for _, table := range []string{"task_live", "unique_lock", "group_member", "attempt", "lease"} {
		for _, moment := range []string{"before", "after"} {
			exec(t, e.pool, fmt.Sprintf("create trigger kill_%s %[1]s insert or update or delete on pgqueue.%s execute function public.kill()", moment, table))
		}
	}
	for range 10 * *long {
		kills := 0
		for ; ; kills++ {
			ids := e.graph(t, nil, nil, []int{1, 2})
			running := e.claimAllDue(t)
			e.complete(t, e.pool, running[ids[0]])
			dying := e.session(t, readCommitted)
			exec(t, dying, "select set_config('test.statements', $1::text, false)", fmt.Sprint(kills))
			_, err := gen.Complete(t.Context(), dying, gen.CompleteParams{TaskID: ids[1], LeaseNumber: running[ids[1]].LeaseNumber, Namespace: &e.ns})
			if killed := dying.IsClosed(); killed != (err != nil) {
				t.Fatalf("after %d statements the session is closed: %t, its error: %v", kills, killed, err)
			}
			if err != nil {
				e.wake(t)
				if free := e.claimableNames(t); free != "" {
					t.Fatalf("%q may start though the outcome was not committed", free)
				}
				e.complete(t, e.pool, running[ids[1]])
			}
			e.complete(t, e.pool, e.claim(t, e.pool, lease, ids[2]))
			if err == nil {
				break
			}
		}
		if kills < 4 {
			t.Fatalf("the outcome was killed at %d places only", kills)
		}
	}
	checkInvariants(t, e.pool)
}
