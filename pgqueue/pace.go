package pgqueue

import (
	"context"
	"time"
)

const (
	// flowGap is the longest gap between tasks that counts as a flow: a steady stream that the worker polls for instead of being notified.
	// Notifications find less frequent tasks sooner.
	flowGap = 10 * time.Millisecond
	// flowInterval is the polling interval during a flow. Polling is cheaper then, because a claim, its outcomes and a notification cost
	// nearly the same for one task as for many, and PostgreSQL serializes commits that notify.
	flowInterval = 5 * time.Millisecond
	// A wake-up is futile if the claim after it finds no task. When futile wake-ups in quick succession outnumber useful ones by
	// maxFutileWakes, the worker polls for pollingPeriod, as in a flow. The new tasks are then rate-limited, delayed or of other types, so
	// notifications would serialize their producers' commits for nothing.
	maxFutileWakes = 8
	// maxFutileTime also starts polling, once futile wake-ups have lasted this long. Counting them is not enough, because claims are slow
	// when they wait behind the producers' commits.
	maxFutileTime = 150 * time.Millisecond
	pollingPeriod = 2 * time.Second
)

// pace decides when the worker claims next. An idle worker registers as waiting, so that enqueues notify it. During a flow of tasks it
// polls every few milliseconds instead, and enqueues need not notify.
type pace struct {
	wake  signal
	poll  time.Duration
	quiet bool // NoListen: the worker receives no notifications
	timer dueTimer

	flows bool
	found time.Time // when a claim last returned tasks
	told  time.Time // until then, the worker is certainly registered as waiting
	again bool      // the last claim registered the worker; the next one finds tasks enqueued just before that
	pause time.Duration

	wokenSoon   bool // the last wait was ended by a wake-up within idleAfter
	futileWakes int
	futileSince time.Time
	pollUntil   time.Time
}

// polling reports whether the worker has turned notifications off because they brought no tasks.
func (p *pace) polling() bool { return time.Now().Before(p.pollUntil) }

// countWake records whether the claim that followed a wake-up found tasks.
func (p *pace) countWake(tasks int) {
	switch {
	case !p.wokenSoon || p.quiet:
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

// waitFor returns the next claim's wait_for argument: how long to register the worker as waiting for notifications. It is 0 during a flow,
// and nil if the worker does not listen.
func (p *pace) waitFor() *time.Duration {
	var wait time.Duration
	switch {
	case p.quiet:
		return nil
	case !p.flows:
		wait = 3 * p.poll
	}
	return &wait
}

// next waits until the next claim is due. The last claim began at begun and returned the given number of tasks, fewer than there were free
// slots.
func (p *pace) next(ctx context.Context, begun time.Time, tasks int) {
	gap := time.Since(p.found)
	if tasks > 0 {
		p.found = time.Now()
	}
	p.countWake(tasks)
	flowed := p.flows
	p.flows = p.polling() || gap < flowGap && (p.flows || tasks > 0)
	switch {
	case p.flows:
		p.wake.wait(ctx, flowInterval)
		return
	case flowed:
		// Tasks enqueued during the flow sent no notification, and some are committed only now. So poll again soon, then with longer and
		// longer pauses.
		p.told, p.pause = time.Time{}, flowInterval
		return
	}
	told := p.quiet || p.again || begun.Before(p.told)
	pause := jitter(p.pause)
	if tasks == 0 {
		p.told = begun.Add(3 * p.poll / 2) // only half of waitFor, because pgqueue._announce may skip a renewal
	} else {
		told = told && (p.quiet || time.Until(p.told) > pause)
	}
	// Only enqueues after the registration send a notification, so claim once more to find those that came just before it.
	p.again = !told && tasks == 0
	if !told {
		return
	}
	idleSince := time.Now()
	woken := p.timer.wait(ctx, p.wake, begun, pause)
	if !woken {
		p.pause = min(2*p.pause, p.poll)
	}
	if p.wokenSoon = woken && time.Since(idleSince) < idleAfter; !p.wokenSoon {
		p.futileWakes = 0
	}
}
