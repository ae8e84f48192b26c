package integration_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (e *env) client(t *testing.T) *pgqueue.Client {
	t.Helper()
	c, err := pgqueue.NewClient(t.Context(), e.pool, pgqueue.Config{Namespace: e.ns, Logger: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// wantInvalidArgument requires an invalid-argument error that contains the given text.
func wantInvalidArgument(t *testing.T, err error, words string) {
	t.Helper()
	if failed := wantError(t, err, "22023"); !strings.Contains(failed.Message, words) {
		t.Errorf("the error is %q, want %q", failed.Message, words)
	}
}

// find calls FindTasks repeatedly, with the given page size, until the search ends. It returns all task IDs and the number of pages.
func find(t *testing.T, c *pgqueue.Client, filter pgqueue.TaskFilter, pageSize int) (found []pgqueue.TaskID, pages int) {
	t.Helper()
	var before *pgqueue.TaskID
	for {
		page, err := c.FindTasks(t.Context(), filter, pageSize, before)
		if err != nil {
			t.Fatalf("find %+v: %v", filter, err)
		}
		if len(page.TaskIDs) > pageSize {
			t.Fatalf("a page has %d tasks, want at most %d", len(page.TaskIDs), pageSize)
		}
		found = append(found, page.TaskIDs...)
		pages++
		if before = page.NextID; before == nil {
			return found, pages
		}
	}
}

// An ID suffix identifies a task, whether it was enqueued alone or in a batch.
func TestInspect_ExpandID(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	c := e.client(t)
	ids := []uuid.UUID{e.create(t, e.active("a")), e.create(t, e.active("b"))}
	for range 3 {
		for _, r := range e.enqueueMany(t, e.pool, e.actives(uuid.NewString(), uuid.NewString())) {
			ids = append(ids, *r.TaskID)
		}
	}
	for _, id := range ids {
		ending := strings.ToUpper(id.String()[28:])
		if got, err := c.ExpandID(t.Context(), ending); err != nil || got != id {
			t.Errorf("%s stands for %s, %v; want %s", ending, got, err, id)
		}
	}
	_, err := c.ExpandID(t.Context(), "")
	wantInvalidArgument(t, err, "more than one task")
	if _, err := c.ExpandID(t.Context(), "_"); !errors.Is(err, pgqueue.ErrUnknownTask) {
		t.Errorf("no id ends so: %v", err)
	}
}

func TestInspect_FindTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	c := e.client(t)
	byStatus := map[pgqueue.TaskStatus]uuid.UUID{}
	for _, status := range []pgqueue.TaskStatus{pgqueue.Successful, pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded} {
		byStatus[status] = e.create(t, e.active(string(status)))
		e.settle(t, byStatus[status], status)
	}
	running := e.create(t, e.active("running"))
	e.claim(t, e.pool, e.lease(t, time.Hour), running)
	other := e.create(t, request{TaskName: "other", Queue: ptr("elsewhere"), Payload: []byte(`{"a": 1}`), Namespace: &e.ns})
	all := []uuid.UUID{other, running, byStatus[pgqueue.Discarded], byStatus[pgqueue.Lost], byStatus[pgqueue.Failed], byStatus[pgqueue.Successful]}
	created := e.task(t, byStatus[pgqueue.Lost]).CreatedAt

	for name, test := range map[string]struct {
		filter pgqueue.TaskFilter
		want   []uuid.UUID
	}{
		"all":            {pgqueue.TaskFilter{}, all},
		"one state":      {pgqueue.TaskFilter{Statuses: []pgqueue.TaskStatus{pgqueue.Running}}, []uuid.UUID{running}},
		"states":         {pgqueue.TaskFilter{Statuses: []pgqueue.TaskStatus{pgqueue.Ready, pgqueue.Successful}}, []uuid.UUID{other, byStatus[pgqueue.Successful]}},
		"by attempts":    {pgqueue.TaskFilter{Statuses: []pgqueue.TaskStatus{pgqueue.Failed, pgqueue.Lost}}, []uuid.UUID{byStatus[pgqueue.Lost], byStatus[pgqueue.Failed]}},
		"failed of name": {pgqueue.TaskFilter{Statuses: []pgqueue.TaskStatus{pgqueue.Failed}, TaskName: "other"}, nil},
		"name":           {pgqueue.TaskFilter{TaskName: "other"}, []uuid.UUID{other}},
		"queue":          {pgqueue.TaskFilter{Queue: "elsewhere"}, []uuid.UUID{other}},
		"key":            {pgqueue.TaskFilter{ActiveKey: "FAILED"}, []uuid.UUID{byStatus[pgqueue.Failed]}},
		"from":           {pgqueue.TaskFilter{CreatedFrom: created}, all[:4]},
		"before":         {pgqueue.TaskFilter{CreatedBefore: created}, all[4:]},
		"from long ago":  {pgqueue.TaskFilter{CreatedFrom: time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC)}, all},
		"before 1970":    {pgqueue.TaskFilter{CreatedBefore: time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC)}, nil},
		"before the end": {pgqueue.TaskFilter{CreatedBefore: time.Date(20000, 1, 1, 0, 0, 0, 0, time.UTC)}, all},
	} {
		for _, pageSize := range []int{1, 2, 50} {
			if got, _ := find(t, c, test.filter, pageSize); !slices.Equal(got, test.want) {
				t.Errorf("%s, %d a page: found %s, want %s", name, pageSize, got, test.want)
			}
		}
	}

	listed, err := c.ListTasks(t.Context(), []uuid.UUID{byStatus[pgqueue.Failed], uuid.New(), other, running})
	if err != nil || len(listed) != 3 || listed[0].ID != byStatus[pgqueue.Failed] || listed[1].ID != other || listed[2].ID != running {
		t.Fatalf("listed %s, %v", show(listed), err)
	}
	if failed := listed[0]; failed.LastError == nil || *failed.LastError != "boom" || *failed.ActiveKey != "FAILED" {
		t.Errorf("the failed task is listed as %s", show(failed))
	}
	for length, want := range map[int]string{200: strings.Repeat("x", 200), 201: strings.Repeat("x", 200) + "..."} {
		exec(t, e.pool, "update pgqueue.attempt set error = repeat('x', $1)", length)
		if again, err := c.ListTasks(t.Context(), []uuid.UUID{byStatus[pgqueue.Failed]}); err != nil || *again[0].LastError != want {
			t.Errorf("an error of %d characters is listed as %s, %v", length, show(again), err)
		}
	}
	if listed[2].Worker == nil || *listed[2].Worker != "w" {
		t.Errorf("the running task is listed as %s", show(listed[2]))
	}
	if listed[1].PayloadStart != `{"a": 1}` {
		t.Errorf("the payload is listed as %q", listed[1].PayloadStart)
	}

	_, err = gen.FindTasks(t.Context(), e.pool, gen.FindTasksParams{Statuses: []string{"READY", "DONE"}, Namespace: &e.ns})
	wantInvalidArgument(t, err, `statuses has "DONE", valid values are READY, RUNNING, SUCCESSFUL, FAILED, LOST, DISCARDED`)
	_, err = gen.FindTasks(t.Context(), e.pool, gen.FindTasksParams{MaxTasks: ptr(0), Namespace: &e.ns})
	wantInvalidArgument(t, err, "max_tasks is 0")
}

// Each call of find_tasks stops at a time limit, so it may return before it reaches the one match among many tasks. A later page must then
// contain that task.
func TestInspect_FindTasksIsBounded(t *testing.T) {
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	rare := e.create(t, request{TaskName: "rare", Namespace: &e.ns})
	exec(t, e.pool, `insert into pgqueue.task (namespace, id, name, queue, status, claimable, priority, max_attempts, run_after, created_at, payload)
		select $1::text, pgqueue._new_id(now() + interval '1 minute'), 'common', 'default', 'READY', true, 0, 1, now(), now(), '1'
		from generate_series(1, 2005)`, e.ns)
	exec(t, e.pool, `insert into pgqueue.attempt (namespace, task_id, lease_number, attempt, outcome, finished_at)
		select namespace, id, n, n, 'FAILED', now() from pgqueue.task, generate_series(1, 2) n`)
	exec(t, e.pool, "create schema pgqueue_test")
	exec(t, e.pool, "create sequence pgqueue_test.tick")
	exec(t, e.pool, `create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
		select timestamptz 'epoch' + nextval('pgqueue_test.tick') * interval '15 milliseconds' $$`)
	for name, filter := range map[string]pgqueue.TaskFilter{
		"all":         {TaskName: "rare"},
		"by attempts": {TaskName: "rare", Statuses: []pgqueue.TaskStatus{pgqueue.Failed}},
	} {
		if len(filter.Statuses) > 0 {
			exec(t, e.pool, "update pgqueue.task set status = 'FAILED' where id = $1::uuid", rare.String())
		}
		if got, pages := find(t, e.client(t), filter, 10); !slices.Equal(got, []uuid.UUID{rare}) || pages != 5 {
			t.Errorf("%s: found %s on %d pages, want %s on 5", name, got, pages, rare)
		}
	}
	if got, _ := find(t, e.client(t), pgqueue.TaskFilter{}, 10000); len(got) != 2006 || len(slices.Compact(got)) != 2006 {
		t.Errorf("found %d tasks, want 2006, each once", len(got))
	}
}

func TestInspect_WindowsAndWorkers(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	c := e.client(t)
	later := e.create(t, e.window("later", time.Hour))
	sooner := e.create(t, e.window("sooner", time.Minute))
	e.create(t, e.window("over", time.Hour))
	exec(t, e.pool, "update pgqueue.unique_window set expires_at = accepted_at where window_key = 'over'")
	e.discard(t, e.pool, sooner)
	windows, err := c.Windows(t.Context(), "", 10)
	if err != nil || len(windows) != 2 || windows[0].TaskID != sooner || windows[0].Status != pgqueue.Discarded || windows[1].TaskID != later ||
		windows[1].WindowKey != "later" || windows[1].ExpiresAt.Sub(windows[1].AcceptedAt) != time.Hour {
		t.Errorf("the windows are %s, %v", show(windows), err)
	}
	if windows, err = c.Windows(t.Context(), "other", 10); err != nil || len(windows) != 0 {
		t.Errorf("the windows of another task are %s, %v", show(windows), err)
	}
	if windows, err = c.TaskWindows(t.Context(), later); err != nil || len(windows) != 1 || windows[0].WindowKey != "later" {
		t.Errorf("the windows of one task are %s, %v", show(windows), err)
	}
	if windows, err = c.Windows(t.Context(), "send", 1); err != nil || len(windows) != 1 {
		t.Errorf("one window is %s, %v", show(windows), err)
	}

	idle, busy := e.lease(t, time.Hour), e.lease(t, time.Hour)
	if _, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: busy, MaxTasks: ptr(10), Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	exec(t, e.pool, "update pgqueue.lease set expires_at = now() - interval '1 second' where id = $1::uuid", idle.String())
	workers, err := c.Workers(t.Context())
	if err != nil || len(workers) != 2 {
		t.Fatalf("the workers are %s, %v", show(workers), err)
	}
	for _, w := range workers {
		if w.Worker != "w" || w.Expired != (w.LeaseID == idle) || w.Running != map[uuid.UUID]int64{idle: 0, busy: 2}[w.LeaseID] {
			t.Errorf("a worker is %s", show(w))
		}
	}
}

func TestInspect_Activity(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	done, failed := e.create(t, e.active("a")), e.create(t, e.active("b"))
	e.create(t, request{TaskName: "t", Queue: ptr("other"), Namespace: &e.ns})
	clock.stop(t, noon.Add(10*time.Second))
	lease := e.lease(t, time.Hour)
	e.lastAttempt(t, failed)
	claimed, err := gen.Claim(t.Context(), e.pool, gen.ClaimParams{LeaseID: lease, MaxTasks: ptr(10), Namespace: &e.ns})
	if err != nil || len(claimed) != 2 {
		t.Fatalf("claimed %s, %v", show(claimed), err)
	}
	clock.stop(t, noon.Add(70*time.Second))
	for _, task := range claimed {
		if task.ID == done {
			e.complete(t, e.pool, task)
		} else {
			e.fail(t, e.pool, task, gen.TaskStatusFailed)
		}
	}
	got, err := e.client(t).Activity(t.Context(), pgqueue.ActivityOptions{Since: &noon})
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for _, a := range got {
		at := "in all"
		if a.At != nil {
			at = a.At.Sub(noon).String()
		}
		text += fmt.Sprintf("%q %q %s %d %d %d", orEmpty(a.Queue), orEmpty(a.TaskName), at, a.Created, a.Successful, a.Unsuccessful)
		if a.WaitedP50 != nil && a.RanP99 != nil {
			text += fmt.Sprintf(" %s %s", a.WaitedP50, a.RanP99)
		}
		text += "\n"
	}
	if want := `"default" "" 0s 2 0 0
"default" "" 1m0s 0 1 1 10s 1m1.896582s
"default" "" in all 2 1 1 10s 1m1.896582s
"other" "" 0s 1 0 0
"other" "" in all 1 0 0
"" "send" in all 2 1 1 10s 1m1.896582s
"" "t" in all 1 0 0
"" "" 0s 3 0 0
"" "" 1m0s 0 1 1 10s 1m1.896582s
"" "" in all 3 1 1 10s 1m1.896582s
`; text != want {
		t.Errorf("the activity is\n%swant\n%s", text, want)
	}
	for _, options := range []pgqueue.ActivityOptions{{Since: &noon, Queue: ptr("other")}, {Since: &noon, TaskName: ptr("t")}} {
		if some, err := e.client(t).Activity(t.Context(), options); err != nil || len(some) != 5 || some[4].Created != 1 {
			t.Errorf("the activity of one is %s, %v", show(some), err)
		}
	}
	clock.stop(t, noon.Add(time.Hour+30*time.Second))
	if last, err := e.client(t).Activity(t.Context(), pgqueue.ActivityOptions{}); err != nil || len(last) != 5 || !last[0].At.Equal(noon.Add(time.Minute)) {
		t.Errorf("the activity of the last hour is %s, %v", show(last), err)
	}
	_, err = gen.QueueActivity(t.Context(), e.pool, gen.QueueActivityParams{Step: ptr(time.Millisecond), Namespace: &e.ns})
	wantInvalidArgument(t, err, "step is 00:00:00.001")
}

func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}

// Errors that differ only in numbers and IDs are grouped together, and find_tasks finds the tasks that had each such error. LOST tasks are
// included.
func TestInspect_Errors(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	for _, c := range []struct{ words, kind string }{
		{"order 42: no such customer 0197E2C4-5f1a-7b3c-8d2e-9f0a1b2c3d4e", "order #: no such customer #"},
		{"order 43: no such customer a1b2c3d4-5f1a-7b3c-8d2e-9f0a1b2c3d4e", "order #: no such customer #"},
		{"  lost after 1.5s\n at 0x7f3a, in feed", "lost after #.#s  at #x#f#a, in feed"},
		{"", "no text"}, {"12", "#"},
	} {
		if got := value[string](t, e.pool, "select pgqueue._error_kind($1)", c.words); got != c.kind {
			t.Errorf("%q is of the kind %q, want %q", c.words, got, c.kind)
		}
	}
	failed := e.create(t, e.active("failed"))
	e.settle(t, failed, gen.TaskStatusFailed)
	lost := e.create(t, e.active("lost"))
	e.settle(t, lost, gen.TaskStatusLost)
	other := e.create(t, request{TaskName: "other", Queue: ptr("q"), Namespace: &e.ns})
	lease := e.lease(t, time.Hour)
	e.lastAttempt(t, other)
	e.fail(t, e.pool, e.claim(t, e.pool, lease, other, "q"), gen.TaskStatusFailed)
	c := e.client(t)
	groups, err := c.Errors(t.Context(), pgqueue.ErrorsOptions{})
	if err != nil || len(groups) != 2 || groups[0].Tasks != 2 || !slices.Equal(groups[0].TaskNames, []string{"other", "send"}) || groups[0].LastTaskID != other {
		t.Fatalf("the errors are %s, %v", show(groups), err)
	}
	for i, want := range [][]pgqueue.TaskID{{other, failed}, {lost}} {
		page, err := c.FindTasks(t.Context(), pgqueue.TaskFilter{Error: groups[i].Error}, 10, nil)
		if err != nil || !slices.Equal(page.TaskIDs, want) {
			t.Errorf("tasks with %q are %v, %v; want %v", groups[i].Error, page.TaskIDs, err, want)
		}
	}
	later := groups[0].LastAt.Add(time.Second)
	for _, options := range []pgqueue.ErrorsOptions{{TaskName: ptr("other")}, {Queue: ptr("q")}, {Since: &later}} {
		if some, err := c.Errors(t.Context(), options); err != nil || len(some) > 1 || len(some) == 1 && some[0].Tasks != 1 {
			t.Errorf("some errors are %s, %v", show(some), err)
		}
	}
}

// A worker whose lease has expired stays listed for a day, with its details.
func TestInspect_LostWorkers(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	id, err := gen.OpenLease(t.Context(), e.pool, gen.OpenLeaseParams{Worker: "w", Details: json.RawMessage(`{"host": "h"}`), Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	running := e.create(t, e.active("k"))
	e.claim(t, e.pool, id, running)
	list := func(want int) []pgqueue.WorkerSession {
		t.Helper()
		workers, err := e.client(t).Workers(t.Context())
		if err != nil || len(workers) != want {
			t.Fatalf("the workers are %s, %v; want %d", show(workers), err, want)
		}
		return workers
	}
	if w := list(1)[0]; w.LostAt != nil || string(w.Details) != `{"host": "h"}` || !strings.Contains(string(w.Tasks), running.String()) {
		t.Errorf("the worker is %s", show(w))
	}
	clock.forward(t, time.Minute)
	e.reap(t, e.pool)
	if w := list(1)[0]; w.LostAt == nil || !w.Expired || w.Running != 0 {
		t.Errorf("the lost worker is %s", show(w))
	}
	clock.forward(t, 25*time.Hour)
	list(0)
	_, err = gen.OpenLease(t.Context(), e.pool, gen.OpenLeaseParams{Worker: "w", Details: json.RawMessage(`"` + strings.Repeat("x", 1000) + `"`), Namespace: &e.ns})
	wantInvalidArgument(t, err, "details has 1002 bytes")
}
