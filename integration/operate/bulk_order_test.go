package operate_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// sendItems enqueues one task for each list of JSON members. They may use the words S, GO_ON, ANYWAY and LATER as abbreviations.
func sendItems(t *testing.T, e *Env, members ...string) []uuid.UUID {
	t.Helper()
	expand := strings.NewReplacer("LATEST", "LATEST", "S", `"sequence_key": "s"`, "GO_ON", `"continue_sequence": true`,
		"ANYWAY", `"needs_success": false`, "LATER", `"run_after": "2999-01-01T00:00:00Z"`)
	items := make([]string, len(members))
	for i, m := range members {
		items[i] = strings.TrimSuffix(`{"task_name": "send", "max_attempts": 1,`+expand.Replace(m), ",") + "}"
	}
	return e.EnqueueItems(t, "["+strings.Join(items, ",")+"]")
}

// applyBulk applies an action, and calls between after each task.
func applyBulk(t *testing.T, e *Env, action bulk.Action, ids []uuid.UUID, between func()) bulk.Totals {
	t.Helper()
	plan, err := bulk.Prepare(t.Context(), e.Client(t), action, ids)
	NoError(t, err)
	totals, err := plan.Apply(t.Context(), bulk.Options{OnResult: func(bulk.Result) error {
		between()
		return nil
	}})
	NoError(t, err)
	return totals
}

// Q30: after no step of a bulk cancel, where it could be interrupted, can a worker claim a selected task. Each case lists its tasks in an
// order that would release one.
func TestQ30_EndingStartsNoSelectedTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, *Env){}
	for name, build := range map[string]func(*testing.T, *Env) []uuid.UUID{
		"group": func(t *testing.T, e *Env) []uuid.UUID {
			return sendItems(t, e, "LATER", `"after": [1], ANYWAY`, `"after": [2], ANYWAY`)
		},
		"sequence": func(t *testing.T, e *Env) []uuid.UUID { return sendItems(t, e, "S, LATER", "S", "S") },
		"through tasks that are not selected": func(t *testing.T, e *Env) []uuid.UUID {
			ids := sendItems(t, e, "LATER", `"after": [1]`, `"after": [2]`, `"after": [3], S, GO_ON`, "S")
			return []uuid.UUID{ids[1], ids[4]}
		},
		"children": func(t *testing.T, e *Env) []uuid.UUID {
			parent := sendItems(t, e, "")[0]
			return append(e.SuspendParent(t, parent, "FIRST", `{"task_name": "a", "queue": "idle"}, {"task_name": "a", "queue": "idle"}`), parent)
		},
		"follower": func(t *testing.T, e *Env) []uuid.UUID {
			running := e.WantDue(t, e.Create(t, e.Latest("k", "1")))[0]
			return []uuid.UUID{running.ID, e.Create(t, e.Latest("k", "2"))}
		},
		"resource key": func(t *testing.T, e *Env) []uuid.UUID {
			ids := sendItems(t, e, `"resource_keys": ["k"]`, `"resource_keys": ["k"]`)
			e.WantDue(t, ids[0])
			return ids
		},
		"cycle": func(t *testing.T, e *Env) []uuid.UUID {
			const latest = `"active_key": "k", "on_duplicate": "LATEST"`
			return sendItems(t, e, latest, `"after": [1], ANYWAY`, latest+`, "after": [2], ANYWAY`)[:2]
		},
	} {
		cases[name] = func(t *testing.T, e *Env) {
			ids, lease := build(t, e), e.Lease(t, time.Hour)
			totals := applyBulk(t, e, bulk.Cancel(true), ids, func() {
				e.Wake(t)
				if started := e.ClaimMany(t, e.Pool, lease, 10); len(started) > 0 {
					t.Errorf("task %d started", slices.Index(ids, started[0].ID))
				}
			})
			if totals != (bulk.Totals{Changed: len(ids)}) {
				t.Errorf("totals of %d tasks: %+v", len(ids), totals)
			}
		}
	}
	cases["a task that cannot be ended keeps what it waits for"] = func(t *testing.T, e *Env) {
		slow.Long(t)
		ids := sendItems(t, e, "LATER", `"after": [1], ANYWAY`, "LATER")
		other := e.OpenTransaction(t, ReadCommitted)
		Exec(t, other, "select pgqueue.change_tasks(array[$1::uuid], priority => 1, namespace => $2)", ids[1], e.NS)
		if totals := applyBulk(t, e, bulk.Cancel(true), ids, func() {}); totals != (bulk.Totals{Changed: 1, Skipped: 1, Rejected: 1}) {
			t.Errorf("totals: %+v", totals)
		}
		Exec(t, other, "rollback")
		e.WantStatus(t, ids[0], gen.TaskStatusReady)
	}
	Scenarios(t, cases)
}

// Q31: a bulk retry restores the order. Each case ends its tasks, and returns them in the order in which they must run.
func TestQ31_RetryKeepsOrder(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	fail := func(t *testing.T, e *Env, ids ...uuid.UUID) {
		for _, id := range ids {
			e.Fail(t, e.Pool, e.WantDue(t, id)[0], gen.TaskStatusFailed)
			e.Wake(t)
		}
	}
	cases := map[string]func(*testing.T, *Env){}
	for name, build := range map[string]func(*testing.T, *Env) []uuid.UUID{
		"an order that is not that of the IDs": func(t *testing.T, e *Env) []uuid.UUID {
			ids := sendItems(t, e, "S, GO_ON", "S, GO_ON", "S, GO_ON")
			fail(t, e, ids[0])
			e.Retry(t, e.Pool, ids[0])
			fail(t, e, ids[1], ids[2], ids[0])
			return []uuid.UUID{ids[1], ids[2], ids[0]}
		},
		"tasks that left before their positions were stored": func(t *testing.T, e *Env) []uuid.UUID {
			ids := sendItems(t, e, "S, GO_ON", "S, GO_ON", "S, GO_ON")
			fail(t, e, ids...)
			Exec(t, e.Pool, "update pgqueue.task_live set sequence_number = null where namespace = $1::text and id <> $2", e.NS, ids[2])
			return ids
		},
		"ahead of a task that halts": func(t *testing.T, e *Env) []uuid.UUID {
			ids := sendItems(t, e, "S, GO_ON", "S, GO_ON", "S")
			fail(t, e, ids...)
			return ids
		},
		"between a member and its dependent": func(t *testing.T, e *Env) []uuid.UUID {
			ids := sendItems(t, e, "S, GO_ON", "S, GO_ON", `S, GO_ON, "after": [1]`)
			fail(t, e, ids[:2]...)
			return ids
		},
		"a cancelled workflow": func(t *testing.T, e *Env) []uuid.UUID {
			ids := sendItems(t, e, "", `"after": [1], ANYWAY, S`, "S", `"after": [3], ANYWAY`)
			applyBulk(t, e, bulk.Cancel(false), ids, func() {})
			return ids
		},
	} {
		cases[name] = func(t *testing.T, e *Env) {
			ids := build(t, e)
			e.Wake(t)
			e.ArchiveAll(t)
			selected := slices.Clone(ids)
			slices.Reverse(selected)
			applyBulk(t, e, bulk.Retry(pgqueue.RetryOptions{}), selected, func() {})
			for _, id := range ids {
				e.Wake(t)
				e.Complete(t, e.Pool, e.WantDue(t, id)[0])
			}
		}
	}
	Scenarios(t, cases)
}

// The last task is not selected, and returns to the sequence with its member.
func TestQ31_RevivedDependentKeepsOrder(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	ids := sendItems(t, e, "", "S", "S", `S, GO_ON, "after": [1]`)
	applyBulk(t, e, bulk.Discard(), ids[:3], func() {})
	e.Wake(t)
	applyBulk(t, e, bulk.Retry(pgqueue.RetryOptions{}), ids[:3], func() {})
	e.Wake(t)
	for _, task := range e.WantDue(t, ids[:2]...) {
		e.Complete(t, e.Pool, task)
	}
	e.Wake(t)
	e.RunInOrder(t, ids[2:]...)
}
