package integration_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (e *env) crash(t testing.TB) gen.Reaped {
	t.Helper()
	exec(t, e.pool, "update pgqueue.lease set expires_at = renewed_at where namespace = $1 and closed_at is null", e.ns)
	return e.reap(t, e.pool)
}

// L17: prefetching claims tasks before the worker has a free slot for them. It skips a task that is on its last attempt, has a resource
// key, or was running when a worker crashed (a suspect).
func TestL17_Prefetch(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	e.limit(t, gen.DeclareScopeParams{Key: "k", Rate: ptr(1), Per: ptr(time.Hour)})
	suspect := e.add(t, gen.EnqueueParams{})
	e.wantDue(t, suspect)
	e.crash(t)
	starting := e.add(t, gen.EnqueueParams{MaxAttempts: ptr(1), Priority: ptr(1)})
	last, keyed, safe := e.add(t, gen.EnqueueParams{MaxAttempts: ptr(1)}), e.keyed(t, "k"), e.add(t, gen.EnqueueParams{})
	p := gen.ClaimParams{LeaseID: e.lease(t, time.Hour), MaxTasks: ptr(10), Prefetch: ptr(9), Namespace: &e.ns}
	claimed, err := gen.Claim(t.Context(), e.pool, p)
	if err != nil || len(claimed) != 2 || claimed[0].ID != starting || claimed[1].ID != safe {
		t.Fatalf("claimed %s, %v", show(claimed), err)
	}
	if reaped := e.crash(t); reaped.Lost != 1 {
		t.Errorf("reaped %s, want only the task that started to be lost", show(reaped))
	}
	if again := e.wantDue(t, last, keyed, suspect, safe); again[0].Attempt != 1 || again[1].Attempt != 1 {
		t.Errorf("attempts were spent: %s", show(again))
	}
	p.Prefetch = ptr(11)
	_, err = gen.Claim(t.Context(), e.pool, p)
	wantError(t, err, "22023")
	checkInvariants(t, e.pool)
}

// L17: the Go worker uses the prefetch argument of pgqueue.claim to say how many of the requested tasks it has no free slot for. The
// database can then avoid prefetching tasks on their last attempt. NoPrefetch disables prefetching.
func TestL17_WorkerPrefetch(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for off, attempts := range map[bool]int{false: 1, true: 10} {
		h := newClientEnv(t)
		// After a claim returns a task that is on its last attempt, the worker's next claim does not try to prefetch. So give the first
		// three tasks 10 attempts in both cases, which lets the worker try.
		h.exec(t, "select count(pgqueue.enqueue('job', '{}', max_attempts => case when i <= 3 then 10 else $1::integer end)) from generate_series(1, 40) i", attempts)
		largest := 0
		client, err := pgqueue.NewClient(t.Context(), h.db.Pool(t), pgqueue.Config{Logger: testLog(t), Middleware: []pgqueue.Middleware{{
			Claimed: func(_ context.Context, _ string, tasks int, _ time.Duration, _ error) { largest = max(largest, tasks) },
		}}})
		if err != nil {
			t.Fatal(err)
		}
		w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 1, NoListen: true, NoPrefetch: off})
		pgqueue.Handle(w, plainJob, func(context.Context, *pgqueue.Task[job]) error { return nil })
		if err := w.RunUntilEmpty(t.Context()); err != nil {
			t.Fatal(err)
		}
		if largest > 3 || off && largest > 1 {
			t.Errorf("NoPrefetch %t: a claim returned %d tasks", off, largest)
		}
		h.awaitRow(t, "select from pgqueue.task where status = 'SUCCESSFUL' having count(*) = 40")
	}
}

// L18: if one task crashes every worker that runs it, only that task becomes LOST, wherever it is in the queue. diagnose reports the task.
func TestL18_PoisonTask(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cases := map[string]func(*testing.T, *env){}
	for _, attempts := range []int{2, 3, 10} {
		for _, position := range []int{0, 19} {
			cases[fmt.Sprintf("%d attempts, position %d", attempts, position)] = func(t *testing.T, e *env) {
				ids := make([]uuid.UUID, 20)
				for i := range ids {
					ids[i] = e.add(t, gen.EnqueueParams{MaxAttempts: &attempts})
				}
				poison := ids[position]
				for running := e.claimAllDue(t); len(running) > 0; running = e.claimAllDue(t) {
					if _, found := running[poison]; found {
						e.crash(t)
						continue
					}
					for _, task := range running {
						e.complete(t, e.pool, task)
					}
				}
				if n := e.countStatus(t, gen.TaskStatusSuccessful); n != 19 || e.task(t, poison).Status != gen.TaskStatusLost {
					t.Errorf("%d tasks succeeded, and the poison task is %s", n, e.task(t, poison).Status)
				}
				said := value[[]string](t, e.pool, "select array_agg(description) from pgqueue.diagnose(namespace => $1) where check_name = 'poison_tasks'", e.ns)
				if len(said) != 1 || !strings.Contains(said[0], poison.String()) {
					t.Errorf("diagnose says %q", said)
				}
			}
		}
	}
	scenarios(t, cases)
}

// L18: tasks that were running when their worker crashed may run together again. After a second crash, each lease may run only a limited
// number of them (here one) at a time, even over several claims. The limit delays neither other tasks nor other workers.
func TestL18_Suspects(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	ids := e.graph(t, nil, nil, nil)
	for range 2 {
		e.wantDue(t, ids...)
		e.crash(t)
	}
	lease := e.lease(t, time.Hour)
	first := e.wantStarts(t, e.pool, lease, ids[0], e.add(t, gen.EnqueueParams{}))[0]
	e.wantStarts(t, e.pool, lease, e.add(t, gen.EnqueueParams{}))
	e.wantDue(t, ids[1])
	// Once ids[0] reports an outcome, here a snooze, the limit on crashed tasks no longer applies to it, so it can run together with
	// ids[2].
	exec(t, e.pool, "select pgqueue.snooze($1, $2, '0', $3)", first.ID, first.LeaseNumber, e.ns)
	e.wantStarts(t, e.pool, lease, ids[2], ids[0])
	checkInvariants(t, e.pool)
}

// L19: next_due considers only the tasks that the lease's worker can claim. It ignores tasks of other types, tasks in paused queues and
// tasks that wait for other tasks.
func TestL19_NextDue(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	lease := value[uuid.UUID](t, e.pool, "select pgqueue.open_lease('w', '1 hour', queues => '{*}', task_names => '{mine}', namespace => $1)", e.ns)
	expect := func(since, want time.Duration) {
		t.Helper()
		if got, err := gen.NextDue(t.Context(), e.pool, gen.NextDueParams{LeaseID: lease, Since: &since, Namespace: &e.ns}); err != nil || got != want {
			t.Errorf("next_due is %s, %v, want %s", got, err, want)
		}
	}
	expect(0, 24*time.Hour)
	exec(t, e.pool, "select pgqueue.pause_queue('paused', $1)", e.ns)
	e.enqueueItems(t, `[{"task_name": "other", "delay": "1 s"}, {"task_name": "mine", "delay": "2 s", "queue": "paused"}, {"task_name": "mine", "delay": "3 s", "after": [1]},
		{"task_name": "mine", "delay": "4 s", "priority": -100}, {"task_name": "mine", "delay": "9 s"}]`)
	expect(0, 4*time.Second)
	clock.forward(t, 5*time.Second)
	expect(0, 4*time.Second)
	expect(2*time.Second, 0)
}

// L19: a worker that never polls still runs a delayed task and its retry.
func TestL19_WorkerWakesWhenDue(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t)
	w := h.newWorker(func(c *pgqueue.WorkerConfig) { c.PollInterval = time.Hour })
	pgqueue.Handle(w, plainJob, func(_ context.Context, task *pgqueue.Task[job]) error {
		if task.Attempt == 1 {
			return errors.New("try again")
		}
		return nil
	})
	startWorker(t, w)
	h.awaitRow(t, "select from pgqueue.queue where waiting_until is not null")
	h.exec(t, "select pgqueue.enqueue('job', '{}', delay => '200 ms', backoff => '200 ms')")
	h.awaitRow(t, "select from pgqueue.task where status = 'SUCCESSFUL'")
}

// L20: if a failover loses a claim, the new primary, which is on a later WAL timeline, does not issue the same lease number again. The test
// simulates each failover by rolling back the claims and redefining _timeline.
func TestL20_LeaseNumbersAcrossTimelines(t *testing.T) {
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	id, lease, conn := e.add(t, gen.EnqueueParams{}), e.lease(t, time.Hour), e.session(t, readCommitted)
	issued := map[int]int{}
	for timeline := 1; timeline <= 9; timeline++ {
		exec(t, e.pool, fmt.Sprintf("create or replace function pgqueue._timeline() returns integer language sql immutable as 'select %d'", timeline))
		exec(t, conn, "begin")
		for range 3 {
			number := e.claim(t, conn, lease, id).LeaseNumber
			if earlier, found := issued[number]; found {
				t.Errorf("timelines %d and %d both issued %d", earlier, timeline, number)
			}
			issued[number] = timeline
			exec(t, conn, "select pgqueue.snooze($1, $2, '0', $3)", id, number, e.ns)
		}
		exec(t, conn, "rollback")
	}
}

// L18: a task that was running when its worker crashed is a suspect, and a lease runs only a limited number of suspects concurrently. Once
// the task reports an outcome, it stops counting toward that limit, even if the same lease claims it again.
func TestL18_FormerSuspect(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	ids := e.enqueueItems(t, `[{"task_name": "a", "priority": 1}, {"task_name": "b"}, {"task_name": "last attempt", "max_attempts": 2}]`)
	e.wantDue(t, ids...)
	e.crash(t)
	lease := e.lease(t, time.Hour)
	running := e.wantStarts(t, e.pool, lease, ids[0], ids[1])
	exec(t, e.pool, "select pgqueue.snooze($1, $2, '0', $3)", ids[0], running[0].LeaseNumber, e.ns)
	e.wantStarts(t, e.pool, lease, ids[0])
	e.complete(t, e.pool, running[1])
	e.wantStarts(t, e.pool, lease, ids[2])
}
