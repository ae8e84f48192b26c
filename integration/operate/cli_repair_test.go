package integration_test

import (
	"fmt"
	"os/user"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/mattn/go-runewidth"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// prints runs a command, and expects an exit code, exactly this stdout, and these texts on stderr.
func (s cliEnv) prints(t *testing.T, code int, command, stdout string, notes ...string) {
	t.Helper()
	p := s.start(t, "", strings.Fields(command)...)
	if got := p.wait(t); got != code || p.stdout.String() != stdout {
		t.Errorf("pgqueue %s: exit code %d and %q, want %d and %q\n%s", command, got, &p.stdout, code, stdout, &p.stderr)
	}
	wantInOutput(t, p.stderr.String(), notes...)
}

// onNarrowTerminal runs a command on a pseudo-terminal and returns its output. It checks that the output fits in 80 columns and contains no
// unescaped control characters.
func (s cliEnv) onNarrowTerminal(t *testing.T, args ...string) string {
	t.Helper()
	screen := s.onTerminal(t, "", args...)
	for line := range strings.Lines(screen) {
		if width := runewidth.StringWidth(strings.TrimSuffix(line, "\n")); width > 80 {
			t.Errorf("%s has a line of %d columns: %q", args, width, line)
		}
	}
	wantHarmless(t, args[0], screen)
	return screen
}

// remedy runs doctor, finds the first suggested command that starts with "pgqueue " + prefix, and returns its arguments.
func (s cliEnv) remedy(t *testing.T, prefix string) string {
	t.Helper()
	out := s.fails(t, 1, "", "", "doctor")
	found := regexp.MustCompile("`pgqueue (" + prefix + "[^`]*)`").FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("doctor does not offer pgqueue %s:\n%s", prefix, out)
	}
	return found[1]
}

func systemUser(t *testing.T) string {
	t.Helper()
	current, err := user.Current()
	noError(t, err)
	return current.Username
}

func cliWrongQueue(t *testing.T, bin string) {
	slow.Long(t)
	s, e := newCLIEnv(t, bin)
	ids := e.enqueueItems(t, `[{"task_name": "m", "queue": "mails"}, {"task_name": "m", "queue": "mails"}, {"task_name": "m", "queue": "mails"},
		{"task_name": "m", "queue": "other", "delay": "1 day", "backoff": "90 seconds"}]`)
	move := strings.Replace(s.remedy(t, "change"), "RIGHT_QUEUE", "mail", 1)
	running, other := e.claimMany(t, e.pool, e.lease(t, time.Hour), 1, "mails")[0].ID.String(), ids[3].String()

	s.prints(t, 2, "change --queue mails --yes", "", "expected --set-queue")
	s.prints(t, 2, "change --all --set-max-attempts 0", "", "from 1 to 10000")
	s.prints(t, 2, "change --status FAILED --set-delay 1h", "", "applies to READY tasks")
	s.prints(t, 1, "change --all --yes --set-priority 101", "", "priority")
	s.prints(t, 2, move+" --yes --reason "+strings.Repeat("x", 1001), "", "reason")
	wantInOutput(t, s.run(t, "", strings.Fields(move+" --dry-run")...), "2 tasks to change")
	e.wantAudit(t)

	s.prints(t, 0, move+" --yes --reason typo\u202e", "2 CHANGED\n")
	s.prints(t, 0, move+" --yes", "", "no task matches")
	s.prints(t, 0, "change --queue mail --set-queue mail --yes", "2 UNCHANGED: it already has these values\n", "no task was changed")
	s.prints(t, 1, "change --set-queue mail "+running, "SKIPPED "+running+": it is RUNNING\n")
	if moved := e.claimMany(t, e.pool, e.lease(t, time.Hour), 5, "mail"); len(moved) != 2 {
		t.Errorf("a worker of the right queue gets %d tasks, want 2", len(moved))
	}
	s.prints(t, 0, "change --set-priority 7 --set-max-attempts 3 --set-run-after 2100-01-01T00:00:00Z "+other, "CHANGED "+other+"\n")
	if task := e.task(t, ids[3]); task.Priority != 7 || task.MaxAttempts != 3 || task.RunAfter.UTC().Year() != 2100 || task.Queue != "other" {
		t.Errorf("the changed task is %s", show(task))
	}

	me := systemUser(t)
	entry := e.wantAudit(t, "change_tasks 2 "+me, "change_tasks 1 "+me)[0].ID.String()
	details := []string{"change_tasks", me, "queue mail", "selection: --queue mails", `reason: typo\u202e`}
	wantInOutput(t, s.onNarrowTerminal(t, "audit"), details...)
	wantInOutput(t, s.onNarrowTerminal(t, "task", ids[1].String()), details...)
	wantInOutput(t, s.onNarrowTerminal(t, "audit", entry[28:]), append(details, "2 tasks", ids[2].String()[28:])...)
	wantInOutput(t, s.run(t, "", "task", other), "\npolicy        backoff 1m30s\n")
	var shown struct {
		Actor   string
		Count   int
		TaskIDs []uuid.UUID `json:"task_ids"`
	}
	if decode(t, s.run(t, "", "audit", entry, "--json", "--limit", "1"), &shown); shown.Actor != me || shown.Count != 2 || len(shown.TaskIDs) != 1 {
		t.Errorf("the entry is %s", show(shown))
	}
	s.prints(t, 0, "audit --actor not-"+me, "", "no entry matches")
}

func cliBadPayload(t *testing.T, bin string) {
	s, e := newCLIEnv(t, bin)
	var ids []uuid.UUID
	for i := range 3 {
		r := e.active(fmt.Sprint("k", i))
		r.Payload, r.Backoff = fmt.Appendf(nil, `{"order": %d, "n": "7"}`, i), ptr(time.Hour)
		ids = append(ids, e.create(t, r))
		e.fail(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), ids[i]), gen.TaskStatusReady)
	}
	first := ids[0].String()
	s.prints(t, 2, "retry --payload 7 "+first, "", "pgqueue copy --set-payload")
	s.prints(t, 2, "copy --patch 7 "+first, "", "--patch must be a JSON object")
	s.prints(t, 2, "copy --set-payload { "+first, "", "--set-payload is not JSON")
	s.prints(t, 0, "copy --set-payload 1 --keep-original "+first, "UNCHANGED "+first+": the copy would be a duplicate of the original\n")

	var copied struct {
		CopyID string `json:"copy_id"`
	}
	decode(t, s.run(t, `{"order": 0, "n": 7}`, "copy", first, "--set-payload", "-", "--json"), &copied)
	wantInOutput(t, s.run(t, "", "task", first), "DISCARDED", "copied to     "+copied.CopyID, "copy_task by ")
	wantInOutput(t, s.run(t, "", "task", copied.CopyID), "copy of       "+first)

	s.prints(t, 0, `copy --name send --patch {"n":7} --yes`, "2 COPIED\n")
	var payloads []string
	for _, task := range e.claimMany(t, e.pool, e.lease(t, time.Hour), 9) {
		payloads = append(payloads, string(task.Payload))
	}
	if got := strings.Join(payloads, ""); got != `{"n": 7, "order": 0}{"n": 7, "order": 1}{"n": 7, "order": 2}` || e.countStatus(t, gen.TaskStatusDiscarded) != 3 {
		t.Errorf("the payloads that run are %s, or the originals are not discarded", got)
	}
	e.wantAudit(t, "copy_task 1 "+systemUser(t), "copy_task 2 "+systemUser(t))
}

func cliTenantFlood(t *testing.T, bin string) {
	slow.Long(t)
	s, e := newCLIEnv(t, bin)
	ids := e.enqueueItems(t, `[{"task_name": "a", "fairness_key": "tenant:13"}, {"task_name": "a", "fairness_key": "tenant:13"},
		{"task_name": "a", "fairness_key": "tenant:1"}, {"task_name": "b"}]`)
	lease := e.lease(t, time.Hour)
	s.fails(t, 0, "", "Tasks have it as their fairness key", "scopes", "tenant:13", "--capacity", "0")
	wantInOutput(t, s.onNarrowTerminal(t, "scopes"), "CAPACITY")
	s.fails(t, 0, "", "no effect: the key was not closed", "scopes", "tenant:13", "--open")
	s.fails(t, 0, "", "no effect: the key had no limits", "scopes", "unknown", "--forget")

	s.prints(t, 2, "pause default --fairness-key tenant:13", "", "not several of them")
	s.prints(t, 0, "pause --fairness-key tenant:13 --dry-run", "fairness key \"tenant:13\" has 2 READY tasks\n")
	s.prints(t, 0, "pauses", "", "nothing is paused")
	s.prints(t, 0, "pause --fairness-key tenant:13", "PAUSED fairness key tenant:13\n")
	s.prints(t, 0, "pause --fairness-key tenant:13", "PAUSED fairness key tenant:13\n", "was already paused")
	s.prints(t, 0, "pause --name b --name typo", "PAUSED task type b\nPAUSED task type typo\n", `task type "typo" has no tasks`)
	wantInOutput(t, s.run(t, "", "task", ids[1].String()), "waits for     fairness key tenant:13 to be resumed\n")
	e.wantStarts(t, e.pool, lease, ids[2])
	wantInOutput(t, s.onNarrowTerminal(t, "pauses"), "tenant:13  fairness key")
	wantInOutput(t, s.run(t, "", "tasks", "--name", "b"), "waits for task type b to be resumed")

	s.prints(t, 0, s.remedy(t, "resume --name"), "RESUMED task type b\n")
	e.wantStarts(t, e.pool, lease, ids[3])
	s.prints(t, 0, s.remedy(t, "resume --fairness-key"), "RESUMED fairness key tenant:13\n")
	e.wantStarts(t, e.pool, lease, ids[0], ids[1])

	s.prints(t, 0, "resume default", "RESUMED default\n", `no effect: queue "default" was not paused`)
	s.prints(t, 0, "pause mial", "PAUSED mial\n")
	s.prints(t, 0, "resume mial", "RESUMED mial\n")
	if out := s.run(t, "", "stats"); strings.Contains(out, "mial") {
		t.Errorf("a mistyped pause has left a queue:\n%s", out)
	}
}

func cliSignalRepairs(t *testing.T, bin string) {
	slow.Long(t)
	s, e := newCLIEnv(t, bin)
	waiting := func(key string) (*stepEnv, string) {
		task := &stepEnv{env: e, t: t, leaseID: e.lease(t, time.Hour)}
		r := e.active(key)
		r.Backoff = ptr(time.Hour)
		task.claimed.ID = e.create(t, r)
		task.resume()
		task.must(e.pool, `select pgqueue.save_step(@, 'charge', '1', $1)`)
		task.awaitPaid(e.pool, gen.StepStateWaiting)
		task.suspend(e.pool)
		return task, task.claimed.ID.String()
	}

	wrong, id := waiting("wrong")
	s.prints(t, 0, "signal pay --id "+id, "SENT "+id+"\n", "still waits for signal paid")
	s.prints(t, 0, "delete-signal pay "+id, "CHANGED "+id+": signal deleted\n")
	s.prints(t, 0, "delete-signal pay "+id, "UNCHANGED "+id+": it has no such signal\n")
	s.prints(t, 0, "signal paid 1 --id "+id+" --name= --active-key=", "SENT "+id+"\n")
	wrong.resume()
	wrong.must(e.pool, `select pgqueue.await_signal(@, 'paid', '1 hour', namespace => $1)`)
	e.fail(t, e.pool, wrong.claimed, gen.TaskStatusReady)
	s.prints(t, 0, `signal paid "SENT" --id `+id, "DUPLICATE "+id+"\n", "with another value; add --replace")

	// --replace only changes existing signals. It must neither signal nor retry a FAILED task that never received the signal.
	unpaid := e.failWith(t, 1, "declined")[0]
	s.prints(t, 0, `signal paid "SENT" --all --replace --retry --yes`, "1 REPLACED: retried\n1 UNCHANGED: it has no such signal with another value\n")
	e.wantStatus(t, unpaid, gen.TaskStatusFailed)
	wrong.resume()
	wrong.awaitPaid(e.pool, gen.StepStateDone)
	wrong.wantSteps(`charge DONE 1, paid DONE "SENT"`)
	s.prints(t, 1, "delete-step charge "+id, "", "RUNNING")
	e.lastAttempt(t, wrong.claimed.ID)
	wrong.must(e.pool, `select pgqueue.fail(@, 'stale charge', retry_after => '1 hour', namespace => $1)`)
	s.prints(t, 0, "delete-step charge --retry "+id, "CHANGED "+id+": step deleted; retried\n")
	wrong.resume()
	wrong.wantSteps(`paid DONE "SENT"`)

	late, _ := waiting("late")
	missing, _ := waiting("missing")
	s.prints(t, 2, "signal paid --name= --all --yes", "", "--name is empty")
	wantInOutput(t, s.fails(t, 2, "", "add --yes", "signal", "paid", "--name", "send"), "2 tasks to signal")
	s.prints(t, 0, "time-out --awaited-signal shipped --yes", "", "no task matches")
	s.prints(t, 0, "time-out --awaited-signal paid --active-key late --yes", "1 TIMED_OUT\n")
	late.resume()
	late.awaitPaid(e.pool, gen.StepStateTimedOut)
	s.prints(t, 0, `signal paid "SENT" --name send --yes`, "1 SENT\n")
	missing.resume()
	missing.awaitPaid(e.pool, gen.StepStateDone)
}

// cliRetryPreview checks that retry --dry-run counts the tasks that it can retry separately from those that it would reject.
func cliRetryPreview(t *testing.T, bin string) {
	e, clock := newClockEnv(t)
	e.ns = "default"
	s := cliWithURL(bin, e.db.URL())
	e.declareRefund(t, true)
	_, refund := e.failedOrder(t)
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), refund, "refunds"))
	for _, item := range []string{`[{"task_name": "a"}]`, `[{"task_name": "a", "expires_after": "1 minute"}]`, `[{"task_name": "a", "expires_after": "2 minutes"}]`} {
		e.settle(t, e.enqueueItems(t, item)[0], gen.TaskStatusFailed)
	}
	clock.forward(t, 3*time.Minute)
	wantInOutput(t, s.onNarrowTerminal(t, "retry", "--all", "--dry-run"), "1 task to retry:", "Cannot retry 3 tasks:", "the expiry of 2 tasks")
	wantInOutput(t, s.run(t, "", "retry", "--all", "--dry-run", "--ignore-expiry"), "3 tasks to retry:", "Cannot retry 1 task:")
	wantInOutput(t, s.run(t, "", "retry", "--all", "--dry-run", "--ignore-expiry", "--ignore-failure-task"), "4 tasks to retry:")
	s.prints(t, 1, "retry --all --yes", `2 REFUSED: invalid state: cannot retry task …, it expired at …
1 REFUSED: invalid state: cannot retry task …, its failure task may have undone its work
1 RETRIED
`, "3 of 4 tasks failed")
}
