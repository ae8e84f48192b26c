package operate_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// One retry, with no flag and no discard, repairs an outage of types with a passed key, a derived key and LATEST.
func TestQ56_OutageOfThreeTypes(t *testing.T) {
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	version := 0
	send := func(keys int) {
		version++
		Exec(t, e.Pool, `select pgqueue.enqueue('invoice', to_jsonb(n), active_key => n::text, max_attempts => 1, namespace => $1),
			pgqueue.enqueue_unique('webhook', to_jsonb(n), max_attempts => 1, namespace => $1),
			pgqueue.enqueue('sync', to_jsonb($3::integer), active_key => n::text, on_duplicate => 'LATEST', max_attempts => 1, namespace => $1)
			from generate_series(1, $2::integer) n`, e.NS, keys, version)
	}
	fail := func() {
		for _, task := range e.ClaimAllDue(t) {
			e.Fail(t, e.Pool, task, gen.TaskStatusFailed)
		}
	}
	var ran []string
	work := func() {
		for _, task := range e.ClaimAllDue(t) {
			ran = append(ran, Value[string](t, e.Pool, `select name || ' ' || case when name = 'sync' then active_key || ' ' else '' end || payload::text
				from pgqueue.task_view where namespace = $1 and id = $2`, e.NS, task.ID))
			e.Complete(t, e.Pool, task)
		}
	}
	// Key 4 fails once, and key 3 twice. Key 2 then succeeds and is pruned. Key 1 is pending at the repair.
	send(4)
	fail()
	send(3)
	fail()
	Exec(t, e.Pool, `select pgqueue.enqueue('invoice', '2', active_key => '2', namespace => $1), pgqueue.enqueue_unique('webhook', '2', namespace => $1),
		pgqueue.enqueue('sync', '9', active_key => '2', on_duplicate => 'LATEST', namespace => $1)`, e.NS)
	work()
	Exec(t, e.Pool, "select pgqueue.prune(retention => '0', namespace => $1)", e.NS)
	send(1)

	WantInOutput(t, s.Run(t, "", "retry", "--all", "--yes"), "6 RETRIED", "6 SKIPPED: a pending task", "9 SKIPPED: a newer task")
	work()
	WantInOutput(t, s.Run(t, "", "retry", "--all", "--yes"), "15 SKIPPED")
	slices.Sort(ran)
	const want = "invoice 1, invoice 2, invoice 3, invoice 4, sync 1 3, sync 2 9, sync 3 2, sync 4 1, webhook 1, webhook 2, webhook 3, webhook 4"
	if got := strings.Join(ran, ", "); got != want {
		t.Errorf("these ran: %s, want %s", got, want)
	}
	wantReady(t, e)
	wantDiscarded(t, e)
}

// In each case, a task with the key 1 has failed, and another task with that key is deleted.
func TestQ56_DeletedSuccessor(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const pruneSuccesses = "select pgqueue.prune(retention => '0', namespace => $1)"
	succeed := func(t *testing.T, e *Env) {
		t.Helper()
		enqueueKeys(t, e, 1)
		for _, task := range e.ClaimAllDue(t) {
			e.Complete(t, e.Pool, task)
		}
	}
	pruneOne := func(t *testing.T, e *Env, id uuid.UUID) {
		t.Helper()
		Exec(t, e.Pool, "update pgqueue.task set finished_at = '2000-01-01' where namespace = $1 and id = $2", e.NS, id)
		e.ArchiveAll(t)
		Exec(t, e.Pool, "select pgqueue.prune(namespace => $1)", e.NS)
	}
	for name, c := range map[string]struct {
		then    func(t *testing.T, e *Env, failed *uuid.UUID)
		verdict string
	}{
		"pruned": {verdict: "DUPLICATE", then: func(t *testing.T, e *Env, _ *uuid.UUID) {
			succeed(t, e)
			Exec(t, e.Pool, pruneSuccesses, e.NS)
		}},
		"deleted on completion": {verdict: "DUPLICATE", then: func(t *testing.T, e *Env, _ *uuid.UUID) {
			Exec(t, e.Pool, "select pgqueue.set_retention('0', namespace => $1)", e.NS)
			succeed(t, e)
		}},
		// The retried task may have taken a request that no other task has.
		"pruned during a retry that fails": {verdict: "DOUBTFUL", then: func(t *testing.T, e *Env, failed *uuid.UUID) {
			succeed(t, e)
			e.Retry(t, e.Pool, *failed)
			Exec(t, e.Pool, pruneSuccesses, e.NS)
			e.Settle(t, *failed, gen.TaskStatusFailed)
		}},
		"pruned after failing": {verdict: "DOUBTFUL", then: func(t *testing.T, e *Env, _ *uuid.UUID) { pruneOne(t, e, failKeys(t, e, 1)[0]) }},
		"pruned after a discard": {verdict: "NEEDED", then: func(t *testing.T, e *Env, _ *uuid.UUID) {
			newer := enqueueKeys(t, e, 1)[0]
			e.Discard(t, e.Pool, newer)
			pruneOne(t, e, newer)
		}},
		"older than the failure": {verdict: "NEEDED", then: func(t *testing.T, e *Env, failed *uuid.UUID) {
			e.Retry(t, e.Pool, *failed)
			e.Settle(t, *failed, gen.TaskStatusSuccessful)
			*failed = failKeys(t, e, 1)[0]
			Exec(t, e.Pool, pruneSuccesses, e.NS)
		}},
		"older than a payload that LATEST has replaced": {verdict: "NEEDED", then: func(t *testing.T, e *Env, failed *uuid.UUID) {
			succeed(t, e)
			Exec(t, e.Pool, pruneSuccesses, e.NS)
			e.Retry(t, e.Pool, *failed)
			sendItems(t, e, `"active_key": "1", "on_duplicate": "LATEST", "payload": 2`)
			e.Settle(t, *failed, gen.TaskStatusFailed)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := NewEnv(t, RealClock)
			failed := failKeys(t, e, 1)[0]
			c.then(t, e, &failed)
			state := func() string {
				return Value[string](t, e.Pool, "select concat((select verdict from pgqueue.explain_duplicates(array[$2::uuid], $1::text)))", e.NS, failed) +
					Value[string](t, e.Pool, `select format(', %s task, %s row', (select count(*) from pgqueue.task where namespace = $1::text),
						(select count(*) from pgqueue.failed_key where namespace = $1::text))`, e.NS)
			}
			if got, want := state(), c.verdict+", 1 task, 1 row"; got != want {
				t.Errorf("the state is %q, want %q", got, want)
			}
			pruneOne(t, e, failed)
			if got := state(); got != ", 0 task, 0 row" {
				t.Errorf("after pruning, the state is %q", got)
			}
		})
	}
}

// A change that is followed by a retry leaves a duplicate as it is, so that the command can be repeated with the option.
func TestQ56_RetryAfterAChange(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, command := range []string{`edit --set-payload 7`, "signal paid true --status FAILED"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			s, e := NewCLIEnv(t, CLIBinary(t))
			failed, holders := failKeys(t, e, 2), enqueueKeys(t, e, 1)
			args := append(strings.Fields(command), "--retry", "--name", "send", "--yes")
			WantInOutput(t, s.Run(t, "", args...), "1 SKIPPED: a pending task holds its active key")
			wantReady(t, e, holders[0], failed[1])
			s.Run(t, "", append(args, "--skip-duplicates=false")...)
			wantReady(t, e, append(holders, failed...)...)
		})
	}
}

func TestQ56_BulkCopy(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	send := func(order int, currency string, status gen.TaskStatus) uuid.UUID {
		id := sendItems(t, e, fmt.Sprintf(`"unique": true, "payload": {"order": %d, "currency": %q}`, order, currency))[0]
		e.Settle(t, id, status)
		return id
	}
	send(1, "EUR", gen.TaskStatusSuccessful) // it is older, so it does not count
	needed, corrected, repeated := send(1, "euro", gen.TaskStatusFailed), send(2, "euro", gen.TaskStatusFailed), send(3, "euro", gen.TaskStatusFailed)
	send(2, "EUR", gen.TaskStatusSuccessful)
	send(3, "euro", gen.TaskStatusSuccessful)
	args := []string{"copy", "--name", "send", "--merge", `{"currency": "EUR"}`}
	WantInOutput(t, s.Run(t, "", append(args, "--dry-run")...), "1 task to copy", "Cannot copy 2 tasks")
	WantInOutput(t, s.Run(t, "", append(args, "--yes")...), "1 COPIED", "1 SKIPPED: a newer task has had the active key of its copy")
	wantDiscarded(t, e, needed)
	s.Run(t, "", "copy", corrected.String(), "--merge", `{"currency": "EUR"}`)
	s.Run(t, "", append(args, "--yes", "--skip-duplicates=false")...)
	wantDiscarded(t, e, needed, corrected, repeated)
}

// A copy runs after a cancelled task, so that task must not hide a newer payload that has finished.
func TestExplainLatestIgnoresCancelledTask(t *testing.T) {
	t.Parallel()
	e := NewEnv(t, RealClock)
	const latest = `"active_key": "1", "on_duplicate": "LATEST"`
	ids := failTwice(t, e, latest)
	running := e.Claim(t, e.Pool, e.Lease(t, time.Hour), sendItems(t, e, latest)[0])
	Exec(t, e.Pool, "select pgqueue.cancel($2, $1)", e.NS, running.ID)
	found, err := e.Client(t).ExplainLatest(t.Context(), ids[:1])
	if NoError(t, err); len(found) != 1 || Show(found[0].NewerID) != Show(&ids[1]) {
		t.Errorf("it returns %s, want the newer task %s", Show(found), ids[1])
	}
}

// Each run of a schedule with catch_up stands for its own time, for a copy as for a retry.
func TestQ56_CopyOfCatchUpRun(t *testing.T) {
	t.Parallel()
	s, e := NewCLIEnv(t, CLIBinary(t))
	Exec(t, e.Pool, `select pgqueue.declare_schedule('sums', '{"task_name": "send", "active_key": "k"}', every => '1 hour',
		catch_up => '1 day', namespace => $1)`, e.NS)
	run := func(hoursAgo int) gen.ClaimedTask {
		id := e.Add(t, gen.EnqueueParams{TaskName: "send", ActiveKey: new("k"), MaxAttempts: new(1)})
		Exec(t, e.Pool, `update pgqueue.task_live set scheduled_at = $2
			where namespace = $1 and status = 'READY'`, e.NS, time.Now().Add(-time.Duration(hoursAgo)*time.Hour))
		return e.ClaimAllDue(t)[id]
	}
	e.Fail(t, e.Pool, run(2), gen.TaskStatusFailed)
	e.Complete(t, e.Pool, run(1))
	WantInOutput(t, s.Run(t, "", "copy", "--status", "FAILED", "--yes"), "1 COPIED")
}
