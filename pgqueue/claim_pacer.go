package pgqueue

import (
	"context"
	"time"
)

const (
	// streamGap is the longest gap between tasks that counts as a stream. During a stream, the worker polls instead of being notified. With
	// longer gaps, notifications find tasks sooner than polling does.
	streamGap = 10 * time.Millisecond
	// streamPollInterval is the polling interval during a stream. Polling is cheaper then, because a claim, its outcomes and a notification
	// cost nearly the same for one task as for many, and PostgreSQL serializes commits that notify.
	streamPollInterval = 5 * time.Millisecond
	// A wake-up is futile if the claim after it finds no task. When futile wake-ups in quick succession outnumber useful ones by
	// maxFutileWakes, the worker polls for pollingPeriod, as during a stream. Such wake-ups come from tasks that are rate-limited, delayed
	// or of other types, so notifications would serialize their producers' commits for nothing.
	maxFutileWakes = 8
	// maxFutileTime also starts polling, once futile wake-ups have lasted this long. Counting them is not enough, because claims are slow
	// when they wait behind the producers' commits.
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
	found           time.Time // when a claim last returned tasks
	registeredUntil time.Time // until then, the worker is certainly registered as waiting
	recheck         bool      // the last claim registered the worker, so claim again for tasks enqueued just before that
	pause           time.Duration

	wokenSoon   bool // the last wait was ended by a wake-up within idleAfter
	futileWakes int
	futileSince time.Time
	pollUntil   time.Time
}

// polling reports whether the worker has turned notifications off because they brought no tasks.
func (p *claimPacer) polling() bool { return time.Now().Before(p.pollUntil) }

// countWake records whether the claim that followed a wake-up found tasks.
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

// waitFor returns the next claim's wait_for argument: how long to register the worker as waiting for notifications. It is 0 during a
// stream, and nil if the worker does not listen.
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

// next waits until the next claim is due. start is when the last claim began, and tasks is how many it returned, which was too few to fill
// the free slots.
func (p *claimPacer) next(ctx context.Context, start time.Time, tasks int) {
	gap := time.Since(p.found)
	if tasks > 0 {
		p.found = time.Now()
	}
	p.countWake(tasks)
	wasStreaming := p.streaming
	p.streaming = p.polling() || gap < streamGap && (p.streaming || tasks > 0)
	switch {
	case p.streaming:
		p.wake.wait(ctx, streamPollInterval)
		return
	case wasStreaming:
		// Tasks enqueued during the stream sent no notification, and some are committed only now. So poll again soon, then with longer and
		// longer pauses.
		p.registeredUntil, p.pause = time.Time{}, streamPollInterval
		return
	}
	registered := p.noListen || p.recheck || start.Before(p.registeredUntil)
	pause := jitter(p.pause)
	if tasks == 0 {
		p.registeredUntil = start.Add(3 * p.poll / 2) // only half of waitFor, because pgqueue._register_waiter may skip a renewal
	} else {
		registered = registered && (p.noListen || time.Until(p.registeredUntil) > pause)
	}
	// Only enqueues after the registration send a notification, so claim once more to find those that came just before it.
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
