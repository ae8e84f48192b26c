package feature_test

import (
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// G9: a group lists its members in the order of the enqueued items, regardless of their IDs and their order in "after".
func TestG9_AfterKeepsOrder(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	e.Create(t, e.Active("k")) // the third item reuses this older task, so the last member has the lowest ID
	ids := e.EnqueueItems(t, `[{"task_name": "a"}, {"task_name": "b"}, {"task_name": "send", "active_key": "k"}, {"task_name": "report", "after": [3, 2, 1]}]`)
	var got []uuid.UUID
	want := ids[:3]
	for _, m := range members(t, e, ids[3]) {
		got = append(got, m.TaskID)
	}
	if Show(got) != Show(want) {
		t.Errorf("the members are %v, want %v", got, want)
	}
}

// F7, G12: a task's waits_for must not keep naming a member that has since succeeded. Here "send" depends on "extract", so discarding
// "extract" also discards "send". "send" is then retried, and open_group reopens its group. Once "extract" has been retried and has
// succeeded, waits_for must say that "send" waits for its open group.
func TestG12_ReopenedGroupNamesItsSeal(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	ids := e.EnqueueItems(t, `[{"task_name": "extract"}, {`+latestItem+`, "after": [1]}]`)
	e.Discard(t, e.Pool, ids[0])
	e.Wake(t)
	Exec(t, e.Pool, "select pgqueue.retry($1, $2)", ids[1], e.NS)
	Exec(t, e.Pool, `select pgqueue.open_group('{`+latestItem+`}', $1)`, e.NS)
	Exec(t, e.Pool, "select pgqueue.retry($1, $2)", ids[0], e.NS)
	e.Complete(t, e.Pool, e.WantDue(t, ids[0])[0])
	if got, want := Show(e.Task(t, ids[1]).WaitsFor), Show("group "+ids[1].String()+" open"); got != want {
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
	supersede := func(t *testing.T, e *Env, db gen.DB, id uuid.UUID) uuid.UUID {
		running := e.WantDue(t, id)[0]
		follower := e.EnqueueItems(t, `[{`+latestItem+`}]`)[0]
		Exec(t, db, "select pgqueue.snooze($1, $2, '0', $3)", id, running.LeaseNumber, e.NS)
		return follower
	}
	finish := func(t *testing.T, e *Env, follower, dependent uuid.UUID) {
		Exec(t, e.Pool, "select pgqueue.set_retention('0', namespace => $1)", e.NS)
		completeWith(t, e, e.Pool, e.WantDue(t, follower)[0], "7")
		e.Wake(t)
		wantOutcomes(t, e, dependent, "SUCCESSFUL:7")
		e.WantDue(t, dependent)
	}
	Scenarios(t, map[string]func(*testing.T, *Env){
		"superseded above READ COMMITTED": func(t *testing.T, e *Env) {
			ids := e.EnqueueItems(t, withDependent)
			finish(t, e, supersede(t, e, e.Session(t, RepeatableRead), ids[0]), ids[1])
		},
		"joined by the superseded task's window key": func(t *testing.T, e *Env) {
			follower := supersede(t, e, e.Pool, e.EnqueueItems(t, `[`+first+`]`)[0])
			finish(t, e, follower, e.EnqueueItems(t, withDependent)[1])
		},
	})
}

// S3: when a LATEST enqueue replaces a task's resource keys, the task does not occupy a slot of its old key.
func TestS3_ReplacedResourceKeyIsFree(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	id := e.EnqueueItems(t, `[{`+latestItem+`, "resource_keys": ["old"]}]`)[0]
	Exec(t, e.Pool, "select pgqueue.snooze($1, $2, '0', $3)", id, e.WantDue(t, id)[0].LeaseNumber, e.NS)
	e.EnqueueItems(t, `[{`+latestItem+`, "resource_keys": ["new"]}]`)
	e.WantDue(t, id)
	e.WantDue(t, e.EnqueueItems(t, `[{"task_name": "other", "resource_keys": ["old"]}]`)...)
}

// S8, S9: a task that has waited a minute for several resource keys takes precedence over other tasks that need one of them. That
// precedence ends when the task stops waiting for the keys, for example because it is delayed.
func TestS9_PrecedenceEndsWithTheWait(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const both = latestItem + `, "priority": 1, "resource_keys": ["a", "b"]`
	replacedBy := func(items string) func(*testing.T, *Env) {
		return func(t *testing.T, e *Env) {
			e.WantDue(t, e.EnqueueItems(t, `[{"task_name": "other", "resource_keys": ["a"]}]`)...)
			e.EnqueueItems(t, `[{`+both+`, "run_after": "2000-01-01T00:00:00Z"}]`)
			e.WantDue(t)
			e.EnqueueItems(t, items)
			e.WantDue(t)
			e.WantDue(t, e.EnqueueItems(t, `[{"task_name": "other", "resource_keys": ["b"]}]`)...)
		}
	}
	Scenarios(t, map[string]func(*testing.T, *Env){
		"delayed":    replacedBy(`[{` + both + `, "delay": "1 day"}]`),
		"other keys": replacedBy(`[{` + latestItem + `, "resource_keys": ["a"]}]`),
		"dependency": replacedBy(`[{"task_name": "extract", "delay": "1 day"}, {` + both + `, "after": [1]}]`),
	})
}
