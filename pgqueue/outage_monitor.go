package pgqueue

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
)

// failedCall is a database call of the worker (not of a handler) that failed with an error that suggests an outage.
type failedCall struct {
	what string
	err  error
}

// outageMonitor logs a worker's failed database calls. One failure does not prove an outage: the call may have timed out waiting for a
// lock, lost its connection or hit a connection limit. So the monitor pings the server, and logs an outage only if the ping fails too.
type outageMonitor struct {
	log    *slog.Logger
	failed chan failedCall
	outage atomic.Bool

	disruptedAt atomic.Pointer[time.Time] // when an outage last ended, or made a heartbeat fail
}

func newOutageMonitor(log *slog.Logger) *outageMonitor {
	const maxQueuedFailures = 16
	return &outageMonitor{log: log, failed: make(chan failedCall, maxQueuedFailures)}
}

// warn logs the error of a database call that the worker made. what names the call. An error that suggests an outage goes to watch
// instead, which decides what to log. warn does not block.
func (m *outageMonitor) warn(what string, err error) {
	if !conn.Unavailable(err) {
		m.log.Warn(what, "error", err)
		return
	}
	select {
	case m.failed <- failedCall{what, err}:
	default: // the channel is full, so the monitor is already checking the server; drop this failure
	}
}

func (m *outageMonitor) noteDisruption() { m.disruptedAt.Store(new(time.Now())) }

// disruptedWithin reports whether there is an outage, or was one less than d ago.
func (m *outageMonitor) disruptedWithin(d time.Duration) bool {
	return m.outage.Load() || time.Since(value(m.disruptedAt.Load())) < d
}

// While the server is available, a failed call is logged as a warning only if the same call also failed within the last repeatWindow, and
// at most once per repeatWindow.
const repeatWindow = time.Minute

// watch pings the server after each failed call, until ctx ends. If the ping fails, watch logs an outage, waits until the server replies,
// and drops the failed calls that were queued in m.failed meanwhile. If the ping succeeds, watch logs the failed call.
func (m *outageMonitor) watch(ctx context.Context, db *conn.DB) {
	outage := &conn.Outage{Log: m.log, Lost: "database unavailable, retrying", Back: "database available again"}
	lastFailed, lastLogged := make(map[string]time.Time), make(map[string]time.Time)
	for {
		var call failedCall
		select {
		case <-ctx.Done():
			return
		case call = <-m.failed:
		}
		if m.awaitServer(ctx, db, outage) {
			clear(lastFailed)
			for len(m.failed) > 0 {
				<-m.failed
			}
			continue
		}
		// Warn only about a repeated failure, because the worker retries its calls, and the first retry usually succeeds.
		if time.Since(lastFailed[call.what]) < repeatWindow && time.Since(lastLogged[call.what]) > repeatWindow {
			m.log.Warn("a call keeps failing although the database is available", "call", call.what, "error", call.err)
			lastLogged[call.what] = time.Now()
		} else {
			m.log.Debug("a call failed", "call", call.what, "error", call.err)
		}
		lastFailed[call.what] = time.Now()
	}
}

// awaitServer pings the server until the server replies or ctx ends. m.outage is true from the first failed ping until awaitServer returns.
// The start and end of an outage are logged. The result is false only if the first ping succeeded.
func (m *outageMonitor) awaitServer(ctx context.Context, db *conn.DB, outage *conn.Outage) (failed bool) {
	defer m.outage.Store(false)
	for failures := 1; ; failures++ {
		start := time.Now()
		err := db.Ping(ctx)
		switch {
		case ctx.Err() != nil:
			return true
		case err == nil:
			outage.Succeed(start)
			if failures > 1 {
				m.noteDisruption()
			}
			return failures > 1
		}
		m.outage.Store(true)
		outage.Fail(start, err)
		db.Backoff(ctx, min(failures, 4))
	}
}
