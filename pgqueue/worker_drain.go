package pgqueue

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

const (
	// drainPause is the pause between claims while a drain (the run of a worker with ExitWhenEmpty) expects more work.
	drainPause = 20 * time.Millisecond
	// Once a drain has claimed nothing for slowDrainAfter, it logs that it is still waiting, and pauses for slowDrainPause between claims.
	slowDrainAfter = 5 * time.Second
	slowDrainPause = 250 * time.Millisecond
	// maxDrainErrors is how many rounds of maintenance may fail, with no success in between, before a drain returns an error. Failures
	// during a database outage do not count.
	maxDrainErrors = 5
)

// drainer decides when a worker with ExitWhenEmpty has no work left. An empty claim does not prove that, for example because claims skip
// locked tasks; see pgqueue.drain_step.
type drainer struct {
	w                 *Worker
	idleSince         time.Time // when the worker's claims began to be empty; zero after a claim that returned tasks or failed
	slow              bool
	failures          int // consecutive failed maintenance rounds
	nonOutageFailures int // how many of the consecutive failures were not caused by a database outage
}

// start reclaims the tasks of expired leases and runs due schedules before the worker's first claim. The resulting tasks are then claimed
// in the normal order of priority and due time, instead of only after the queue has emptied. An error is only logged, because
// drainer.finished repeats this work and fails if the error persists.
func (d *drainer) start(ctx context.Context) {
	limited, cancel := d.w.db.WithTimeout(ctx, d.timeout())
	defer cancel()
	if _, err := d.reclaimAndSchedule(limited); err != nil && ctx.Err() == nil {
		d.w.warn("drain", err)
	}
}

// finished reports whether the worker has no work left and may exit. It is called after a claim that returned no tasks. It runs a round of
// maintenance and, if work remains, usually pauses before it returns. It returns an error once maxDrainErrors rounds have failed with no
// success in between, not counting failures during a database outage.
//
// busy means that the worker had unfinished tasks when the claim began. In that case, finished only pauses and returns false.
func (d *drainer) finished(ctx context.Context, busy bool) (bool, error) {
	w := d.w
	if busy {
		w.claimNow.wait(ctx, min(w.config.PollInterval, drainPause))
		return false, nil
	}
	more, err := d.step(ctx)
	switch {
	case ctx.Err() != nil:
	case err == nil:
		d.failures, d.nonOutageFailures = 0, 0
		if !more {
			return true, nil
		}
		d.pause(ctx)
	// The worker's lease has expired or is being replaced. That does not count as failed maintenance, because the worker opens a new lease
	// and then claims again.
	case errors.Is(err, errNoLease) || errors.Is(err, ErrInvalidState):
		d.pause(ctx)
	default:
		if d.failures++; !conn.Unavailable(err) {
			d.nonOutageFailures++
		}
		if d.nonOutageFailures == maxDrainErrors {
			return false, fmt.Errorf("pgqueue: maintenance at the end of the drain: %w", err)
		}
		w.warn("drain", err)
		w.db.Backoff(ctx, d.failures)
	}
	return false, nil
}

// timeout returns the timeout for a round of maintenance. The timeout doubles after each failure, up to maintenanceTimeout, because the
// failures may be due to a slow server.
func (d *drainer) timeout() time.Duration {
	return min(d.w.maintenance.roundTimeout<<min(d.failures, 6), maintenanceTimeout)
}

// step does a round of maintenance, and reports whether the drain has work left.
func (d *drainer) step(ctx context.Context) (more bool, err error) {
	w := d.w
	w.maintenance.running.Lock()
	defer w.maintenance.running.Unlock()
	ctx, cancel := d.w.db.WithTimeout(ctx, d.timeout())
	defer cancel()
	if more, err = d.reclaimAndSchedule(ctx); more || err != nil {
		return more, err
	}
	held := w.leases.forClaims()
	if held == nil || w.leases.busy() {
		return false, errNoLease
	}
	return callFor(ctx, w.db, conn.Claim, func(db gen.DB) (bool, error) {
		return gen.DrainStep(ctx, db, gen.DrainStepParams{LeaseID: held.id, Prune: new(!w.config.NoPruning), Namespace: &w.client.namespace})
	})
}

// reclaimAndSchedule reclaims one batch of tasks from expired leases, and runs one batch of due schedules. It reports whether either had
// work.
func (d *drainer) reclaimAndSchedule(ctx context.Context) (more bool, err error) {
	w := d.w
	more, reapErr := w.maintenance.reap(ctx)
	more = more || reapErr == nil && w.maintenance.endAbandoned(ctx)
	afterSchedules, err := callFor(ctx, w.db, conn.Maintenance, func(db gen.DB) (time.Duration, error) {
		return gen.RunSchedules(ctx, db, gen.RunSchedulesParams{Namespace: &w.client.namespace})
	})
	return more || afterSchedules <= 0, errors.Join(reapErr, err)
}

func (d *drainer) pause(ctx context.Context) {
	if d.idleSince.IsZero() {
		d.idleSince, d.slow = time.Now(), false
		return // claim again at once the first time, because the last round of maintenance has usually just made a task due
	}
	if !d.slow && time.Since(d.idleSince) > slowDrainAfter {
		d.slow = true
		d.w.log.Info("the drain is not finished: due tasks are locked or wait for a resource key, or old tasks are being pruned")
	}
	if d.slow {
		d.w.claimNow.wait(ctx, slowDrainPause)
	} else {
		d.w.claimNow.wait(ctx, drainPause)
	}
}
