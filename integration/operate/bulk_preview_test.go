package operate_test

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/ops/bulk"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// Q32: the CLI and the web UI list the same consequences, which then happen.
func TestQ32_Consequences(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	Exec(t, e.Pool, "select pgqueue.declare_task('refund', namespace => $1)", e.NS)
	Exec(t, e.Pool, "select pgqueue.declare_task('order', on_failure => 'refund', on_failure_discarded => true, namespace => $1)", e.NS)
	parent := sendItems(t, e, "")[0]
	child := e.SuspendParent(t, parent, "ALL", `{"task_name": "send", "active_key": "k", "sequence_key": "s"}`)[0]
	ids := sendItems(t, e, `"active_key": "k"`, `"task_name": "next", S`, "S", `"task_name": "order", "after": [1], "sequence_key": "o"`,
		`"task_name": "<report>", "after": [4], ANYWAY`, `"after": [1, 3], ANYWAY`, `"sequence_key": "o"`)
	e.Wake(t)
	preview := func(action string, want ...string) {
		t.Helper()
		_, got, _ := strings.Cut(cli.Run(t, "", action, child.String(), "--dry-run"), "As a result:\n  ")
		if got != strings.Join(want, "\n  ")+"\n" {
			t.Errorf("consequences of %s:\n%s\nwant %q", action, got, want)
		}
		for _, line := range want {
			site.Get(t, "/operate?do="+action+"&id="+child.String(), http.StatusOK, html.EscapeString(line))
		}
		cli.Run(t, "", action, child.String())
		e.Wake(t)
	}
	preview("discard", "2 other tasks will stop waiting and can start: <report> (1), next (1)", "1 other task will be discarded: order",
		"1 of those will halt its sequence: order", "1 parent will resume and see a discarded child: send", "1 failure task will be enqueued: refund")
	e.WantHalted(t, ids[3])
	refund := e.FailureTask(t, ids[3])
	preview("retry", "1 discarded dependent task will run again: order", "1 other task will be discarded: refund")
	e.WantStatus(t, ids[3], gen.TaskStatusReady)
	e.WantStatus(t, refund, gen.TaskStatusDiscarded)
	e.WantDue(t, parent, ids[1], ids[4])
}

// Q32, H1: without on_failure_discarded, the previews announce a failure task only for the task that has started.
func TestQ32_FailureTaskOfStartedTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	e.DeclareRefund(t, false)
	ids := sendItems(t, e, `"task_name": "order"`, `"task_name": "order"`)
	Exec(t, e.Pool, `select pgqueue.snooze(id, lease_number, '1 hour', $1)
		from pgqueue.claim(pgqueue.open_lease('w', namespace => $1), namespace => $1)`, e.NS)
	const want = "1 failure task will be enqueued: refund"
	for _, action := range []string{"cancel", "discard"} {
		WantInOutput(t, cli.Run(t, "", action, "--name", "order", "--status", "READY", "--dry-run"), want)
	}
	site.Get(t, "/operate?do=discard&id="+ids[0].String()+"&id="+ids[1].String(), http.StatusOK, want)
	cli.Run(t, "", "cancel", "--name", "order", "--yes")
	if n := Value[int](t, e.Pool, "select count(failure_task_id) from pgqueue.task where namespace = $1", e.NS); n != 1 {
		t.Errorf("%d failure tasks, want 1", n)
	}
}

// Q32: replacing a pending member neither releases nor discards the tasks that wait for it.
func TestQ32_ReplacedTaskIsNoConsequence(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	ids := sendItems(t, e, "", `"after": [1], "continue_sequence": true, S`, "S", `"task_name": "refused", "after": [1], ANYWAY`)
	e.Wake(t)
	replace := bulk.Copy(pgqueue.CopyOptions{DiscardOriginal: true})
	plan, err := bulk.Prepare(t.Context(), e.Client(t), replace, []pgqueue.TaskID{ids[0], ids[2], ids[3]})
	NoError(t, err)
	got, err := plan.Consequences(t.Context())
	NoError(t, err)
	if len(got) > 0 {
		t.Errorf("the preview announces %v", got)
	}
}

func hiddenInputs(page string) url.Values {
	form := url.Values{}
	for _, m := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		form.Add(m[1], html.UnescapeString(m[2]))
	}
	return form
}

// Q32: a move is questioned unless a worker of the new queue handles the type.
func TestQ32_UnservedDestination(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	site := e.UI(t, pgqueueui.Options{AllowWrite: true})
	Exec(t, e.Pool, `select pgqueue.open_lease('w', '1 hour', array[q], task_names => array[n], namespace => $1)
		from (values ('mail', 'send'), ('images', 'resize')) w (q, n)`, e.NS)
	for queue, warning := range map[string]string{"mial": "no live worker declares queue", "images": "no live worker handles its type", "mail": ""} {
		id := sendItems(t, e, "")[0]
		move := cli.Start(t, "", "change", "--queue", "default", "--set-queue", queue, "--dry-run")
		move.Wait(t)
		printed := strings.Join(strings.Fields(move.Stderr.String()), " ")
		if !strings.Contains(printed, warning) || strings.Contains(printed, "warning") != (warning != "") {
			t.Errorf("a move to %s printed %q", queue, printed)
		}
		target, page := "/operate", "/operate?do=change&id="+id.String()
		if queue == "images" {
			target = site.Send(t, http.MethodGet, "/sweeps?do=change&queue=default", nil, nil).RedirectPath(t)
			page = target
		}
		form := hiddenInputs(site.GetWhenLoaded(t, page, "new_queue").Text)
		form.Set("new_queue", queue)
		if answer := site.Send(t, http.MethodPost, target, form, nil); warning != "" {
			answer.WantText(t, warning, "Change 1 task anyway")
			WantInOutput(t, e.Task(t, id).Queue, "default")
			site.Send(t, http.MethodPost, target, hiddenInputs(answer.Text), nil)
		}
		Eventually(t, func() bool { return e.Task(t, id).Queue == queue }, func() string { return "the task is not in " + queue })
	}
}

// Q33: any task of a workflow selects all of it, and its page shows the children and the failure task.
func TestQ33_Workflow(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	site, c := e.UI(t, pgqueueui.Options{AllowWrite: true}), e.Client(t)
	Exec(t, e.Pool, "select pgqueue.declare_task('refund', namespace => $1)", e.NS)
	Exec(t, e.Pool, "select pgqueue.declare_task('order', on_failure => 'refund', on_failure_discarded => true, namespace => $1)", e.NS)
	ids := sendItems(t, e, "", `"task_name": "order", "after": [1], S`, "S, LATER")
	e.Complete(t, e.Pool, e.WantDue(t, ids[0])[0])
	e.Wake(t)
	children := e.SuspendParent(t, ids[1], "ALL", `{"task_name": "ship", "payload": {"id": 7, "part": "<a>"}}, {"task_name": "ship", "payload": {"id": 7, "part": "b"}}`)
	WantInOutput(t, cli.Run(t, "", "cancel", "--workflow", children[0].String()[28:], "--yes"), "3 DISCARDED")
	e.WantStatus(t, ids[2], gen.TaskStatusReady)
	e.ArchiveAll(t)

	all := append([]uuid.UUID{ids[0], ids[1], e.FailureTask(t, ids[1])}, children...)
	for _, id := range all {
		WantMatches(t, c, pgqueue.TaskFilter{Workflow: &id}, all...)
		site.Get(t, "/tasks?workflow="+ids[0].String(), http.StatusOK, "tasks/"+id.String())
	}
	site.Get(t, "/tasks/"+ids[1].String(), http.StatusOK, ">part: &lt;a&gt;</text>", ">part: b</text>", ">refund</text>", "Failure task refund enqueued",
		"tasks?workflow="+ids[1].String())
	site.Get(t, "/tasks?workflow=7", http.StatusBadRequest)
	cli.Fails(t, 2, "", "is not a task ID", "tasks", "--workflow", "x!")
	cli.Fails(t, 1, "", "unknown task", "cancel", "--workflow", uuid.Nil.String(), "--yes")

	cli.Run(t, "", "retry", "--workflow", ids[0].String(), "--status", "DISCARDED", "--yes")
	WantMatches(t, c, pgqueue.TaskFilter{Workflow: &ids[0], Statuses: []pgqueue.TaskStatus{pgqueue.Ready}}, ids[1], children[0], children[1])
	site.GetWhenLoaded(t, site.Send(t, http.MethodGet, "/sweeps?do=cancel&workflow="+ids[0].String(), nil, nil).RedirectPath(t), "Cancel 3 tasks")
}
