package integration_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// windowAndKey returns a request with the window key "w" and the active key "k".
func (e *env) windowAndKey() request {
	r := e.window("w", time.Hour)
	r.ActiveKey = ptr("k")
	return r
}

// waitEndedOrBlocked waits until the call on conn has sent its result to done, or waits for a lock of blocker.
func (e *env) waitEndedOrBlocked(t *testing.T, done chan error, conn, blocker *pgx.Conn) {
	t.Helper()
	eventually(t, func() bool {
		b, err := pgtest.Look(t.Context(), e.pool, conn.PgConn().PID())
		if err != nil {
			t.Fatal(err)
		}
		return len(done) > 0 || slices.Contains(b.BlockedBy, blocker.PgConn().PID())
	}, func() string { return "the call neither ends nor waits for the lock" })
}

// B3, C1, W8: a batch that waits for a window key links it to the task that holds the active key after the wait, or creates a task if there
// is none. Later items with either key get the same task.
func TestB3_C1_HolderEndsWhileTheWindowIsLocked(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	rival, producer := e.session(t, readCommitted), e.session(t, readCommitted)
	for _, succeeded := range []bool{false, true} {
		e := e.newNamespace()
		r := e.windowAndKey()
		old := e.create(t, e.active("k"))
		exec(t, rival, "begin")
		wantReused(t, enqueue(t, rival, r), old, gen.DuplicateMatchActive)
		done := e.sendBatch(t, producer, []batchItem{{request: r}, {request: e.active("k")}, {request: r}})
		e.discard(t, e.pool, old)
		var holder uuid.UUID
		if succeeded {
			holder = e.create(t, e.active("k"))
		}
		exec(t, rival, "select pgqueue.forget_window('send', 'w', $1::text)", e.ns)
		exec(t, rival, "commit")
		got := wait(t, done)
		if got.err != nil {
			t.Fatal(got.err)
		} else if succeeded {
			wantReused(t, got.receipts[0], holder, gen.DuplicateMatchActive)
		} else {
			holder = wantCreated(t, got.receipts[0])
		}
		wantReused(t, got.receipts[1], holder, gen.DuplicateMatchActive)
		wantReused(t, got.receipts[2], holder, gen.DuplicateMatchBoth)
		wantReused(t, e.enqueue(t, r), holder, gen.DuplicateMatchBoth)
		e.checkNamespace(t)
	}
}

// B1: an item that repeats an earlier item's window key is not affected by the task that a later item creates.
func TestB1_RepeatedLinkBeforeNewHolder(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	r, latest := e.windowAndKey(), e.active("k")
	latest.OnDuplicate = ptr("LATEST")
	old := e.create(t, e.active("k"))
	rival := e.session(t, readCommitted)
	exec(t, rival, "begin")
	enqueue(t, rival, e.active("busy"))
	done := e.sendBatch(t, e.session(t, readCommitted),
		[]batchItem{{request: r}, {request: r}, {request: latest}, {request: e.active("busy")}}, continueOnConflict)
	e.discard(t, e.pool, old)
	exec(t, rival, "rollback")
	got := wait(t, done)
	if got.err != nil {
		t.Fatal(got.err)
	}
	wantReused(t, got.receipts[0], old, gen.DuplicateMatchActive)
	wantReused(t, got.receipts[1], old, gen.DuplicateMatchBoth)
	wantCreated(t, got.receipts[2])
}

// B1: the second item must wait for the first, with which it shares the active key. The window expires meanwhile, so the second item opens a
// new one. The third item shares only the window key, and must be compared with the new window.
func TestB1_WindowExpiresBehindAnEarlierItem(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	r, different := e.windowAndKey(), e.window("w", time.Hour)
	different.Payload = json.RawMessage(`2`)
	e.discard(t, e.pool, e.create(t, r))
	rival := e.session(t, readCommitted)
	exec(t, rival, "begin")
	enqueue(t, rival, e.active("k"))
	done := e.sendBatch(t, e.session(t, readCommitted), []batchItem{{request: e.active("k")}, {request: r}, {request: different}}, continueOnConflict)
	clock.forward(t, time.Hour)
	exec(t, rival, "rollback")
	got := wait(t, done)
	if got.err != nil {
		t.Fatal(got.err)
	}
	holder := wantCreated(t, got.receipts[0])
	wantReused(t, got.receipts[1], holder, gen.DuplicateMatchActive)
	wantRejection(t, got.receipts[2], "PQ001")
	if id := *got.receipts[2].ConflictingTaskID; id != holder {
		t.Errorf("the third item conflicts with task %s, want %s", id, holder)
	}
}

// A5, B3, C1, W6: a receipt describes one moment. The enqueue is paused at each of its readings of the clock in turn, and the keys' state is
// changed during the pause. The receipt must be one that the request would get before, between or after those changes.
func TestA5_ReceiptDescribesOneMoment(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "it replaces the clock with a function that takes advisory locks")
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC))
	// In a transaction that has set test.pause, the nth reading of the clock waits for the advisory lock n.
	exec(t, e.pool, "create sequence pgqueue_test.readings")
	exec(t, e.pool, "alter function pgqueue._now() set schema pgqueue_test")
	exec(t, e.pool, `create function pgqueue._now() returns timestamptz language plpgsql as $$
		begin
			if current_setting('test.pause', true) = 'on' then
				perform pg_advisory_xact_lock_shared(nextval('pgqueue_test.readings'));
			end if;
			return pgqueue_test._now();
		end $$`)
	rival, producer := e.session(t, readCommitted), e.session(t, readCommitted)

	for name, test := range map[string]struct {
		prepare func(t *testing.T, e *env) (change func())
		want    []string
	}{
		"the holder is replaced": {func(t *testing.T, e *env) func() {
			r := e.active("k")
			r.MaxAttempts = ptr(3)
			e.create(t, r)
			r.MaxAttempts, r.Priority, r.OnDuplicate = nil, ptr(5), ptr("LATEST")
			return func() { e.enqueue(t, r) }
		}, []string{"REUSED ACTIVE READY, priority 0, drift true", "REUSED ACTIVE READY, priority 5, drift false"}},

		"the task that inherits the key ends": {func(t *testing.T, e *env) func() {
			heir := e.create(t, e.windowAndKey())
			e.discard(t, e.pool, heir)
			holder := e.create(t, e.active("k"))
			exec(t, rival, "begin")
			e.retry(t, rival, heir)
			e.discard(t, e.pool, holder) // cannot pass the key on, because the retry has locked it
			exec(t, rival, "commit")
			return func() { e.discard(t, e.pool, heir) }
		}, []string{"REUSED BOTH READY, priority 0, drift false", "REUSED WINDOW DISCARDED, priority 0, drift false"}},

		"the holder ends and then the window": {func(t *testing.T, e *env) func() {
			e.discard(t, e.pool, e.create(t, e.windowAndKey()))
			holder := e.create(t, e.active("k"))
			return func() {
				e.discard(t, e.pool, holder)
				clock.forward(t, time.Hour)
			}
		}, []string{"PQ002", "REUSED WINDOW DISCARDED, priority 0, drift false", "CREATED  READY, priority 0, drift false"}},
	} {
		for _, way := range []string{"single", "batch"} {
			t.Run(name+"/"+way, func(t *testing.T) {
				// Round 0 has no pause, and counts the readings.
				for pause, readings := 0, 0; pause <= readings; pause++ {
					e := e.newNamespace()
					other := e.window("other", 24*time.Hour) // answering its repetition makes a batch read the clock between two items
					e.create(t, other)
					change := test.prepare(t, e)
					exec(t, rival, "begin")
					exec(t, rival, "select setval('pgqueue_test.readings', 1, false), pg_advisory_xact_lock($1::bigint)", pause)
					exec(t, producer, "begin")
					exec(t, producer, "set local test.pause = 'on'")
					done := make(chan batchResult, 1)
					go func() {
						if way == "single" {
							got, err := gen.TryEnqueueUnique(t.Context(), producer, gen.TryEnqueueUniqueParams(e.windowAndKey()))
							done <- batchResult{[]gen.Receipt{got}, err}
							return
						}
						got, err := gen.EnqueueMany(t.Context(), producer, e.batch([]batchItem{{request: other}, {request: e.windowAndKey()}}, continueOnConflict))
						done <- batchResult{got, err}
					}()
					if pause > 0 {
						pgtest.WaitBlocked(t, e.pool, producer.PgConn().PID())
						change()
					}
					exec(t, rival, "rollback")
					got := wait(t, done)
					exec(t, producer, "commit")
					if got.err != nil {
						t.Fatal(got.err)
					}
					if pause == 0 {
						readings = value[int](t, e.pool, "select pg_sequence_last_value('pgqueue_test.readings')")
					}
					if answer := describeReceipt(got.receipts[len(got.receipts)-1]); !slices.Contains(test.want, answer) {
						t.Errorf("paused at reading %d of %d, the answer is %q, want one of %q", pause, readings, answer, test.want)
					}
				}
			})
		}
	}
}

func describeReceipt(r gen.Receipt) string {
	if r.ErrorCode != nil {
		return *r.ErrorCode
	}
	return fmt.Sprintf("%s %s %s, priority %s, drift %s", r.Disposition, r.DuplicateMatch, r.Status, show(r.Priority), show(r.PolicyDrift))
}

// B3, W2: a window starts less than a millisecond before its task's creation time, however long the enqueue takes.
func TestW2_WindowStartsWithItsTask(t *testing.T) {
	notOnCitus(t, "it replaces the clock")
	t.Parallel()
	e := newEnv(t)
	exec(t, e.pool, "create sequence public.microseconds")
	exec(t, e.pool, `create or replace function pgqueue._now() returns timestamptz language sql volatile as $$
		select timestamptz '2030-01-02 03:04:05Z' + nextval('public.microseconds') * interval '1 microsecond' $$`)
	for _, step := range []time.Duration{100 * time.Microsecond, time.Millisecond, time.Second} { // from one reading of the clock to the next
		exec(t, e.pool, fmt.Sprint("alter sequence public.microseconds increment by ", step.Microseconds()))
		for _, active := range []*string{nil, ptr("k")} {
			for _, batch := range []bool{false, true} {
				e := e.newNamespace()
				r := e.window("w", time.Hour)
				r.ActiveKey = active
				var got gen.Receipt
				if batch {
					got = e.enqueueMany(t, e.pool, []batchItem{{request: r}})[0]
				} else {
					got = e.enqueue(t, r)
				}
				wantCreated(t, got)
				end := value[time.Time](t, e.pool, "select expires_at from pgqueue.unique_window where namespace = $1::text", e.ns)
				if early := got.CreatedAt.Add(time.Hour).Sub(end); early < 0 || early >= time.Millisecond {
					t.Errorf("step %s, active key %s, batch %t: the window ends %s early", step, show(active), batch, early)
				}
			}
		}
	}
}

// W8: forget_window waits for an uncommitted enqueue of its key. Otherwise a window could appear afterwards, for a task that had ended before
// the call.
func TestW8_ForgetWaitsForAnUncommittedWindow(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	producer, operator := e.session(t, readCommitted), e.session(t, readCommitted)
	for _, end := range []string{"commit", "rollback"} {
		e := e.newNamespace()
		holder := e.create(t, e.active("k"))
		exec(t, producer, "begin")
		wantReused(t, enqueue(t, producer, e.windowAndKey()), holder, gen.DuplicateMatchActive)
		e.discard(t, e.pool, holder)
		var existed bool
		done := make(chan error, 1)
		go func() {
			var err error
			existed, err = gen.ForgetWindow(t.Context(), operator, gen.ForgetWindowParams{TaskName: "send", WindowKey: "w", Namespace: &e.ns})
			done <- err
		}()
		e.waitEndedOrBlocked(t, done, operator, producer)
		exec(t, producer, end)
		if err := wait(t, done); err != nil || existed != (end == "commit") {
			t.Errorf("after a %s, forget_window returned %t, %v", end, existed, err)
		}
		if n := e.rows(t); n != 1 {
			t.Errorf("after a %s, there are %d rows, want only the task", end, n)
		}
		e.create(t, e.windowAndKey())
	}
	if value[bool](t, e.pool, "select pgqueue.forget_window(null, 'w') or pgqueue.forget_window('send', null)") {
		t.Error("a window with a null name or key existed")
	}
}

// L7: of two concurrent retries of a task, the second finds the task pending and fails, even if the task ends again right afterwards. It
// must not report the task as running beside itself.
func TestL7_RetryDoesNotNameItsOwnTask(t *testing.T) {
	notOnCitus(t, "it stops the retry with a table lock")
	t.Parallel()
	e := newEnv(t)
	r := e.active("k")
	r.SequenceKey = ptr("s")
	id := e.create(t, r)
	e.discard(t, e.pool, id)
	first, second, gate := e.session(t, readCommitted), e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, first, "begin")
	e.retry(t, first, id)
	retried, locked := make(chan error, 1), make(chan error, 1)
	go func() {
		_, err := gen.Retry(t.Context(), second, gen.RetryParams{TaskID: id, Namespace: &e.ns})
		retried <- err
	}()
	pgtest.WaitBlocked(t, e.pool, second.PgConn().PID())
	// A retry locks the task's sequence after it has found the key's holder, and before it locks the task.
	exec(t, gate, "begin")
	go func() {
		_, err := gate.Exec(t.Context(), "lock table pgqueue.sequence_lock in share mode")
		locked <- err
	}()
	pgtest.WaitBlocked(t, e.pool, gate.PgConn().PID())
	exec(t, first, "commit")
	if err := wait(t, locked); err != nil {
		t.Fatal(err)
	}
	e.waitEndedOrBlocked(t, retried, second, gate)
	e.discard(t, e.pool, id)
	exec(t, gate, "rollback")
	wantError(t, wait(t, retried), "PQ009")
	e.checkNamespace(t)
}

// L7: a retry does not name a holder that ended while the retry was waiting.
func TestL7_HolderEndsDuringTheRetry(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	r, next := e.active("k"), e.active("next")
	r.SequenceKey, next.SequenceKey = ptr("s"), ptr("s")
	id := e.create(t, r)
	e.discard(t, e.pool, id)
	holder := e.create(t, e.active("k"))
	producer, operator := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, producer, "begin")
	enqueue(t, producer, next) // locks the sequence, which a retry needs after the key
	var got gen.Retried
	done := make(chan error, 1)
	go func() {
		var err error
		got, err = gen.Retry(t.Context(), operator, gen.RetryParams{TaskID: id, Namespace: &e.ns})
		done <- err
	}()
	pgtest.WaitBlocked(t, e.pool, operator.PgConn().PID())
	e.discard(t, e.pool, holder)
	exec(t, producer, "rollback")
	if err := wait(t, done); err != nil || got.KeyHolderID != nil || show(got.HoldsKey) != "true" {
		t.Errorf("the retry returned %s, %v; want the task to hold its key", show(got), err)
	}
	wantReused(t, e.enqueue(t, e.active("k")), id, gen.DuplicateMatchActive)
	e.checkNamespace(t)
}
