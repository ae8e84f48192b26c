package pgqueuetest

import (
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Expire makes a READY task, as returned by [RequireEnqueued], reach its expiry now. Its active key is free immediately, and the next call
// to [Drain] or [DrainWith] discards the task. The test fails if the task was enqueued without an expiry.
func Expire(t testing.TB, db pgqueue.DB, task pgqueue.TaskInfo) {
	t.Helper()
	found, err := gen.GetExpiry(t.Context(), db, gen.GetExpiryParams{TaskID: task.ID, Namespace: &task.Namespace})
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	if len(found) == 0 || found[0].ExpiresAt == nil {
		t.Fatalf("pgqueuetest: task %s (%s) has no expiry", task.Name, task.ID)
	}
	_, err = gen.Reschedule(t.Context(), db, gen.RescheduleParams{TaskID: task.ID, ExpiresAt: &task.CreatedAt, Namespace: &task.Namespace})
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
}

// lifetime is the time that a [Task] has left until its expiry. Only Task.Advance shortens it.
type lifetime struct {
	limited bool
	left    time.Duration
	expired bool // whether the task was discarded because of its expiry
}

func lifetimeOf(r pgqueue.Request) lifetime {
	if r.ExpiresAt.IsZero() {
		return lifetime{limited: r.ExpiresAfter > 0, left: r.ExpiresAfter}
	}
	return lifetime{limited: true, left: time.Until(r.ExpiresAt)}
}

func (l *lifetime) endsWithin(d time.Duration) bool { return l.limited && l.left <= d }

// status applies the task's expiry to the status that an attempt has produced, given the handler's error err. It returns DISCARDED if the
// status is READY and the task would expire before the end of the delay that err requests. Otherwise it returns the status unchanged. A
// task that is suspended in a sleep or wait is not discarded here, because the sleep or wait can end early. l.expired records whether the
// task was discarded here.
func (l *lifetime) status(status pgqueue.TaskStatus, err error) pgqueue.TaskStatus {
	l.expired = status == pgqueue.Ready && l.endsWithin(pgqueue.RequestedDelay(err)) && !checkpoint.IsSuspension(err)
	if l.expired {
		return pgqueue.Discarded
	}
	return status
}

// expiredOutcome discards a task that expired before its next run could start, and returns that outcome.
func (k *Task[T]) expiredOutcome() Outcome {
	k.expiry.expired = true
	k.last = Outcome{Status: pgqueue.Discarded, Progress: k.memory.Progress, TaskID: k.next.ID, Name: k.next.Name}
	return k.last
}

// finalError returns the text of the error that ended the task, or ReasonExpired if the task was discarded because of its expiry.
func (k *Task[T]) finalError() string {
	if k.expiry.expired {
		return string(pgqueue.ReasonExpired)
	}
	return k.last.Err.Error()
}
