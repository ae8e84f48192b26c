package operate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// TestCLI_Feedback checks that commands preview the changes that they will make, and report the changes that they did not make.
func TestCLI_Feedback(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	bin := CLIBinary(t)
	for name, test := range map[string]func(*testing.T, string){
		"undo a timeout": cliUndoTimeout,
		"previews":       cliPreviewsShowTheChange,
		"notes":          cliNotes,
		"wide stats":     cliWideStats,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, bin)
		})
	}
}

// omits runs a command and checks that it succeeds and that its stderr does not contain note.
func omits(t *testing.T, s CLIEnv, command, note string) {
	t.Helper()
	p := s.Start(t, "", strings.Fields(command)...)
	if code := p.Wait(t); code != 0 || strings.Contains(p.Stderr.String(), note) {
		t.Errorf("pgqueue %s: exit code %d and %q, want 0 and no %q", command, code, &p.Stderr, note)
	}
}

func cliUndoTimeout(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	task := &StepEnv{Env: e, T: t, LeaseID: e.Lease(t, time.Hour)}
	task.Claimed.ID = e.Create(t, e.Active("k"))
	id := task.Claimed.ID.String()
	waitAndTimeOut := func() {
		task.Resume()
		task.AwaitPaid(e.Pool, gen.StepStateWaiting)
		task.Suspend(e.Pool)
		prints(t, s, 0, "time-out "+id, "TIMED_OUT "+id+"\n")
	}
	waitAndTimeOut()
	prints(t, s, 0, "time-out "+id, "UNCHANGED "+id+": its wait has already timed out\n")
	prints(t, s, 0, "delete-signal paid "+id, "CHANGED "+id+": signal deleted\n")
	waitAndTimeOut()
	prints(t, s, 1, "signal paid true --id "+id, "TOO_LATE "+id+"\n", "add --replace")
	prints(t, s, 0, "signal paid true --replace --status READY --yes", "1 UNCHANGED: its wait has timed out, which a filter does not replace\n")
	prints(t, s, 0, "signal paid true --replace --name send --active-key k --yes", "1 REPLACED\n")
	prints(t, s, 0, "delete-signal paid "+id, "CHANGED "+id+": signal deleted\n")

	waitAndTimeOut()
	task.Resume()
	task.AwaitPaid(e.Pool, gen.StepStateTimedOut)
	task.Must(e.Pool, `select pgqueue.fail(@, 'unpaid', retry_after => '0', namespace => $1)`)
	prints(t, s, 0, `signal paid "SENT" --replace --id `+id, "REPLACED "+id+"\n")
	task.Resume()
	task.AwaitPaid(e.Pool, gen.StepStateDone)
}

func cliPreviewsShowTheChange(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	id := e.EnqueueItems(t, `[{"task_name": "m", "payload": {}}]`)[0].String()
	openWorkerLease(t, e, []string{"mail"}, nil)
	for command, want := range map[string]string{
		"change --set-queue mial --set-priority 0 --set-delay 1h":           `Each task gets queue "mial", priority 0, a delay of 1h.`,
		`copy --patch {"currency":"EUR"}`:                                   `Each copy gets the payload fields {"currency":"EUR"}. The originals are discarded`,
		`copy --set-payload 7 --set-options {"priority":1} --keep-original`: `the payload 7 and the options {"priority":1}. The originals are kept.`,
		"delete-step quote": `Step "quote" is deleted.`,
		"cancel --force":    "without waiting for their handlers",
	} {
		WantInOutput(t, s.Run(t, "", strings.Fields(command+" --dry-run "+id)...), want)
	}
	WantInOutput(t, s.Run(t, "", "signal", "paid", "7", "--dry-run", "--id", id), `Each task gets signal "paid" with the value 7.`)
	s.Fails(t, 0, "", `no live worker declares queue "mial"`, "copy", id, "--set-options", `{"queue":"mial"}`, "--dry-run")
	prints(t, s, 1, `copy --set-options {"queu":"x"} --dry-run `+id, "", `unknown field "queu"`)
	prints(t, s, 1, `copy --set-options {"priority":101} --dry-run `+id, "", "priority")
	prints(t, s, 0, "change --set-queue mial "+id, "CHANGED "+id+"\n", `no live worker declares queue "mial"`)
	omits(t, s, "change --set-queue mail "+id, "warning")
}

func cliNotes(t *testing.T, bin string) {
	s, e := NewCLIEnv(t, bin)
	e.EnqueueItems(t, `[{"task_name": "a", "fairness_key": "tenant:13"}]`)
	omits(t, s, "scopes k --capacity 0", "no effect")
	s.Fails(t, 0, "", "no effect: the key had these limits already", "scopes", "k", "--capacity", "0")
	omits(t, s, "scopes k --capacity 0 --rate 1 --per 1m", "no effect")
	omits(t, s, "scopes k --close 2h", "no effect")
	s.Fails(t, 0, "", "no effect: the key is already closed for longer", "scopes", "k", "--close", "1h")
	s.Fails(t, 0, "", `fairness key "tenant13" has no tasks; check the name`, "weights", "tenant13", "--set", "5")
	omits(t, s, "weights tenant13 --forget", "check the name")
	omits(t, s, "weights tenant:* --set 5", "check the name")
	s.Run(t, "", "pause", "mial")
	omits(t, s, "resume mial", "check the name")
	prints(t, s, 0, "resume mial", "RESUMED mial\n", "check the name")
	prints(t, s, 1, "schedules nope --pause", "", "List schedules with: pgqueue schedules")
	prints(t, s, 0, "audit --action pause", "", "no entry matches", "pause_queue")

	Exec(t, e.Pool, "select pgqueue.open_lease('old' || chr(8238), '10 min', namespace => $1::text)", e.NS)
	out := strings.Join(strings.Fields(s.Run(t, "", "doctor")), " ")
	WantInOutput(t, out, `ok waiting tasks Worker old\u202e declares no queues`)
}

func cliWideStats(t *testing.T, bin string) {
	e, clock := NewClockEnv(t)
	clock.Run(t)
	e.NS = "default"
	s := CLIWithURL(bin, e.DB.URL())
	for _, status := range []gen.TaskStatus{gen.TaskStatusSuccessful, gen.TaskStatusFailed, gen.TaskStatusDiscarded} {
		e.Settle(t, e.EnqueueItems(t, `[{"task_name": "a"}]`)[0], status)
	}
	lease := e.Lease(t, time.Hour)
	e.Fail(t, e.Pool, e.Claim(t, e.Pool, lease, e.EnqueueItems(t, `[{"task_name": "a", "backoff": "1 hour"}]`)[0]), gen.TaskStatusReady)
	e.Claim(t, e.Pool, lease, e.EnqueueItems(t, `[{"task_name": "a", "sequence_key": "s"}, {"task_name": "a", "sequence_key": "s"}]`)[0])
	e.EnqueueItems(t, `[{"task_name": "a"}, {"task_name": "a", "delay": "1 day"}, {"task_name": "a", "expires_after": "1 second"}]`)
	clock.Forward(t, time.Minute)
	Exec(t, e.Pool, "select pgqueue.wake_step(); select pgqueue.set_retention('1 day', '2 days', task_name => repeat('n', 70))")
	WantInOutput(t, onNarrowTerminal(t, s, "stats"), "QUEUE", "SCHEDULED", "SUCCESSFUL", "DISCARDED", "RETRYING", "BLOCKED", "expired in the last hour")
}
