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
		woken := false // set to true to simulate a notification during the next call of claim
		// claim simulates a claim that takes a millisecond and returns the given number of tasks. It returns how long the pacer paused
		// afterwards, and the claim's wait_for argument.
		claim := func(tasks int) (pause, waitFor time.Duration) {
			waitFor = *p.waitFor()
			begun := time.Now()
			wake.reset()
			time.Sleep(time.Millisecond)
			if woken {
				wake.notify()
			}
			woken = false
			p.next(t.Context(), tasks)
			return time.Since(begun) - time.Millisecond, waitFor
		}
		expect := func(what string, tasks int, minPause, maxPause, wantWaitFor time.Duration) {
			t.Helper()
			if pause, waitFor := claim(tasks); pause < minPause || pause > maxPause || waitFor != wantWaitFor {
				t.Errorf("%s: paused %v with wait_for %v, want %v to %v and %v", what, pause, waitFor, minPause, maxPause, wantWaitFor)
			}
		}
		const registered, poll = 6 * time.Second, 2 * time.Second
		expect("empty claim", 0, poll*9/10, poll*11/10, registered)
		woken = true
		expect("notified during the claim", 0, 0, 0, registered)
		expect("single task", 1, poll*9/10, poll*11/10, registered)
		expect("empty claim after a single task", 0, poll*9/10, poll*11/10, registered)
		woken = true
		expect("task with a notification", 1, 0, 0, registered)
		expect("second task immediately starts a stream", 1, streamPollInterval, streamPollInterval, registered)
		for range 10 {
			expect("stream continues", 1, streamPollInterval, streamPollInterval, 0)
		}
		expect("gap in the stream", 0, streamPollInterval, streamPollInterval, 0)
		expect("stream ends", 0, 0, 0, 0)
		for pause := streamPollInterval; pause < poll; pause *= 2 {
			expect("exponential backoff", 0, pause*9/10, pause*11/10, registered)
		}
		expect("idle", 0, poll*9/10, poll*11/10, registered)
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
					notifyTimer := time.AfterFunc(c.idle, p.wake.notify)
					p.next(t.Context(), c.tasks[i%len(c.tasks)])
					notifyTimer.Stop()
				}
				if p.polling() != c.polls || (*p.waitFor() == 0) != c.polls {
					t.Fatalf("polling is %t with wait_for %s, want %t", p.polling(), *p.waitFor(), c.polls)
				}
				time.Sleep(pollingPeriod)
				if p.next(t.Context(), 0); p.polling() || *p.waitFor() == 0 {
					t.Error("notifications stay off")
				}
			})
		})
	}
}

func TestPaceStreamsLimitedTasksLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := claimPacer{wake: newSignal(), poll: time.Hour, pause: time.Hour, limited: true}
		// The first claim of each burst follows a long gap.
		for _, burst := range []int{2, limitedStreamGaps, limitedStreamGaps + 1} {
			time.Sleep(streamGap)
			for range burst {
				p.wake.notify()
				p.next(t.Context(), 1)
			}
			if want := burst > limitedStreamGaps; p.streaming != want {
				t.Errorf("after %d claims in quick succession, streaming is %v", burst, p.streaming)
			}
		}
	})
}
