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
)

// runTimes measures how long handlers take. The caller synchronizes its use.
//
// A claim cannot choose its task types, so the average covers all of them. Each long task counts as prefetchTimeout, however long it
// really takes. In a queue that mixes short and long tasks, the average therefore reflects how many short ones a slot gets through before
// a long one occupies it.
type runTimes struct {
	average time.Duration
	runs    int // how many make up the average, up to runsPerAverage
	timers  map[*runTimer]struct{}
}

// runTimer times the consecutive runs of one goroutine.
type runTimer struct {
	started time.Time
	skip    bool         // the run is a batch, or is in the average already
	took    atomic.Int64 // zero until the handler has returned
}

func (t *runTimer) start(r *run) {
	r.timer, t.started, t.skip = t, time.Now(), r.members != nil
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

// record adds the timer's run to the average. The run has ended, or is known to be long.
func (t *runTimes) record(timer *runTimer) {
	if timer.skip {
		return
	}
	took := time.Duration(timer.took.Load())
	if took == 0 || took >= longRun {
		took = prefetchTimeout
	}
	timer.skip, t.runs = true, min(t.runs+1, runsPerAverage)
	t.average += (took - t.average) / time.Duration(t.runs)
}

// prefetchLimit estimates how many waiting tasks would get one of that many busy slots within longRun.
func (t *runTimes) prefetchLimit(slots int) int {
	now := time.Now()
	for timer := range t.timers {
		if timer.took.Load() == 0 && now.Sub(timer.started) >= longRun {
			t.record(timer)
			slots--
		}
	}
	if t.runs == 0 {
		return 0
	}
	starts := time.Duration(slots) * longRun / max(t.average, 1)
	return int(min(max(starts-time.Duration(slots), 0), maxPrefetch))
}
