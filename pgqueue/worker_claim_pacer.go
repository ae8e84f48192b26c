package pgqueue

import (
	"context"
	"time"
)

const (
	// shortestPause is the first pause of a worker that is not notified of its tasks, when further tasks are likely.
	shortestPause = 5 * time.Millisecond
	// Further tasks are likely if claims return tasks less than streamGap apart.
	streamGap = 4 * shortestPause
)

// claimPacer decides when the worker claims next. An idle worker waits for a notification, the time that the database has asked for, or its
// poll interval. The database asks for frequent claims while it sends no notifications; see functions/core/poll/README.md.
type claimPacer struct {
	wake signal
	poll time.Duration

	listening   bool          // notifications reached the worker at its last claim
	lastTasksAt time.Time     // when a claim last returned tasks
	pause       time.Duration // between periodic polls: shorter than poll for a while if the worker is not notified
	nextPoll    time.Time     // the earliest time at which the database has asked for a claim; zero if there is none
	routine     bool          // only the passing of time causes the next claim
	periodic    bool          // the last wait lasted for the whole pause, so nothing has announced the tasks found since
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

// expectMore makes a worker poll after pauses that start short and grow, if it does not listen or the producers do not notify.
func (p *claimPacer) expectMore() {
	if !p.listening || p.periodic {
		p.pause = shortestPause
	}
}

// next waits until the next claim is due. It is called after a claim that returned too few tasks to fill the worker's free slots. tasks is
// how many it returned.
func (p *claimPacer) next(ctx context.Context, tasks int) {
	if tasks > 0 {
		if time.Since(p.lastTasksAt) < streamGap {
			p.expectMore()
		}
		p.lastTasksAt = time.Now()
	}
	pauseEnd := time.Now().Add(jitter(p.pause))
	end := earliest(pauseEnd, p.nextPoll)
	p.routine = !p.wake.wait(ctx, time.Until(end))
	p.periodic = p.routine && end.Equal(pauseEnd)
	if p.routine {
		p.pause = min(2*p.pause, p.poll)
	}
}
