package feature_test

import (
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// The sweep follows a key's rate while a task waits for it, and no longer.
func TestSweepDropsIdleKey(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	e.OpenGroup(t, `{"task_name": "keeps the sweep running"}`)
	Exec(t, e.Pool, "select pgqueue.declare_scope('tenant:*', rate => 1, per => '0.5 seconds', namespace => $1)", e.NS)
	first, second := e.Keyed(t, "tenant:1"), e.Keyed(t, "tenant:1")
	e.Complete(t, e.Pool, e.WantDue(t, first)[0])
	if pause := e.Sweep(t); pause >= time.Second {
		t.Errorf("while a task waits, the sweep pauses for %s", pause)
	}
	clock.Forward(t, time.Second)
	e.Sweep(t)
	e.Complete(t, e.Pool, e.WantDue(t, second)[0])
	clock.Forward(t, time.Minute)
	if pause := e.Sweep(t); pause != time.Second {
		t.Errorf("after the key's last task, the sweep pauses for %s, want 1s", pause)
	}
}

func TestListScopesOmitsPastClosures(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	Exec(t, e.Pool, "select pgqueue.close_scope('api:' || n, delay => '30 seconds', namespace => $1) from generate_series(1, 1000) n", e.NS)
	Exec(t, e.Pool, `select pgqueue.close_scope('closed', delay => '1 day', namespace => $1), pgqueue.declare_scope('tenant:*', 5, namespace => $1),
		pgqueue.declare_scope('rated', rate => 1, per => '1 second', namespace => $1)`, e.NS)
	clock.Forward(t, time.Minute)
	const want = "closed rated tenant:*"
	if got := Value[string](t, e.Pool, "select string_agg(key, ' ' order by key) from pgqueue.list_scopes(null, $1)", e.NS); got != want {
		t.Errorf("listed %s, want %s", got, want)
	}
}
