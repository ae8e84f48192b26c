package integration_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// S14, Case92: with a backlog, tasks start at 95% or more of the rate limit, and never exceed it in any period. This holds whether the
// worker polls constantly or only after the delay that wake_step returns. A task with a different key starts immediately.
func TestS14_Rate(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	const rate, windows, per = 20, 8, time.Second
	for _, eager := range []bool{true, false} {
		e := e.newNamespace()
		clock.stop(t, noon.Add(7*time.Millisecond)) // avoid starting on a whole second
		e.limit(t, gen.DeclareScopeParams{Key: "api:*", Rate: ptr(rate), Per: ptr(per)})
		exec(t, e.pool, "select pgqueue.enqueue('work', resource_keys => '{api:acme}', namespace => $1::text) from generate_series(1, $2::integer)", e.ns, rate*(windows+2))
		lease := e.lease(t, time.Hour)
		var starts []time.Time
		for now := noon; now.Before(noon.Add(windows * per)); {
			next, err := gen.WakeStep(t.Context(), e.pool, gen.WakeStepParams{Namespace: &e.ns})
			if err != nil {
				t.Fatal(err)
			}
			for _, task := range e.claimMany(t, e.pool, lease, 100) {
				starts = append(starts, task.ClaimedAt)
				e.complete(t, e.pool, task) // a completed task still counts toward the rate
			}
			if eager {
				next = per / 30
			}
			clock.forward(t, next)
			now = now.Add(next)
		}
		if minimum := rate * windows * 95 / 100; len(starts) < minimum {
			t.Errorf("eager %t: %d starts, want at least %d", eager, len(starts), minimum)
		}
		other := e.add(t, gen.EnqueueParams{ResourceKeys: []string{"api:other"}, Priority: ptr(100)})
		last := e.claimMany(t, e.pool, lease, 100) // may also return api:acme tasks, if the rate allows them by now
		if len(last) == 0 || last[0].ID != other {
			t.Fatalf("another key of the class waits: claimed %s", show(last))
		}
		for _, task := range last[1:] {
			starts = append(starts, task.ClaimedAt)
		}
		for i := rate; i < len(starts); i++ {
			if length := starts[i].Sub(starts[i-rate]); length < per {
				t.Fatalf("eager %t: %d starts within %s", eager, rate+1, length)
			}
		}
	}
}

// S14: a retry counts as a start for the rate limit, and so does resuming after a snooze. A task that is blocked by a rate limit does not
// hold a slot of any of its resource keys.
func TestS14_RetriesCount(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.limit(t, gen.DeclareScopeParams{Key: "k", Rate: ptr(2), Per: ptr(time.Minute)})
	lease := e.lease(t, time.Hour)
	id := e.keyed(t, "k", "other")
	task := e.wantStarts(t, e.pool, lease, id)[0]
	if _, err := gen.Fail(t.Context(), e.pool, gen.FailParams{TaskID: id, LeaseNumber: task.LeaseNumber, Error: "boom", RetryAfter: ptr(time.Duration(0)), Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	task = e.wantStarts(t, e.pool, lease, id)[0]
	if result, err := gen.Snooze(t.Context(), e.pool, gen.SnoozeParams{TaskID: id, LeaseNumber: task.LeaseNumber, Namespace: &e.ns}); err != nil || result != gen.WriteResultOK {
		t.Fatalf("%s, %v", result, err)
	}
	e.wantStarts(t, e.pool, lease)
	if waits := e.waitsFor(t, id); waits != "key k" {
		t.Errorf("the task waits for %q", waits)
	}
	e.wantStarts(t, e.pool, lease, e.keyed(t, "other"))
	state := e.explainScope(t, "k")
	if *state.Running != 0 || state.Waiting != 1 || state.OpensAt == nil || state.OpensAt.Before(noon.Add(time.Minute)) || state.OpensAt.After(noon.Add(61*time.Second)) {
		t.Errorf("%s", show(state))
	}
}

// S15, Case90: after close_scope closes a resource key or a class of keys (api:*), no task with such a key starts until it reopens. The
// waiting tasks lose no attempt. If the key is closed twice, the later reopening time applies.
func TestS15_Closed(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	for _, closed := range []string{"api:acme", "api:*"} {
		e := e.newNamespace()
		clock.stop(t, noon)
		until := noon.Add(10 * time.Minute)
		lease := e.lease(t, time.Hour)
		running := e.wantStarts(t, e.pool, lease, e.keyed(t, "api:acme"))[0]
		for _, p := range []gen.CloseScopeParams{{Until: &until}, {Delay: ptr(time.Second)}} {
			p.Key, p.Namespace = closed, &e.ns
			if err := gen.CloseScope(t.Context(), e.pool, p); err != nil {
				t.Fatal(err)
			}
		}
		e.complete(t, e.pool, running)
		waiting, free := e.keyed(t, "api:acme"), e.keyed(t, "other")
		e.wantStarts(t, e.pool, lease, free)
		if state := e.explainScope(t, "api:acme"); state.OpensAt == nil || !state.OpensAt.Equal(until) || state.Waiting != 1 {
			t.Errorf("%s", show(state))
		}
		clock.forward(t, 10*time.Minute-time.Microsecond)
		if next := e.sweep(t); next > time.Microsecond {
			t.Errorf("the next sweep is due in %s", next)
		}
		e.wantStarts(t, e.pool, lease)
		clock.forward(t, time.Microsecond)
		e.sweep(t)
		if task := e.wantStarts(t, e.pool, lease, waiting)[0]; task.Attempt != 1 {
			t.Errorf("started as %s", show(task))
		}
		// Calling close_scope with a time in the past reopens the key.
		if err := gen.CloseScope(t.Context(), e.pool, gen.CloseScopeParams{Key: closed, Delay: ptr(time.Hour), Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
		if err := gen.CloseScope(t.Context(), e.pool, gen.CloseScopeParams{Key: closed, Until: &noon, Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
		if left := value[int](t, e.pool, "select count(*) from pgqueue.scope where namespace = $1::text", e.ns); left != 0 {
			t.Errorf("%d declarations are left", left)
		}
	}
}

// S16: explain_scope reports a resource key's limits, its running tasks with their start times, and the number of waiting tasks.
// list_scopes returns the keys that block the most tasks first.
func TestS16_Explain(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:*", Capacity: ptr(2), Rate: ptr(100), Per: ptr(time.Minute)})
	lease := e.lease(t, time.Hour)
	var running []uuid.UUID
	for range 2 {
		running = append(running, e.keyed(t, "tenant:1"))
		e.wantStarts(t, e.pool, lease, running[len(running)-1])
		clock.forward(t, time.Second)
	}
	e.limit(t, gen.DeclareScopeParams{Key: "tenant:*", Capacity: ptr(0), Rate: ptr(100), Per: ptr(time.Minute)})
	for _, key := range []string{"tenant:1", "tenant:1", "tenant:10", "tenant:1 b", "tenant:1:b", "tenants:1"} {
		e.keyed(t, key)
	}
	if claimed := e.claimMany(t, e.pool, lease, 10); len(claimed) != 1 || claimed[0].ResourceKeys[0] != "tenants:1" {
		t.Errorf("claimed %s", show(claimed))
	}
	state := e.explainScope(t, "tenant:1")
	if state.Capacity != 0 || *state.Rate != 100 || *state.Per != time.Minute || *state.Running != 2 || state.Waiting != 2 || state.OpensAt != nil {
		t.Errorf("%s", show(state))
	}
	var holders []struct {
		ID           uuid.UUID
		Name, Worker string
		StartedAt    time.Time `json:"started_at"`
	}
	if err := json.Unmarshal(state.Holders, &holders); err != nil {
		t.Fatal(err)
	}
	for i, h := range holders {
		if h.ID != running[i] || h.Name != "work" || h.Worker != "w" || !h.StartedAt.Equal(noon.Add(time.Duration(i)*time.Second)) {
			t.Errorf("the tasks that run are %s", state.Holders)
		}
	}
	if state := e.explainScope(t, "tenant:*"); state.Running != nil || state.Waiting != 5 {
		t.Errorf("%s", show(state))
	}
	list, err := gen.ListScopes(t.Context(), e.pool, gen.ListScopesParams{MaxScopes: ptr(4), Namespace: &e.ns})
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, state := range list {
		keys = append(keys, state.Key)
	}
	if want := `["tenant:*","tenant:1","tenant:1 b","tenant:10"]`; show(keys) != want {
		t.Errorf("the list begins with %s, want %s", show(keys), want)
	}
}

// S14: a period of a day is 24 hours, even across a daylight saving change in the session's zone.
func TestS14_DayIsTheSameInEveryZone(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	start := time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC)
	clock.stop(t, start)
	berlin := e.session(t, readCommitted, pgtest.RuntimeParam("TimeZone", "CET-1CEST,87,297"))
	exec(t, berlin, "select pgqueue.declare_scope('k', rate => 1, per => '1 day', namespace => $1::text)", e.ns)
	lease := e.lease(t, 48*time.Hour)
	e.wantStarts(t, berlin, lease, e.keyed(t, "k"))
	opens := value[time.Time](t, berlin, "select opens_at from pgqueue.explain_scope('k', $1::text)", e.ns)
	if want := start.Add(24 * time.Hour); !opens.Equal(want) {
		t.Errorf("the key opens at %s, want %s", opens.UTC(), want)
	}
	clock.forward(t, 23*time.Hour+30*time.Minute)
	e.keyed(t, "k")
	e.wantStarts(t, berlin, lease)
}
