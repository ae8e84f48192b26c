package operate_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestQ32_SecondCopyIsAnnounced(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	id := failFirst(t, e, "")[0].String()
	first := Value[string](t, e.Pool, "select task_id::text from pgqueue.copy_task($2, '1', discard_original => true, namespace => $1)", e.NS, id)
	WantInOutput(t, cli.Run(t, "", "copy", id, "--set-payload", "1", "--dry-run"), "1 because the same copy exists already")
	WantInOutput(t, cli.Run(t, "", "copy", id, "--set-payload", "2", "--keep-original", "--dry-run"), "1 task was copied before")
	WantInOutput(t, cli.Run(t, "", "copy", id, "--set-payload", "2", "--keep-original"), "COPIED", "the earlier copy "+first)
	ui := e.UI(t, pgqueueui.Options{AllowWrite: true})
	ui.Get(t, "/operate?do=copy&id="+id, http.StatusOK, "a copy has taken over its work")
	done := ui.Send(t, http.MethodPost, "/operate", url.Values{"do": {"copy"}, "id": {id}, "new_payload": {"3"}}, nil)
	ui.Get(t, done.RedirectPath(t), http.StatusOK, "the earlier copy "+first)
}

func TestQ32_PreviewOfEdits(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	sendItems(t, e, `"payload": {}`, `"payload": 1`, `"payload": 2`, `"payload": {}, "unique": true`, `"payload": {"a": 1}`)
	WantInOutput(t, cli.Run(t, "", "edit", "--status", "READY", "--patch", `{"a": 1}`, "--dry-run"), "1 task to edit", "add --retry",
		"2 because its payload is a JSON number", "1 because the new payload would change its active key", "1 because it already has")
}

func TestZ11_HaltCausedByAMember(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	ids := failFirst(t, e, "", `S, "after": [1]`)
	cause, halting := "member "+ids[0].String()+" did not succeed", ids[1].String()
	WantInOutput(t, cli.Run(t, "", "halts"), cause)
	WantInOutput(t, cli.Run(t, "", "retry", halting, "--dry-run"), "1 task needs a member that did not succeed")
	ui := e.UI(t, pgqueueui.Options{AllowWrite: true})
	ui.Get(t, "/halts", http.StatusOK, cause)
	ui.Get(t, "/operate?do=copy&id="+halting, http.StatusOK, "because the copy would not wait for the members")
}

// The picture continues through a failure task, and keeps a member that has succeeded.
func TestQ33_PictureFollowsEveryLink(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	e.DeclareRefund(t, false)
	ids := e.EnqueueItems(t, `[{"task_name": "reserve"}, {"task_name": "order", "after": [1]}]`)
	Exec(t, e.Pool, "select pgqueue.complete($2, $3, namespace => $1)", e.NS, ids[0], e.WantDue(t, ids[0])[0].LeaseNumber)
	e.Wake(t)
	e.Fail(t, e.Pool, e.WantDue(t, ids[1])[0], gen.TaskStatusFailed)
	e.UI(t, pgqueueui.Options{}).Get(t, "/tasks/"+e.FailureTask(t, ids[1]).String(), http.StatusOK, ids[0].String()+`" class="SUCCESSFUL"`)
}
