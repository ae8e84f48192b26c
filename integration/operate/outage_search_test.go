package operate_test

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

var searchHistory = flag.Int("search-history", 6000, "successful tasks that TestSearch_History adds")

func TestSearch_Filters(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	c := e.Client(t)
	failed := failWith(t, e, 1, "dial tcp 127.0.0.1:25: connect: connection refused", "HTTP 503", "100% full")
	e.ToHistory(t)
	retrying := failWith(t, e, 3, "HTTP 429", strings.Repeat("x", 2000)+"\x1b[1mConnection\x1b[0m\n  Refused")
	ids := e.EnqueueItems(t, `[{"task_name": "a", "payload": {"tenant": "t35", "n": 1.0}, "resource_keys": ["tenant:35"]},
		{"task_name": "b", "payload": {"tenant": "t350"}, "metadata": {"tags": ["x", "y"]}, "resource_keys": ["tenant:350"], "delay": "1 hour"},
		{"task_name": "c", "resource_keys": ["tenants:1"], "after": [1]}]`)
	type filter = pgqueue.TaskFilter
	WantMatches(t, c, filter{WaitStates: []pgqueue.WaitState{pgqueue.Retrying}}, retrying...)
	WantMatches(t, c, filter{WaitStates: []pgqueue.WaitState{pgqueue.Scheduled}}, ids[1])
	WantMatches(t, c, filter{WaitStates: []pgqueue.WaitState{pgqueue.Blocked}, Statuses: []pgqueue.TaskStatus{pgqueue.Failed}}, append(failed, ids[2])...)
	WantMatches(t, c, filter{ErrorContains: "connection refused"}, failed[0], retrying[1])
	WantMatches(t, c, filter{ErrorContains: "%"}, failed[2])
	WantMatches(t, c, filter{PayloadContains: []byte(`{"n":1,"tenant":"t35"}`)}, ids[0])
	WantMatches(t, c, filter{MetadataContains: []byte(`{"tags":["y"]}`)}, ids[1])
	WantMatches(t, c, filter{ResourceKey: "tenant:35"}, ids[0])
	WantMatches(t, c, filter{ResourceKey: "tenant:*"}, ids[0], ids[1])

	// The filters Error and Payload match strictly. Error matches only the whole error, with # in place of numbers. Payload matches only
	// a literal substring of the jsonb text, which has a space after each colon. So only "HTTP #" finds tasks here.
	WantMatches(t, c, filter{Error: "connection refused"})
	WantMatches(t, c, filter{Error: "HTTP 503"})
	WantMatches(t, c, filter{Error: "HTTP #"}, failed[1], retrying[0])
	WantMatches(t, c, filter{Payload: `"tenant":"t35"`})

	want := map[string]pgqueue.WaitingCount{"calls": {Retrying: 2}, "default": {Scheduled: 1, Blocked: 1}}
	if got, err := c.CountWaiting(t.Context()); err != nil || !maps.Equal(got, want) {
		t.Errorf("counted %+v, %v", got, err)
	}
	for _, bad := range []filter{{ErrorContains: " \n"}, {Cause: "HTTP 503"}, {WaitStates: []pgqueue.WaitState{"LATE"}}} {
		if _, err := c.FindTasks(t.Context(), bad, 1, nil); !errors.Is(err, pgqueue.ErrInvalidArgument) {
			t.Errorf("%s: %v", Show(bad), err)
		}
	}
}

// Searches still find a failed task that is past its retention but is kept because a pending group may read its result
// (task_history.kept_for).
func TestSearch_KeptForGroup(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	ids := failWith(t, e, 1, "boom", "boom")
	e.ToHistory(t)
	Exec(t, e.Pool, "update pgqueue.task_history set kept_for = $1 where namespace = $2 and id = $3", e.OpenGroup(t, `{"task_name": "report"}`), e.NS, ids[1])
	WantMatches(t, e.Client(t), pgqueue.TaskFilter{Statuses: []pgqueue.TaskStatus{pgqueue.Failed}}, ids...)
	if n := Value[int](t, e.Pool, "select failed from pgqueue.list_causes(namespace => $1)", e.NS); n != 2 {
		t.Errorf("the cause has %d tasks, want 2", n)
	}
}

// insertTasks inserts the given number of tasks directly into the table. status is an SQL expression for each task's status, and can use
// the task's number i. Every task that is not READY gets a unique active key and one failed attempt.
func insertTasks(t *testing.T, e *Env, tasks int, status string) {
	t.Helper()
	Exec(t, e.Pool, `with made as (
			insert into pgqueue.task (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, finished_at, payload, active_key, lock_key)
			select $1::text, pgqueue._new_id(clock_timestamp()), 'call', 'bulk', s, nullif(s = 'READY', false), 0, 1, now(), now(), case when s <> 'READY' then now() end, to_jsonb(i),
				k, pgqueue._lock_key('call', k)
			from generate_series(1, $2::integer) i, cast((`+status+`) as pgqueue.task_status) s, nullif(case when s <> 'READY' then md5(now()::text || i) end, '') k
			returning id, status)
		insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, finished_at, error)
		select $1::text, id, 1, 1, 'FAILED', now(), 'flaky' from made where status <> 'READY'`, e.NS, tasks)
	Exec(t, e.Pool, "select pgqueue.recount_tasks($1)", e.NS)
}

// Q3: searches for failed tasks, pending tasks and active keys do not scan the history, so the number of database pages that they read
// stays about the same as the history grows. The test also checks that several kinds of filter find the same tasks as a plain query on
// pgqueue.task.
func TestSearch_History(t *testing.T) {
	slow.Test(t)
	NotOnCitus(t, "it counts the pages that the coordinator reads")
	e := NewEnv(t, RealClock, pgtest.Alone())
	c, conn := e.Client(t), e.Session(t, ReadCommitted)
	failed := failWith(t, e, 1, slices.Repeat([]string{"HTTP 503"}, 20)...)
	failWith(t, e, 2, "HTTP 429")
	e.ToHistory(t)
	insertTasks(t, e, 2100, "'DISCARDED'")
	key := Value[string](t, e.Pool, "select min(active_key) from pgqueue.task")
	const whole = ", time_limit => '1 minute', "
	calls := []string{
		"find_tasks('{FAILED,LOST}'" + whole, "find_tasks('{RETRYING,SCHEDULED,BLOCKED}'" + whole, "find_tasks(active_key => '" + key + "'" + whole,
		"find_tasks('{FAILED,LOST}', error_contains => '503'" + whole, "find_tasks('{DISCARDED}'" + whole,
		"list_tasks('{" + failed[0].String() + "}', ", "list_errors(", "list_causes(", "count_waiting(",
	}
	measure := func() (pages []int64) {
		Exec(t, e.Pool, "vacuum analyze pgqueue.task, pgqueue.attempt")
		for _, call := range calls {
			pages = append(pages, PagesRead(t, conn, fmt.Sprintf("select * from pgqueue.%snamespace => '%s')", call, e.NS)))
		}
		return pages
	}
	small := measure()
	insertTasks(t, e, *searchHistory, "'SUCCESSFUL'")
	for i, pages := range measure() {
		t.Logf("%s: %d pages, then %d", calls[i], small[i], pages)
		if pages > 2*small[i]+20 {
			t.Errorf("%s reads more as the history grows", calls[i])
		}
	}

	insertTasks(t, e, 900, "(array['READY', 'FAILED', 'READY', 'SUCCESSFUL'])[1 + i % 4]")
	failWith(t, e, 1, "HTTP 500") // a failed task that is still in task_live, unlike those that ToHistory archived
	for condition, filter := range map[string]pgqueue.TaskFilter{
		"true":                             {},
		"status = 'FAILED'":                {Statuses: []pgqueue.TaskStatus{pgqueue.Failed}},
		"status in ('READY', 'DISCARDED')": {Statuses: []pgqueue.TaskStatus{pgqueue.Ready, pgqueue.Discarded}},
		"payload::text ~ 'HTTP'":           {ErrorContains: "http"},
		"active_key = '" + key + "'":       {ActiveKey: key},
	} {
		var want []uuid.UUID
		decode(t, Value[string](t, e.Pool, "select json_agg(id)::text from pgqueue.task where "+condition), &want)
		WantMatches(t, c, filter, want...)
	}
	if !Value[bool](t, e.Pool, "select task_ids = '{}' and next_id is not null from pgqueue.find_tasks(payload => 'HTTP 429', time_limit => '0', namespace => $1)", e.NS) {
		t.Error("a search that ran out of time does not say so")
	}
}
