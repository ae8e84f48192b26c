package integration_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// L4: a delay of more than 3650 days is capped instead of rejected, so that an excessive delay from a handler cannot prevent its outcome
// from being recorded.
func TestL4_LongestDelay(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	for name, call := range map[string]string{
		"fail":        "select run_after from pgqueue.fail($1::uuid, $2::integer, 'no', retry_after => $3::text::interval, namespace => $4::text)",
		"snooze":      "select pgqueue.snooze($1::uuid, $2::integer, $3::text::interval, $4::text)::text",
		"snooze_many": "select count(*) from pgqueue.snooze_many(array[$1::uuid], array[$2::integer], array[$3::text::interval], $4::text)",
	} {
		e := e.newNamespace()
		id := e.add(t, gen.EnqueueParams{})
		task := e.claim(t, e.pool, e.lease(t, time.Hour), id)
		_, err := e.pool.Exec(t.Context(), call, id.String(), task.LeaseNumber, "-1 second", e.ns)
		wantError(t, err, "22023")
		exec(t, e.pool, call, id.String(), task.LeaseNumber, "300000 years", e.ns)
		if got := e.task(t, id); got.Status != gen.TaskStatusReady || !got.RunAfter.Equal(noon.Add(3650*24*time.Hour)) {
			t.Errorf("%s: the task is %s", name, show(got))
		}
	}
}

// L4: a day is 24 hours, even across a daylight saving change in the session's zone.
func TestL4_DayIsTheSameInEveryZone(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	now := time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC)
	tomorrow := now.Add(24 * time.Hour)
	clock.stop(t, now)
	// This is Berlin's time zone in POSIX notation, which works without a time zone database. Daylight saving time starts on day 87 of the
	// year, counted from 0, which is March 29. It ends on day 297.
	berlin := e.session(t, readCommitted, pgtest.RuntimeParam("TimeZone", "CET-1CEST,87,297"))
	check := func(name string, got time.Time) {
		t.Helper()
		if !got.Equal(tomorrow) {
			t.Errorf("%s: a day from %s is %s", name, now, got.UTC())
		}
	}
	lease := value[string](t, berlin, "select pgqueue.open_lease('w', '1 day', namespace => $1::text)::text", e.ns)
	const expiry = "select expires_at from pgqueue.lease where id = $1::uuid"
	check("open_lease", value[time.Time](t, berlin, expiry, lease))
	check("renew_lease", value[time.Time](t, berlin, "select expires_at from pgqueue.renew_lease($1::uuid, $2::text)", lease, e.ns))
	id := e.add(t, gen.EnqueueParams{})
	task := e.claim(t, e.pool, uuid.MustParse(lease), id)
	exec(t, berlin, "select pgqueue.snooze($1::uuid, $2::integer, '1 day', $3::text)", id.String(), task.LeaseNumber, e.ns)
	check("snooze", e.task(t, id).RunAfter)
	check("reschedule", value[time.Time](t, berlin, "select pgqueue.reschedule($1::uuid, delay => '1 day', namespace => $2::text)", id.String(), e.ns))
	id = e.add(t, gen.EnqueueParams{})
	task = e.claim(t, e.pool, uuid.MustParse(lease), id)
	check("fail", value[time.Time](t, berlin, "select run_after from pgqueue.fail($1::uuid, $2::integer, 'no', retry_after => '1 day', namespace => $3::text)",
		id.String(), task.LeaseNumber, e.ns))
}

// L9: a task's result and its progress are each limited to 1 MiB. complete rejects a larger result. complete_many instead fails the attempt
// of the task with that result, and completes the other tasks.
func TestL9_ResultSize(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	ids := []uuid.UUID{e.add(t, gen.EnqueueParams{}), e.add(t, gen.EnqueueParams{}), e.add(t, gen.EnqueueParams{})}
	tasks := e.claimMany(t, e.pool, e.lease(t, time.Hour), 3)
	largest := json.RawMessage(`"` + strings.Repeat("x", 1<<20-2) + `"`)
	large := json.RawMessage(`"` + strings.Repeat("x", 1<<20-1) + `"`)
	const words = "has 1048577 bytes, at most 1048576 are allowed"
	wantRejected := func(err error) {
		t.Helper()
		if failed := wantError(t, err, "22023"); !strings.Contains(failed.Message, words) {
			t.Errorf("the error is %q", failed.Message)
		}
	}
	_, err := gen.Complete(t.Context(), e.pool, gen.CompleteParams{TaskID: ids[0], LeaseNumber: tasks[0].LeaseNumber, Result: large, Namespace: &e.ns})
	wantRejected(err)
	_, err = gen.SetProgress(t.Context(), e.pool, gen.SetProgressParams{TaskID: ids[0], LeaseNumber: tasks[0].LeaseNumber, Progress: large, Namespace: &e.ns})
	wantRejected(err)
	lost, err := gen.CompleteMany(t.Context(), e.pool, gen.CompleteManyParams{TaskIDs: ids, LeaseNumbers: []int{1, 1, 1},
		Results: []json.RawMessage{nil, large, largest}, Namespace: &e.ns})
	if err != nil || len(lost) != 0 {
		t.Fatalf("complete_many: %v, %v", lost, err)
	}
	for i, want := range []gen.TaskStatus{gen.TaskStatusSuccessful, gen.TaskStatusReady, gen.TaskStatusSuccessful} {
		if got := e.task(t, ids[i]).Status; got != want {
			t.Errorf("task %d is %s, want %s", i, got, want)
		}
	}
	attempts, err := gen.ListAttempts(t.Context(), e.pool, gen.ListAttemptsParams{TaskID: ids[1], Namespace: &e.ns})
	if err != nil || len(attempts) != 1 || !strings.Contains(*attempts[0].Error, words) {
		t.Errorf("attempts %s, %v", show(attempts), err)
	}
}

// L9: snooze_many snoozes several tasks in one call. It skips tasks whose lease number does not match, and returns their IDs. If an
// argument is invalid, it changes no task.
func TestL9_SnoozeMany(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	ids := []uuid.UUID{e.add(t, gen.EnqueueParams{}), e.add(t, gen.EnqueueParams{}), e.add(t, gen.EnqueueParams{})}
	e.claimMany(t, e.pool, e.lease(t, time.Hour), 3)
	e.cancel(t, ids[1])
	p := gen.SnoozeManyParams{TaskIDs: ids, LeaseNumbers: []int{1, 1, 2}, Delays: []time.Duration{time.Minute, time.Hour}, Namespace: &e.ns}
	_, err := gen.SnoozeMany(t.Context(), e.pool, p)
	wantError(t, err, "22023")
	p.Delays = append(p.Delays, 0)
	lost, err := gen.SnoozeMany(t.Context(), e.pool, p)
	if err != nil || len(lost) != 1 || lost[0] != ids[2] {
		t.Errorf("lost %v, %v; want %s", lost, err, ids[2])
	}
	for i, want := range []gen.TaskStatus{gen.TaskStatusReady, gen.TaskStatusDiscarded, gen.TaskStatusRunning} {
		if got := e.task(t, ids[i]); got.Status != want || want == gen.TaskStatusReady && (!got.RunAfter.Equal(noon.Add(time.Minute)) || got.Attempt != 0) {
			t.Errorf("task %d is %s, want %s", i, show(got), want)
		}
	}
	checkInvariants(t, e.pool)
}
