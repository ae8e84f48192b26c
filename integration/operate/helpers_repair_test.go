package operate_test

import (
	"cmp"
	"encoding/json"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// repairEnv is a namespace with a stopped clock, and a client for it.
type repairEnv struct {
	ExpiryEnv

	c *pgqueue.Client
}

// repairCases runs each case in its own namespace of one database, and checks that namespace's invariants after the case.
func repairCases(t *testing.T, cases map[string]func(*testing.T, repairEnv)) {
	t.Helper()
	wrapped := map[string]func(*testing.T, ExpiryEnv){}
	for name, run := range cases {
		wrapped[name] = func(t *testing.T, q ExpiryEnv) { run(t, repairEnv{q, q.Client(t)}) }
	}
	ExpiryCases(t, wrapped)
}

// run executes a statement in which $1 is the namespace.
func (q repairEnv) run(t *testing.T, db gen.DB, statement string, args ...any) {
	t.Helper()
	Exec(t, db, statement, append([]any{q.NS}, args...)...)
}

// open returns a session with an open transaction.
func (q repairEnv) open(t *testing.T) gen.DB {
	t.Helper()
	conn := q.Session(t, ReadCommitted)
	Exec(t, conn, "begin")
	return conn
}

// wantResults checks the results of a repair against want, a comma-separated list in the order of ids. Each entry is the task's outcome or,
// if the task was skipped, the reason.
func wantResults(t *testing.T, got []pgqueue.RepairResult, ids []uuid.UUID, want string) {
	t.Helper()
	results := map[uuid.UUID]string{}
	for _, r := range got {
		if (r.Outcome == pgqueue.RepairSkipped) != (r.Reason != "") {
			t.Errorf("the result is %s", Show(r))
		}
		results[r.TaskID] = cmp.Or(string(r.Reason), string(r.Outcome))
	}
	var list []string
	for _, id := range ids {
		list = append(list, results[id])
	}
	if strings.Join(list, ", ") != want || len(got) != len(results) {
		t.Fatalf("the results are %s, want %s", Show(got), want)
	}
}

func (q repairEnv) wantChange(t *testing.T, change pgqueue.TaskChange, want string, ids ...uuid.UUID) {
	t.Helper()
	got, err := q.c.ChangeTasks(t.Context(), ids, change)
	NoError(t, err)
	wantResults(t, got, ids, want)
}

func (q repairEnv) wantTimeOut(t *testing.T, name, want string, ids ...uuid.UUID) {
	t.Helper()
	got, err := q.c.TimeOutSignals(t.Context(), ids, name)
	NoError(t, err)
	wantResults(t, got, ids, want)
}

// wantChanged returns a function that checks the return values of a method such as PauseTasks, which reports whether it changed anything.
// The bool must equal want, and the error must be nil.
func wantChanged(t *testing.T, want bool) func(bool, error) {
	t.Helper()
	return func(got bool, err error) {
		t.Helper()
		if err != nil || got != want {
			t.Fatalf("the repair returned %t, %v; want %t", got, err, want)
		}
	}
}

func (q repairEnv) pause(t *testing.T, target pgqueue.PauseTarget) {
	t.Helper()
	wantChanged(t, true)(q.c.PauseTasks(t.Context(), target))
}

func (q repairEnv) resume(t *testing.T, target pgqueue.PauseTarget) {
	t.Helper()
	wantChanged(t, true)(q.c.ResumeTasks(t.Context(), target))
}

// held counts the tasks that are blocked because their type or fairness key is paused.
func (q repairEnv) held(t *testing.T) int {
	t.Helper()
	return Value[int](t, q.Pool, "select count(*) from pgqueue.task_view where namespace = $1::text and waits_for like 'pause %'", q.NS)
}

// replace enqueues a copy of a task with patch applied to its payload, discards the original, and returns the copy's ID.
func (q repairEnv) replace(t *testing.T, id uuid.UUID, patch string) uuid.UUID {
	t.Helper()
	receipt, err := q.c.CopyTask(t.Context(), id, pgqueue.CopyOptions{Patch: json.RawMessage(patch), DiscardOriginal: true})
	if err != nil || !receipt.Created() {
		t.Fatalf("the copy is %s, %v", Show(receipt), err)
	}
	return receipt.TaskID
}

// awaiting creates a task that has saved a step named "charge" and is now waiting up to an hour for the given signal. It returns the task's
// ID.
func (q repairEnv) awaiting(t *testing.T, signal string) uuid.UUID {
	t.Helper()
	task := q.WantDue(t, q.One(t, `"max_attempts": 1`))[0]
	q.Call(t, "save_step", task, `'charge', '"ch_1"'`)
	q.wantWait(t, task, signal, "WAITING")
	q.Call(t, "snooze", task, "'1 hour'")
	return task.ID
}

// wantWait calls await_signal and checks that the returned state and value, separated by a space, equal want.
func (q repairEnv) wantWait(t *testing.T, task gen.ClaimedTask, signal, want string) {
	t.Helper()
	got := Value[string](t, q.Pool,
		"select concat_ws(' ', state, value) from pgqueue.await_signal($1::uuid, $2::integer, $3::text, '1 hour', $4::text)",
		task.ID, task.LeaseNumber, signal, q.NS)
	if got != want {
		t.Fatalf("the wait for %s is %s, want %s", signal, got, want)
	}
}

func (q repairEnv) wantSteps(t *testing.T, id uuid.UUID, want string) {
	t.Helper()
	const list = "select coalesce(string_agg(concat_ws(' ', name, state, result), ', '), '') from pgqueue.list_steps($1::uuid, $2::text)"
	if got := Value[string](t, q.Pool, list, id, q.NS); got != want {
		t.Fatalf("the steps are %s, want %s", got, want)
	}
}

func (q repairEnv) signal(t *testing.T, id uuid.UUID, name string, v any, want pgqueue.SignalDisposition) {
	t.Helper()
	if got, err := q.c.Signal(t.Context(), pgqueue.Signal{TaskID: id, Name: name, Value: v}); err != nil || got.Disposition != want {
		t.Fatalf("the signal is %s, %v; want %s", Show(got), err, want)
	}
}

func (q repairEnv) wantFound(t *testing.T, filter pgqueue.TaskFilter, want ...uuid.UUID) {
	t.Helper()
	page, err := q.c.FindTasks(t.Context(), filter, 100, nil)
	NoError(t, err)
	missing := map[uuid.UUID]bool{}
	for _, id := range want {
		missing[id] = true
	}
	for _, id := range page.TaskIDs {
		delete(missing, id)
	}
	if len(missing) > 0 || len(page.TaskIDs) != len(want) {
		t.Fatalf("found %v, want %v", page.TaskIDs, want)
	}
}

// wantAudit checks that the audit log's entries, formatted as "action count" and sorted by action, equal want.
func (q repairEnv) wantAudit(t *testing.T, want ...string) {
	t.Helper()
	got := Value[string](t, q.Pool, `select coalesce(string_agg(action || ' ' || count, ', ' order by action, count), '')
		from pgqueue.list_audit(namespace => $1::text)`, q.NS)
	if got != strings.Join(want, ", ") {
		t.Errorf("the audit log has %s, want %s", got, want)
	}
}

// concurrently runs the functions at the same time, and fails on their errors.
func concurrently(t *testing.T, functions ...func() error) {
	t.Helper()
	var all sync.WaitGroup
	for _, f := range functions {
		all.Go(func() {
			if err := f(); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}
