package operate_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// replaceAfterPreview replaces a task by a copy, and returns that. The preview must list exactly these consequences.
func (q repairEnv) replaceAfterPreview(t *testing.T, id uuid.UUID, want ...bulk.Kind) uuid.UUID {
	t.Helper()
	options := pgqueue.CopyOptions{DiscardOriginal: true}
	plan, err := bulk.Prepare(t.Context(), q.c, bulk.Copy(options), []uuid.UUID{id})
	NoError(t, err)
	got, err := plan.Consequences(t.Context())
	if err != nil || !slices.EqualFunc(got, want, func(c bulk.Consequence, k bulk.Kind) bool { return c.Kind == k && c.Count == 1 }) {
		t.Errorf("the preview has %v, %v; want the kinds %v", got, err, want)
	}
	receipt, err := q.c.CopyTask(t.Context(), id, options)
	NoError(t, err)
	return receipt.TaskID
}

// declareRefund is DeclareRefund with the refunds in the default queue, from which WantDue claims.
func (q repairEnv) declareRefund(t *testing.T, discarded bool) {
	t.Helper()
	q.DeclareRefund(t, discarded)
	q.Declare(t, gen.DeclareTaskParams{TaskName: "refund", KnownSettings: []string{"queue", "max_attempts"}})
}

func TestQ41_Replacement(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"the outcome lasts until a retry": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"payload": {}`)
			q.Fail(t, q.Pool, q.WantDue(t, id)[0], gen.TaskStatusReady)
			q.replaceAfterPreview(t, id)
			q.ArchiveAll(t)
			q.wantChange(t, pgqueue.TaskChange{Queue: "other"}, "CHANGED", id)
			q.wantFound(t, pgqueue.TaskFilter{DiscardReason: pgqueue.ReasonReplaced}, id)
			q.wantFound(t, pgqueue.TaskFilter{DiscardReason: pgqueue.ReasonSuperseded})
			q.UI(t, pgqueueui.Options{}).Get(t, "/tasks/"+id.String(), http.StatusOK, "Replaced by")
			if n := Value[int](t, q.Pool, "select count(*) from pgqueue.list_errors(namespace => $1::text)", q.NS); n != 0 {
				t.Error("the replaced task is listed as a failure")
			}
			q.Retry(t, q.Pool, id)
			q.Discard(t, q.Pool, id)
			q.wantFound(t, pgqueue.TaskFilter{DiscardReason: pgqueue.ReasonReplaced})
		},
		"a parent gets the outcome of the copy": func(t *testing.T, q repairEnv) {
			for _, level := range []string{ReadCommitted, Serializable} {
				parent := q.One(t, `"sequence_key": "p"`)
				child := q.SuspendParent(t, parent, "ALL", `{"task_name": "pick"}`)[0]
				q.wantNoCopy(t, child, pgqueue.CopyOptions{Options: []byte(`{"sequence_key": "p"}`), DiscardOriginal: true}, pgqueue.ErrInvalidState)
				copied := Value[uuid.UUID](t, q.Session(t, level),
					"select task_id from pgqueue.copy_task($1::uuid, discard_original => true, namespace => $2::text)", q.replaceAfterPreview(t, child), q.NS)
				q.Wake(t)
				q.Complete(t, q.Pool, q.WantDue(t, copied)[0])
				WantInOutput(t, Value[string](t, q.Pool, "select array_agg(status)::text from pgqueue.list_children($1::uuid, namespace => $2::text)", parent, q.NS), "{SUCCESSFUL}")
				q.RunInOrder(t, parent)
			}
		},
		"a dependent waits for the copy, whatever join_groups says": func(t *testing.T, q repairEnv) {
			for _, needsSuccess := range []bool{true, false} {
				for _, join := range []*bool{nil, new(true), new(false)} {
					ids := q.EnqueueItems(t, fmt.Sprintf(`[{"task_name": "a"}, {"task_name": "b", "after": [1], "needs_success": %t}]`, needsSuccess))
					copied := Value[uuid.UUID](t, q.Pool,
						"select task_id from pgqueue.copy_task($2, discard_original => true, join_groups => $3, namespace => $1)", q.NS, ids[0], join)
					q.Wake(t)
					q.RunInOrder(t, copied, ids[1])
				}
			}
		},
		"a copy revives the dependent, and goes ahead of it": func(t *testing.T, q repairEnv) {
			ids := q.EnqueueItems(t, `[{"task_name": "a", "sequence_key": "s"}, {"task_name": "b", "after": [1], "sequence_key": "s"}]`)
			first := q.replaceAfterPreview(t, ids[0])
			q.Cancel(t, first)
			q.Wake(t)
			q.ArchiveAll(t)
			q.RunInOrder(t, q.replaceAfterPreview(t, first, bulk.RunAgain), ids[1])
		},
		"a task that only a refused claim has seen is not compensated": func(t *testing.T, q repairEnv) {
			q.declareRefund(t, true)
			q.pause(t, pgqueue.PauseTarget{TaskName: "order"})
			id := q.Add(t, gen.EnqueueParams{TaskName: "order"})
			q.WantDue(t)
			q.resume(t, pgqueue.PauseTarget{TaskName: "order"})
			q.WantDue(t, q.replaceAfterPreview(t, id))
		},
		"the copy of a started task waits for the compensation": func(t *testing.T, q repairEnv) {
			q.declareRefund(t, true)
			order := q.ChargedOrder(t)
			q.Call(t, "snooze", order, "'1 hour'")
			copied := q.replaceAfterPreview(t, order.ID, bulk.FailureTask)
			q.RunInOrder(t, q.FailureTask(t, order.ID), copied)

			failed, refund := q.FailedOrder(t)
			running := q.WantDue(t, refund)[0]
			copied = q.replaceAfterPreview(t, failed)
			q.WantDue(t)
			q.Complete(t, q.Pool, running)
			q.Wake(t)
			q.WantDue(t, copied)
		},
		"a copy does not wait for a dead letter": func(t *testing.T, q repairEnv) {
			q.DeclareRefund(t, false)
			lease := q.Lease(t, time.Hour)
			Exec(t, q.Pool, "select pgqueue.pause_queue('refunds', namespace => $1::text)", q.NS)
			order, letter := q.FailedOrder(t)
			q.Complete(t, q.Pool, q.Claim(t, q.Pool, lease, q.replaceAfterPreview(t, order), "default"))
			q.WantStatus(t, letter, gen.TaskStatusReady)
		},
		"a copy waits for a compensation in another queue, even if that has no worker": func(t *testing.T, q repairEnv) {
			q.DeclareRefund(t, false)
			lease := q.Lease(t, time.Hour)
			order, refund := q.FailedOrder(t)
			running := q.Claim(t, q.Pool, lease, refund, "refunds")
			copied := q.replaceAfterPreview(t, order)
			q.WantDue(t)
			q.Complete(t, q.Pool, running)
			q.Wake(t)
			q.RunInOrder(t, copied)

			order, refund = q.FailedOrder(t)
			copied = q.replaceAfterPreview(t, order)
			q.WantDue(t)
			q.Complete(t, q.Pool, q.Claim(t, q.Pool, lease, refund, "refunds"))
			q.Wake(t)
			q.RunInOrder(t, copied)
		},
		"the copy of a failure task is the failure task": func(t *testing.T, q repairEnv) {
			q.declareRefund(t, false)
			order, refund := q.FailedOrder(t)
			q.ArchiveAll(t)
			copied := q.replaceAfterPreview(t, refund)
			WantInOutput(t, Value[string](t, q.Pool, "select steps::text from pgqueue.get_failure($1::uuid, $2::text)", copied, q.NS), "ch_1")
			q.Retry(t, q.Pool, order)
			q.WantDue(t, order)

			order, refund = q.FailedOrder(t)
			q.Fail(t, q.Pool, q.WantDue(t, refund)[0], gen.TaskStatusReady)
			q.replaceAfterPreview(t, refund)
			_, err := q.c.Retry(t.Context(), order)
			WantInOutput(t, fmt.Sprint(err), "may have undone")
			_, err = q.c.Retry(t.Context(), refund)
			WantInOutput(t, fmt.Sprint(err), "a copy has replaced")
		},
		"a bulk copy skips what its preview refuses, and takes failure tasks first": func(t *testing.T, q repairEnv) {
			q.declareRefund(t, true)
			ids := q.EnqueueItems(t, `[{"task_name": "a"}, {"task_name": "order", "after": [1]},
				{"task_name": "b", "expires_at": "2000-01-01T00:00:00Z"}]`)
			q.Clock.Stop(t, Noon.Add(time.Second))
			q.Cancel(t, ids[0])
			q.Wake(t)
			action := bulk.Copy(pgqueue.CopyOptions{DiscardOriginal: true})
			plan, err := bulk.Prepare(t.Context(), q.c, action, append(ids, q.FailureTask(t, ids[1])))
			NoError(t, err)
			preview, err := plan.Preview(t.Context(), 0, nil)
			NoError(t, err)
			if totals, err := plan.Apply(t.Context(), bulk.Options{}); err != nil || preview.Fit != 2 || totals.Changed != 2 {
				t.Errorf("%d tasks were announced, and the result is %+v, %v; want 2", preview.Fit, totals, err)
			}
			member, err := q.c.ExplainTask(t.Context(), ids[0])
			NoError(t, err)
			q.RunInOrder(t, *member.SupersededBy, ids[1])
		},
		"a repeated call does not hide a halt": func(t *testing.T, q repairEnv) {
			id := q.One(t, `"sequence_key": "s"`)
			q.DiscardByHandler(t, q.WantDue(t, id)[0])
			_, err := q.c.CopyTask(t.Context(), id, pgqueue.CopyOptions{})
			NoError(t, err)
			q.wantNoCopy(t, id, pgqueue.CopyOptions{DiscardOriginal: true}, pgqueue.ErrInvalidState)
		},
	})
}
