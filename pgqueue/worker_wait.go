package pgqueue

import (
	"context"
	"math/rand/v2"
	"time"
)

// signal wakes one goroutine. A signal that is sent before the goroutine waits stays pending, and further signals merge with it.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// reset clears a pending signal, and reports whether there was one.
func (s signal) reset() bool {
	select {
	case <-s:
		return true
	default:
		return false
	}
}

// wait blocks until the signal arrives, limit has passed or ctx ends, and reports whether the signal arrived.
func (s signal) wait(ctx context.Context, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-s:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// sleep waits for d or until ctx ends, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	signal(nil).wait(ctx, d)
	return ctx.Err() == nil
}

// jitter randomizes a delay by up to 10% in either direction, so that many workers do not call at the same moment.
func jitter(d time.Duration) time.Duration {
	return d - d/10 + time.Duration(rand.Int64N(int64(d/5)+1))
}

// endsAfter returns a child context of ctx that is also cancelled when the delay d has passed since the context event ended.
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

// earliest returns the earlier of two times, of which a zero one means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
