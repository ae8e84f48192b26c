package pgqueue

import (
	"context"
	"math/rand/v2"
	"time"
)

// signal wakes one goroutine. Until that waits, it is kept; a second one meanwhile adds nothing.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) ring() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// reset forgets a signal that nobody has waited for.
func (s signal) reset() {
	select {
	case <-s:
	default:
	}
}

// wait waits for the signal, for so long at most, and tells whether it came.
func (s signal) wait(ctx context.Context, most time.Duration) bool {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-s:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// sleep waits and tells whether ctx still lives.
func sleep(ctx context.Context, d time.Duration) bool {
	signal(nil).wait(ctx, d)
	return ctx.Err() == nil
}

// jitter changes a pause by up to a tenth, so that many workers do not call at the same moment.
func jitter(d time.Duration) time.Duration {
	return d - d/10 + time.Duration(rand.Int64N(int64(d/5)+1))
}

// endsAfter returns a child of ctx that also ends d after event has.
func endsAfter(ctx, event context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(event, func() {
		sleep(ctx, d)
		cancel()
	})
	return ctx, func() {
		stop()
		cancel()
	}
}
