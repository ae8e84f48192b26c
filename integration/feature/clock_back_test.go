package feature_test

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// These tests cover maintenance after the server's clock has been set back.

const correction = 2 * time.Hour

// M1, S5: each job runs again, although its next run was recorded by the clock before the correction.
func TestM1_JobsAfterTheClockIsSetBack(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.complete(q.starts(q.load(1, onKey)...))
	Exec(t, q.Pool, `insert into pgqueue.chore (namespace, name, due_at) values ($1::text, 'audit', 'epoch')`, q.NS)
	run := func() time.Duration {
		q.PruneStep(t, q.Pool)
		next, err := gen.WakeStep(t.Context(), q.Pool, gen.WakeStepParams{Namespace: &q.NS})
		NoError(t, err)
		return next
	}
	run()
	q.clock.Stop(t, Noon.Add(-correction))
	q.limit("'z', capacity => 0")
	ids := q.load(1, "'resource_keys', array['z']")
	q.starts()
	q.limit("'z', capacity => 1")
	if next := run(); next > time.Second {
		t.Errorf("wake_step asks for a pause of %v", next)
	}
	q.starts(ids...)
	if ran := Value[string](t, q.Pool, `select string_agg(name, ', ' order by name) from pgqueue.chore
		where namespace = $1::text and due_at < $2::timestamptz`, q.NS, Noon); ran != "archive, audit, prune, prune bounds, wake" {
		t.Errorf("the jobs that ran are %q", ran)
	}
}

// S14: a rate that was in use before the correction goes on, at its rate, and does not stop when the clock reaches its old starts.
func TestS14_RateAfterTheClockIsSetBack(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.limit("'k', rate => 2, per => '1 second'")
	q.complete(q.starts(q.load(2, onKey)...))
	q.clock.Stop(t, Noon.Add(-correction))
	ids := q.load(6, onKey)
	q.starts(ids[:2]...)
	q.after(1100 * time.Millisecond)
	q.starts(ids[2:4]...)
	q.clock.Stop(t, Noon.Add(-10*time.Second))
	q.after(0)
	q.starts(ids[4:]...)
}

// Z6: the sweep passes on a sequence's turn that an outcome left to it before the correction.
func TestZ6_TurnAfterTheClockIsSetBack(t *testing.T) {
	t.Parallel()
	q := newLimitEnv(t)
	q.clock.Stop(t, Noon.Add(-correction))
	first := q.Add(t, gen.EnqueueParams{SequenceKey: new("s")})
	running := q.starts(first)
	producer := q.begin()
	Exec(t, producer, "select pgqueue.enqueue('work', sequence_key => 's', namespace => $1::text)", q.NS)
	q.clock.Stop(t, Noon)
	q.complete(running)
	Exec(t, producer, "commit")
	q.clock.Stop(t, Noon.Add(time.Minute-correction))
	q.after(0)
	if got := q.ClaimMany(t, q.Pool, q.lease, 1); len(got) != 1 {
		t.Error("the second task of the sequence does not start")
	}
}

// L1: a claim finds a task that was enqueued after the correction, although it has a position from before.
func TestL1_PositionAfterTheClockIsSetBack(t *testing.T) {
	t.Parallel()
	NotOnCitus(t, "claims cannot measure their reads there")
	q := newLimitEnv(t)
	q.load(3000, "'task_name', 'other'")
	q.lease = q.workerFor("{work}")
	q.starts()
	q.starts()
	if !Value[bool](t, q.Pool, "select exists (select from pgqueue.claim_position where namespace = $1::text and ranges is not null)", q.NS) {
		t.Fatal("the claims have saved no position")
	}
	q.clock.Stop(t, Noon.Add(-correction))
	ids := q.load(1, "'priority', 0")
	q.clock.Forward(t, 5*time.Minute)
	q.starts(ids...)
}
