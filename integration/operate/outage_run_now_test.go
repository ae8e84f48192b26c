package operate_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func runNow(t *testing.T, e *Env, spread time.Duration, wantDone int, ids ...uuid.UUID) map[uuid.UUID]pgqueue.RunNowResult {
	t.Helper()
	results := map[uuid.UUID]pgqueue.RunNowResult{}
	done, err := e.Client(t).RunNow(t.Context(), ids, pgqueue.RunNowOptions{Spread: spread, OnResult: func(r pgqueue.RunNowResult) error {
		results[r.TaskID] = r
		return nil
	}})
	if err != nil || done != wantDone {
		t.Fatalf("ran %d tasks, want %d: %v", done, wantDone, err)
	}
	return results
}

// Client.RunNow spaces the tasks' due times evenly over the spread period, oldest task first, regardless of the order of the given IDs.
// This also holds if RunNow splits the IDs into several calls of run_now.
func TestRunNow_Spread(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	ids := failWith(t, e, 3, slices.Repeat([]string{"HTTP 503"}, 600)...)
	slices.Reverse(ids)
	now := time.Now().Truncate(time.Second)
	clock.Stop(t, now)
	runNow(t, e, 10*time.Minute, 600, append(ids, ids[0])...)
	if n := Value[int](t, e.Pool, `select count(*) from (select run_after, attempt, row_number() over (order by id) - 1 as n from pgqueue.task where namespace = $2) t
		where run_after = $1::timestamptz + n * interval '1 second' and attempt = 1`, now, e.NS); n != 600 {
		t.Errorf("%d of 600 tasks are due at their second", n)
	}
	for arguments, words := range map[string]string{
		"'{}', '-1 second'": "spread is", "'{}', delay => '1 year'": "delay is", "'{null}'": "contains null",
		"array(select gen_random_uuid() from generate_series(0, 10000))": "the limit is 10000",
	} {
		_, err := e.Pool.Exec(t.Context(), "select pgqueue.run_now("+arguments+")")
		WantInvalidArgument(t, err, words)
	}
}

// Q2: run_now changes only the due time.
func TestRunNow_Combined(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	Scenarios(t, map[string]func(t *testing.T, e *Env){
		"group": func(t *testing.T, e *Env) {
			ids := e.EnqueueItems(t, `[{"task_name": "a", "delay": "1 hour"}, {"task_name": "b", "delay": "1 hour", "after": [1]}]`)
			if runNow(t, e, 0, 2, ids...)[ids[1]].WaitsFor == nil {
				t.Error("the result does not say that the task is blocked")
			}
			e.Complete(t, e.Pool, e.WantDue(t, ids[0])[0])
			e.WantDue(t, ids[1])
		},
		"latest": func(t *testing.T, e *Env) {
			const item = `[{"task_name": "a", "active_key": "k", "on_duplicate": "LATEST", "delay": "1 hour"}]`
			first := e.EnqueueItems(t, item)
			runNow(t, e, 0, 1, first...)
			running := e.WantDue(t, first...)
			follower := e.EnqueueItems(t, item)
			runNow(t, e, 0, 1, first[0], follower[0])
			e.WantDue(t)
			e.Complete(t, e.Pool, running[0])
			e.WantDue(t, follower...)
		},
		"resource key": func(t *testing.T, e *Env) {
			ids := []uuid.UUID{e.Keyed(t, "k"), e.Keyed(t, "k"), e.Keyed(t, "k")}
			running := e.WantDue(t, ids[0])
			due := e.Task(t, ids[1]).RunAfter
			if got := runNow(t, e, 0, 1, ids[1])[ids[1]]; got.WaitsFor == nil || !got.RunAfter.Equal(due) {
				t.Errorf("a due task lost its position: %+v", got)
			}
			// Sort the tasks by ID, as run_now does when it spreads their due times, so that ids[1] is due now and ids[2] later. They may
			// not be in that order yet, because IDs from the same millisecond sort randomly.
			slices.SortFunc(ids[1:], func(a, b uuid.UUID) int { return slices.Compare(a[:], b[:]) })
			runNow(t, e, time.Hour, 2, ids[1:]...)
			if e.Task(t, ids[2]).WaitsFor != nil {
				t.Error("a task that is not due queues for the key")
			}
			e.WantDue(t)
			e.Complete(t, e.Pool, running[0])
			e.Complete(t, e.Pool, e.WantDue(t, ids[1])[0])
			e.WantDue(t)
		},
		"pause": func(t *testing.T, e *Env) {
			ids := e.EnqueueItems(t, `[{"task_name": "a", "delay": "1 hour"}]`)
			Exec(t, e.Pool, "select pgqueue.pause_queue('default', $1)", e.NS)
			if !runNow(t, e, 0, 1, ids...)[ids[0]].Paused {
				t.Error("the result does not say that the queue is paused")
			}
			e.WantDue(t)
			Exec(t, e.Pool, "select pgqueue.resume_queue('default', $1)", e.NS)
			e.WantDue(t, ids...)
		},
		"skipped": func(t *testing.T, e *Env) {
			failed, ids := failWith(t, e, 1, "x")[0], failWith(t, e, 2, "x", "x")
			e.ToHistory(t)
			holder := e.Session(t, ReadCommitted)
			Exec(t, holder, "begin")
			e.Discard(t, holder, ids[0])
			got := runNow(t, e, 0, 1, failed, ids[0], ids[1], uuid.Max)
			Exec(t, holder, "rollback")
			for id, want := range map[uuid.UUID]error{failed: pgqueue.ErrInvalidState, ids[0]: pgqueue.ErrInvalidState, ids[1]: nil, uuid.Max: pgqueue.ErrUnknownTask} {
				if !errors.Is(got[id].Err, want) {
					t.Errorf("task %s: %v, want %v", id, got[id].Err, want)
				}
			}
		},
	}, RealClock)
}
