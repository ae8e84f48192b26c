package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// TestCLI_Feedback checks that commands preview the changes that they will make, and report the changes that they did not make.
func TestCLI_Feedback(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	bin := cliBinary(t)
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
func (s cliEnv) omits(t *testing.T, command, note string) {
	t.Helper()
	p := s.start(t, "", strings.Fields(command)...)
	if code := p.wait(t); code != 0 || strings.Contains(p.stderr.String(), note) {
		t.Errorf("pgqueue %s: exit code %d and %q, want 0 and no %q", command, code, &p.stderr, note)
	}
}

func cliUndoTimeout(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	task := &stepEnv{env: e, t: t, leaseID: e.lease(t, time.Hour)}
	task.claimed.ID = e.create(t, e.active("k"))
	id := task.claimed.ID.String()
	waitAndTimeOut := func() {
		task.resume()
		task.awaitPaid(e.pool, gen.StepStateWaiting)
		task.suspend(e.pool)
		s.prints(t, 0, "time-out "+id, "TIMED_OUT "+id+"\n")
	}
	waitAndTimeOut()
	s.prints(t, 0, "time-out "+id, "UNCHANGED "+id+": its wait has already timed out\n")
	s.prints(t, 0, "delete-signal paid "+id, "CHANGED "+id+": signal deleted\n")
	waitAndTimeOut()
	s.prints(t, 1, "signal paid true --id "+id, "TOO_LATE "+id+"\n", "add --replace")
	s.prints(t, 0, "signal paid true --replace --status READY --yes", "1 UNCHANGED: its wait has timed out, which a filter does not replace\n")
	s.prints(t, 0, "signal paid true --replace --name send --active-key k --yes", "1 REPLACED\n")
	s.prints(t, 0, "delete-signal paid "+id, "CHANGED "+id+": signal deleted\n")

	waitAndTimeOut()
	task.resume()
	task.awaitPaid(e.pool, gen.StepStateTimedOut)
	task.must(e.pool, `select pgqueue.fail(@, 'unpaid', retry_after => '0', namespace => $1)`)
	s.prints(t, 0, `signal paid "SENT" --replace --id `+id, "REPLACED "+id+"\n")
	task.resume()
	task.awaitPaid(e.pool, gen.StepStateDone)
}

func cliPreviewsShowTheChange(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	id := e.enqueueItems(t, `[{"task_name": "m", "payload": {}}]`)[0].String()
	e.openWorkerLease(t, []string{"mail"}, nil)
	for command, want := range map[string]string{
		"change --set-queue mial --set-priority 0 --set-delay 1h":           `Each task gets queue "mial", priority 0, a delay of 1h.`,
		`copy --patch {"currency":"EUR"}`:                                   `Each copy gets the payload fields {"currency":"EUR"}. The originals are discarded`,
		`copy --set-payload 7 --set-options {"priority":1} --keep-original`: `the payload 7 and the options {"priority":1}. The originals are kept.`,
		"delete-step quote": `Step "quote" is deleted.`,
		"cancel --force":    "without waiting for their handlers",
	} {
		wantInOutput(t, s.run(t, "", strings.Fields(command+" --dry-run "+id)...), want)
	}
	wantInOutput(t, s.run(t, "", "signal", "paid", "7", "--dry-run", "--id", id), `Each task gets signal "paid" with the value 7.`)
	s.fails(t, 0, "", `no live worker declares queue "mial"`, "copy", id, "--set-options", `{"queue":"mial"}`, "--dry-run")
	s.prints(t, 1, `copy --set-options {"queu":"x"} --dry-run `+id, "", `unknown field "queu"`)
	s.prints(t, 1, `copy --set-options {"priority":101} --dry-run `+id, "", "priority")
	s.prints(t, 0, "change --set-queue mial "+id, "CHANGED "+id+"\n", `no live worker declares queue "mial"`)
	s.omits(t, "change --set-queue mail "+id, "warning")
}

func cliNotes(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	e.enqueueItems(t, `[{"task_name": "a", "fairness_key": "tenant:13"}]`)
	s.omits(t, "scopes k --capacity 0", "no effect")
	s.fails(t, 0, "", "no effect: the key had these limits already", "scopes", "k", "--capacity", "0")
	s.omits(t, "scopes k --capacity 0 --rate 1 --per 1m", "no effect")
	s.omits(t, "scopes k --close 2h", "no effect")
	s.fails(t, 0, "", "no effect: the key is already closed for longer", "scopes", "k", "--close", "1h")
	s.fails(t, 0, "", `fairness key "tenant13" has no tasks; check the name`, "weights", "tenant13", "--set", "5")
	s.omits(t, "weights tenant13 --forget", "check the name")
	s.omits(t, "weights tenant:* --set 5", "check the name")
	s.run(t, "", "pause", "mial")
	s.omits(t, "resume mial", "check the name")
	s.prints(t, 0, "resume mial", "RESUMED mial\n", "check the name")
	s.prints(t, 1, "schedules nope --pause", "", "List schedules with: pgqueue schedules")
	s.prints(t, 0, "audit --action pause", "", "no entry matches", "pause_queue")

	exec(t, e.pool, "select pgqueue.open_lease('old' || chr(8238), '10 min', namespace => $1::text)", e.ns)
	out := strings.Join(strings.Fields(s.run(t, "", "doctor")), " ")
	wantInOutput(t, out, `ok waiting tasks Worker old\u202e declares no queues`)
}

func cliWideStats(t *testing.T, bin string) {
	e, clock := newClockEnv(t)
	e.ns = "default"
	s := cliWithURL(bin, e.db.URL())
	for _, status := range []gen.TaskStatus{gen.TaskStatusSuccessful, gen.TaskStatusFailed, gen.TaskStatusDiscarded} {
		e.settle(t, e.enqueueItems(t, `[{"task_name": "a"}]`)[0], status)
	}
	lease := e.lease(t, time.Hour)
	e.fail(t, e.pool, e.claim(t, e.pool, lease, e.enqueueItems(t, `[{"task_name": "a", "backoff": "1 hour"}]`)[0]), gen.TaskStatusReady)
	e.claim(t, e.pool, lease, e.enqueueItems(t, `[{"task_name": "a", "sequence_key": "s"}, {"task_name": "a", "sequence_key": "s"}]`)[0])
	e.enqueueItems(t, `[{"task_name": "a"}, {"task_name": "a", "delay": "1 day"}, {"task_name": "a", "expires_after": "1 second"}]`)
	clock.forward(t, time.Minute)
	exec(t, e.pool, "select pgqueue.wake_step(); select pgqueue.set_retention('1 day', '2 days', task_name => repeat('n', 70))")
	wantInOutput(t, s.onNarrowTerminal(t, "stats"), "QUEUE", "SCHEDULED", "SUCCESSFUL", "DISCARDED", "RETRYING", "BLOCKED", "expired in the last hour")
}
