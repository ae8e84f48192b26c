package pgqueue

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
)

// failedCall is one of the worker's own calls that got no usable reply.
type failedCall struct {
	what string
	err  error
}

// outageMonitor logs failed calls. One failure does not prove an outage: the call may have waited for a lock, lost its connection or hit a
// connection limit. So the monitor pings the server, and logs an outage only if that fails too.
type outageMonitor struct {
	w      *Worker
	failed chan failedCall
	outage atomic.Bool
}

func newOutageMonitor(w *Worker) *outageMonitor {
	const maxQueuedFailures = 16
	return &outageMonitor{w: w, failed: make(chan failedCall, maxQueuedFailures)}
}

// warn logs the error of one of the worker's own calls. An error that suggests an outage goes to the outageMonitor instead, which decides
// what to log. It does not block.
func (w *Worker) warn(what string, err error) {
	if !conn.Unavailable(err) {
		w.log.Warn(what, "error", err)
		return
	}
	select {
	case w.outages.failed <- failedCall{what, err}:
	default: // the server is being checked already
	}
}

// While the server is available, a failed call is logged as a warning only if the same call also failed within the last repeatWindow, and
// at most once per repeatWindow.
const repeatWindow = time.Minute

// watch handles failed calls until ctx ends.
func (t *outageMonitor) watch(ctx context.Context) {
	outage := &conn.Outage{Log: t.w.log, Lost: "database unavailable, retrying", Back: "database available again"}
	lastFailed, lastLogged := make(map[string]time.Time), make(map[string]time.Time)
	for {
		var call failedCall
		select {
		case <-ctx.Done():
			return
		case call = <-t.failed:
		}
		if t.awaitServer(ctx, outage) {
			clear(lastFailed)
			for len(t.failed) > 0 {
				<-t.failed
			}
			continue
		}
		// Warn only about a repeated failure, because the retry usually recovers from a single one.
		if time.Since(lastFailed[call.what]) < repeatWindow && time.Since(lastLogged[call.what]) > repeatWindow {
			t.w.log.Warn("a call keeps failing although the database is available", "call", call.what, "error", call.err)
			lastLogged[call.what] = time.Now()
		} else {
			t.w.log.Debug("a call failed", "call", call.what, "error", call.err)
		}
		lastFailed[call.what] = time.Now()
	}
}

// awaitServer returns when the server is available or ctx ends, and reports whether a ping failed.
func (t *outageMonitor) awaitServer(ctx context.Context, outage *conn.Outage) (failed bool) {
	defer t.outage.Store(false)
	for failures := 1; ; failures++ {
		start := time.Now()
		err := t.w.db.Ping(ctx)
		switch {
		case ctx.Err() != nil:
			return true
		case err == nil:
			outage.Succeed(start)
			return failures > 1
		}
		t.outage.Store(true)
		outage.Fail(start, err)
		t.w.db.Backoff(ctx, min(failures, 4))
	}
}
