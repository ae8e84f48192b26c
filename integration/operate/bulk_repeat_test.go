package operate_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// searchAndApply does what a command with a filter does. With interrupt, it stops after the first call.
func (q repairEnv) searchAndApply(t *testing.T, action bulk.Action, filter pgqueue.TaskFilter, interrupt bool) {
	t.Helper()
	filter = action.Narrow(filter)
	ids, err := bulk.Find(t.Context(), q.c, filter, 0, nil)
	NoError(t, err)
	plan, err := bulk.Prepare(t.Context(), q.c, action, ids)
	NoError(t, err)
	_, err = plan.Apply(t.Context(), bulk.Options{Filter: &filter, OnResult: func(r bulk.Result) error {
		if interrupt {
			return context.Canceled
		}
		return r.Err
	}})
	if !errors.Is(err, context.Canceled) {
		NoError(t, err)
	}
}

// state describes the namespace's tasks and their steps, without IDs.
func (q repairEnv) state(t *testing.T) string {
	t.Helper()
	return Value[string](t, q.Pool, `select string_agg(d, e'\n' order by d) from (
		select concat_ws(' ', t.name, t.status, t.payload, t.queue, t.max_attempts, t.run_after - t.created_at > '1 minute',
			t.cancel_requested_at is null, (select count(*) from pgqueue.step s where s.namespace = $1::text and s.task_id = t.id),
			(select count(*) from pgqueue.signal s where s.namespace = $1::text and s.task_id = t.id)) as d
		from pgqueue.task t where t.namespace = $1::text) tasks`, q.NS)
}

// Q35: an action that is repeated, also after an interruption, leaves what a single run does.
func TestQ35_RepeatedActions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	failed := func(t *testing.T, q repairEnv) { q.failedWith(t, `"payload": {"a": {"b": 1}}, "max_attempts": 1`) }
	delayed := func(t *testing.T, q repairEnv) { q.One(t, `"delay": "1 hour"`) }
	running := func(t *testing.T, q repairEnv) { q.WantDue(t, q.One(t, `"payload": 1`)) }
	awaiting := func(t *testing.T, q repairEnv) { q.awaiting(t, "paid") }
	signalled := func(t *testing.T, q repairEnv) {
		q.signal(t, q.awaiting(t, "paid"), "other", 1, gen.SignalDispositionSent)
	}
	merge, ready := []byte(`{"a": {"c": 2}}`), []pgqueue.TaskStatus{pgqueue.Ready}
	cases := map[string]func(*testing.T, repairEnv){}
	for name, c := range map[string]struct {
		action   bulk.Action
		add      func(*testing.T, repairEnv)
		statuses []pgqueue.TaskStatus
	}{
		"retry":         {bulk.Retry(pgqueue.RetryOptions{}), failed, nil},
		"run now":       {bulk.RunNow(0), delayed, ready},
		"change":        {bulk.Change(pgqueue.TaskChange{Queue: "other"}), delayed, nil},
		"edit":          {bulk.Edit(pgqueue.PayloadEdit{MergePatch: merge}, true), failed, nil},
		"replace":       {bulk.Copy(pgqueue.CopyOptions{MergePatch: merge, DiscardOriginal: true}), failed, nil},
		"copy":          {bulk.Copy(pgqueue.CopyOptions{MergePatch: merge}), delayed, ready},
		"discard":       {bulk.Discard(), failed, nil},
		"cancel":        {bulk.Cancel(false), running, nil},
		"force":         {bulk.Cancel(true), running, nil},
		"signal":        {bulk.Signal("paid", json.RawMessage("1"), bulk.SignalOptions{}), awaiting, nil},
		"time out":      {bulk.TimeOut("paid"), awaiting, nil},
		"delete signal": {bulk.DeleteSignal("other", false), signalled, ready},
		"delete step":   {bulk.DeleteStep("charge", false), awaiting, ready},
	} {
		cases[name] = func(t *testing.T, q repairEnv) {
			var states []string
			for _, interrupts := range [][]bool{{}, {false}, {false, false}, {true, false}} {
				q.FairnessEnv = q.InNewNamespace(t)
				q.c = q.Client(t)
				c.add(t, q)
				c.add(t, q)
				for _, interrupt := range interrupts {
					q.Clock.Forward(t, time.Second)
					q.searchAndApply(t, c.action, pgqueue.TaskFilter{Statuses: c.statuses}, interrupt)
				}
				states = append(states, q.state(t))
			}
			if states[0] == states[1] || states[2] != states[1] || states[3] != states[1] {
				t.Errorf("before, once, twice and after an interruption:\n%s", strings.Join(states, "\n\n"))
			}
		}
	}
	repairCases(t, cases)
}

func TestQ35_EndingTasksKeepsTheirFailureTasks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	keeps := func(action bulk.Action, byWorkflow bool) func(*testing.T, repairEnv) {
		return func(t *testing.T, q repairEnv) {
			q.DeclareRefund(t, true)
			order := q.ChargedOrder(t)
			q.SpawnItems(t, order, `{"task_name": "label"}`)
			NoError(t, q.AwaitSpawned(t, order, "ALL"))
			var filter pgqueue.TaskFilter
			if byWorkflow {
				filter.Workflow = &order.ID
			}
			ready := pgqueue.TaskFilter{Workflow: &order.ID, Statuses: []pgqueue.TaskStatus{pgqueue.Ready}}
			q.searchAndApply(t, action, filter, true)
			q.searchAndApply(t, action, filter, false)
			refund := q.Claim(t, q.Pool, q.Lease(t, time.Hour), q.FailureTask(t, order.ID), "refunds")
			transfer := q.SpawnItems(t, refund, `{"task_name": "transfer", "queue": "default"}`)[0]
			NoError(t, q.AwaitSpawned(t, refund, "ALL"))
			entry := q.SuspendParent(t, transfer, "ALL", `{"task_name": "entry"}`)[0]
			q.searchAndApply(t, action, filter, false)
			q.wantFound(t, ready, refund.ID, transfer, entry)
			filter.TaskName = "refund"
			q.searchAndApply(t, action, filter, false)
			q.wantFound(t, ready, transfer, entry)
		}
	}
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"cancel a workflow": keeps(bulk.Cancel(false), true), "discard a workflow": keeps(bulk.Discard(), true),
		"cancel all": keeps(bulk.Cancel(false), false), "discard all": keeps(bulk.Discard(), false),
	})
}
