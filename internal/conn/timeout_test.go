package conn

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// L44: a call that is already in flight gets more time when the server turns out to be slow, but only while it is.
func TestTimeoutFollowsLag(t *testing.T) {
	const usual = 10 * time.Second
	for lateReplies, want := range map[int]time.Duration{0: usual, 4: 18 * time.Second, 20: 3 * usual} {
		synctest.Test(t, func(t *testing.T) {
			d := &DB{route: &failoverRoute{tracker: newTracker(nil)}}
			start := time.Now()
			ctx, cancel := d.WithTimeout(t.Context(), usual)
			defer cancel()
			child, cancelChild := context.WithCancel(ctx)
			defer cancelChild()
			ended := make(chan time.Duration, 1)
			context.AfterFunc(child, func() { ended <- time.Since(start).Truncate(time.Second) })
			timeCall(d.route.meter(), time.Millisecond)
			for range lateReplies {
				timeCall(d.route.meter(), 2*time.Second)
			}
			for range 200 {
				timeCall(d.route.meter(), 100*time.Millisecond)
			}
			if got := <-ended; got != want || !errors.Is(child.Err(), context.DeadlineExceeded) {
				t.Errorf("with %d late replies, the call ended after %s with %v, want a timeout after %s", lateReplies, got, child.Err(), want)
			}
		})
	}
}
