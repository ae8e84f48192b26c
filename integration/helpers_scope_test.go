package integration_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// keyed enqueues a task with the given resource keys and returns its ID.
func (e *env) keyed(t testing.TB, keys ...string) uuid.UUID {
	t.Helper()
	return e.add(t, gen.EnqueueParams{ResourceKeys: keys})
}

// limit declares a resource key's limits.
func (e *env) limit(t testing.TB, p gen.DeclareScopeParams) {
	t.Helper()
	p.Namespace = &e.ns
	if err := gen.DeclareScope(t.Context(), e.pool, p); err != nil {
		t.Fatalf("declare_scope: %v", err)
	}
}

// wantStarts claims all tasks that can start and checks that they are exactly those in want, in that order.
func (e *env) wantStarts(t testing.TB, db gen.DB, lease uuid.UUID, want ...uuid.UUID) []gen.ClaimedTask {
	t.Helper()
	claimed := e.claimMany(t, db, lease, 100)
	var got []uuid.UUID
	for _, task := range claimed {
		got = append(got, task.ID)
	}
	if show(got) != show(want) {
		t.Fatalf("claimed %s, want %s", show(got), show(want))
	}
	return claimed
}

// sweep runs wake_step, the maintenance function that wakes blocked tasks, and returns its delay until the next call. It first makes the
// step due, because wake_step does nothing until the previous delay has passed.
func (e *env) sweep(t testing.TB) time.Duration {
	t.Helper()
	exec(t, e.pool, "update pgqueue.chore set due_at = 'epoch' where namespace = $1::text and name = 'wake'", e.ns)
	next, err := gen.WakeStep(t.Context(), e.pool, gen.WakeStepParams{Namespace: &e.ns})
	if err != nil {
		t.Fatalf("wake_step: %v", err)
	}
	return next
}

// explainScope returns the state of a resource key, as reported by explain_scope.
func (e *env) explainScope(t testing.TB, key string) gen.ScopeState {
	t.Helper()
	state, err := gen.ExplainScope(t.Context(), e.pool, gen.ExplainScopeParams{Key: key, Namespace: &e.ns})
	if err != nil {
		t.Fatalf("explain_scope: %v", err)
	}
	return state
}

// waitsFor returns the waits_for column of a READY task, which names what blocks the task. It returns "" if the task is not blocked.
func (e *env) waitsFor(t testing.TB, id uuid.UUID) string {
	t.Helper()
	task := e.task(t, id)
	if task.Status != gen.TaskStatusReady {
		t.Fatalf("the task is %s, want READY", show(task))
	}
	if task.WaitsFor == nil {
		return ""
	}
	return *task.WaitsFor
}
