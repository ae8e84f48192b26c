package feature_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// These tests cover the cases in which outcomes and claims must not, or cannot, wake tasks past the front of a wait list.

// S8: a worker whose task is first gets it, however it polls, beside a worker that takes the key again as soon as a task ends.
func TestS8_WorkerThatPollsRarely(t *testing.T) {
	t.Parallel()
	const poll = "select count(id) from pgqueue.poll($1::uuid, 1, namespace => $2::text)"
	for name, c := range map[string]struct {
		task, call string
		seconds    int
	}{
		"claim":         {"export", "select count(*) from pgqueue.claim($1::uuid, max_tasks => 1, namespace => $2::text)", 2},
		"long interval": {"export", poll, 5},
		"codec key":     {"mail", poll, 2},
	} {
		t.Run(name, func(t *testing.T) {
			q := newLimitEnv(t)
			q.load(150, onKey+", 'payload', 1, 'task_name', '"+c.task+"'")
			q.twoServices(0, 0)
			Exec(t, q.Pool, `update pgqueue.task_live set policy = jsonb_build_object('requires', array[pgqueue._key_capability('0123abcd')])
				where namespace = $1::text and payload = '1'`, q.NS)
			rare := Value[uuid.UUID](t, q.Pool, `select pgqueue.open_lease('w', '1 day', '{default}', array[$2::text],
				codec_keys => '{0123abcd}', namespace => $1::text)`, q.NS, c.task)
			var running []uuid.UUID
			for polls := 1; Value[int](t, q.Pool, c.call, rare.String(), q.NS) == 0; polls++ {
				if polls == 4 {
					t.Fatal("the first task has not started after 4 polls")
				}
				q.after(0)
				for range c.seconds {
					q.after(time.Second)
					q.finish(running)
					running = q.pollFor(q.lease, 1)
				}
			}
		})
	}
}

// S5: while outcomes wake a busy worker's tasks instead of an idle one's, the sweep returns soon even if it finds the key full.
func TestS5_SweepFollowsABacklogBetweenAnotherType(t *testing.T) {
	t.Parallel()
	const soon = 100 * time.Millisecond
	q := newLimitEnv(t)
	ids := q.load(20, onKey+", 'task_name', case when i % 2 = 0 then 'other' else 'work' end")
	q.blockAll()
	q.pollFor(q.workerFor("{other}"), 0)
	q.lease = q.workerFor("{work}")
	q.after(0)
	q.after(soon)
	q.starts(ids[1])
	q.clock.Forward(t, soon)
	if next := q.Sweep(t); next > soon {
		t.Errorf("the sweep pauses for %v, want at most %v", next, soon)
	}
	q.clock.Forward(t, time.Second)
	if next := q.Sweep(t); next != time.Second {
		t.Errorf("once the key has been full for a second, the sweep pauses for %v, want 1s", next)
	}
}

// S17: a claim sets aside both new and woken tasks that cost more than a lowered rate, and reaches the task behind them.
func TestS17_OversizedTasksInAndOutOfAWaitList(t *testing.T) {
	t.Parallel()
	const costly = onKey + `, 'resource_costs', '{"k": 10}'::jsonb, 'run_after', timestamptz '2000-01-01' + i * interval '1 second'`
	q, _ := newBacklog(t, "'k', rate => 100, per => '1 second'", 40, costly)
	q.after(0)
	q.limit("'k', rate => 5, per => '1 second'")
	q.load(40, costly)
	plain := q.load(1, "'priority', 0")
	for claims := 1; len(q.pollFor(q.lease, 3)) != len(plain); claims++ {
		if claims == 20 {
			t.Fatal("the task without a key has not started")
		}
	}
}
