package pgqueue

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// This file connects the worker to notifications. A new task wakes one of the idle workers, through the channel of its lease. The
// namespace's channel wakes all workers of a queue. See functions/core/poll/README.md.

// listen subscribes to the namespace's channel, and to that of each lease for as long as the worker has it. It returns when ctx ends.
func (w *Worker) listen(ctx context.Context) {
	var listeners sync.WaitGroup
	defer listeners.Wait()
	subscribe := func(ctx context.Context, s *conn.Subscription) {
		s.Direct, s.Log = w.config.ListenConfig, w.log
		w.db.Listen(ctx, s)
	}
	listeners.Go(func() {
		subscribe(ctx, &conn.Subscription{Channel: "pgqueue:" + w.client.namespace, Payloads: w.config.Queues, Wake: w.claimNow.notify})
	})
	for subscribed := (*lease)(nil); ctx.Err() == nil; {
		if held := w.leases.forClaims(); held != nil && held != subscribed {
			subscribed = held
			listeners.Go(func() {
				whileHeld, cancel := endsAfter(ctx, held.removed, 0)
				defer cancel()
				subscribe(whileHeld, &conn.Subscription{
					Channel: "pgqueue:" + held.id.String(), Payloads: []string{""},
					Wake:    func() { w.called.notify(); w.claimNow.notify() },
					Changed: func(listeners int32) { held.listeners.Add(listeners); w.claimNow.notify() },
				})
			})
		}
		select {
		case <-w.leases.opened:
		case <-ctx.Done():
		}
	}
}

// listening reports whether notifications on the lease's channel reach the worker. Only then may it take turns with other workers.
func (l *lease) listening() bool { return l.listeners.Load() > 0 }

// awaitSlot waits until a slot is free or the context "waiting" ends, and reports whether one is free. A task that wakes the worker
// meanwhile, or for which it has a timer, is passed on to another worker.
func (w *Worker) awaitSlot(ctx, waiting context.Context, p *claimPacer) bool {
	for !w.awaitSlotUntil(waiting, p.nextPoll) {
		if waiting.Err() != nil {
			return false
		}
		start := time.Now()
		p.record(start, w.passTurn(ctx, new(wakeHorizon(w.config.PollInterval))))
	}
	return true
}

// awaitSlotUntil waits until a slot is free, and reports whether one is. It gives up when a task wakes the worker, ctx ends, or a limit
// that is not zero has passed.
func (w *Worker) awaitSlotUntil(ctx context.Context, limit time.Time) bool {
	if !limit.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, limit)
		defer cancel()
	}
	return w.slots.awaitUnless(ctx, 1, w.called)
}

// passTurn tells the database that the worker takes no tasks now, so that they wake another worker. If that fails, the other workers find
// them by polling. waitFor is poll's argument wait_for, which is nil for a worker that is stopping. The result is as claimResult.nextPoll.
func (w *Worker) passTurn(ctx context.Context, waitFor *time.Duration) (nextPoll time.Time) {
	held := w.leases.forClaims()
	if held == nil || w.config.NoListen {
		return time.Time{}
	}
	ctx, cancel := w.db.WithTimeout(ctx, w.callTimeout())
	defer cancel()
	p := gen.PollParams{LeaseID: held.id, MaxTasks: new(0), WaitFor: waitFor, Namespace: &w.client.namespace}
	rows, err := callFor(ctx, w.db, conn.Claim, func(db gen.DB) ([]gen.PollResult, error) { return gen.Poll(ctx, db, p) })
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) && !errors.Is(err, ErrInvalidState) { // the next heartbeat reports a lost lease
		w.warn("pass tasks on to another worker", err)
	}
	_, last := splitPoll(rows)
	return nextPollAt(last)
}
