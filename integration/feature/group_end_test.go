package feature_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// G6, G7, O25: a group member counts as ended once it is settled or deleted. If it did not succeed, a task that needs its success is
// discarded, and so are that task's own dependents. Each discarded task records the member that caused this. A task that does not need the
// member's success runs.
func TestG7_HowMembersEnd(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	end := func(status gen.TaskStatus) func(*Env, uuid.UUID) {
		return func(e *Env, id uuid.UUID) { e.Settle(t, id, status) }
	}
	for name, way := range map[string]func(*Env, uuid.UUID){
		"successful": end(gen.TaskStatusSuccessful), "failed": end(gen.TaskStatusFailed), "lost": end(gen.TaskStatusLost), "discarded": end(gen.TaskStatusDiscarded),
		"deleted": func(e *Env, id uuid.UUID) { Exec(t, e.Pool, "delete from pgqueue.task where id = $1", id) },
	} {
		t.Run(name, func(t *testing.T) {
			e := e.NewNamespace()
			ids := e.Items(t, []map[string]any{
				{"task_name": "member"}, {"task_name": "needs", "after": []int{1}}, {"task_name": "next", "after": []int{2}},
				{"task_name": "any", "after": []int{1}, "needs_success": false},
			})
			way(e, ids[0])
			if name == "deleted" {
				e.Wake(t)
			}
			if name == "successful" {
				if free := claimableNames(t, e); free != "any needs" {
					t.Errorf("%q may start", free)
				}
				return
			}
			if free := claimableNames(t, e); free != "any" {
				t.Errorf("%q may start", free)
			}
			for i, id := range ids[1:3] {
				if task, want := e.Task(t, id), "member "+ids[i].String(); task.Status != gen.TaskStatusDiscarded || task.WaitsFor == nil || *task.WaitsFor != want {
					t.Errorf("%s is %s, want it discarded because of %s", task.Name, Show(task), want)
				}
			}
			e.CheckNamespace(t)
		})
	}
}

// G8, O26: retrying the failed member makes all tasks that were discarded because of it wait again.
func TestG8_RetryRestoresDiscardedDependents(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	lease := e.Lease(t, time.Hour)
	ids := e.Graph(t, nil, nil, []int{1, 2}, []int{3})
	byHand := e.Graph(t, []int{}, []int{1})
	e.Discard(t, e.Pool, byHand[1])
	Exec(t, e.Pool, "update pgqueue.task set max_attempts = 1")
	running := e.ClaimAllDue(t)
	e.Complete(t, e.Pool, running[byHand[0]])
	e.Fail(t, e.Pool, running[ids[0]], gen.TaskStatusFailed)
	e.Fail(t, e.Pool, running[ids[1]], gen.TaskStatusFailed)
	if status := e.Task(t, ids[3]).Status; status != gen.TaskStatusDiscarded {
		t.Fatalf("the last task is %s", status)
	}
	for _, id := range ids[:2] {
		if r := e.Retry(t, e.Pool, id); r.WaitingTasks != 1 {
			t.Errorf("%d tasks wait for the one that is tried again, want 1", r.WaitingTasks)
		}
		e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, id))
	}
	e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, ids[2]))
	e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, ids[3]))
	if status := e.Task(t, byHand[1]).Status; status != gen.TaskStatusDiscarded {
		t.Errorf("a task that somebody had discarded is %s", status)
	}
	CheckInvariants(t, e.Pool)
}

// G9, O27: the task that waits for a group can read the members' results. The members are not pruned until that task has finished.
func TestG9_Results(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	lease := e.Lease(t, time.Hour)
	ids := e.Graph(t, nil, nil, []int{2, 1})
	running := e.ClaimAllDue(t)
	for i, id := range ids[:2] {
		task := running[id]
		if _, err := gen.Complete(t.Context(), e.Pool, gen.CompleteParams{
			TaskID: task.ID, LeaseNumber: task.LeaseNumber, Result: json.RawMessage(fmt.Sprint(i + 1)), Namespace: &e.NS,
		}); err != nil {
			t.Fatal(err)
		}
	}
	prune := func(want int) {
		t.Helper()
		Exec(t, e.Pool, "update pgqueue.task set finished_at = pgqueue._add_delay(finished_at, '-1 year') where finished_at is not null")
		if pruned := e.Prune(t, e.Pool); int(pruned.Tasks) != want {
			t.Errorf("%d tasks were pruned, want %d", pruned.Tasks, want)
		}
	}
	prune(0)
	last := e.Claim(t, e.Pool, lease, ids[2])
	prune(0)
	if got := members(t, e, last.ID); len(got) != 2 || string(got[0].Result) != "1" || string(got[1].Result) != "2" || got[0].Status != gen.TaskStatusSuccessful {
		t.Errorf("the results are %s", Show(got))
	}
	e.Complete(t, e.Pool, last)
	prune(3)
	if n := Value[int](t, e.Pool, "select count(*) from pgqueue.group_member"); n != 0 {
		t.Errorf("%d members are left", n)
	}
}

// G2, O17, O18, O20: the task that waits for a group is released exactly once, even if two concurrent transactions complete the last two
// members and neither sees the other's change.
func TestG2_LastTwoCompleteConcurrently(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock, pgtest.Private())
	// Disable the lock timeout. Otherwise the second call would wait only briefly for the first, and leave the release to wake_step.
	Exec(t, e.Pool, "create or replace function pgqueue._set_lock_timeout(p_limit text) returns void language plpgsql as 'begin end'")
	lease := e.Lease(t, time.Hour)
	first, second := e.Session(t, ReadCommitted), e.Session(t, ReadCommitted)
	for range 100 * *Long {
		ids := e.Graph(t, nil, nil, []int{1, 2})
		running := e.ClaimAllDue(t)
		Exec(t, first, "begin")
		e.Complete(t, first, running[ids[0]])
		done := make(chan struct{})
		go func() {
			defer close(done)
			e.Complete(t, second, running[ids[1]])
		}()
		pgtest.WaitBlocked(t, e.Pool, second.PgConn().PID())
		Exec(t, first, "commit")
		Wait(t, done)
		e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, ids[2]))
	}
	CheckInvariants(t, e.Pool)
}

// G8: once the task that waited for a group has run, retrying a member does not affect that task, and the retry reports no waiting tasks.
func TestG8_RetryAfterDependentHasRun(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	ids := e.Items(t, []map[string]any{{"task_name": "member"}, {"task_name": "any", "after": []int{1}, "needs_success": false}})
	e.Settle(t, ids[0], gen.TaskStatusFailed)
	e.Complete(t, e.Pool, e.Claim(t, e.Pool, e.Lease(t, time.Hour), ids[1]))
	if r := e.Retry(t, e.Pool, ids[0]); r.WaitingTasks != 0 {
		t.Errorf("%d tasks wait for it", r.WaitingTasks)
	}
	if free := claimableNames(t, e); free != "member" {
		t.Errorf("%q may start", free)
	}
	CheckInvariants(t, e.Pool)
}

// G8: a task needs the success of two members, and one of them has failed. The task is discarded once both have ended, that is, when the
// other member completes. If a retry of the failed member races with that completion, the discarded task must become READY again and wait
// for the retried member.
func TestG8_RetryMeetsDiscard(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	lease := e.Lease(t, time.Hour)
	ids := e.Graph(t, nil, nil, []int{1, 2})
	running := e.ClaimAllDue(t)
	Exec(t, e.Pool, "update pgqueue.task set max_attempts = 1")
	e.Fail(t, e.Pool, running[ids[0]], gen.TaskStatusFailed)
	ending, retrying := e.Session(t, ReadCommitted), e.Session(t, ReadCommitted)
	Exec(t, ending, "begin")
	e.Complete(t, ending, running[ids[1]])
	done := make(chan struct{})
	go func() {
		defer close(done)
		e.Retry(t, retrying, ids[0])
	}()
	pgtest.WaitBlocked(t, e.Pool, retrying.PgConn().PID())
	Exec(t, ending, "commit")
	Wait(t, done)
	e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, ids[0]))
	e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, ids[2]))
	CheckInvariants(t, e.Pool)
}

// G2, O18: the worker reports the outcome of a group's last member, and its connection is killed before or after each write statement in
// turn. The task that waits for the group is released exactly once, and only when the outcome commits.
func TestG2_KilledAtEachStatement(t *testing.T) {
	slow.Long(t)
	NotOnCitus(t, "it sets a trigger on a table of the queue")
	t.Parallel()
	e := NewEnv(t, RealClock)
	lease := e.Lease(t, time.Hour)
	Exec(t, e.Pool, `create function public.kill() returns trigger language plpgsql as $$
		declare v_left integer := nullif(current_setting('test.statements', true), '');
		begin
			if v_left = 0 then perform pg_terminate_backend(pg_backend_pid(), 10000); end if;
			perform set_config('test.statements', (v_left - 1)::text, false);
			return null;
		end $$`)
	for _, table := range []string{"task_live", "unique_lock", "group_member", "attempt", "lease"} {
		for _, moment := range []string{"before", "after"} {
			Exec(t, e.Pool, fmt.Sprintf("create trigger kill_%s %[1]s insert or update or delete on pgqueue.%s execute function public.kill()", moment, table))
		}
	}
	for range 10 * *Long {
		kills := 0
		for ; ; kills++ {
			ids := e.Graph(t, nil, nil, []int{1, 2})
			running := e.ClaimAllDue(t)
			e.Complete(t, e.Pool, running[ids[0]])
			dying := e.Session(t, ReadCommitted)
			Exec(t, dying, "select set_config('test.statements', $1::text, false)", fmt.Sprint(kills))
			_, err := gen.Complete(t.Context(), dying, gen.CompleteParams{TaskID: ids[1], LeaseNumber: running[ids[1]].LeaseNumber, Namespace: &e.NS})
			if killed := dying.IsClosed(); killed != (err != nil) {
				t.Fatalf("after %d statements the session is closed: %t, its error: %v", kills, killed, err)
			}
			if err != nil {
				e.Wake(t)
				if free := claimableNames(t, e); free != "" {
					t.Fatalf("%q may start though the outcome was not committed", free)
				}
				e.Complete(t, e.Pool, running[ids[1]])
			}
			e.Complete(t, e.Pool, e.Claim(t, e.Pool, lease, ids[2]))
			if err == nil {
				break
			}
		}
		if kills < 4 {
			t.Fatalf("the outcome was killed at %d places only", kills)
		}
	}
	CheckInvariants(t, e.Pool)
}
