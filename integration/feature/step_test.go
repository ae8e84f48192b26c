package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestE1_E3_StepsLastUntilTheTaskStartsOver(t *testing.T) {
	t.Parallel()
	s := newEnv(t).newStepEnv(t)
	keys := map[string]bool{}
	for _, startOver := range []func(){
		func() {
			s.must(s.pool, "select pgqueue.fail(@, 'boom', discard => true, namespace => $1)")
			exec(t, s.pool, "select pgqueue.retry($2, $1, start_over => true)", s.ns, s.claimed.ID.String())
		},
		func() {
			s.must(s.pool, "select pgqueue.sleep(@, 'pause', '1 hour', $1)")
			s.suspend(s.pool)
			s.must(s.pool, "select pgqueue.enqueue('send', '2', active_key => 'k', on_duplicate => 'LATEST', namespace => $1)")
		},
	} {
		s.must(s.pool, "select pgqueue.save_step(@, 'b', '1', $1), pgqueue.save_step(@, 'b', '2', $1), pgqueue.save_step(@, 'a', null, $1), pgqueue.set_progress(@, '5', $1)")
		s.sendPaid(s.pool, "SENT")
		before, stale := s.checkpoint(), *s
		keys[before.Generation.String()] = true
		s.must(s.pool, "select pgqueue.fail(@, 'boom', discard => true, namespace => $1), pgqueue._archive_step($1, 'infinity', 10)")
		s.retry(t, s.pool, s.claimed.ID)
		s.resume()
		for _, call := range []string{"save_step(@, 'c', '1', $1)", "get_checkpoint(@, $1)", "sleep(@, 'c', '0', $1)", "await_signal(@, 'c', '0', $1)"} {
			wantError(t, stale.sql(s.pool, "select pgqueue."+call), "PQ011")
		}
		s.wantSteps(`b DONE 1, a DONE null, paid UNREAD "SENT"`)
		if after := s.checkpoint(); show(after) != show(before) {
			t.Fatalf("a retry changed %s to %s", show(before), show(after))
		}
		startOver()
		s.resume()
		s.wantNoStepRows()
		if after := s.checkpoint(); keys[after.Generation.String()] || after.Progress != nil {
			t.Fatalf("after starting over: %s", show(after))
		}
	}
}

func TestE1_StepsAreDeletedWithTheirTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	conn := e.session(t, repeatableRead)
	for _, retention := range []string{"0", "1 day"} {
		s := e.newStepEnv(t)
		s.must(s.pool, "select pgqueue.save_step(@, 'a', '1', $1), pgqueue.set_retention('"+retention+"', namespace => $1)")
		s.sendPaid(s.pool, "SENT")
		exec(t, conn, "begin")
		s.must(conn, "select pgqueue.send_signal('late', null, null, 'send', 'k', $1)")
		s.complete(t, s.pool, s.claimed)
		s.prune(t, s.pool)
		s.wantNoStepRows()
		exec(t, conn, "commit")
		s.sweepSteps()
		s.wantNoStepRows()
		s.sendPaid(s.pool, "NOT_FOUND")

		// A signal that is sent before the task runs, and never read, is deleted with the task.
		s.claimed.ID = s.create(t, s.active("k"))
		s.sendPaid(s.pool, "SENT")
		s.sweepSteps()
		s.resume()
		s.complete(t, s.pool, s.claimed)
		s.prune(t, s.pool)
		s.wantNoStepRows()

		// A step is deleted even if the transaction that completes the task took its snapshot before the step was saved.
		s.claimed = s.claim(t, s.pool, s.leaseID, value[[16]byte](t, s.pool, "select task_id from pgqueue.enqueue('send', namespace => $1)", s.ns))
		exec(t, conn, "begin; select 1")
		s.must(s.pool, "select pgqueue.save_step(@, 'a', '1', $1)")
		s.complete(t, conn, s.claimed)
		exec(t, conn, "commit")
		s.prune(t, s.pool)
		s.sweepSteps()
		s.wantNoStepRows()
	}
}

func TestE1_StepLimits(t *testing.T) {
	t.Parallel()
	s := newEnv(t).newStepEnv(t)
	rejects := func(call, message string) {
		t.Helper()
		if failed := wantError(t, s.sql(s.pool, "select pgqueue."+call), "22023"); !strings.Contains(failed.Message, message) {
			t.Errorf("%s: %v, want %q", call, failed, message)
		}
	}
	s.must(s.pool, "select pgqueue.save_step(@, 'a', '1', $1)")
	rejects("save_step(@, '', '1', $1)", "name is empty")
	rejects("save_step(@, 'b', to_jsonb(repeat('x', 1048575)), $1)", "at most 1048576")
	rejects("sleep(@, 'a', '1 hour', $1)", "already used by a step")
	rejects("sleep(@, 'b', '-1 hour', $1)", "duration is")
	rejects("await_signal(@, 'b', null, $1)", "timeout is null")
	rejects("send_signal('b', active_key => 'k', namespace => $1)", "pass either")
	rejects("send_signal('b', null, gen_random_uuid(), 'send', 'k', $1)", "pass either")
	exec(t, s.pool, `insert into pgqueue.step select $1::text, $2::uuid, i::text, i, 'STEP', 'DONE', 1, 16800, 'epoch' from generate_series(2, 999) i`, s.ns, s.claimed.ID.String())
	exec(t, s.pool, `insert into pgqueue.signal select $1::text, $2::uuid, $2::uuid, i::text, 1, 'epoch', '1' from generate_series(1, 1000) i`, s.ns, s.claimed.ID.String())
	rejects("save_step(@, 'b', to_jsonb(repeat('x', 20000)), $1)", "at most 16777216")
	s.must(s.pool, "select pgqueue.save_step(@, 'b', '1', $1), pgqueue.save_step(@, 'b', '1', $1)")
	rejects("save_step(@, 'c', '1', $1)", "at most 1000 steps")
	rejects("send_signal('b', null, null, 'send', 'k', $1)", "at most 1000 signals")
}

// The test interleaves a producer's three actions (take a snapshot, send a signal, commit) with a worker's calls. Each triple in the loop
// gives, for each action, the index of the worker call that it precedes. Everything runs in one goroutine, so a call that blocks makes the
// test fail.
func TestE5_E6_SignalAtEveryPoint(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for _, level := range levels {
		producer, worker := e.session(t, level), e.session(t, min(level, repeatableRead))
		for _, at := range [][3]int{{0, 0, 0}, {0, 0, 2}, {0, 0, 4}, {1, 1, 1}, {1, 1, 2}, {1, 1, 3}, {1, 3, 3}, {3, 3, 4}, {0, 4, 4}, {1, 4, 4}, {4, 4, 4}} {
			s := e.newStepEnv(t)
			calls := []func(){
				func() { s.must(worker, "select pgqueue.await_signal(@, 'paid', '1 hour', $1)") },
				func() { exec(t, worker, "begin; select 1") },
				func() { s.suspend(worker) },
				func() { exec(t, worker, "commit") },
				func() {},
			}
			if at[2] == 0 { // the signal commits first, so the worker does not need to wait or suspend the task
				calls = calls[4:]
			}
			for gap, call := range calls {
				if gap == at[0] {
					exec(t, producer, "begin; select 1")
				}
				if gap == at[1] {
					s.sendPaid(producer, "SENT")
				}
				if gap == at[2] {
					exec(t, producer, "commit")
					s.sweepSteps()
				}
				call()
			}
			if at[2] > 0 {
				s.sweepSteps()
				s.resume()
			}
			s.sendPaid(s.pool, "DUPLICATE")
			s.awaitPaid(worker, "DONE")
		}
	}
}

func TestE5_E6_OpenSignalAtTheDeadline(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	producer := e.session(t, repeatableRead)
	for end, want := range map[string]gen.StepState{"commit": "DONE", "rollback": "TIMED_OUT"} {
		for _, suspended := range []bool{false, true} {
			s := e.newStepEnv(t)
			s.awaitPaid(s.pool, "WAITING")
			if suspended {
				s.suspend(s.pool)
			}
			exec(t, producer, "begin")
			s.sendPaid(producer, "SENT")
			clock.forward(t, time.Hour)
			if !suspended {
				s.awaitPaid(s.pool, "WAITING")
			}
			s.suspend(s.pool) // The producer's signal is still uncommitted. This call must not block on it, whether or not the task is already suspended.
			s.wantNotDue()
			exec(t, producer, end)
			clock.forward(t, time.Second)
			s.resume()
			s.awaitPaid(s.pool, want)
			s.awaitPaid(s.pool, want)
		}
	}

	s := e.newStepEnv(t)
	exec(t, producer, "begin")
	exec(t, producer, "select from pgqueue.task where namespace = $1", s.ns) // takes the snapshot, on Citus too
	s.must(s.pool, "select pgqueue.await_signal(@, 'paid', '0', $1)")
	wantError(t, s.sql(producer, "select pgqueue.send_signal('paid', null, null, 'send', 'k', $1)"), "40001")
	s.sendPaid(s.pool, "TOO_LATE")
	s.wantSteps("paid TIMED_OUT")
}

func TestE7_RescheduleMovesTheDeadline(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	s := e.newStepEnv(t)
	s.awaitPaid(s.pool, "WAITING")
	s.suspend(s.pool)
	exec(t, s.pool, "select pgqueue.reschedule($2, delay => '3 hours', namespace => $1)", s.ns, s.claimed.ID.String())
	clock.forward(t, 2*time.Hour)
	s.wantNotDue()
	s.sendPaid(s.pool, "SENT")
	s.resume()
	s.awaitPaid(s.pool, "DONE")
}
