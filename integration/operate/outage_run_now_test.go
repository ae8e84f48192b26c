package integration_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (e *env) runNow(t *testing.T, spread time.Duration, wantDone int, ids ...uuid.UUID) map[uuid.UUID]pgqueue.RunNowResult {
	t.Helper()
	results := map[uuid.UUID]pgqueue.RunNowResult{}
	done, err := e.client(t).RunNow(t.Context(), ids, pgqueue.RunNowOptions{Spread: spread, OnResult: func(r pgqueue.RunNowResult) error {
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
	e, clock := newClockEnv(t)
	ids := e.failWith(t, 3, slices.Repeat([]string{"HTTP 503"}, 600)...)
	slices.Reverse(ids)
	now := time.Now().Truncate(time.Second)
	clock.stop(t, now)
	e.runNow(t, 10*time.Minute, 600, append(ids, ids[0])...)
	if n := value[int](t, e.pool, `select count(*) from (select run_after, attempt, row_number() over (order by id) - 1 as n from pgqueue.task where namespace = $2) t
		where run_after = $1::timestamptz + n * interval '1 second' and attempt = 1`, now, e.ns); n != 600 {
		t.Errorf("%d of 600 tasks are due at their second", n)
	}
	for arguments, words := range map[string]string{
		"'{}', '-1 second'": "spread is", "'{}', delay => '1 year'": "delay is", "'{null}'": "contains null",
		"array(select gen_random_uuid() from generate_series(0, 10000))": "the limit is 10000",
	} {
		_, err := e.pool.Exec(t.Context(), "select pgqueue.run_now("+arguments+")")
		wantInvalidArgument(t, err, words)
	}
}

// Q2: run_now changes only the due time.
func TestRunNow_Combined(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	scenarios(t, map[string]func(t *testing.T, e *env){
		"group": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, `[{"task_name": "a", "delay": "1 hour"}, {"task_name": "b", "delay": "1 hour", "after": [1]}]`)
			if e.runNow(t, 0, 2, ids...)[ids[1]].WaitsFor == nil {
				t.Error("the result does not say that the task is blocked")
			}
			e.complete(t, e.pool, e.wantDue(t, ids[0])[0])
			e.wantDue(t, ids[1])
		},
		"latest": func(t *testing.T, e *env) {
			const item = `[{"task_name": "a", "active_key": "k", "on_duplicate": "LATEST", "delay": "1 hour"}]`
			first := e.enqueueItems(t, item)
			e.runNow(t, 0, 1, first...)
			running := e.wantDue(t, first...)
			follower := e.enqueueItems(t, item)
			e.runNow(t, 0, 1, first[0], follower[0])
			e.wantDue(t)
			e.complete(t, e.pool, running[0])
			e.wantDue(t, follower...)
		},
		"resource key": func(t *testing.T, e *env) {
			ids := []uuid.UUID{e.keyed(t, "k"), e.keyed(t, "k"), e.keyed(t, "k")}
			running := e.wantDue(t, ids[0])
			due := e.task(t, ids[1]).RunAfter
			if got := e.runNow(t, 0, 1, ids[1])[ids[1]]; got.WaitsFor == nil || !got.RunAfter.Equal(due) {
				t.Errorf("a due task lost its position: %+v", got)
			}
			// Sort the tasks by ID, as run_now does when it spreads their due times, so that ids[1] is due now and ids[2] later. They may
			// not be in that order yet, because IDs from the same millisecond sort randomly.
			slices.SortFunc(ids[1:], func(a, b uuid.UUID) int { return slices.Compare(a[:], b[:]) })
			e.runNow(t, time.Hour, 2, ids[1:]...)
			if e.task(t, ids[2]).WaitsFor != nil {
				t.Error("a task that is not due queues for the key")
			}
			e.wantDue(t)
			e.complete(t, e.pool, running[0])
			e.complete(t, e.pool, e.wantDue(t, ids[1])[0])
			e.wantDue(t)
		},
		"pause": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, `[{"task_name": "a", "delay": "1 hour"}]`)
			exec(t, e.pool, "select pgqueue.pause_queue('default', $1)", e.ns)
			if !e.runNow(t, 0, 1, ids...)[ids[0]].Paused {
				t.Error("the result does not say that the queue is paused")
			}
			e.wantDue(t)
			exec(t, e.pool, "select pgqueue.resume_queue('default', $1)", e.ns)
			e.wantDue(t, ids...)
		},
		"skipped": func(t *testing.T, e *env) {
			failed, ids := e.failWith(t, 1, "x")[0], e.failWith(t, 2, "x", "x")
			e.toHistory(t)
			holder := e.session(t, readCommitted)
			exec(t, holder, "begin")
			e.discard(t, holder, ids[0])
			got := e.runNow(t, 0, 1, failed, ids[0], ids[1], uuid.Max)
			exec(t, holder, "rollback")
			for id, want := range map[uuid.UUID]error{failed: pgqueue.ErrInvalidState, ids[0]: pgqueue.ErrInvalidState, ids[1]: nil, uuid.Max: pgqueue.ErrUnknownTask} {
				if !errors.Is(got[id].Err, want) {
					t.Errorf("task %s: %v, want %v", id, got[id].Err, want)
				}
			}
		},
	})
}
