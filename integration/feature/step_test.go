package feature_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestE1_E3_StepsLastUntilTheTaskStartsOver(t *testing.T) {
	t.Parallel()
	s := NewEnv(t).NewStepEnv(t)
	keys := map[string]bool{}
	for _, startOver := range []func(){
		func() {
			s.Must(s.Pool, "select pgqueue.fail(@, 'boom', discard => true, namespace => $1)")
			Exec(t, s.Pool, "select pgqueue.retry($2, $1, start_over => true)", s.NS, s.Claimed.ID.String())
		},
		func() {
			s.Must(s.Pool, "select pgqueue.sleep(@, 'pause', '1 hour', $1)")
			s.Suspend(s.Pool)
			s.Must(s.Pool, "select pgqueue.enqueue('send', '2', active_key => 'k', on_duplicate => 'LATEST', namespace => $1)")
		},
	} {
		s.Must(s.Pool, "select pgqueue.save_step(@, 'b', '1', $1), pgqueue.save_step(@, 'b', '2', $1), pgqueue.save_step(@, 'a', null, $1), pgqueue.set_progress(@, '5', $1)")
		sendPaid(s, s.Pool, "SENT")
		before, stale := checkpoint(s), *s
		keys[before.Generation.String()] = true
		s.Must(s.Pool, "select pgqueue.fail(@, 'boom', discard => true, namespace => $1), pgqueue._archive_step($1, 'infinity', 10)")
		s.Retry(t, s.Pool, s.Claimed.ID)
		s.Resume()
		for _, call := range []string{"save_step(@, 'c', '1', $1)", "get_checkpoint(@, $1)", "sleep(@, 'c', '0', $1)", "await_signal(@, 'c', '0', $1)"} {
			WantError(t, stale.SQL(s.Pool, "select pgqueue."+call), "PQ011")
		}
		s.WantSteps(`b DONE 1, a DONE null, paid UNREAD "SENT"`)
		if after := checkpoint(s); Show(after) != Show(before) {
			t.Fatalf("a retry changed %s to %s", Show(before), Show(after))
		}
		startOver()
		s.Resume()
		wantNoStepRows(s)
		if after := checkpoint(s); keys[after.Generation.String()] || after.Progress != nil {
			t.Fatalf("after starting over: %s", Show(after))
		}
	}
}

func TestE1_StepsAreDeletedWithTheirTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	conn := e.Session(t, RepeatableRead)
	for _, retention := range []string{"0", "1 day"} {
		s := e.NewStepEnv(t)
		s.Must(s.Pool, "select pgqueue.save_step(@, 'a', '1', $1), pgqueue.set_retention('"+retention+"', namespace => $1)")
		sendPaid(s, s.Pool, "SENT")
		Exec(t, conn, "begin")
		s.Must(conn, "select pgqueue.send_signal('late', null, null, 'send', 'k', $1)")
		s.Complete(t, s.Pool, s.Claimed)
		s.Prune(t, s.Pool)
		wantNoStepRows(s)
		Exec(t, conn, "commit")
		sweepSteps(s)
		wantNoStepRows(s)
		sendPaid(s, s.Pool, "NOT_FOUND")

		// A signal that is sent before the task runs, and never read, is deleted with the task.
		s.Claimed.ID = s.Create(t, s.Active("k"))
		sendPaid(s, s.Pool, "SENT")
		sweepSteps(s)
		s.Resume()
		s.Complete(t, s.Pool, s.Claimed)
		s.Prune(t, s.Pool)
		wantNoStepRows(s)

		// A step is deleted even if the transaction that completes the task took its snapshot before the step was saved.
		s.Claimed = s.Claim(t, s.Pool, s.LeaseID, Value[[16]byte](t, s.Pool, "select task_id from pgqueue.enqueue('send', namespace => $1)", s.NS))
		Exec(t, conn, "begin; select 1")
		s.Must(s.Pool, "select pgqueue.save_step(@, 'a', '1', $1)")
		s.Complete(t, conn, s.Claimed)
		Exec(t, conn, "commit")
		s.Prune(t, s.Pool)
		sweepSteps(s)
		wantNoStepRows(s)
	}
}

func TestE1_StepLimits(t *testing.T) {
	t.Parallel()
	s := NewEnv(t).NewStepEnv(t)
	rejects := func(call, message string) {
		t.Helper()
		if failed := WantError(t, s.SQL(s.Pool, "select pgqueue."+call), "22023"); !strings.Contains(failed.Message, message) {
			t.Errorf("%s: %v, want %q", call, failed, message)
		}
	}
	s.Must(s.Pool, "select pgqueue.save_step(@, 'a', '1', $1)")
	rejects("save_step(@, '', '1', $1)", "name is empty")
	rejects("save_step(@, 'b', to_jsonb(repeat('x', 1048575)), $1)", "at most 1048576")
	rejects("sleep(@, 'a', '1 hour', $1)", "already used by a step")
	rejects("sleep(@, 'b', '-1 hour', $1)", "duration is")
	rejects("await_signal(@, 'b', null, $1)", "timeout is null")
	rejects("send_signal('b', active_key => 'k', namespace => $1)", "pass either")
	rejects("send_signal('b', null, gen_random_uuid(), 'send', 'k', $1)", "pass either")
	Exec(t, s.Pool, "update pgqueue.step set total_bytes = null where namespace = $1", s.NS) // as schema 35 stored steps
	Exec(t, s.Pool, `insert into pgqueue.step select $1::text, $2::uuid, i::text, i, 'STEP', 'DONE', 1, 16800, 'epoch' from generate_series(2, 999) i`, s.NS, s.Claimed.ID.String())
	Exec(t, s.Pool, `insert into pgqueue.signal select $1::text, $2::uuid, $2::uuid, i::text, 1, 'epoch', '1' from generate_series(1, 1000) i`, s.NS, s.Claimed.ID.String())
	rejects("save_step(@, 'b', to_jsonb(repeat('x', 20000)), $1)", "at most 16777216")
	s.Must(s.Pool, "select pgqueue.save_step(@, 'b', '1', $1), pgqueue.save_step(@, 'b', '1', $1)")
	rejects("save_step(@, 'c', '1', $1)", "at most 1000 steps")
	rejects("send_signal('b', null, null, 'send', 'k', $1)", "at most 1000 signals")
}

// E1: the total size is enforced from running totals, and a deleted step no longer counts.
func TestE1_TotalSizeOfSteps(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := NewEnv(t).NewStepEnv(t)
	const large = "to_jsonb(repeat('x', 1000000))"
	s.Must(s.Pool, "select count(pgqueue.save_step(@, i::text, "+large+", $1)) from generate_series(1, 16) i")
	WantInvalidArgument(t, s.SQL(s.Pool, "select pgqueue.save_step(@, 'more', "+large+", $1)"), "17000034 bytes")
	Exec(t, s.Pool, "delete from pgqueue.step where namespace = $1 and name = '3'", s.NS)
	s.Must(s.Pool, "select pgqueue.save_step(@, 'more', "+large+", $1)")
}

func TestE1_StepReadsNoEarlierSteps(t *testing.T) {
	NotOnCitus(t, "the statistics are on other nodes")
	e := NewEnv(t, pgtest.Alone())
	s, conn := e.NewStepEnv(t), e.Session(t, ReadCommitted)
	s.Must(conn, "select pgqueue.save_step(@, i::text, '1', $1) from generate_series(1, 200) i")
	read := EntriesRead(t, conn, "step_pkey step_number_idx step_waiting_idx", func() {
		s.Must(conn, "select pgqueue.save_step(@, 'last', '1', $1), pgqueue.sleep(@, 'nap', '1 hour', $1)")
		s.Suspend(conn)
	})
	if read > 20 {
		t.Errorf("a step and a sleep have read %d index entries", read)
	}
}

// The test interleaves a producer's three actions (take a snapshot, send a signal, commit) with a worker's calls. Each triple in the loop
// gives, for each action, the index of the worker call that it precedes. Everything runs in one goroutine, so a call that blocks makes the
// test fail.
func TestE5_E6_SignalAtEveryPoint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t)
	for _, level := range Levels {
		producer, worker := e.Session(t, level), e.Session(t, min(level, RepeatableRead))
		for _, at := range [][3]int{{0, 0, 0}, {0, 0, 2}, {0, 0, 4}, {1, 1, 1}, {1, 1, 2}, {1, 1, 3}, {1, 3, 3}, {3, 3, 4}, {0, 4, 4}, {1, 4, 4}, {4, 4, 4}} {
			s := e.NewStepEnv(t)
			calls := []func(){
				func() { s.Must(worker, "select pgqueue.await_signal(@, 'paid', '1 hour', $1)") },
				func() { Exec(t, worker, "begin; select 1") },
				func() { s.Suspend(worker) },
				func() { Exec(t, worker, "commit") },
				func() {},
			}
			if at[2] == 0 { // the signal commits first, so the worker does not need to wait or suspend the task
				calls = calls[4:]
			}
			for gap, call := range calls {
				if gap == at[0] {
					Exec(t, producer, "begin; select 1")
				}
				if gap == at[1] {
					sendPaid(s, producer, "SENT")
				}
				if gap == at[2] {
					Exec(t, producer, "commit")
					sweepSteps(s)
				}
				call()
			}
			if at[2] > 0 {
				sweepSteps(s)
				s.Resume()
			}
			sendPaid(s, s.Pool, "DUPLICATE")
			s.AwaitPaid(worker, "DONE")
		}
	}
}

func TestE5_E6_OpenSignalAtTheDeadline(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	producer := e.Session(t, RepeatableRead)
	for end, want := range map[string]gen.StepState{"commit": "DONE", "rollback": "TIMED_OUT"} {
		for _, suspended := range []bool{false, true} {
			s := e.NewStepEnv(t)
			s.AwaitPaid(s.Pool, "WAITING")
			if suspended {
				s.Suspend(s.Pool)
			}
			Exec(t, producer, "begin")
			sendPaid(s, producer, "SENT")
			clock.Forward(t, time.Hour)
			if !suspended {
				s.AwaitPaid(s.Pool, "WAITING")
			}
			s.Suspend(s.Pool) // The producer's signal is still uncommitted. This call must not block on it, whether or not the task is already suspended.
			wantNotDue(s)
			Exec(t, producer, end)
			clock.Forward(t, time.Second)
			s.Resume()
			s.AwaitPaid(s.Pool, want)
			s.AwaitPaid(s.Pool, want)
		}
	}

	s := e.NewStepEnv(t)
	Exec(t, producer, "begin")
	Exec(t, producer, "select from pgqueue.task where namespace = $1", s.NS) // takes the snapshot, on Citus too
	s.Must(s.Pool, "select pgqueue.await_signal(@, 'paid', '0', $1)")
	WantError(t, s.SQL(producer, "select pgqueue.send_signal('paid', null, null, 'send', 'k', $1)"), "40001")
	sendPaid(s, s.Pool, "TOO_LATE")
	s.WantSteps("paid TIMED_OUT")
}

func TestE7_RescheduleMovesTheDeadline(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	s := e.NewStepEnv(t)
	s.AwaitPaid(s.Pool, "WAITING")
	s.Suspend(s.Pool)
	Exec(t, s.Pool, "select pgqueue.reschedule($2, delay => '3 hours', namespace => $1)", s.NS, s.Claimed.ID.String())
	clock.Forward(t, 2*time.Hour)
	wantNotDue(s)
	sendPaid(s, s.Pool, "SENT")
	s.Resume()
	s.AwaitPaid(s.Pool, "DONE")
}
