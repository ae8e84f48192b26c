package conn

// A call that times out wastes its work and its connection. So the timeouts of this file depend on how the server answers other calls.

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// lagCheckInterval is how often a call that is waiting checks whether the lag still justifies that.
const lagCheckInterval = 100 * time.Millisecond

// WithTimeout returns a context that times out after the usual time or, for as long as the server is slow, after [Lag.Timeout] of it.
func (d *DB) WithTimeout(ctx context.Context, usual time.Duration) (context.Context, context.CancelFunc) {
	return withFlexibleTimeout(ctx, usual, func(waited time.Duration) bool { return waited < d.Lag().Timeout(usual) })
}

// withFlexibleTimeout returns a context that times out as soon as the usual time has passed and extend returns false.
func withFlexibleTimeout(ctx context.Context, usual time.Duration, extend func(waited time.Duration) bool) (context.Context, context.CancelFunc) {
	inner, cancel := context.WithCancelCause(ctx)
	start := time.Now()
	timer := time.AfterFunc(usual, func() {
		for inner.Err() == nil && extend(time.Since(start)) {
			time.Sleep(lagCheckInterval)
		}
		cancel(context.DeadlineExceeded)
	})
	return &flexibleTimeout{Context: ctx, inner: inner}, func() {
		timer.Stop()
		cancel(nil)
	}
}

// flexibleTimeout ends with inner, but reports a timeout as such, also to its children.
type flexibleTimeout struct {
	context.Context

	inner context.Context
}

func (c *flexibleTimeout) Done() <-chan struct{} { return c.inner.Done() }

func (c *flexibleTimeout) Err() error {
	err := c.inner.Err()
	if err != nil && errors.Is(context.Cause(c.inner), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

// AfterFunc lets package context link a child without a goroutine.
func (c *flexibleTimeout) AfterFunc(f func()) (stop func() bool) {
	return context.AfterFunc(c.inner, f)
}

// pingIdle checks a connection that has been idle. A dead one must not use up a call's whole timeout, so pingIdle gives up after
// stallTimeout if the server has promptly answered something else meanwhile, such as a probe. Otherwise the server may have become slow.
func (m *lagMeter) pingIdle(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := withFlexibleTimeout(ctx, stallTimeout, func(waited time.Duration) bool {
		return waited < maxPatience && (m.lag() > 0 || m.silence() > waited-minLag)
	})
	defer cancel()
	sentAt := time.Now()
	m.begin()
	err := conn.Ping(ctx)
	m.endPing(time.Since(sentAt), err == nil)
	return err
}
