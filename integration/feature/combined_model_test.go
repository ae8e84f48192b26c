package integration_test

import (
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// G9: a group lists its members in the order of the enqueued items, regardless of their IDs and their order in "after".
func TestG9_AfterKeepsOrder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	e.create(t, e.active("k")) // the third item reuses this older task, so the last member has the lowest ID
	ids := e.enqueueItems(t, `[{"task_name": "a"}, {"task_name": "b"}, {"task_name": "send", "active_key": "k"}, {"task_name": "report", "after": [3, 2, 1]}]`)
	var got []uuid.UUID
	want := ids[:3]
	for _, m := range e.members(t, ids[3]) {
		got = append(got, m.TaskID)
	}
	if show(got) != show(want) {
		t.Errorf("the members are %v, want %v", got, want)
	}
}

// F7, G12: a task's waits_for must not keep naming a member that has since succeeded. Here "send" depends on "extract", so discarding
// "extract" also discards "send". "send" is then retried, and open_group reopens its group. Once "extract" has been retried and has
// succeeded, waits_for must say that "send" waits for its open group.
func TestG12_ReopenedGroupNamesItsSeal(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	ids := e.enqueueItems(t, `[{"task_name": "extract"}, {`+latestItem+`, "after": [1]}]`)
	e.discard(t, e.pool, ids[0])
	e.wake(t)
	exec(t, e.pool, "select pgqueue.retry($1, $2)", ids[1], e.ns)
	exec(t, e.pool, `select pgqueue.open_group('{`+latestItem+`}', $1)`, e.ns)
	exec(t, e.pool, "select pgqueue.retry($1, $2)", ids[0], e.ns)
	e.complete(t, e.pool, e.wantDue(t, ids[0])[0])
	if got, want := show(e.task(t, ids[1]).WaitsFor), show("group "+ids[1].String()+" open"); got != want {
		t.Errorf("the task waits for %s, want %s", got, want)
	}
}

// G5: when a LATEST enqueue supersedes a group member, the new task (the follower) replaces it in the group. This holds even if the
// follower finishes and is deleted before maintenance runs.
func TestG5_FollowerFinishesBeforeMaintenance(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const first = `{` + latestItem + `, "window_key": "w", "window_length": "1 hour"}`
	const withDependent = `[` + first + `, {"task_name": "report", "after": [1]}]`
	supersede := func(t *testing.T, e *env, db gen.DB, id uuid.UUID) uuid.UUID {
		running := e.wantDue(t, id)[0]
		follower := e.enqueueItems(t, `[{`+latestItem+`}]`)[0]
		exec(t, db, "select pgqueue.snooze($1, $2, '0', $3)", id, running.LeaseNumber, e.ns)
		return follower
	}
	finish := func(t *testing.T, e *env, follower, dependent uuid.UUID) {
		exec(t, e.pool, "select pgqueue.set_retention('0', namespace => $1)", e.ns)
		e.completeWith(t, e.pool, e.wantDue(t, follower)[0], "7")
		e.wake(t)
		e.wantOutcomes(t, dependent, "SUCCESSFUL:7")
		e.wantDue(t, dependent)
	}
	scenarios(t, map[string]func(*testing.T, *env){
		"superseded above READ COMMITTED": func(t *testing.T, e *env) {
			ids := e.enqueueItems(t, withDependent)
			finish(t, e, supersede(t, e, e.session(t, repeatableRead), ids[0]), ids[1])
		},
		"joined by the superseded task's window key": func(t *testing.T, e *env) {
			follower := supersede(t, e, e.pool, e.enqueueItems(t, `[`+first+`]`)[0])
			finish(t, e, follower, e.enqueueItems(t, withDependent)[1])
		},
	})
}

// S3: when a LATEST enqueue replaces a task's resource keys, the task does not occupy a slot of its old key.
func TestS3_ReplacedResourceKeyIsFree(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	id := e.enqueueItems(t, `[{`+latestItem+`, "resource_keys": ["old"]}]`)[0]
	exec(t, e.pool, "select pgqueue.snooze($1, $2, '0', $3)", id, e.wantDue(t, id)[0].LeaseNumber, e.ns)
	e.enqueueItems(t, `[{`+latestItem+`, "resource_keys": ["new"]}]`)
	e.wantDue(t, id)
	e.wantDue(t, e.enqueueItems(t, `[{"task_name": "other", "resource_keys": ["old"]}]`)...)
}

// S8, S9: a task that has waited a minute for several resource keys takes precedence over other tasks that need one of them. That
// precedence ends when the task stops waiting for the keys, for example because it is delayed.
func TestS9_PrecedenceEndsWithTheWait(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const both = latestItem + `, "priority": 1, "resource_keys": ["a", "b"]`
	replacedBy := func(items string) func(*testing.T, *env) {
		return func(t *testing.T, e *env) {
			e.wantDue(t, e.enqueueItems(t, `[{"task_name": "other", "resource_keys": ["a"]}]`)...)
			e.enqueueItems(t, `[{`+both+`, "run_after": "2000-01-01T00:00:00Z"}]`)
			e.wantDue(t)
			e.enqueueItems(t, items)
			e.wantDue(t)
			e.wantDue(t, e.enqueueItems(t, `[{"task_name": "other", "resource_keys": ["b"]}]`)...)
		}
	}
	scenarios(t, map[string]func(*testing.T, *env){
		"delayed":    replacedBy(`[{` + both + `, "delay": "1 day"}]`),
		"other keys": replacedBy(`[{` + latestItem + `, "resource_keys": ["a"]}]`),
		"dependency": replacedBy(`[{"task_name": "extract", "delay": "1 day"}, {` + both + `, "after": [1]}]`),
	})
}
