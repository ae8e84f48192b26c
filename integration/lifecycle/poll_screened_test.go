package lifecycle_test

// These tests cover polls whose tasks are screened, as those with resource keys are. Such a poll keeps the due time that its search has found.

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// L19, L35: a poll that starts or blocks all due tasks reports the next delayed one, and wakes the next waiter only if that is due soon.
func TestL19_L35_NextPollAfterLimitedTasks(t *testing.T) {
	t.Parallel()
	for delay, woken := range map[time.Duration]string{5 * time.Second: "a", time.Hour: ""} {
		f := newFleet(t, "a", "b")
		Exec(t, f.Pool, "select pgqueue.declare_scope('k', capacity => 1, namespace => $1)", f.NS)
		f.add("resource_keys => '{k}'")
		f.add("resource_keys => '{k}'")
		f.add("delay => '" + delay.String() + "'")
		f.woken()
		f.wantNextPoll("one task starts and one is blocked", f.poll("b", 10, 1), &delay)
		f.wantWoken("the turn is passed", woken)
	}
}

// L19: the first search stops at its limit, before the delayed task. Its tasks are then blocked, so the worker still has slots.
func TestL19_NextPollAfterSecondSearch(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "a")
	Exec(t, f.Pool, "select pgqueue.declare_scope('k', capacity => 1, namespace => $1)", f.NS)
	f.add("resource_keys => '{k}'")
	f.add("resource_keys => '{k}'")
	f.add("delay => '1 hour'")
	f.wantNextPoll("one task starts and one is blocked", f.poll("a", 2, 1), new(time.Hour))
}

// L35: a worker may run only one of two tasks that have crashed others, so the next waiter must be woken for the second.
func TestL35_SuspectThatIsLeftWakesNextWaiter(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "a", "b")
	f.add()
	f.add()
	Exec(t, f.Pool, "update pgqueue.task_live set crash_limit = 1 where namespace = $1", f.NS)
	f.woken()
	f.poll("b", 10, 1)
	f.wantWoken("the turn is passed", "a")
	f.poll("a", 10, 1)
}

// L35: a poll that holds a key skips a task whose key another claim has locked, so the next waiter must be woken for it.
func TestL35_SkippedTaskWakesNextWaiter(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	for _, name := range []string{"a", "b"} {
		f.join(name, gen.OpenLeaseParams{Queues: []string{"default", "second"}})
	}
	Exec(t, f.Pool, "select pgqueue.declare_scope('k:*', capacity => 5, namespace => $1)", f.NS)
	f.add("resource_keys => '{k:busy}'", "queue => 'other'")
	f.openLease("other", gen.OpenLeaseParams{Queues: []string{"other"}})
	f.poll("other", 1, 1)
	f.add("resource_keys => '{k:busy}'", "queue => 'other'")
	other := f.OpenTransaction(t, ReadCommitted)
	Exec(t, other, "select pgqueue.claim($1, namespace => $2)", f.leases["other"], f.NS)

	f.add("resource_keys => '{k:1}'")
	f.add("resource_keys => '{k:2}'", "queue => 'second'")
	f.add("resource_keys => '{k:busy}'", "queue => 'second'")
	f.woken()
	f.poll("b", 10, 2)
	f.wantWoken("the turn is passed", "a, b")
	Exec(t, other, "commit")
	f.poll("a", 10, 1)
}
