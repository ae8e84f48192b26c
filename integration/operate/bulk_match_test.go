package operate_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// wantSkipped applies an action to the tasks that filter has found, of which only changed has ceased to match since.
func (q repairEnv) wantSkipped(t *testing.T, action bulk.Action, filter pgqueue.TaskFilter, changed uuid.UUID, others ...uuid.UUID) {
	t.Helper()
	plan, err := bulk.Prepare(t.Context(), q.c, action, append(others, changed))
	NoError(t, err)
	totals, err := plan.Apply(t.Context(), bulk.Options{Filter: &filter, OnResult: func(r bulk.Result) error {
		if (r.Reason == "it no longer matches the search") != (r.ID == changed) {
			t.Errorf("task %s has the result %+v", r.ID, r)
		}
		return nil
	}})
	if err != nil || totals != (bulk.Totals{Changed: len(others), Skipped: 1}) {
		t.Errorf("the totals are %+v, %v", totals, err)
	}
	if actions, err := q.c.TaskActions(t.Context(), changed); err != nil || len(actions) > 1 {
		t.Errorf("the task that has ceased to match has the actions %s, %v", Show(actions), err)
	}
}

// Q38: two tasks are found in a queue, and a colleague moves one of them away.
func TestQ38_EveryActionChecksTheSearch(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	failed := func(t *testing.T, q repairEnv) uuid.UUID { return q.failedWith(t, `"payload": {}, "max_attempts": 1`) }
	delayed := func(t *testing.T, q repairEnv) uuid.UUID { return q.One(t, `"delay": "1 hour"`) }
	awaiting := func(t *testing.T, q repairEnv) uuid.UUID { return q.awaiting(t, "paid") }
	signalled := func(t *testing.T, q repairEnv) uuid.UUID {
		id := q.awaiting(t, "paid")
		q.signal(t, id, "other", 1, gen.SignalDispositionSent)
		return id
	}
	merge := []byte(`{"a": 1}`)
	cases := map[string]func(*testing.T, repairEnv){}
	for name, c := range map[string]struct {
		action bulk.Action
		add    func(*testing.T, repairEnv) uuid.UUID
	}{
		"retry":          {bulk.Retry(pgqueue.RetryOptions{}), failed},
		"run now":        {bulk.RunNow(0), delayed},
		"change":         {bulk.Change(pgqueue.TaskChange{Priority: new(5)}), failed},
		"edit":           {bulk.Edit(pgqueue.PayloadEdit{MergePatch: merge}, true), failed},
		"copy":           {bulk.Copy(pgqueue.CopyOptions{MergePatch: merge, DiscardOriginal: true}), failed},
		"discard":        {bulk.Discard(), failed},
		"cancel":         {bulk.Cancel(false), delayed},
		"force":          {bulk.Cancel(true), delayed},
		"signal":         {bulk.Signal("paid", json.RawMessage("1"), bulk.SignalOptions{}), awaiting},
		"replace signal": {bulk.Signal("other", json.RawMessage("2"), bulk.SignalOptions{Replace: true}), signalled},
		"time out":       {bulk.TimeOut("paid"), awaiting},
		"delete signal":  {bulk.DeleteSignal("other", false), signalled},
		"delete step":    {bulk.DeleteStep("charge", false), awaiting},
	} {
		cases[name] = func(t *testing.T, q repairEnv) {
			moved, other := c.add(t, q), c.add(t, q)
			q.wantChange(t, pgqueue.TaskChange{Queue: "other"}, "CHANGED", moved)
			q.wantSkipped(t, c.action, pgqueue.TaskFilter{Queue: "default"}, moved, other)
		}
	}
	repairCases(t, cases)
}

func TestQ38_SearchedStates(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	in := func(state pgqueue.TaskStatus) pgqueue.TaskFilter {
		return pgqueue.TaskFilter{Statuses: []pgqueue.TaskStatus{state}}
	}
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"a snoozed task is not due": func(t *testing.T, q repairEnv) {
			snoozed := q.WantDue(t, q.One(t, `"payload": 1`))[0]
			q.Call(t, "snooze", snoozed, "'1 hour'")
			q.wantSkipped(t, bulk.Discard(), in(states.Due), snoozed.ID, q.One(t, `"payload": 2`))
		},
		"a retry does not undo a discard": func(t *testing.T, q repairEnv) {
			discarded, other := q.failedWith(t, `"max_attempts": 1`), q.failedWith(t, `"max_attempts": 1`)
			q.Discard(t, q.Pool, discarded)
			q.ArchiveAll(t)
			q.wantSkipped(t, bulk.Retry(pgqueue.RetryOptions{}), in(pgqueue.Failed), discarded, other)
		},
		"a retried task halts no sequence": func(t *testing.T, q repairEnv) {
			retried, other := q.failedWith(t, `"max_attempts": 1, "sequence_key": "a"`), q.failedWith(t, `"max_attempts": 1, "sequence_key": "b"`)
			q.Retry(t, q.Pool, retried)
			q.wantSkipped(t, bulk.Discard(), in(states.Halting), retried, other)
		},
		"a task has got its signal": func(t *testing.T, q repairEnv) {
			paid, other := q.awaiting(t, "paid"), q.awaiting(t, "paid")
			q.signal(t, paid, "paid", 1, gen.SignalDispositionSent)
			q.wantSkipped(t, bulk.Cancel(false), pgqueue.TaskFilter{AwaitedSignal: "paid"}, paid, other)
		},
		"a signal does not count against its own search": func(t *testing.T, q repairEnv) {
			paid, other := q.awaiting(t, "paid"), q.awaiting(t, "paid")
			q.signal(t, paid, "paid", 1, gen.SignalDispositionSent)
			q.wantSkipped(t, bulk.Signal("paid", json.RawMessage("1"), bulk.SignalOptions{}), pgqueue.TaskFilter{AwaitedSignal: "paid"}, paid, other)
		},
		"a task has another error, and force records its own only afterwards": func(t *testing.T, q repairEnv) {
			var ids []uuid.UUID
			for _, text := range []string{"HTTP 422", "HTTP 503"} {
				task := q.WantDue(t, q.One(t, `"max_attempts": 2`))[0]
				q.Call(t, "fail", task, "'"+text+"'")
				q.EndBackoff(t, task.ID)
				ids = append(ids, q.WantDue(t, task.ID)[0].ID)
			}
			q.wantSkipped(t, bulk.Cancel(true), pgqueue.TaskFilter{ErrorContains: "503"}, ids[0], ids[1])
		},
		"the web UI": func(t *testing.T, q repairEnv) {
			retried, other := q.failedWith(t, `"max_attempts": 1`), q.failedWith(t, `"max_attempts": 1`)
			site := q.UI(t, pgqueueui.Options{AllowWrite: true})
			path := site.Send(t, http.MethodGet, "/sweeps?do=discard&status=FAILED", nil, nil).RedirectPath(t)
			site.GetWhenLoaded(t, path, "Discard 2 tasks?")
			q.Retry(t, q.Pool, retried)
			site.Send(t, http.MethodPost, path, url.Values{}, nil)
			site.GetWhenLoaded(t, path, "Done: 1 changed, 1 skipped", "no longer matches")
			q.wantFound(t, in(pgqueue.Discarded), other)
		},
		"a batch changes nothing, and the requirement ends with the transaction": func(t *testing.T, q repairEnv) {
			ids := []uuid.UUID{q.One(t, `"payload": 1`), q.One(t, `"delay": "1 hour"`)}
			conn := q.open(t)
			Exec(t, conn, "select pgqueue.require_match('{DUE}')")
			_, err := conn.Exec(t.Context(), "select pgqueue.discard_many($2, namespace => $1)", q.NS, uuid.UUIDs(ids).Strings())
			if detail := WantError(t, err, "PQ009").Detail; detail != fmt.Sprintf(`{"unmatched": [%q]}`, ids[1]) {
				t.Errorf("the detail is %s", detail)
			}
			Exec(t, conn, "rollback")
			q.wantFound(t, in(pgqueue.Ready), ids...)
			Exec(t, conn, "select pgqueue.require_match('{DUE}')")
			q.Discard(t, conn, ids[1])
		},
	})
}

// Q38: the command's search misses a colleague's retry, which commits while the discard waits for the task's lock.
func TestQ38_CheckFollowsTheLock(t *testing.T) {
	NotOnCitus(t, "the command waits on another node, which pg_blocking_pids does not show")
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	id := e.Add(t, gen.EnqueueParams{TaskName: "mail", MaxAttempts: new(1)})
	e.Fail(t, e.Pool, e.Claim(t, e.Pool, e.Lease(t, time.Hour), id, "default"), gen.TaskStatusFailed)
	colleague := e.OpenTransaction(t, ReadCommitted)
	e.Retry(t, colleague, id)
	discard := cli.Start(t, "", "discard", "--status", "FAILED", "--yes")
	Eventually(t, func() bool {
		return Value[bool](t, e.Pool, "select exists (select from pg_stat_activity where $1 = any (pg_blocking_pids(pid)))", colleague.PgConn().PID())
	}, func() string { return "the discard does not wait for the retry" })
	Exec(t, colleague, "commit")
	if code := discard.Wait(t); code != 0 {
		t.Errorf("exit code %d: %s", code, &discard.Stderr)
	}
	WantInOutput(t, discard.Stdout.String(), "1 SKIPPED", "no longer matches the search")
	e.WantStatus(t, id, gen.TaskStatusReady)
}

// Q38: cancelling a task that waits for a resource key wakes the next one, which must be cancelled too.
func TestQ38_CancelTakesAllBlockedTasks(t *testing.T) {
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	Exec(t, e.Pool, "select pgqueue.declare_scope('api', capacity => 1, namespace => $1)", e.NS)
	Exec(t, e.Pool, "select pgqueue.enqueue('mail', resource_keys => '{api}', namespace => $1) from generate_series(1, 41)", e.NS)
	Exec(t, e.Pool, "select pgqueue.claim($2, max_tasks => 100, namespace => $1)", e.NS, e.Lease(t, time.Hour))
	WantInOutput(t, cli.Run(t, "", "cancel", "--status", "BLOCKED", "--yes"), "40 DISCARDED")
}
