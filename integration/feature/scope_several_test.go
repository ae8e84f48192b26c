package integration_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// S9, Case94: a task takes all of its resource keys or none. While it waits for one key, other tasks can use its other keys, and each key
// keeps its own capacity.
func TestS9_AllOrNothing(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	e.limit(t, gen.DeclareScopeParams{Key: "b", Capacity: ptr(2)})
	lease := e.lease(t, time.Hour)
	holder := e.wantStarts(t, e.pool, lease, e.keyed(t, "a"))[0]
	both, single := e.keyed(t, "b", "a"), e.keyed(t, "b")
	b := e.wantStarts(t, e.pool, lease, single)[0]
	if state := e.explainScope(t, "b"); *state.Running != 1 {
		t.Errorf("the waiting task has a place: %s", show(state))
	}
	e.complete(t, e.pool, holder)
	e.wantStarts(t, e.pool, lease, both)
	last := []uuid.UUID{e.keyed(t, "a"), e.keyed(t, "b")}
	e.wantStarts(t, e.pool, lease)
	e.complete(t, e.pool, b)
	e.wantStarts(t, e.pool, lease, last[1])
	checkInvariants(t, e.pool)
}

// S9: a task is woken because one of its resource keys has a free slot, but its other key is still full. The claim that detects this gives
// the free slot to the next task that waits for it, and starts that task instead.
func TestS9_BlockedTaskYieldsItsSlot(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	running := e.wantStarts(t, e.pool, lease, e.keyed(t, "a"), e.keyed(t, "b"))
	both, next := e.keyed(t, "b", "a"), e.keyed(t, "a")
	e.wantStarts(t, e.pool, lease)
	// The task with both keys is recorded as waiting for only one of them. Free that key.
	free := 0
	if e.waitsFor(t, both) == "key b" {
		free = 1
		next = e.keyed(t, "b")
		e.wantStarts(t, e.pool, lease)
	}
	e.complete(t, e.pool, running[free])
	e.wantStarts(t, e.pool, lease, next)
	e.complete(t, e.pool, running[1-free])
	checkInvariants(t, e.pool)
}

// S9: a task can have at most 16 resource keys.
func TestS9_Sixteen(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	var keys []string
	for i := range 16 {
		keys = append(keys, fmt.Sprint("k", i))
	}
	id := e.keyed(t, keys...)
	e.wantStarts(t, e.pool, e.lease(t, time.Hour), id)
	_, err := gen.Enqueue(t.Context(), e.pool, gen.EnqueueParams{TaskName: "work", ResourceKeys: append(keys, "one more"), Namespace: &e.ns})
	wantError(t, err, "22023")
}

// S9: two claims in open transactions lock the same resource keys in opposite order. Instead of deadlocking, a claim gives up on the key
// that the other has locked.
func TestS9_NoDeadlock(t *testing.T) {
	notOnCitus(t, "its deadlock detector can fire within the 50 ms that the claims wait")
	t.Parallel()
	e := newEnv(t)
	lease := e.lease(t, time.Hour)
	add := func(queue string, keys ...string) {
		e.add(t, gen.EnqueueParams{Queue: &queue, ResourceKeys: keys})
	}
	add("a", "a")
	add("b", "b")
	add("ab", "a", "b")
	add("ba", "b", "a")
	first, second := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, first, "begin")
	exec(t, second, "begin")
	e.claimMany(t, first, lease, 1, "a")
	e.claimMany(t, second, lease, 1, "b")
	done := make(chan error, 1)
	go func() {
		_, err := gen.Claim(t.Context(), first, gen.ClaimParams{LeaseID: lease, Queues: []string{"ba"}, Namespace: &e.ns})
		done <- err
	}()
	if claimed := e.claimMany(t, second, lease, 1, "ab"); len(claimed) != 0 {
		t.Errorf("claimed %s", show(claimed))
	}
	if err := wait(t, done); err != nil {
		t.Error(err)
	}
	exec(t, first, "commit")
	exec(t, second, "commit")
	checkInvariants(t, e.pool)
}

// S9: once a task that needs several busy resource keys has been due for a minute, capacity that becomes free on one of those keys is
// reserved for the task. Otherwise the task could start only if all its keys happened to be free at the same time.
func TestS9_PrecedenceAfterAMinute(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	lease := e.lease(t, 24*time.Hour)
	single := func(key string) uuid.UUID {
		clock.forward(t, time.Millisecond)
		return e.keyed(t, key)
	}
	running := map[string]gen.ClaimedTask{}
	for _, key := range []string{"a", "b"} {
		running[key] = e.wantStarts(t, e.pool, lease, single(key))[0]
	}
	clock.forward(t, time.Millisecond)
	both := e.keyed(t, "a", "b")
	e.wantStarts(t, e.pool, lease)
	// turn enqueues another task with the given resource key, completes the key's running task, and claims. It reports whether the task
	// that needs both keys started. Unless the key's freed slot is reserved for that task, the newly enqueued task takes the slot, so the
	// two keys are never free at the same time.
	turn := func(key string) bool {
		next := single(key)
		e.complete(t, e.pool, running[key])
		claimed := e.claimMany(t, e.pool, lease, 100)
		for _, task := range claimed {
			switch task.ID {
			case both:
				return true
			case next:
				running[key] = task
				return false
			}
		}
		delete(running, key)
		return false
	}
	for i := range 6 {
		if turn([]string{"a", "b"}[i%2]); len(running) != 2 {
			t.Fatalf("round %d: a place is kept free for a task that has waited for less than a minute", i)
		}
	}
	clock.forward(t, time.Minute)
	for i := range 6 {
		key := []string{"a", "b"}[i%2]
		if _, runs := running[key]; runs && turn(key) {
			return
		}
		e.sweep(t)
		if claimed := e.claimMany(t, e.pool, lease, 100); len(claimed) == 1 && claimed[0].ID == both {
			return
		}
	}
	t.Errorf("the task still waits: %s", show(e.task(t, both)))
}

// S8, S9: a task with several resource keys that has waited long enough reserves a slot (a unit of capacity) of each key. A task of higher
// priority can still take such a slot. This is necessary because, in each queue, a freed slot wakes only the waiting task with the highest
// priority. If the reservation blocked that task, the slot would stay unused, because the task that reserved it has not been woken.
func TestS9_HigherPriorityTakesReservedSlot(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	lease := e.lease(t, 24*time.Hour)
	running := e.wantStarts(t, e.pool, lease, e.keyed(t, "a"))[0]
	both := e.keyed(t, "a", "b")
	clock.forward(t, 2*time.Minute)
	e.wantStarts(t, e.pool, lease)
	first, second := e.add(t, gen.EnqueueParams{Priority: ptr(1), ResourceKeys: []string{"a"}}), e.add(t, gen.EnqueueParams{Priority: ptr(1), ResourceKeys: []string{"b"}})
	other := e.wantStarts(t, e.pool, lease, second)[0]
	e.complete(t, e.pool, running)
	running = e.wantStarts(t, e.pool, lease, first)[0]
	e.complete(t, e.pool, running)
	e.complete(t, e.pool, other)
	e.wantStarts(t, e.pool, lease, both)
}

// S2, S9: if a task with several resource keys has waited long, capacity in those keys is reserved for it. The reservation is released
// after a minute if no worker claims the task. Here no worker does, because the task's queue is paused.
func TestS9_NoPrecedenceInPausedQueue(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	lease := e.lease(t, 24*time.Hour)
	running := e.wantStarts(t, e.pool, lease, e.keyed(t, "a"))[0]
	e.add(t, gen.EnqueueParams{Queue: ptr("q"), ResourceKeys: []string{"a", "b"}})
	clock.forward(t, 2*time.Minute)
	if claimed := e.claimMany(t, e.pool, lease, 1, "q"); len(claimed) != 0 {
		t.Fatalf("claimed %s", show(claimed))
	}
	exec(t, e.pool, "select pgqueue.pause_queue('q', $1::text)", e.ns)
	e.complete(t, e.pool, running)
	next := e.keyed(t, "a")
	for range 3 {
		if claimed := e.claimMany(t, e.pool, lease, 1); len(claimed) == 1 && claimed[0].ID == next {
			return
		}
		clock.forward(t, 30*time.Second)
		e.sweep(t)
	}
	t.Errorf("a task in a paused queue keeps the key: %s", show(e.explainScope(t, "a")))
}
