package pgqueue

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// L19: dueTimer.wait returns when the next task is due. It does not query the due time again until that time passes or the worker is woken.
func TestL19_DueTimer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const poll = 2 * time.Second
		wake, due, queries := newSignal(), time.Now().Add(poll+200*time.Millisecond), 0
		timer := dueTimer{query: func(context.Context, time.Duration) time.Duration { queries++; return time.Until(due) }}
		expect := func(what string, pause time.Duration, wantQueries int) {
			t.Helper()
			begun := time.Now()
			timer.wait(t.Context(), wake, begun, poll)
			if got := time.Since(begun); got != pause || queries != wantQueries {
				t.Errorf("%s: paused %s after %d queries, want %s and %d", what, got, queries, pause, wantQueries)
			}
		}
		expect("due after the next poll", poll, 1)
		expect("due", 200*time.Millisecond, 1)
		due = due.Add(time.Hour)
		for range 10 {
			expect("idle", poll, 2)
		}
		due = time.Now().Add(time.Second)
		wake.notify()
		expect("notified", 0, 2)
		expect("the new task", time.Second, 3)
	})
}
