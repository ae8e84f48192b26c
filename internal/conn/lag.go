package conn

// This file tells a slow server from a fast, distant or silent one. See "10. Ease off a slow server" in docs/clients/protocol.md.

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// minLag is the smallest lag that makes a server slow. It is also how late run_job lets the runner of a job be.
	minLag = 500 * time.Millisecond
	// maxDistance is the most of a round trip that is attributed to the network. Without a limit, a worker that starts during an overload
	// would take that for normal.
	maxDistance = 500 * time.Millisecond
	// A lag is remembered for lagMemoryFactor times its length, up to maxLagMemory, and then until the next timed call returns.
	lagMemoryFactor = 5
	maxLagMemory    = 15 * time.Second
	// maxSilence is how long a slow server may send no reply before it is treated like any other silent one.
	maxSilence  = 30 * time.Second
	maxPatience = 8 * time.Second
)

// Lag is how much longer than usual the server takes for a small call. It is zero unless the server is slow.
type Lag time.Duration

// Patience returns how long a reply may take before that suggests more than the lag. It is zero if the lag is.
func (l Lag) Patience() time.Duration {
	if l == 0 {
		return 0
	}
	return min(stallTimeout+3*time.Duration(l), maxPatience)
}

// Timeout returns the timeout for a call that usually has the given one.
func (l Lag) Timeout(usual time.Duration) time.Duration {
	if l == 0 {
		return usual
	}
	return 3 * usual
}

// lagMeter measures a server's Lag. The zero value is ready, and safe for concurrent use.
type lagMeter struct {
	mu        sync.Mutex
	fastest   time.Duration // the shortest timed round trip
	recent    []lagSample
	repliedAt time.Time // when any call last succeeded
	lateAt    time.Time // when a reply last had a lag
	brokenAt  time.Time // when a connection last failed in a way that lag does not explain

	inFlight     int       // timed calls
	waitingSince time.Time // since when there have been such calls and none has ended
}

type lagSample struct {
	lag     Lag
	expires time.Time
}

// begin records that a timed call is being sent. The caller must call end.
func (m *lagMeter) begin() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inFlight++; m.inFlight == 1 {
		m.waitingSince = time.Now()
	}
}

// end records the end of a timed call. Its round trip counts only if valid is true.
func (m *lagMeter) end(roundTrip time.Duration, valid bool) { m.record(roundTrip, valid, false) }

// endPing is like end, for a statement that takes no lock and commits nothing. An overloaded server may answer that promptly while the
// other calls queue for its locks, so it ends no lag while they are in flight.
func (m *lagMeter) endPing(roundTrip time.Duration, valid bool) { m.record(roundTrip, valid, true) }

func (m *lagMeter) record(roundTrip time.Duration, valid, ping bool) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inFlight, m.waitingSince = m.inFlight-1, now
	if !valid {
		return
	}
	if m.repliedAt = now; m.fastest == 0 || roundTrip < m.fastest {
		m.fastest = max(roundTrip, 1)
	}
	lag := m.lagOf(roundTrip)
	if lag == 0 && ping && m.inFlight > 0 {
		return
	}
	m.recent = slices.DeleteFunc(m.recent, func(s lagSample) bool { return s.lag <= lag || now.After(s.expires) })
	if lag > 0 {
		m.lateAt = now
		m.recent = append(m.recent, lagSample{lag, now.Add(min(lagMemoryFactor*time.Duration(lag), maxLagMemory))})
	}
}

func (m *lagMeter) lagOf(roundTrip time.Duration) Lag {
	if excess := roundTrip - min(m.fastest, maxDistance); excess >= minLag {
		return Lag(excess)
	}
	return 0
}

// replied records that a call has succeeded, whether or not it was timed.
func (m *lagMeter) replied() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.repliedAt = time.Now()
}

// connectionFailed records that a connection was lost or could not be opened. Timeouts and the connection limit do not count, because they
// are to be expected of a slow server.
func (m *lagMeter) connectionFailed(err error) {
	var network net.Error
	if errors.As(err, &network) && network.Timeout() || errors.Is(err, context.Canceled) || full(err) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.brokenAt = time.Now()
}

// reset forgets what was measured on the previous primary.
func (m *lagMeter) reset() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fastest, m.recent = 0, nil
}

// lag returns the largest lag of the recent replies.
func (m *lagMeter) lag() Lag {
	m.mu.Lock()
	defer m.mu.Unlock()
	// The samples are in descending order. The last test is for a server whose replies are no longer timed, as when the workers have ended.
	if len(m.recent) == 0 || time.Since(m.repliedAt) > maxSilence || time.Since(m.recent[0].expires) > maxSilence {
		return 0
	}
	return m.recent[0].lag
}

// pending returns the lag so far of the calls in flight. It does not show that the server is alive.
func (m *lagMeter) pending() Lag {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inFlight == 0 {
		return 0
	}
	return m.lagOf(time.Since(m.waitingSince))
}

func (m *lagMeter) suspected() Lag { return max(m.lag(), m.pending()) }

// silence returns the time since the last reply.
func (m *lagMeter) silence() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.repliedAt)
}

// sinceLateReply returns the time since a reply had a lag.
func (m *lagMeter) sinceLateReply() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.lateAt)
}

// slowButAlive reports whether the server is slow, has replied as recently as can be expected, and has broken no connection since.
func (m *lagMeter) slowButAlive() bool {
	patience := m.lag().Patience()
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.repliedAt) < patience && m.repliedAt.After(m.brokenAt)
}

// Lag returns the lag of the recent replies to workers. d may be nil.
func (d *DB) Lag() Lag {
	if d == nil {
		return 0
	}
	return d.currentRoute().meter().lag()
}

// SuspectedLag is like Lag, but also counts the calls that have had no reply yet.
func (d *DB) SuspectedLag() Lag {
	if d == nil {
		return 0
	}
	return d.currentRoute().meter().suspected()
}
