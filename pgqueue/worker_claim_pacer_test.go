package pgqueue

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const poll = 2 * time.Second
		p := claimPacer{wake: newSignal(), poll: poll, pause: poll}
		// expect checks the pause after a claim that has returned this many tasks. Periodic polls have a jitter of a tenth.
		expect := func(what string, tasks int, want time.Duration) {
			t.Helper()
			begun := time.Now()
			p.next(t.Context(), tasks)
			if pause := time.Since(begun); pause < want*9/10 || pause > want*11/10 || p.routine != (want > 0) {
				t.Errorf("%s: paused %v with routine %t, want %v", what, pause, p.routine, want)
			}
		}
		expect("empty claim", 0, poll)
		expect("single task", 1, poll)
		p.wake.notify()
		expect("woken during the claim", 1, 0)
		for range 10 {
			expect("stream without notifications", 1, shortestPause)
		}
		for pause := 2 * shortestPause; pause < poll; pause *= 2 {
			expect("exponential backoff", 0, pause)
		}
		expect("idle", 0, poll)

		p.listening = true
		p.wake.notify()
		expect("notified during the claim", 1, 0)
		expect("stream with notifications", 1, poll)
		p.record(time.Now(), time.Now().Add(30*time.Millisecond))
		expect("the database asks for a claim", 0, 30*time.Millisecond)
		p.record(time.Now(), time.Time{})
		expect("idle again", 0, poll)
		p.lastTasksAt = time.Now() // the periodic claim has filled the worker's slots
		for range 3 {
			expect("stream whose producers do not notify", 1, shortestPause)
		}
	})
}
