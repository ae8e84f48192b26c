package integration_test

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// B1: a replayed window does not conflict with the task that a later item creates for its active key.
func TestB1_ReplayBeforeNewHolder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	both := e.window("w", time.Hour)
	both.ActiveKey = ptr("k")
	first := e.create(t, both)
	e.discard(t, e.pool, first)
	got := e.enqueueMany(t, e.pool, []batchItem{{request: both}, {request: e.active("k")}})
	wantReused(t, got[0], first, gen.DuplicateMatchWindow)
	wantCreated(t, got[1])
}

// B1: the first item reopens an expired window, and later requests get its task.
func TestB1_ExpiredWindow(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	r := e.window("w", time.Hour)
	e.create(t, r)
	clock.forward(t, time.Hour)
	got := e.enqueueMany(t, e.pool, []batchItem{{request: r}, {request: r}})
	id := wantCreated(t, got[0])
	wantReused(t, got[1], id, gen.DuplicateMatchWindow)
	wantReused(t, e.enqueue(t, r), id, gen.DuplicateMatchWindow)
}
