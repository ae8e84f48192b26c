package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// endBackoff makes a task due now. The task stays blocked if it is also waiting for something other than its due time.
func (e *env) endBackoff(t testing.TB, id uuid.UUID) {
	t.Helper()
	exec(t, e.pool, "select pgqueue.run_now(array[$2::uuid], namespace => $1)", e.ns, id.String())
}

func TestF8_F9_FailuresOfOneKey(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	base, clock := newClockEnv(t)
	now := time.Now().Truncate(time.Second)
	clock.stop(t, now)
	latest := func(e *env, attempts int) request {
		r := e.latest("k", "1")
		r.MaxAttempts, r.Backoff, r.MaxBackoff = &attempts, ptr(time.Second), ptr(time.Minute)
		return r
	}
	// wantDelay checks that the task is due after the delay want, give or take 10% for jitter. It then advances the clock to the due time.
	wantDelay := func(t *testing.T, e *env, id uuid.UUID, want time.Duration) {
		t.Helper()
		start := e.task(t, id).RunAfter
		if got := start.Sub(now); got < want*9/10 || got > want*11/10 {
			t.Fatalf("the task starts in %s, want %s", got, want)
		}
		now = start
		clock.stop(t, now)
	}

	for attempts, status := range map[int]gen.TaskStatus{3: gen.TaskStatusDiscarded, 1: gen.TaskStatusFailed} {
		t.Run("each run "+string(status), func(t *testing.T) {
			e := base.newNamespace()
			lease, id := e.lease(t, time.Hour), e.create(t, latest(e, attempts))
			for n := range 5 {
				task := e.claim(t, e.pool, lease, id)
				id = e.create(t, latest(e, attempts))
				e.fail(t, e.pool, task, status)
				sooner := latest(e, attempts)
				sooner.Delay = ptr(time.Millisecond)
				e.enqueue(t, sooner)
				wantDelay(t, e, id, time.Second<<n)
			}
			for _, when := range []string{"before", "after"} {
				reports := e.failureReports(t)
				counts := value[string](t, e.pool, `select format('%s %s %s', c.failed_total, c.discarded_total, m.failed_last_minute)
					from (select * from pgqueue.counters where namespace = $1 offset 0) c, (select * from pgqueue.metrics where namespace = $1 offset 0) m`, e.ns)
				if counts != "5 0 5" || !strings.Contains(reports, "cause: 5 x boom. error: 5 x boom. 5 of the last 5 tasks") ||
					!strings.Contains(reports, "failed 5 times in a row. Last error: boom") {
					t.Errorf("%s archiving: counts %s, reports %q", when, counts, reports)
				}
				e.archiveAll(t)
			}

			if got := value[string](t, e.pool, `select format('%s %s', f.task_ids[1], c.retrying)
				from pgqueue.find_tasks('{RETRYING}', namespace => $1) f, pgqueue.count_waiting($1) c`, e.ns); got != id.String()+" 1" {
				t.Errorf("RETRYING: %s, want the follower", got)
			}

			// A success resets the count of consecutive failures, so the next backoff is one second again.
			task := e.claim(t, e.pool, lease, id)
			id = e.create(t, latest(e, 3))
			e.complete(t, e.pool, task)
			e.fail(t, e.pool, e.claim(t, e.pool, lease, id), gen.TaskStatusReady)
			wantDelay(t, e, id, time.Second)
			e.checkNamespace(t)
		})
	}

	t.Run("follower that the outcome cannot see", func(t *testing.T) {
		e := base.newNamespace()
		task := e.claim(t, e.pool, e.lease(t, time.Hour), e.create(t, latest(e, 3)))
		producer := e.openTransaction(t, readCommitted)
		follower := wantCreated(t, enqueue(t, producer, latest(e, 3)))
		e.fail(t, e.pool, task, gen.TaskStatusReady)
		exec(t, producer, "commit")
		e.wake(t)
		e.wantStatus(t, task.ID, gen.TaskStatusDiscarded)
		wantDelay(t, e, follower, time.Second)
		if got := e.failureReports(t); !strings.Contains(got, "cause: 1 x boom") {
			t.Errorf("reports %q", got)
		}
	})

	t.Run("a snooze is no failure", func(t *testing.T) {
		e := base.newNamespace()
		lease, id := e.lease(t, time.Hour), e.create(t, latest(e, 3))
		e.fail(t, e.pool, e.claim(t, e.pool, lease, id), gen.TaskStatusReady)
		wantDelay(t, e, id, time.Second)
		e.claim(t, e.pool, lease, id)
		follower := e.create(t, latest(e, 3))
		exec(t, e.pool, "select pgqueue.snooze($2, 2, '1 hour', $1)", e.ns, id.String())
		wantDelay(t, e, follower, 0)
		if got := e.failureReports(t); strings.Contains(got, "boom") {
			t.Errorf("reports %q", got)
		}
	})
}
