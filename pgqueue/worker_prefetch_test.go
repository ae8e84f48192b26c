package pgqueue

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPrefetchFollowsHandlerTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		for _, c := range []struct {
			claim, handlers time.Duration
			want            int
		}{{ms, ms, 200}, {30 * ms, ms, 200}, {70 * ms, ms, 100}, {200 * ms, ms, 50}, {ms, 15 * ms, 100}, {ms, 30 * ms, 50}, {ms, 100 * ms, 0}} {
			a := prefetcher{size: 100, claimStart: time.Now().Add(-c.claim - c.handlers), claimEnd: time.Now().Add(-c.handlers)}
			if got := a.nextSize(true); got != c.want {
				t.Errorf("after a claim of %s and handlers of %s, it prefetches %d tasks, want %d", c.claim, c.handlers, got, c.want)
			}
		}
	})
}

// With tasks of about 15 ms, a claim of 30 takes 45 ms to start. Halving it would leave the slots idle during four times as many claims.
func TestSmallPrefetchMayWaitLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		for handlers, want := range map[time.Duration]int{15 * ms: 60, 45 * ms: 30, 60 * ms: 15, 100 * ms: 0} {
			a := prefetcher{size: 30, claimStart: time.Now().Add(-ms - handlers), claimEnd: time.Now().Add(-handlers)}
			if got := a.nextSize(true); got != want {
				t.Errorf("after handlers of %s, it prefetches %d tasks, want %d", handlers, got, want)
			}
		}
	})
}

func TestPrefetchIgnoresTimeSpentOnBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a prefetcher
		a.nextSize(false)
		for _, c := range []struct {
			handlers time.Duration
			want     int
		}{{time.Millisecond, 50}, {time.Millisecond, 100}, {30 * time.Millisecond, 50}} {
			a.recordClaim(claimResult{})
			time.Sleep(c.handlers)
			for range 2 {
				a.sawFreeSlot()
				time.Sleep(time.Second)
			}
			if got := a.nextSize(true); got != c.want {
				t.Errorf("after handlers of %s and two batches, it prefetches %d tasks, want %d", c.handlers, got, c.want)
			}
		}
	})
}

func TestPrefetchFollowsTaskSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for size, want := range map[int]int{100: 1600, 10_000: 209, 500_000: 4} {
			a := prefetcher{size: 1600, claimStart: time.Now(), claimEnd: time.Now(), taskBytes: size}
			if got := a.nextSize(true); got != want {
				t.Errorf("after tasks of %d bytes, it prefetches %d, want %d", size, got, want)
			}
		}
	})
}

// L17: a steady backlog is prefetched by its rate, but only up to 8 tasks, and within the limit in bytes.
func TestSteadyPrefetchIsBounded(t *testing.T) {
	for _, c := range []struct{ perSecond, taskBytes, want int }{{5, 100, 0}, {45, 100, 4}, {1000, 100, 8}, {1000, 1 << 20, 2}} {
		synctest.Test(t, func(t *testing.T) {
			a := prefetcher{countStart: time.Now().Add(-time.Second), counted: c.perSecond, claimEnd: time.Now(), taskBytes: c.taskBytes}
			if got := a.nextSteadySize(true); got != c.want {
				t.Errorf("%d tasks a second of %d bytes: %d are prefetched, want %d", c.perSecond, c.taskBytes, got, c.want)
			}
		})
	}
}
