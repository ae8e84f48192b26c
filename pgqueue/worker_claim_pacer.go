package pgqueue

import (
	"context"
	"time"
)

const (
	// Tasks that arrive less than streamGap apart count as a stream. During a stream, the worker polls instead of being notified. With
	// longer gaps, notifications find tasks sooner than polling does.
	streamGap = 10 * time.Millisecond
	// Tasks with resource keys count as a stream only after limitedStreamGaps such gaps in a row. They arrive as other tasks end, so
	// two of them often come close together by chance.
	limitedStreamGaps = 8
	// streamPollInterval is the polling interval during a stream. Polling is cheaper than notifications then, for two reasons. First, each
	// poll collects several tasks, and claiming and completing several costs little more than doing so for one. Second, producers need not
	// send NOTIFY, which would make PostgreSQL serialize their commits.
	streamPollInterval = 5 * time.Millisecond
	// A wake-up is a signal on claimPacer.wake, usually caused by a notification. It is futile if the claim that follows finds no task.
	// That happens when the new tasks are rate-limited, delayed or of types that the worker does not handle. Such notifications only slow
	// producers down, because PostgreSQL serializes the commits of transactions that send NOTIFY. So when futile wake-ups in quick
	// succession outnumber useful ones by maxFutileWakes, the worker turns notifications off and polls for pollingPeriod, as during a
	// stream.
	maxFutileWakes = 8
	// The worker also switches to polling once a series of futile wake-ups has lasted for maxFutileTime. Each futile wake-up takes one
	// claim, so when claims are slow, counting up to maxFutileWakes would take too long.
	maxFutileTime = 150 * time.Millisecond
	pollingPeriod = 2 * time.Second
	// Wake-ups are in quick succession if the worker is idle for less than idleAfter between them.
	idleAfter = 25 * time.Millisecond
)

// claimPacer decides when the worker claims next. An idle worker waits for a notification, a delayed task's due time or its poll interval.
// During a steady stream of tasks it polls every few milliseconds instead, and enqueues need not notify.
type claimPacer struct {
	wake     signal
	poll     time.Duration
	noListen bool // NoListen: the worker receives no notifications

	listening   bool // notifications reached the worker at its last claim
	streaming   bool
	limited     bool          // the last claim returned a task with resource keys
	shortGaps   int           // how many claims in a row have returned tasks less than streamGap after the one before
	lastTasksAt time.Time     // when a claim last returned tasks
	pause       time.Duration // between periodic polls: shorter than poll for a while if the worker does not listen
	nextPoll    time.Time     // the earliest time at which the database has asked for a claim; zero if there is none
	routine     bool          // only the passing of time causes the next claim

	wokenSoon   bool // the worker's last wait was ended by a wake-up and lasted less than idleAfter.
	futileWakes int
	futileSince time.Time
	pollUntil   time.Time
}

// polling reports whether the worker has turned notifications off because of too many futile wake-ups; see maxFutileWakes.
func (p *claimPacer) polling() bool { return time.Now().Before(p.pollUntil) }

// countWake updates the count of futile wake-ups (see maxFutileWakes) after a claim that returned the given number of tasks. An empty claim
// increases the count, and any other claim decreases it. A claim is counted only if p.wokenSoon is set and the worker listens for
// notifications. When maxFutileWakes or maxFutileTime is reached, countWake switches the worker to polling.
func (p *claimPacer) countWake(tasks int) {
	switch {
	case !p.wokenSoon || p.noListen:
	case tasks > 0:
		p.futileWakes = max(p.futileWakes-1, 0)
	case p.futileWakes == 0:
		p.futileWakes, p.futileSince = 1, time.Now()
	case p.futileWakes+1 < maxFutileWakes && time.Since(p.futileSince) < maxFutileTime:
		p.futileWakes++
	default:
		p.futileWakes, p.pollUntil = 0, time.Now().Add(pollingPeriod)
	}
	p.wokenSoon = false
}

// waitFor returns the next claim's wait_for argument: how soon a task must be due to wake the worker. It is 0, which turns notifications
// off, while the worker polls every streamPollInterval.
func (p *claimPacer) waitFor() *time.Duration {
	if p.streaming {
		return new(time.Duration(0))
	}
	return new(wakeHorizon(p.poll))
}

// wakeHorizon returns how soon a task must be due to wake a worker with the given poll interval. Its polls find later tasks in time.
func wakeHorizon(poll time.Duration) time.Duration { return 3 * poll }

// record takes note of a claim that began at start. An earlier nextPoll stays until it has passed, because a routine claim reports a due
// time only to the one worker whose turn it is.
func (p *claimPacer) record(start, nextPoll time.Time) {
	if !p.nextPoll.After(start) {
		p.nextPoll = time.Time{}
	}
	p.nextPoll, p.routine = earliest(p.nextPoll, nextPoll), false
}

// expectMore makes a worker that receives no notifications poll after pauses that start short and grow.
func (p *claimPacer) expectMore() {
	if !p.listening {
		p.pause = streamPollInterval
	}
}

// next waits until the next claim is due. It is called after a claim that returned too few tasks to fill the worker's free slots. tasks is
// how many it returned.
func (p *claimPacer) next(ctx context.Context, tasks int) {
	gap := time.Since(p.lastTasksAt)
	if tasks > 0 {
		p.lastTasksAt = time.Now()
		p.shortGaps++
	}
	if gap >= streamGap {
		p.shortGaps = 0
	}
	p.countWake(tasks)
	wasStreaming := p.streaming
	p.streaming = p.polling() || gap < streamGap && (p.streaming || tasks > 0 && (!p.limited || p.shortGaps >= limitedStreamGaps))
	switch {
	case p.streaming:
		p.wake.wait(ctx, streamPollInterval)
		return
	case wasStreaming:
		// Claim again now, which turns notifications back on.
		p.expectMore()
		return
	}
	idleSince := time.Now()
	woken := p.wake.wait(ctx, time.Until(earliest(idleSince.Add(jitter(p.pause)), p.nextPoll)))
	if p.routine = !woken; p.routine {
		p.pause = min(2*p.pause, p.poll)
	}
	if p.wokenSoon = woken && time.Since(idleSince) < idleAfter; !p.wokenSoon {
		p.futileWakes = 0
	}
}
