package pgqueue

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPace(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		wake := newSignal()
		p := claimPacer{wake: wake, poll: 2 * time.Second, pause: 2 * time.Second}
		woken := false // set to true to simulate a notification during the next call of look
		// look simulates a claim that takes a millisecond and returns the given number of tasks. It returns how long the pacer paused
		// afterwards, and the claim's wait_for argument.
		look := func(tasks int) (pause, waitFor time.Duration) {
			waitFor = *p.waitFor()
			begun := time.Now()
			wake.reset()
			time.Sleep(time.Millisecond)
			if woken {
				wake.notify()
			}
			woken = false
			p.next(t.Context(), begun, tasks)
			return time.Since(begun) - time.Millisecond, waitFor
		}
		expect := func(what string, tasks int, least, most, says time.Duration) {
			t.Helper()
			if pause, waitFor := look(tasks); pause < least || pause > most || waitFor != says {
				t.Errorf("%s: paused %v and said %v, want %v to %v and %v", what, pause, waitFor, least, most, says)
			}
		}
		const waits, poll = 6 * time.Second, 2 * time.Second
		expect("the first look says that it waits", 0, 0, 0, waits)
		expect("the second found nothing either", 0, poll*9/10, poll*11/10, waits)
		expect("it is known to wait", 0, poll*9/10, poll*11/10, waits)
		woken = true
		expect("woken in its pause", 0, 0, 0, waits)
		expect("a lone task", 1, poll*9/10, poll*11/10, waits)
		expect("nothing since", 0, poll*9/10, poll*11/10, waits)
		woken = true
		expect("a task", 1, 0, 0, waits)
		expect("and another at once: a flow", 1, streamPollInterval, streamPollInterval, waits)
		for range 10 {
			expect("the flow goes on", 1, streamPollInterval, streamPollInterval, 0)
		}
		expect("a gap", 0, streamPollInterval, streamPollInterval, 0)
		expect("the flow has ended", 0, 0, 0, 0)
		expect("it says that it waits", 0, 0, 0, waits)
		for pause := streamPollInterval; pause < poll; pause *= 2 {
			expect("ever longer pauses", 0, pause*9/10, pause*11/10, waits)
		}
		expect("idle", 0, poll*9/10, poll*11/10, waits)
	})
}

func TestPacePollsAfterFutileWakes(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		idle  time.Duration // how long the worker is idle before each wake-up
		claim time.Duration
		tasks []int // the number of tasks that each successive claim returns; the list repeats
		polls bool
	}{
		"always futile": {time.Millisecond, 0, []int{0}, true},
		"mostly futile": {5 * time.Millisecond, 0, []int{0, 0, 0, 1}, true},
		"half useful":   {15 * time.Millisecond, 0, []int{0, 1}, false},
		"infrequent":    {2 * idleAfter, 0, []int{0}, false},
		"slow claims":   {time.Millisecond, maxFutileTime, []int{0, 0, 1, 1}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				p := claimPacer{wake: newSignal(), poll: time.Hour, pause: time.Hour}
				for i := 0; i < 50 && !p.polling(); i++ {
					p.wake.reset()
					time.Sleep(c.claim)
					ring := time.AfterFunc(c.idle, p.wake.notify)
					p.next(t.Context(), time.Now(), c.tasks[i%len(c.tasks)])
					ring.Stop()
				}
				if p.polling() != c.polls || (*p.waitFor() == 0) != c.polls {
					t.Fatalf("polling is %t with wait_for %s, want %t", p.polling(), *p.waitFor(), c.polls)
				}
				time.Sleep(pollingPeriod)
				if p.next(t.Context(), time.Now(), 0); p.polling() || *p.waitFor() == 0 {
					t.Error("notifications stay off")
				}
			})
		})
	}
}
