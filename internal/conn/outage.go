package conn

import (
	"log/slog"
	"sync"
	"time"
)

const (
	// firstReminder is how long an outage lasts before it is logged again. Each later interval is three times the previous one.
	firstReminder = 10 * time.Second
	// outageQuietPeriod keeps a flapping connection from flooding the log. A new outage is logged immediately only if the previous failure
	// is older than this. Otherwise it is logged when the previous outage's next reminder is due.
	outageQuietPeriod = time.Minute
)

// Outage logs a recurring failure without logging every failed call. It writes one line when the failures begin, reminders at growing
// intervals while they last, and one line when they end.
type Outage struct {
	Log        *slog.Logger
	Lost, Back string // log messages for the start and the end of an outage

	mu      sync.Mutex
	since   time.Time // when the first failed call began; zero if there is no outage
	failed  time.Time // time of the most recent failure
	endedAt time.Time // when the previous outage ended
	logged  bool      // this outage has been logged
	next    time.Time // the earliest time at which a failure is logged again
	pause   time.Duration
}

// Succeed records a successful call that began at start. That ends the outage, unless another call has failed since start.
func (o *Outage) Succeed(start time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since.IsZero() || start.Before(o.failed) {
		return
	}
	if o.logged {
		o.Log.Info(o.Back, "away", time.Since(o.since).Round(time.Millisecond).String())
	}
	o.since, o.logged, o.endedAt = time.Time{}, false, time.Now()
}

// Fail records a failed call that began at start.
func (o *Outage) Fail(start time.Time, err error) {
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	if start.Before(o.endedAt) {
		return // the call began before the previous outage ended, so this is not a new outage
	}
	if o.since.IsZero() {
		o.since = start
		if now.Sub(o.failed) > outageQuietPeriod {
			o.next, o.pause = now, firstReminder
		}
	}
	o.failed = now
	if !now.Before(o.next) {
		o.Log.Warn(o.Lost, "away", now.Sub(o.since).Round(time.Millisecond).String(), "error", err)
		o.logged, o.next, o.pause = true, now.Add(o.pause), 3*o.pause
	}
}
