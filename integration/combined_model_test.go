package integration_test

import (
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// G9: members join in the order in which "after" names them, whatever their ids.
func TestG9_AfterKeepsOrder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	after := []int{8, 1, 7, 2, 6, 3, 5, 4}
	ids := e.graph(t, append(make([][]int, len(after)), after)...)
	var got, want []uuid.UUID
	for _, item := range after {
		want = append(want, ids[item-1])
	}
	for _, m := range e.members(t, ids[len(after)]) {
		got = append(got, m.TaskID)
	}
	if show(got) != show(want) {
		t.Errorf("the members are %v, want %v", got, want)
	}
}

// G5: a follower replaces a superseded member even if it finishes and is deleted before maintenance runs.
func TestG5_FollowerFinishesBeforeMaintenance(t *testing.T) {
	t.Parallel()
	const first = `{` + latestItem + `, "window_key": "w", "window_length": "1 hour"}`
	const withDependent = `[` + first + `, {"task_name": "report", "after": [1]}]`
	supersede := func(t *testing.T, e *env, db gen.DB, id uuid.UUID) uuid.UUID {
		running := e.wantDue(t, id)[0]
		follower := e.flow(t, `[{`+latestItem+`}]`)[0]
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
			ids := e.flow(t, withDependent)
			finish(t, e, supersede(t, e, e.session(t, repeatableRead), ids[0]), ids[1])
		},
		"joined by the superseded task's window key": func(t *testing.T, e *env) {
			follower := supersede(t, e, e.pool, e.flow(t, `[`+first+`]`)[0])
			finish(t, e, follower, e.flow(t, withDependent)[1])
		},
	})
}
