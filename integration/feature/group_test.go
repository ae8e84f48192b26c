package integration_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// graph enqueues one task per argument, named t1, t2 and so on. Each argument lists the earlier tasks that its task waits for, numbered
// from 1.
func (e *env) graph(t testing.TB, after ...[]int) []uuid.UUID {
	t.Helper()
	items := make([]map[string]any, len(after))
	for i, a := range after {
		items[i] = map[string]any{"task_name": fmt.Sprint("t", i+1), "after": a}
	}
	return e.items(t, items)
}

func (e *env) items(t testing.TB, items []map[string]any) []uuid.UUID {
	t.Helper()
	text, err := json.Marshal(items)
	if err != nil {
		t.Fatal(err)
	}
	receipts, err := gen.EnqueueMany(t.Context(), e.pool, gen.EnqueueManyParams{Items: text, Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	ids := make([]uuid.UUID, len(receipts))
	for i, r := range receipts {
		ids[i] = *r.TaskID
	}
	return ids
}

func (e *env) openGroup(t testing.TB, task string) uuid.UUID {
	t.Helper()
	r, err := gen.OpenGroup(t.Context(), e.pool, gen.OpenGroupParams{Task: json.RawMessage(task), Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	return wantCreated(t, r)
}

func (e *env) seal(t testing.TB, group uuid.UUID, needsSuccess bool) {
	t.Helper()
	if err := gen.SealGroup(t.Context(), e.pool, gen.SealGroupParams{GroupID: group, NeedsSuccess: &needsSuccess, Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
}

func (e *env) members(t testing.TB, group uuid.UUID) []gen.MemberResult {
	t.Helper()
	all, err := gen.GroupResults(t.Context(), e.pool, gen.GroupResultsParams{GroupID: group, Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// claimAllDue claims all tasks that may start.
func (e *env) claimAllDue(t testing.TB) map[uuid.UUID]gen.ClaimedTask {
	t.Helper()
	tasks, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: e.lease(t, time.Hour), MaxTasks: ptr(100), Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	all := map[uuid.UUID]gen.ClaimedTask{}
	for _, task := range tasks {
		all[task.ID] = task
	}
	return all
}

// claimableNames returns the names of the claimable tasks.
func (e *env) claimableNames(t testing.TB) string {
	t.Helper()
	return value[string](t, e.pool, "select coalesce(string_agg(name, ' ' order by name), '') from pgqueue.task where namespace = $1 and claimable", e.ns)
}

// G1, G2, G3, O17: an item of enqueue_many can wait for earlier items of the same call. Its task is created immediately, but becomes
// claimable only when all of those items have ended.
func TestG3_After(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	ids := e.graph(t, nil, []int{1}, []int{1}, []int{2, 3})
	running := map[uuid.UUID]gen.ClaimedTask{}
	for i, want := range []string{"t1", "t2 t3", "", "t4"} {
		if got := e.claimableNames(t); got != want {
			t.Fatalf("after %d tasks %q may start, want %q", i, got, want)
		}
		maps.Copy(running, e.claimAllDue(t))
		e.complete(t, e.pool, running[ids[i]])
		checkInvariants(t, e.pool)
	}
	for what, items := range map[string]string{
		"item 2: after has 2, it must name earlier items by their numbers, from 1 to 1":   `[{"task_name": "a"}, {"task_name": "b", "after": [2]}]`,
		"item 1: after has 1, it must name earlier items by their numbers, from 1 to 0":   `[{"task_name": "a", "after": [1]}]`,
		"item 2: after has 0.5, it must name earlier items by their numbers, from 1 to 1": `[{"task_name": "a"}, {"task_name": "b", "after": [0.5]}]`,
		`item 1: after is ["a"], it must be a JSON array of numbers`:                      `[{"task_name": "a", "after": ["a"]}]`,
		"item 2 waits for item 1, which was rejected: ":                                   `[{"task_name": "a", "priority": 1000}, {"task_name": "b", "after": [1]}]`,
	} {
		_, err := gen.EnqueueMany(t.Context(), e.pool, gen.EnqueueManyParams{Items: json.RawMessage(items), ContinueOnConflict: ptr(true), Namespace: &e.ns})
		if got := wantError(t, err, "22023"); !strings.Contains(got.Message, what) {
			t.Errorf("got %q, want %q", got.Message, what)
		}
	}
	if n := e.tasks(t); n != 4 {
		t.Errorf("there are %d tasks, want 4", n)
	}
}

// G3, G4, G5, O21, O23: every form of enqueue can add members to an open group. The task that waits for the group cannot start until
// seal_group is called, and no member can join afterwards. Sealing a group without members releases that task immediately.
func TestG3_OpenGroup(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	older := e.create(t, e.active("older"))
	group := e.openGroup(t, `{"task_name": "last"}`)
	join := func(r request) request { r.GroupID = &group; return r }
	first := wantCreated(t, e.enqueue(t, join(e.active("k"))))
	wantReused(t, e.enqueue(t, join(e.active("k"))), first, gen.DuplicateMatchActive)
	wantReused(t, e.enqueue(t, join(e.active("older"))), older, gen.DuplicateMatchActive)
	many, err := gen.EnqueueArrays(t.Context(), e.pool, gen.EnqueueArraysParams{TaskNames: []string{"a", "b"}, GroupID: &group, Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	want := []uuid.UUID{first, older, *many[0].TaskID, *many[1].TaskID}
	var got []uuid.UUID
	for _, m := range e.members(t, group) {
		got = append(got, m.TaskID)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the members are %v, want %v", got, want)
	}
	for _, task := range e.claimAllDue(t) {
		e.complete(t, e.pool, task)
	}
	e.wake(t)
	if free := e.claimableNames(t); free != "" {
		t.Errorf("%s may start before the seal", free)
	}
	e.seal(t, group, true)
	wantRejection(t, tryEnqueue(t, e.pool, join(e.active("late"))), "PQ009")
	wantError(t, gen.SealGroup(t.Context(), e.pool, gen.SealGroupParams{GroupID: group, Namespace: &e.ns}), "PQ009")
	_, err = gen.EnqueueArrays(t.Context(), e.pool, gen.EnqueueArraysParams{TaskNames: []string{"a"}, GroupID: &group, Namespace: &e.ns})
	wantError(t, err, "PQ009")
	e.complete(t, e.pool, e.claim(t, e.pool, lease, group))

	approval := e.openGroup(t, `{"task_name": "approved"}`)
	e.wake(t)
	if free := e.claimableNames(t); free != "" {
		t.Errorf("%s may start before it is approved", free)
	}
	e.seal(t, approval, false)
	e.complete(t, e.pool, e.claim(t, e.pool, lease, approval))
	checkInvariants(t, e.pool)
}

// G5: if an enqueue that joins a group is deduplicated, the group waits for the existing task. The test calls wake_step because the group
// learns of that task's outcome only after maintenance has processed the new member (see UNTRACKED in _insert_members).
func TestG5_OlderMember(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	older := e.create(t, e.active("k"))
	group := e.openGroup(t, `{"task_name": "last"}`)
	r := e.active("k")
	r.GroupID = &group
	wantReused(t, e.enqueue(t, r), older, gen.DuplicateMatchActive)
	e.seal(t, group, false)
	e.wake(t)
	if free := e.claimableNames(t); free != "send" {
		t.Fatalf("%q may start, want the member", free)
	}
	e.settle(t, older, gen.TaskStatusSuccessful)
	e.wake(t)
	e.claim(t, e.pool, e.lease(t, time.Hour), group)
	checkInvariants(t, e.pool)
}

// G2, G4: the task that waits for a group is unblocked at every isolation level. Above READ COMMITTED, completing the last member leaves
// this to maintenance (wake_step). Sealing a group without members unblocks its task immediately at every level.
func TestG4_Isolation(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, level := range []string{readCommitted, repeatableRead, serializable} {
		e := e.newNamespace()
		session := e.session(t, level)
		approval := e.openGroup(t, `{"task_name": "approved"}`)
		if err := gen.SealGroup(t.Context(), session, gen.SealGroupParams{GroupID: approval, Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
		// On Citus, seal_group cannot confirm that the group is empty (see _never_joined), so it may leave it to maintenance to unblock the
		// task.
		if os.Getenv(pgtest.CitusURLEnv) != "" {
			exec(t, session, "select pgqueue.maintain(namespace => $1)", e.ns)
		}
		if free := e.claimableNames(t); free != "approved" {
			t.Errorf("%s: %q may start after the seal", level, free)
		}
		e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), approval))
		ids := e.graph(t, nil, []int{1})
		e.complete(t, session, e.claimAllDue(t)[ids[0]])
		if _, err := gen.WakeStep(t.Context(), session, gen.WakeStepParams{Namespace: &e.ns, MaxSteps: ptr(1)}); err != nil {
			t.Fatal(err)
		}
		if free := e.claimableNames(t); free != "t2" {
			t.Errorf("%s: %q may start after the sweep", level, free)
		}
	}
	checkInvariants(t, e.pool)
}

// G11: tasks outside any group keep working while the group table is locked.
func TestG11_OutsideGroups(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	other := e.session(t, readCommitted)
	exec(t, other, "begin")
	exec(t, other, "lock table pgqueue.group_member in access exclusive mode")
	lease := e.lease(t, time.Hour)
	e.complete(t, e.pool, e.claim(t, e.pool, lease, e.create(t, e.active("k"))))
	e.fail(t, e.pool, e.claim(t, e.pool, lease, e.create(t, request{TaskName: "plain", MaxAttempts: ptr(1), Namespace: &e.ns})), gen.TaskStatusFailed)
	many, err := gen.EnqueueMany(t.Context(), e.pool, gen.EnqueueManyParams{Items: json.RawMessage(`[{"task_name": "a"}, {"task_name": "b"}]`), Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	running := e.claimAllDue(t)
	var ids []uuid.UUID
	for _, r := range many {
		ids = append(ids, *r.TaskID)
	}
	if lost, err := gen.CompleteMany(t.Context(), e.pool, gen.CompleteManyParams{
		TaskIDs: ids, LeaseNumbers: []int{running[ids[0]].LeaseNumber, running[ids[1]].LeaseNumber}, Namespace: &e.ns,
	}); err != nil || len(lost) > 0 {
		t.Errorf("lost %v, %v", lost, err)
	}
	exec(t, other, "rollback")
	checkInvariants(t, e.pool)
}
