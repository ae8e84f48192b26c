package integration_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// enqueueItems enqueues one task for each element of items, a JSON array in the format of enqueue_many, and returns the tasks' IDs.
func (e *env) enqueueItems(t testing.TB, items string) []uuid.UUID {
	t.Helper()
	var parsed []map[string]any
	if err := json.Unmarshal([]byte(items), &parsed); err != nil {
		t.Fatal(err)
	}
	return e.items(t, parsed)
}

// wantDue claims all tasks that can start and checks that they are exactly those in want. It returns the claimed tasks in the order of
// want.
func (e *env) wantDue(t testing.TB, want ...uuid.UUID) []gen.ClaimedTask {
	t.Helper()
	due := e.claimAllDue(t)
	var claims []gen.ClaimedTask
	for _, id := range want {
		if task, found := due[id]; found {
			claims = append(claims, task)
		}
	}
	if len(claims) != len(want) || len(due) != len(want) {
		t.Fatalf("claimed %s, want %v", show(due), want)
	}
	return claims
}

func (e *env) completeWith(t testing.TB, db gen.DB, task gen.ClaimedTask, result string) {
	t.Helper()
	got, err := gen.Complete(t.Context(), db, gen.CompleteParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Result: json.RawMessage(result), Namespace: &e.ns})
	if err != nil || got != gen.WriteResultOK {
		t.Fatalf("complete: %s, %v", got, err)
	}
}

// wantOutcomes checks that group_results returns the outcomes in want, each formatted as "status:result".
func (e *env) wantOutcomes(t testing.TB, group uuid.UUID, want ...string) {
	t.Helper()
	var got []string
	for _, m := range e.members(t, group) {
		got = append(got, string(m.Status)+":"+string(m.Result))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the members' outcomes are %q, want %q", got, want)
	}
}

func (e *env) countStatus(t testing.TB, status gen.TaskStatus) int {
	t.Helper()
	return value[int](t, e.pool, "select count(*) from pgqueue.task where namespace = $1 and status::text = $2", e.ns, string(status))
}

// stuckFindings returns the descriptions of the problems that the stuck_tasks check of pgqueue.diagnose reports, or "" if there are none.
func (e *env) stuckFindings(t testing.TB) string {
	t.Helper()
	return value[string](t, e.pool, `select coalesce(string_agg(description, ' '), '') from pgqueue.diagnose(namespace => $1)
		where check_name = 'stuck_tasks' and severity <> 'OK'`, e.ns)
}

// scenarios runs each case in its own namespace of one database, and then checks the invariants.
func scenarios(t *testing.T, cases map[string]func(t *testing.T, e *env)) {
	t.Helper()
	e := newEnv(t)
	for name, run := range cases {
		t.Run(name, func(t *testing.T) { run(t, e.newNamespace()) })
	}
	checkInvariants(t, e.pool)
}
