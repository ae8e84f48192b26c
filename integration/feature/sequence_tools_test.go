package integration_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// Z3: an operator can find a halted sequence with `pgqueue doctor` or by inspecting any of its tasks, and can resume it from the CLI or the
// web UI.
func TestZ3_SequencesInCLIAndUI(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := newCLIEnv(t, cliBinary(t))
	ui := e.ui(t, pgqueueui.Options{AllowWrite: true})
	var ids []uuid.UUID
	for _, flag := range []string{"--priority=0", "--priority=1", "--continue-sequence"} {
		ids = append(ids, uuid.MustParse(strings.Fields(cli.run(t, "", "enqueue", "send", "--sequence-key", "<c>", flag))[1]))
	}
	first, last := ids[0].String(), ids[2].String()
	wantInOutput(t, cli.run(t, "", "task", last), "waits for     its turn in sequence <c>", "2 tasks ahead", "The first is READY task "+first)

	e.discardByHandler(t, e.wantDue(t, ids[0])[0])
	wantInOutput(t, cli.run(t, "", "task", first), "halts the sequence, with 2 tasks behind it")
	wantInOutput(t, cli.run(t, "", "task", last, "--json"), `"continue_sequence":true`, `"first_task_id":"`+first, `"halted":true`)
	cli.fails(t, 1, `Sequence "<c>" is halted`, "", "doctor")
	ui.get(t, "/tasks/"+last, http.StatusOK, "its turn in sequence &lt;c&gt;", `discards DISCARDED task <a href="tasks/`+first)
	ui.get(t, "/tasks/"+first, http.StatusOK, `id="do-discard"`, `id="do-retry"`)
	ui.get(t, "/operate?do=discard&id="+first, http.StatusOK, "Discard 1 task?")
	ui.postAction(t, "discard", ids[0], nil)
	ui.get(t, "/tasks/"+first, http.StatusOK, "has left the sequence")

	e.discardByHandler(t, e.wantDue(t, ids[1])[0])
	cli.run(t, "", "discard", ids[1].String())
	e.runInOrder(t, ids[2])
}

// The test corrupts a sequence with direct SQL in several ways. Each time, check_invariants must report the violated rule.
func TestZ1_InvariantsOfSequences(t *testing.T) {
	t.Parallel()
	db := newEnv(t)
	for statement, rule := range map[string]string{
		"update pgqueue.task set waits_for = null, claimable = true": "waits until its turn",
		"update pgqueue.sequence_entry set task_id = null":           "has a place in its sequence",
		"update pgqueue.sequence_entry set halts = true":             "only an unsuccessful task halts",
		"update pgqueue.sequence_entry set has_turn = true":          "the first has the turn",
		"delete from pgqueue.sequence_lock":                          "the first has the turn",
	} {
		e := db.newNamespace()
		e.sequence(t, 2)
		e.checkNamespace(t)
		exec(t, e.pool, statement+" where namespace = $1::text", e.ns)
		wantInOutput(t, value[string](t, e.pool, "select concat(array_agg(rule)) from pgqueue.check_invariants($1)", e.ns), rule)
	}
}
