package feature_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestE7_SuspendedTasksAreBlockedAndRunNowEndsOnlySleeps(t *testing.T) {
	t.Parallel()
	s := NewEnv(t).NewStepEnv(t)
	s.Must(s.Pool, "select pgqueue.fail(@, 'boom', retry_after => '0', namespace => $1)")
	for _, c := range []struct{ call, listed, afterRunNow string }{{"sleep(@, 'a'", "sleep a", ""}, {"await_signal(@, 'b'", "signal b", "signal b"}} {
		s.Resume()
		s.Must(s.Pool, "select pgqueue.sleep(@, 'a', '1 hour', $1), pgqueue."+c.call+", '1 hour', $1)")
		s.Suspend(s.Pool)
		for _, check := range [][2]string{
			{"select concat(retrying, scheduled, blocked) from pgqueue.count_waiting($1)", "001"},
			{"select count(*)::text from pgqueue.list_causes(namespace => $1)", "0"},
			{"select t.waits_for from pgqueue.find_tasks('{BLOCKED}', namespace => $1) f, pgqueue.list_tasks(f.task_ids, $1) t", c.listed},
			{"select concat(waits_for) from pgqueue.run_now('{" + s.Claimed.ID.String() + "}', namespace => $1)", c.afterRunNow},
		} {
			if got := Value[string](t, s.Pool, check[0], s.NS); got != check[1] {
				t.Errorf("%s: %q, want %q", check[0], got, check[1])
			}
		}
	}
	wantNotDue(s)
	s.WantSteps("a DONE, b WAITING")
}

func TestStepsInCLIAndUI(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	cli, e := NewCLIEnv(t, CLIBinary(t))
	ui := e.UI(t, pgqueueui.Options{AllowWrite: true})
	s := &StepEnv{Env: e, T: t, LeaseID: e.Lease(t, time.Hour)}
	s.Claimed.ID = e.Create(t, e.Active("k"))
	id := s.Claimed.ID.String()
	for _, startOver := range []func(){
		func() { cli.Run(t, "", "retry", id, "--start-over") },
		func() {
			ui.Get(t, "/operate?do=retry&id="+id, http.StatusOK, "start_over")
			ui.Send(t, http.MethodPost, "/operate", url.Values{"do": {"retry"}, "id": {id}, "start_over": {"true"}}, nil)
		},
	} {
		s.Resume()
		s.Must(s.Pool, `select pgqueue.save_step(@, 'charge', '"<ch_1>"', $1)`)
		s.Must(s.Pool, `select pgqueue.save_step_error(@, 'card', '{"message": "<declined>"}', $1)`)
		s.AwaitPaid(s.Pool, "WAITING")
		s.Suspend(s.Pool)
		WantInOutput(t, cli.Run(t, "", "task", id), "waits for     signal paid", `Step "charge" saved`, "<ch_1>", `Step "card" failed`, "<declined>")
		WantInOutput(t, cli.Run(t, "", "run-now", id), "UNCHANGED", "waits for signal paid")
		ui.Get(t, "/tasks/"+id, http.StatusOK, "Waits for signal paid", "saved", "&lt;ch_1&gt;", "&lt;declined&gt;")
		WantInOutput(t, cli.Run(t, "7", "signal", "paid", "-", "--name", "send", "--active-key", "k"), "SENT "+id)
		WantInOutput(t, cli.Run(t, "", "signal", "paid", "8", "--id", id[28:], "--json"), `"DUPLICATE"`)
		cli.Run(t, "", "cancel", id)
		s.WantSteps(`charge DONE "<ch_1>", paid UNREAD 7`)
		startOver()
		s.WantSteps("")
	}
}
