package integration_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// C1, C3, C5: two sessions concurrently send different requests that share an active key, a window key or both. The second session waits
// for the first one's transaction, and its result depends on whether that transaction commits.
func TestC5_RacingOverOneOfTheKeys(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for name, test := range map[string]struct {
		second func(e *env, r request) request
		commit string // the second session's result if the first commits: a DuplicateMatch or a SQLSTATE
	}{
		"only the active key": {func(e *env, _ request) request { return e.active("k") }, "ACTIVE"},
		"only the window key": {func(e *env, _ request) request { return e.window("w", time.Hour) }, "PQ001"},
		"another window key": {func(_ *env, r request) request {
			r.WindowKey = ptr("w2")
			return r
		}, "ACTIVE"},
		"another active key": {func(_ *env, r request) request {
			r.ActiveKey = ptr("k2")
			return r
		}, "PQ001"},
		"another payload": {func(_ *env, r request) request {
			r.Payload = json.RawMessage(`2`)
			return r
		}, "PQ001"},
	} {
		for _, end := range []string{"commit", "rollback"} {
			t.Run(name+"/"+end, func(t *testing.T) {
				e := e.newNamespace()
				r := e.window("w", time.Hour)
				r.ActiveKey, r.Payload = ptr("k"), json.RawMessage(`1`)
				second := test.second(e, r)

				first := e.session(t, readCommitted)
				exec(t, first, "begin")
				id := wantCreated(t, enqueue(t, first, r))
				done := e.startBlockedEnqueue(t, e.session(t, readCommitted), second)
				exec(t, first, end)
				got := wait(t, done)
				switch {
				case end == "commit" && test.commit == "PQ001":
					wantError(t, got.err, "PQ001")
				case got.err != nil:
					t.Fatal(got.err)
				case end == "commit":
					wantReused(t, got.receipt, id, gen.DuplicateMatchActive)
					if second.WindowKey != nil { // C1: the second request's window now refers to the holder too
						wantReused(t, e.enqueue(t, second), id, gen.DuplicateMatchBoth)
					}
				default:
					wantCreated(t, got.receipt)
				}
				if n := e.tasks(t); n != 1 {
					t.Errorf("%d tasks", n)
				}
				e.checkNamespace(t)
			})
		}
	}
}

// C1, W2: a request with a new window key and an already held active key opens a window that refers to the holder. The window starts with
// that request, not when the holder was created. It lasts its full length even if the holder settles earlier.
func TestC1_LinkHasItsOwnWindow(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	start := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	clock.stop(t, start)
	holder := e.create(t, e.active("k"))
	clock.forward(t, 10*time.Minute)
	r := e.window("w", time.Hour)
	r.ActiveKey = ptr("k")
	wantReused(t, e.enqueue(t, r), holder, gen.DuplicateMatchActive)
	e.discard(t, e.pool, holder)
	clock.stop(t, start.Add(70*time.Minute-time.Microsecond))
	wantReused(t, e.enqueue(t, r), holder, gen.DuplicateMatchWindow)
	clock.stop(t, start.Add(70*time.Minute))
	e.create(t, r)
	checkInvariants(t, e.pool)
}

// C1, W6: if a request has a new window key and an active key that a pending task holds, the enqueue returns that task. The receipt's
// policy_drift then reports whether the request's policy differs from the task's. Repeating the request reports the same value.
func TestC1_LinkReportsPolicyDrift(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	first := e.active("k")
	first.MaxAttempts = ptr(3)
	holder := e.create(t, first)
	for i, attempts := range []int{3, 4} {
		r := e.window(string(rune('a'+i)), time.Hour)
		r.ActiveKey, r.MaxAttempts = ptr("k"), &attempts
		for _, match := range []gen.DuplicateMatch{gen.DuplicateMatchActive, gen.DuplicateMatchBoth} {
			got := e.enqueue(t, r)
			wantReused(t, got, holder, match)
			if *got.PolicyDrift != (attempts == 4) {
				t.Errorf("%s, %d attempts: policy_drift = %v", match, attempts, *got.PolicyDrift)
			}
		}
	}
	if task := e.task(t, holder); task.MaxAttempts != 3 {
		t.Errorf("max_attempts became %d", task.MaxAttempts)
	}
}
