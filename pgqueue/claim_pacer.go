package pgqueue

import (
	"context"
	"time"
)

const (
	// Tasks that arrive less than streamGap apart count as a stream. During a stream, the worker polls instead of being notified. With
	// longer gaps, notifications find tasks sooner than polling does.
	streamGap = 10 * time.Millisecond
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
)

// claimPacer decides when the worker claims next. An idle worker registers as waiting, so that enqueues notify it. During a steady stream
// of tasks it polls every few milliseconds instead, and enqueues need not notify.
type claimPacer struct {
	wake     signal
	poll     time.Duration
	noListen bool // NoListen: the worker receives no notifications
	timer    dueTimer

	streaming       bool
	lastTasksAt     time.Time // when a claim last returned tasks
	registeredUntil time.Time // until this time, the worker is certainly registered for notifications
	recheck         bool      // the last claim registered for notifications; claim again to find tasks enqueued just before it did
	pause           time.Duration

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

// waitFor returns the next claim's wait_for argument: how long to register the worker as waiting for notifications. It is 0, which turns
// notifications off, while the worker polls every streamPollInterval. It is nil if the worker does not listen.
func (p *claimPacer) waitFor() *time.Duration {
	var wait time.Duration
	switch {
	case p.noListen:
		return nil
	case !p.streaming:
		wait = 3 * p.poll
	}
	return &wait
}

// next waits until the next claim is due. It is called after a claim that returned too few tasks to fill the worker's free slots. start is
// when that claim began, and tasks is how many tasks it returned.
func (p *claimPacer) next(ctx context.Context, start time.Time, tasks int) {
	gap := time.Since(p.lastTasksAt)
	if tasks > 0 {
		p.lastTasksAt = time.Now()
	}
	p.countWake(tasks)
	wasStreaming := p.streaming
	p.streaming = p.polling() || gap < streamGap && (p.streaming || tasks > 0)
	switch {
	case p.streaming:
		p.wake.wait(ctx, streamPollInterval)
		return
	case wasStreaming:
		// The worker is leaving streaming mode, in which it polled and had notifications turned off. Enqueues made in that time sent no
		// notification, so if one of them has yet to commit, only polling will find its task. Therefore claim again now, and then poll with
		// pauses that start short and grow.
		p.registeredUntil, p.pause = time.Time{}, streamPollInterval
		return
	}
	registered := p.noListen || p.recheck || start.Before(p.registeredUntil)
	pause := jitter(p.pause)
	if tasks == 0 {
		// A claim that finds no task registers the worker for notifications for 3 * p.poll (see waitFor). However, pgqueue._register_waiter
		// leaves a recent registration unchanged, so the registration may end sooner. To be safe, rely on only half of that time.
		p.registeredUntil = start.Add(3 * p.poll / 2)
	} else {
		registered = registered && (p.noListen || time.Until(p.registeredUntil) > pause)
	}
	// An enqueue sends a notification only if the worker is already registered. So after registering, claim once more to find the tasks
	// that were enqueued just before the registration.
	p.recheck = !registered && tasks == 0
	if !registered {
		return
	}
	idleSince := time.Now()
	woken := p.timer.wait(ctx, p.wake, start, pause)
	if !woken {
		p.pause = min(2*p.pause, p.poll)
	}
	if p.wokenSoon = woken && time.Since(idleSince) < idleAfter; !p.wokenSoon {
		p.futileWakes = 0
	}
}
