package pgqueue

import (
	"context"
	"time"
)

const (
	// flowGap is how close together tasks come in while they are a flow. Those that come less often are found sooner by notifications.
	flowGap = 10 * time.Millisecond
	// flowInterval is how often the worker looks for the tasks of a flow. A claim, its outcomes and a notification cost nearly the same for
	// one task as for many, and commits that notify wait for each other.
	flowInterval = 5 * time.Millisecond
	// maxFutileWakes is how many more futile than useful wake-ups in quick succession make the worker poll for pollingPeriod, as in a flow.
	// The tasks are then rate-limited, delayed or of other types, and their producers would wait for each other only to wake it again.
	maxFutileWakes = 8
	// maxFutileTime is how long they may last instead. Claims are slow when they wait behind the producers' commits.
	maxFutileTime = 150 * time.Millisecond
	pollingPeriod = 2 * time.Second
)

// pace tells when to look for tasks again. An idle worker has the database notify it; in a flow of tasks it looks by itself, every few
// milliseconds, and enqueues need not notify.
type pace struct {
	wake  signal
	poll  time.Duration
	quiet bool // nobody notifies this worker
	timer dueTimer

	flows bool
	found time.Time // when tasks were found last
	told  time.Time // until then the database surely knows that this worker waits
	again bool      // the previous look announced this worker; this one catches what came in just before that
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

// waitFor is what the next claim says of the worker.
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

// next waits until it is time for another look. The last one began at begun and found so many tasks, with room for more.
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
		p.told = begun.Add(3 * p.poll / 2) // see _announce
	} else {
		told = told && (p.quiet || time.Until(p.told) > pause)
	}
	// Only what is enqueued after the worker has said that it waits brings a notification, so it looks once more after that.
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
