package pgqueue

import (
	"testing"
	"testing/synctest"
	"time"
)

// L19: the worker claims when the database has asked it to, and remembers that time across claims that do not repeat it.
func TestL19_DueTimer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := claimPacer{wake: newSignal(), poll: time.Hour, pause: time.Hour}
		// expect simulates an empty claim that asks for the next after the given delay, or not at all if that is 0.
		expect := func(what string, delay, minPause, maxPause time.Duration, routine bool) {
			t.Helper()
			start, nextPoll := time.Now(), time.Time{}
			if delay > 0 {
				nextPoll = start.Add(delay)
			}
			p.record(start, nextPoll)
			p.next(t.Context(), 0)
			if pause := time.Since(start); pause < minPause || pause > maxPause || p.routine != routine {
				t.Errorf("%s: paused %s, routine is %t; want %s to %s and %t", what, pause, p.routine, minPause, maxPause, routine)
			}
		}
		expect("a task is due", time.Second, time.Second, time.Second, true)
		expect("no task is left", 0, 54*time.Minute, 66*time.Minute, true)
		time.AfterFunc(time.Second, p.wake.notify)
		expect("notified first", time.Minute, time.Second, time.Second, false)
		expect("the earlier time is kept", 2*time.Minute, 59*time.Second, 59*time.Second, true)
	})
}
