package feature_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// poll asks for two tasks, and returns how many it got and its next_poll, or -1 for none.
func (q limitEnv) poll(db gen.DB, lease uuid.UUID, waitFor *time.Duration) (tasks int, next time.Duration) {
	rows, err := gen.Poll(q.t.Context(), db, gen.PollParams{LeaseID: lease, MaxTasks: new(2), WaitFor: waitFor, Namespace: &q.NS})
	if err != nil {
		q.t.Error(err)
		return 0, -1
	}
	if last := rows[len(rows)-1]; last.NextPoll != nil {
		return len(rows) - 1, *last.NextPoll
	}
	return len(rows) - 1, -1
}

// S22, L35: while a poll takes tasks from a wait list, one peer waits and then takes all that were woken meanwhile. Other peers do not wait, and
// one of them is notified if tasks may be left.
func TestS22_PollsFollowEachOther(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newCountingEnv(t)
	q.waitForever()
	q.limit("'k', capacity => 4")
	ids := q.load(10, onKey)
	running := q.starts(ids[:4]...)
	poll := func(db gen.DB, lease uuid.UUID) int {
		tasks, _ := q.poll(db, lease, new(time.Minute))
		return tasks
	}
	leases := []uuid.UUID{q.Lease(t, time.Hour), q.Lease(t, time.Hour), q.Lease(t, time.Hour)}
	for _, lease := range leases { // the last one becomes the waiter
		poll(q.Pool, lease)
	}
	q.complete(running[:1])
	first, second, listener := q.begin(), q.Session(t, ReadCommitted), q.Session(t, ReadCommitted)
	pid, waited := Value[int](t, second, "select pg_backend_pid()"), make(chan int, 1)
	got := []int{poll(first, leases[0])}
	go func() { waited <- poll(second, leases[1]) }()
	pgtest.WaitBlocked(t, q.Pool, uint32(pid))
	q.complete(running[1:])
	got = append(got, poll(q.Pool, leases[2]))
	Exec(t, listener, `listen "pgqueue:`+q.NS+`"`)
	Exec(t, listener, `listen "pgqueue:`+leases[2].String()+`"`)
	Exec(t, first, "commit")
	got = append(got, Wait(t, waited), len(q.Notifications(t, listener)), poll(q.Pool, leases[2]))
	if Show(got) != "[1,0,2,1,1]" {
		t.Errorf("the first, third and second poll, the notifications and the last poll got %v, want [1 0 2 1 1]", got)
	}
}

// S24: slow polls follow each other even if their keys differ and their workers do not listen, as while a large fleet starts.
func TestS24_SlowPollsFollowEachOther(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	q := newCountingEnv(t)
	q.waitForever()
	q.load(12, "'resource_keys', array['k' || i]")
	type result struct {
		tasks int
		next  time.Duration
	}
	start := func(db gen.DB) <-chan result {
		lease, done := q.Lease(t, time.Hour), make(chan result, 1)
		go func() {
			tasks, next := q.poll(db, lease, nil)
			done <- result{tasks, next}
		}()
		return done
	}
	startBlocked := func(db gen.DB) <-chan result {
		pid := Value[int](t, db, "select pg_backend_pid()")
		done := start(db)
		pgtest.WaitBlocked(t, q.Pool, uint32(pid))
		return done
	}
	want := func(step string, done <-chan result, want result) {
		t.Helper()
		if got := Wait(t, done); got != want {
			t.Fatalf("%s: got %+v, want %+v", step, got, want)
		}
	}

	quick := q.begin()
	want("a quick poll", start(quick), result{2, -1})
	want("a quick poll beside it", start(q.Pool), result{2, -1})
	Exec(t, quick, "commit")

	// Two polls find the peer lock free, and are then held up for 100 ms.
	holdUp := func() (release func()) {
		conn := q.begin()
		key := Value[int](t, conn, "select pg_backend_pid()")
		Exec(t, conn, "select pg_advisory_xact_lock($1::integer, 0)", key)
		Exec(t, q.Pool, "select setval('public.held_up_by', $1::integer)", key)
		return func() { Exec(t, conn, "commit") }
	}
	Exec(t, q.Pool, `create sequence public.held_up_by`)
	Exec(t, q.Pool, `do $$ begin
		execute replace(pg_get_functiondef('pgqueue._claim_queue'::regproc), 'while v_remaining > 0 loop',
			'perform pg_advisory_xact_lock_shared(pg_sequence_last_value(''public.held_up_by'')::integer, 0); while v_remaining > 0 loop');
	end $$`)
	first := q.begin()
	releaseFirst := holdUp()
	firstDone := startBlocked(first)
	releaseSecond := holdUp()
	secondDone := startBlocked(q.Session(t, ReadCommitted))
	q.clock.Forward(t, 100*time.Millisecond)
	q.updates()
	releaseFirst()
	want("the first slow poll", firstDone, result{2, -1})
	releaseSecond()
	want("the second slow poll", secondDone, result{0, 0})
	if total, _ := q.updates(); total != 0 {
		t.Errorf("the second slow poll wrote %d tasks", total)
	}

	waiting := startBlocked(q.Session(t, ReadCommitted))
	want("a poll behind the waiting one", start(q.Pool), result{0, 250 * time.Millisecond})
	Exec(t, first, "commit")
	want("the waiting poll", waiting, result{2, -1})
	q.CheckNamespace(t)
}
