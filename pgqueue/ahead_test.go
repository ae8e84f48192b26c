package pgqueue

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyLargePrefetchesAreSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a ahead
		for _, c := range []struct{ batch, prefetch, concurrency, want int }{
			{500, 400, 100, 0}, {900, 800, 100, 450}, {6600, 1600, 5000, 3300}, {801, 800, 1, 0},
		} {
			if got := a.split(c.batch, c.prefetch, c.concurrency); got != c.want {
				t.Errorf("%+v: the second claim gets %d tasks", c, got)
			}
		}
		a.failed = time.Now()
		during := a.split(900, 800, 100)
		time.Sleep(splitPause)
		if after := a.split(900, 800, 100); during != 0 || after != 450 {
			t.Errorf("the second claim gets %d tasks right after a failure and %d after the pause", during, after)
		}
	})
}

func TestPrefetchFollowsHandlerTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		for _, c := range []struct {
			claim, handlers time.Duration
			want            int
		}{{ms, ms, 200}, {30 * ms, ms, 200}, {70 * ms, ms, 100}, {200 * ms, ms, 50}, {ms, 15 * ms, 100}, {ms, 30 * ms, 50}, {ms, 100 * ms, 0}} {
			a := ahead{last: 100, begun: time.Now().Add(-c.claim - c.handlers), returned: time.Now().Add(-c.handlers)}
			if got := a.tasks(true); got != c.want {
				t.Errorf("after a claim of %s and handlers of %s, it prefetches %d tasks, want %d", c.claim, c.handlers, got, c.want)
			}
		}
	})
}
