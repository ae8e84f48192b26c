package pgqueue

import (
	"sync/atomic"
	"time"
)

const (
	// longRun is the duration from which a task is too long for a prefetched one to wait behind it.
	longRun = prefetchTimeout / 2
	// runsPerAverage is about how many of the latest runs make up the average. It is large so that rare long tasks are not forgotten
	// among short ones.
	runsPerAverage = 128
	// turnoverMargin allows for chance in the number of slots that become free within longRun.
	turnoverMargin = 3
)

// runTimes measures how long handlers take. A claim cannot choose its task types, so the averages cover all of them. The caller
// synchronizes its use.
type runTimes struct {
	// mean includes the time so far of the handlers that are still running.
	mean movingAverage
	// capped counts each long task as prefetchTimeout, however long it really takes. In a queue that mixes short and long tasks, it
	// reflects how many short ones a slot gets through before a long one occupies it.
	capped movingAverage
	timers map[*runTimer]struct{}
}

type movingAverage struct {
	sum  time.Duration
	runs int // up to runsPerAverage
}

func (a *movingAverage) add(d time.Duration) {
	if a.runs == runsPerAverage {
		a.sum -= a.sum / runsPerAverage
	}
	a.sum, a.runs = a.sum+d, min(a.runs+1, runsPerAverage)
}

// ends estimates how many runs end within longRun in that many busy slots. The first runs to end are the shortest, so until there are
// enough, it also counts unfinished: the time so far of the runs that are not in the average.
func (a *movingAverage) ends(slots int, unfinished time.Duration) int64 {
	sum := a.sum
	if a.runs < runsPerAverage {
		sum += unfinished
	}
	return int64(time.Duration(slots*a.runs) * longRun / max(sum, 1))
}

// runTimer times the consecutive runs of one goroutine.
type runTimer struct {
	started time.Time
	batch   bool          // batches are not part of the averages
	counted time.Duration // how much of a long run is in the averages already
	took    atomic.Int64  // zero until the handler has returned
}

func (t *runTimer) start(r *run) {
	r.timer, t.started, t.batch, t.counted = t, time.Now(), r.members != nil, 0
	t.took.Store(0)
}

// stop is called when the handler has returned. The run may then still wait for the outcomeWriter, but that does not make its task long.
func (t *runTimer) stop() {
	if t != nil {
		t.took.Store(max(int64(time.Since(t.started)), 1))
	}
}

func (t *runTimes) newTimer() *runTimer {
	if t.timers == nil {
		t.timers = make(map[*runTimer]struct{})
	}
	timer := &runTimer{}
	t.timers[timer] = struct{}{}
	return timer
}

func (t *runTimes) removeTimer(timer *runTimer) { delete(t.timers, timer) }

// record adds a run that has ended to the averages.
func (t *runTimes) record(timer *runTimer) {
	switch took := time.Duration(timer.took.Load()); {
	case timer.batch:
	case took < longRun:
		t.mean.add(took)
		t.capped.add(took)
	default:
		t.recordLong(timer, took)
		t.mean.add(0)
	}
}

// recordLong accounts for a long run's time so far.
func (t *runTimes) recordLong(timer *runTimer, took time.Duration) {
	if timer.counted == 0 {
		t.capped.add(prefetchTimeout)
	}
	t.mean.sum += took - timer.counted
	timer.counted = took
}

// prefetchLimit estimates how many waiting tasks would get one of that many busy slots within longRun. Either short tasks pass through the
// slots that no long one occupies, or there are so many slots that some are always about to become free.
func (t *runTimes) prefetchLimit(slots int) int {
	now, open := time.Now(), slots
	var unfinished time.Duration
	for timer := range t.timers {
		switch took := now.Sub(timer.started); {
		case timer.took.Load() != 0:
		case took < longRun:
			unfinished += took
		case timer.batch:
			open, slots = open-1, slots-1
		default:
			open--
			t.recordLong(timer, took)
		}
	}
	return int(min(max(t.capped.ends(open, unfinished)-int64(open), t.mean.ends(slots, unfinished)-turnoverMargin, 0), maxPrefetch))
}
