package operate_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// applyAsPreviewed applies an action, which must announce and change fit tasks. It returns the tasks whose start was announced.
func applyAsPreviewed(t *testing.T, e *Env, action bulk.Action, fit int, ids ...uuid.UUID) []uuid.UUID {
	t.Helper()
	e.Wake(t)
	plan, err := bulk.Prepare(t.Context(), e.Client(t), action, ids)
	NoError(t, err)
	preview, err := plan.Preview(t.Context(), 0, nil)
	NoError(t, err)
	consequences, err := plan.Consequences(t.Context())
	NoError(t, err)
	if totals, err := plan.Apply(t.Context(), bulk.Options{}); err != nil || preview.Fit != fit || totals.Changed != fit {
		t.Errorf("%d tasks were announced, and the result is %+v, %v; want %d", preview.Fit, totals, err, fit)
	}
	if len(consequences) == 0 || consequences[0].Kind != bulk.Start {
		return nil
	}
	return consequences[0].Examples
}

func replaceWith(options string) bulk.Action {
	return bulk.Copy(pgqueue.CopyOptions{DiscardOriginal: true, Options: []byte(options)})
}

func TestQ50_PreviewOfSequences(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	retry := bulk.Retry(pgqueue.RetryOptions{})
	// cancelledGrandchild returns a task of the same sequence as its suspended grandparent.
	cancelledGrandchild := func(t *testing.T, e *Env, until string) uuid.UUID {
		child := e.WantDue(t, e.SuspendParent(t, sendItems(t, e, "S")[0], "ALL", `{"task_name": "send"}`)...)[0]
		id := e.SpawnItems(t, child, `{"task_name": "order", "sequence_key": "s"}, {"task_name": "send"}`)[0]
		e.Cancel(t, id)
		NoError(t, e.AwaitSpawned(t, child, until))
		return id
	}
	Scenarios(t, map[string]func(*testing.T, *Env){
		"behind a suspended task": func(t *testing.T, e *Env) {
			id := cancelledGrandchild(t, e, "ALL")
			applyAsPreviewed(t, e, retry, 0, id)
			applyAsPreviewed(t, e, replaceWith(`{}`), 0, id)
			applyAsPreviewed(t, e, replaceWith(`{"sequence_key": "other"}`), 1, id)
		},
		"a refused retry withdraws no failure task": func(t *testing.T, e *Env) {
			e.DeclareRefund(t, true)
			id := cancelledGrandchild(t, e, "ALL")
			refund := e.FailureTask(t, id)
			e.Cancel(t, refund)
			applyAsPreviewed(t, e, retry, 1, id, refund)
		},
		"another child can end the wait": func(t *testing.T, e *Env) {
			applyAsPreviewed(t, e, replaceWith(`{}`), 1, cancelledGrandchild(t, e, "FIRST_SUCCESS"))
		},
		"a copy leaves the sequence": func(t *testing.T, e *Env) {
			ids := sendItems(t, e, "S, LATER", "S", "S", "S")
			if started := applyAsPreviewed(t, e, replaceWith(`{"sequence_key": "other"}`), 2, ids[:2]...); !slices.Equal(started, ids[2:3]) {
				t.Errorf("the preview starts %v, want %v", started, ids[2])
			}
			e.WantDue(t, ids[2])
		},
		"a task moves ahead and starts": func(t *testing.T, e *Env) {
			ids := sendItems(t, e, "S", `"after": [1]`, "LATER", `S, "after": [2, 3]`, "S")
			e.Cancel(t, ids[1])
			e.Cancel(t, ids[0])
			applyAsPreviewed(t, e, retry, 1, ids[0]) // it goes to the end, because no pending task needs it
			e.WantDue(t)
			if started := applyAsPreviewed(t, e, retry, 1, ids[1]); !slices.Equal(started, ids[:1]) {
				t.Errorf("the preview starts %v, want %v", started, ids[0])
			}
			e.WantDue(t, ids[0])
		},
	})
}

func TestQ50_PreviewOfKeys(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const keyed = `"active_key": "k"`
	Scenarios(t, map[string]func(*testing.T, *Env){
		"another task has the key": func(t *testing.T, e *Env) {
			old := sendItems(t, e, keyed)[0]
			e.Cancel(t, old)
			holder := sendItems(t, e, keyed)[0]
			page := e.UI(t, pgqueueui.Options{AllowWrite: true}).Get(t, "/operate?do=copy&id="+old.String(), http.StatusOK, "1 task will be refused")
			WantInOutput(t, page, "Discard the original") // the form stays, because it can avoid the refusal
			applyAsPreviewed(t, e, replaceWith(`{}`), 0, old)
			applyAsPreviewed(t, e, replaceWith(`{}`), 1, old, holder)
			applyAsPreviewed(t, e, replaceWith(`{"active_key": "other"}`), 1, old)
		},
		"an earlier copy takes it": func(t *testing.T, e *Env) {
			for _, options := range []string{`{"active_key": "k"}`, `{"window_key": "w", "window_length": "1 day"}`} {
				applyAsPreviewed(t, e, replaceWith(options), 1, sendItems(t, e, "", "")...)
				applyAsPreviewed(t, e, replaceWith(options), 0, sendItems(t, e, "")...)
			}
		},
		"the copy of a follower follows too": func(t *testing.T, e *Env) {
			e.WantDue(t, sendItems(t, e, keyed)...)
			applyAsPreviewed(t, e, replaceWith(`{}`), 1, sendItems(t, e, keyed+`, "on_duplicate": "LATEST"`)...)
		},
		"the copy is invalid": func(t *testing.T, e *Env) {
			ids := sendItems(t, e, `"payload": 1`, `"payload": {}`)
			applyAsPreviewed(t, e, replaceWith(`{"expires_at": "2000-01-01T00:00:00Z"}`), 0, ids...)
			applyAsPreviewed(t, e, bulk.Copy(pgqueue.CopyOptions{DiscardOriginal: true, Patch: []byte(`{"a": 1}`)}), 1, ids...)
		},
	}, RealClock)
}
