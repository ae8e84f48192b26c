package feature_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// Z3: an operator can find a halted sequence with `pgqueue doctor` or by inspecting any of its tasks, and can resume it from the CLI or the
// web UI.
func TestZ3_SequencesInCLIAndUI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	ui := e.UI(t, pgqueueui.Options{AllowWrite: true})
	var ids []uuid.UUID
	for _, flag := range []string{"--priority=0", "--priority=1", "--continue-sequence"} {
		ids = append(ids, uuid.MustParse(strings.Fields(cli.Run(t, "", "enqueue", "send", "--sequence-key", "<c>", flag))[1]))
	}
	first, last := ids[0].String(), ids[2].String()
	WantInOutput(t, cli.Run(t, "", "task", last), "waits for     its turn in sequence <c>", "2 tasks ahead", "The first is READY task "+first)

	e.DiscardByHandler(t, e.WantDue(t, ids[0])[0])
	WantInOutput(t, cli.Run(t, "", "task", first), "halts the sequence, with 2 tasks behind it")
	WantInOutput(t, cli.Run(t, "", "task", last, "--json"), `"continue_sequence":true`, `"first_task_id":"`+first, `"halted":true`)
	cli.Fails(t, 1, `Sequence "<c>" is halted`, "", "doctor")
	ui.Get(t, "/tasks/"+last, http.StatusOK, "its turn in sequence &lt;c&gt;", `discards DISCARDED task <a href="tasks/`+first)
	ui.Get(t, "/tasks/"+first, http.StatusOK, `id="do-discard"`, `id="do-retry"`)
	ui.Get(t, "/operate?do=discard&id="+first, http.StatusOK, "Discard 1 task?")
	ui.PostAction(t, "discard", ids[0], nil)
	ui.Get(t, "/tasks/"+first, http.StatusOK, "has left the sequence")

	e.DiscardByHandler(t, e.WantDue(t, ids[1])[0])
	cli.Run(t, "", "discard", ids[1].String())
	e.RunInOrder(t, ids[2])
}

// Z2: a sequence continues after a failed task that has WithContinueSequence, and halts at the next failure without it.
func TestZ2_WithContinueSequence(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t)
	key, once := pgqueue.WithSequenceKey("s"), pgqueue.WithMaxAttempts(1)
	continues := h.EnqueueJob(t, 1, key, once, pgqueue.WithContinueSequence())
	halts, last := h.EnqueueJob(t, 2, key, once), h.EnqueueJob(t, 3, key, once)
	w := h.NewWorker()
	pgqueue.Handle(w, PlainJob, func(context.Context, *pgqueue.Task[Job]) error { return errors.New("boom") })
	NoError(t, w.RunUntilEmpty(t.Context()))
	h.AwaitStatus(t, continues, pgqueue.Failed)
	h.AwaitStatus(t, halts, pgqueue.Failed)
	h.AwaitStatus(t, last, pgqueue.Ready)
}

// The test corrupts a sequence with direct SQL in several ways. Each time, check_invariants must report the violated rule.
func TestZ1_InvariantsOfSequences(t *testing.T) {
	t.Parallel()
	db := NewEnv(t)
	for statement, rule := range map[string]string{
		"update pgqueue.task set waits_for = null, claimable = true": "waits until its turn",
		"update pgqueue.sequence_entry set task_id = null":           "has a place in its sequence",
		"update pgqueue.sequence_entry set halts = true":             "only an unsuccessful task halts",
		"update pgqueue.sequence_entry set has_turn = true":          "the first has the turn",
		"delete from pgqueue.sequence_lock":                          "the first has the turn",
	} {
		e := db.NewNamespace()
		e.Sequence(t, 2)
		e.CheckNamespace(t)
		Exec(t, e.Pool, statement+" where namespace = $1::text", e.NS)
		WantInOutput(t, Value[string](t, e.Pool, "select concat(array_agg(rule)) from pgqueue.check_invariants($1)", e.NS), rule)
	}
}
