package lifecycle_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// L4: a delay of more than 3650 days is capped instead of rejected, so that an excessive delay from a handler cannot prevent its outcome
// from being recorded.
func TestL4_LongestDelay(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	for name, call := range map[string]string{
		"fail":        "select run_after from pgqueue.fail($1::uuid, $2::integer, 'no', retry_after => $3::text::interval, namespace => $4::text)",
		"snooze":      "select pgqueue.snooze($1::uuid, $2::integer, $3::text::interval, $4::text)::text",
		"snooze_many": "select count(*) from pgqueue.snooze_many(array[$1::uuid], array[$2::integer], array[$3::text::interval], $4::text)",
	} {
		e := e.NewNamespace()
		id := e.Add(t, gen.EnqueueParams{})
		task := e.Claim(t, e.Pool, e.Lease(t, time.Hour), id)
		_, err := e.Pool.Exec(t.Context(), call, id.String(), task.LeaseNumber, "-1 second", e.NS)
		WantError(t, err, "22023")
		Exec(t, e.Pool, call, id.String(), task.LeaseNumber, "300000 years", e.NS)
		if got := e.Task(t, id); got.Status != gen.TaskStatusReady || !got.RunAfter.Equal(Noon.Add(3650*24*time.Hour)) {
			t.Errorf("%s: the task is %s", name, Show(got))
		}
	}
}

// L4: a day is 24 hours, even across a daylight saving change in the session's zone.
func TestL4_DayIsTheSameInEveryZone(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	now := time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC)
	tomorrow := now.Add(24 * time.Hour)
	clock.Stop(t, now)
	// This is Berlin's time zone in POSIX notation, which works without a time zone database. Daylight saving time starts on day 87 of the
	// year, counted from 0, which is March 29. It ends on day 297.
	berlin := e.Session(t, ReadCommitted, pgtest.RuntimeParam("TimeZone", "CET-1CEST,87,297"))
	check := func(name string, got time.Time) {
		t.Helper()
		if !got.Equal(tomorrow) {
			t.Errorf("%s: a day from %s is %s", name, now, got.UTC())
		}
	}
	lease := Value[string](t, berlin, "select pgqueue.open_lease('w', '1 day', namespace => $1::text)::text", e.NS)
	const expiry = "select expires_at from pgqueue.lease where id = $1::uuid"
	check("open_lease", Value[time.Time](t, berlin, expiry, lease))
	check("renew_lease", Value[time.Time](t, berlin, "select expires_at from pgqueue.renew_lease($1::uuid, $2::text)", lease, e.NS))
	id := e.Add(t, gen.EnqueueParams{})
	task := e.Claim(t, e.Pool, uuid.MustParse(lease), id)
	Exec(t, berlin, "select pgqueue.snooze($1::uuid, $2::integer, '1 day', $3::text)", id.String(), task.LeaseNumber, e.NS)
	check("snooze", e.Task(t, id).RunAfter)
	check("reschedule", Value[time.Time](t, berlin, "select pgqueue.reschedule($1::uuid, delay => '1 day', namespace => $2::text)", id.String(), e.NS))
	id = e.Add(t, gen.EnqueueParams{})
	task = e.Claim(t, e.Pool, uuid.MustParse(lease), id)
	check("fail", Value[time.Time](t, berlin, "select run_after from pgqueue.fail($1::uuid, $2::integer, 'no', retry_after => '1 day', namespace => $3::text)",
		id.String(), task.LeaseNumber, e.NS))
}

// L9: a task's result and its progress are each limited to 1 MiB. complete rejects a larger result. complete_many instead fails the attempt
// of the task with that result, and completes the other tasks.
func TestL9_ResultSize(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	ids := []uuid.UUID{e.Add(t, gen.EnqueueParams{}), e.Add(t, gen.EnqueueParams{}), e.Add(t, gen.EnqueueParams{})}
	tasks := e.ClaimMany(t, e.Pool, e.Lease(t, time.Hour), 3)
	largest := json.RawMessage(`"` + strings.Repeat("x", 1<<20-2) + `"`)
	large := json.RawMessage(`"` + strings.Repeat("x", 1<<20-1) + `"`)
	const words = "has 1048577 bytes, at most 1048576 are allowed"
	wantRejected := func(err error) {
		t.Helper()
		if failed := WantError(t, err, "22023"); !strings.Contains(failed.Message, words) {
			t.Errorf("the error is %q", failed.Message)
		}
	}
	_, err := gen.Complete(t.Context(), e.Pool, gen.CompleteParams{TaskID: ids[0], LeaseNumber: tasks[0].LeaseNumber, Result: large, Namespace: &e.NS})
	wantRejected(err)
	_, err = gen.SetProgress(t.Context(), e.Pool, gen.SetProgressParams{TaskID: ids[0], LeaseNumber: tasks[0].LeaseNumber, Progress: large, Namespace: &e.NS})
	wantRejected(err)
	lost, err := gen.CompleteMany(t.Context(), e.Pool, gen.CompleteManyParams{TaskIDs: ids, LeaseNumbers: []int{1, 1, 1},
		Results: []json.RawMessage{nil, large, largest}, Namespace: &e.NS})
	if err != nil || len(lost) != 0 {
		t.Fatalf("complete_many: %v, %v", lost, err)
	}
	for i, want := range []gen.TaskStatus{gen.TaskStatusSuccessful, gen.TaskStatusReady, gen.TaskStatusSuccessful} {
		if got := e.Task(t, ids[i]).Status; got != want {
			t.Errorf("task %d is %s, want %s", i, got, want)
		}
	}
	attempts, err := gen.ListAttempts(t.Context(), e.Pool, gen.ListAttemptsParams{TaskID: ids[1], Namespace: &e.NS})
	if err != nil || len(attempts) != 1 || !strings.Contains(*attempts[0].Error, words) {
		t.Errorf("attempts %s, %v", Show(attempts), err)
	}
}

// L9: snooze_many snoozes several tasks in one call. It skips tasks whose lease number does not match, and returns their IDs. If an
// argument is invalid, it changes no task.
func TestL9_SnoozeMany(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	ids := []uuid.UUID{e.Add(t, gen.EnqueueParams{}), e.Add(t, gen.EnqueueParams{}), e.Add(t, gen.EnqueueParams{})}
	e.ClaimMany(t, e.Pool, e.Lease(t, time.Hour), 3)
	e.Cancel(t, ids[1])
	p := gen.SnoozeManyParams{TaskIDs: ids, LeaseNumbers: []int{1, 1, 2}, Delays: []time.Duration{time.Minute, time.Hour}, Namespace: &e.NS}
	_, err := gen.SnoozeMany(t.Context(), e.Pool, p)
	WantError(t, err, "22023")
	p.Delays = append(p.Delays, 0)
	lost, err := gen.SnoozeMany(t.Context(), e.Pool, p)
	if err != nil || len(lost) != 1 || lost[0] != ids[2] {
		t.Errorf("lost %v, %v; want %s", lost, err, ids[2])
	}
	for i, want := range []gen.TaskStatus{gen.TaskStatusReady, gen.TaskStatusDiscarded, gen.TaskStatusRunning} {
		if got := e.Task(t, ids[i]); got.Status != want || want == gen.TaskStatusReady && (!got.RunAfter.Equal(Noon.Add(time.Minute)) || got.Attempt != 0) {
			t.Errorf("task %d is %s, want %s", i, Show(got), want)
		}
	}
	CheckInvariants(t, e.Pool)
}
