package operate_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// X7: the CLI can enqueue tasks with an expiry, and can show, find, count and retry expired tasks.
func cliExpiry(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	shows := func(want string, args ...string) {
		t.Helper()
		if out := s.Run(t, "", args...); !strings.Contains(out, want) {
			t.Errorf("%v printed\n%s\nwant %q", args, out, want)
		}
	}
	id := createdID(t, s, "code", "--expires-at", "2000-01-01T00:00:00Z", "--window-key", "w", "--window", "1h")
	live := createdID(t, s, "code", "--expires-after", "1h")
	s.Fails(t, 1, "", "differ in payload", "enqueue", "code", "--payload", "2", "--window-key", "w", "--window", "1h")
	shows("REUSED", "enqueue", "code", "--payload", "2", "--window-key", "w", "--window", "1h", "--window-key-only")
	e.Sweep(t)
	shows("DISCARDED, expired", "task", id)
	shows("\nexpiry ", "task", live)
	shows("1 task in queue default expired in the last hour", "stats")
	if out := s.Run(t, "", "tasks", "--discard-reason", "expired", "--json"); !strings.Contains(out, id) || strings.Contains(out, live) {
		t.Errorf("the expired tasks are %s", out)
	}
	s.Fails(t, 1, "", "expired at", "retry", id)
	shows("RETRIED", "retry", "--discard-reason", "expired", "--ignore-expiry", "--yes")
}

// H4: once a task's failure task has run, the CLI and the web UI refuse to retry the original task, unless the user asks them to ignore the
// failure task.
func cliFailureTasks(t *testing.T, bin string) {
	slow.Long(t)
	s, e := NewCLIEnv(t, bin)
	e.DeclareRefund(t, true)
	refunded, refund := e.FailedOrder(t)
	e.Complete(t, e.Pool, e.Claim(t, e.Pool, e.Lease(t, time.Hour), refund, "refunds"))
	waiting, pending := e.FailedOrder(t)
	run := func(code int, args string, texts ...string) {
		t.Helper()
		p := s.Start(t, "", strings.Fields(args)...)
		exit := p.Wait(t)
		got := p.Stdout.String() + p.Stderr.String()
		for _, text := range texts {
			if exit != code || !strings.Contains(got, text) {
				t.Errorf("pgqueue %s: exit code %d and %s, want %d and %q", args, exit, got, code, text)
			}
		}
	}
	run(0, "task "+refunded.String(), "failure task  "+refund.String()+", SUCCESSFUL")
	run(0, "task "+refund.String(), "failure of    "+refunded.String())
	run(0, "cancel --status READY --dry-run", "failure tasks are left alone")

	ui := e.UI(t, pgqueueui.Options{AllowWrite: true})
	ui.Get(t, "/tasks/"+refunded.String(), http.StatusOK, "Failure task", `href="tasks/`+refund.String())
	ui.Get(t, "/tasks/"+refund.String(), http.StatusOK, `<dt>Failure of</dt><dd>order <a href="tasks/`+refunded.String())
	ui.GetWhenLoaded(t, ui.Send(t, http.MethodGet, "/sweeps?do=discard&queue=refunds", nil, nil).RedirectPath(t), "would have no effect")
	ui.PostAction(t, "retry", refunded, nil).WantText(t, "may have undone its work")

	run(1, "retry --status FAILED --yes", "1 RETRIED", "1 REFUSED", "only with --ignore-failure-task", "discards the failure task")
	e.WantStatus(t, refunded, gen.TaskStatusFailed)
	e.WantStatus(t, waiting, gen.TaskStatusReady)
	e.WantStatus(t, pending, gen.TaskStatusDiscarded)

	sweep := ui.Send(t, http.MethodGet, "/sweeps?do=retry&status=FAILED", nil, nil).RedirectPath(t)
	ui.GetWhenLoaded(t, sweep, `name="ignore_failure_task" value="true"`)
	ui.Send(t, http.MethodPost, sweep, url.Values{"ignore_failure_task": {"true"}}, nil)
	ui.GetWhenLoaded(t, sweep, "1 changed")

	// The task "order" depends on the task "member". Discarding "member" also discards "order", whose failure task then runs. When both
	// tasks are retried, the CLI must report that the retry of "order" was rejected. It must not assume that retrying "member" made "order"
	// READY.
	ids := e.EnqueueItems(t, `[{"task_name": "member"}, {"task_name": "order", "after": [1]}]`)
	e.Discard(t, e.Pool, ids[0])
	e.Complete(t, e.Pool, e.Claim(t, e.Pool, e.Lease(t, time.Hour), e.FailureTask(t, ids[1]), "refunds"))
	run(1, "retry "+ids[0].String()+" "+ids[1].String(), "may have undone its work")
	run(0, "retry --ignore-failure-task "+ids[1].String(), "RETRIED")
}

// cliParent checks that a child names its parent, and that stats does not show a blocked child as READY.
func cliParent(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	parent := createdID(t, s, "order")
	child := Value[string](t, e.Pool, `select min(c.task_id::text) from pgqueue.claim(pgqueue.open_lease('w')) p,
		pgqueue.spawn_children(p.id, 1, 'parts', '[{"task_name": "a", "sequence_key": "s"}, {"task_name": "a", "sequence_key": "s"}]') c`)
	WantInOutput(t, s.Run(t, "", "task", child), "parent        "+parent)
	if row := Lines(s.Run(t, "", "stats"))[1]; row[1] != "1" || row[len(row)-1] != "1" {
		t.Errorf("stats prints %v, want one READY and one BLOCKED task", row)
	}
}
