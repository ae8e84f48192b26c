package conn

// This file keeps the calls that a handler makes about its own task from depending on the application's pool. Handlers may hold all of its
// connections while they make such calls.

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

const (
	// poolCheckInterval is how often a call that has no connection yet checks whether the application's pool is exhausted.
	poolCheckInterval = 5 * time.Millisecond
	// maxReserved is the most connections of a worker that its handlers can occupy.
	maxReserved = 4
)

// errUsingReserve is the cause with which a call stops waiting for an exhausted pool.
var errUsingReserve = errors.New("the call uses a connection of the worker instead")

// reserve admits handlers' calls to a worker's own connections. They take turns, so they usually need only one. A call that takes long
// passes its turn on, because it may be waiting for a lock that the next call's handler holds.
type reserve struct{ turn, connections chan struct{} }

func newReserve() reserve { return reserve{make(chan struct{}, 1), make(chan struct{}, maxReserved)} }

// enter waits for a turn, which lasts until leave is called or patience has passed. It returns nil if ctx ends first.
func (r reserve) enter(ctx context.Context, patience time.Duration) (leave func()) {
	select {
	case r.connections <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	select {
	case r.turn <- struct{}{}:
	case <-ctx.Done():
		<-r.connections
		return nil
	}
	pass := sync.OnceFunc(func() { <-r.turn })
	slow := time.AfterFunc(patience, pass)
	return func() {
		slow.Stop()
		pass()
		<-r.connections
	}
}

// DoForTask runs f, one statement about a running task, on the application's pool. If that is exhausted, fails or takes longer than
// patience to provide a connection, f runs on one of the worker's instead, unless the pool has one sooner. It needs a DB from ForWorker.
func (d *DB) DoForTask(ctx context.Context, patience time.Duration, f func(gen.DB) error) error {
	acquiring, stopAcquiring := context.WithCancelCause(ctx)
	defer stopAcquiring(nil)
	queueing, stopQueueing := context.WithCancel(ctx)
	defer stopQueueing()
	admitted := make(chan func(), 1)
	queue := time.AfterFunc(poolCheckInterval, func() {
		cause := d.awaitShortage(queueing, patience)
		leave := d.reserve.enter(queueing, patience)
		if queueing.Err() == nil {
			stopAcquiring(cause)
		}
		admitted <- leave
	})
	// leaveQueue returns the turn that the call has got meanwhile, or nil.
	leaveQueue := func() (leave func()) {
		if stopQueueing(); queue.Stop() {
			return nil
		}
		return <-admitted
	}

	started := false
	err := d.Do(acquiring, handler, func(db gen.DB) error {
		if !started {
			started = true
			if leave := leaveQueue(); leave != nil {
				leave()
			}
		}
		return f(db)
	})
	if started {
		return err
	}
	leave := leaveQueue()
	if leave == nil {
		if leave = d.reserve.enter(ctx, patience); leave == nil {
			return ctx.Err()
		}
	}
	defer leave()
	return d.Do(ctx, reserved, f)
}

// awaitShortage waits until a call should look for another connection than the pool's, and returns the reason. A pool that is only slow
// gets more time than an exhausted one, because interrupting it can close the connection that it is checking.
func (d *DB) awaitShortage(ctx context.Context, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	route := d.currentRoute()
	for {
		if stat := route.choose(route.pool).Stat(); stat.AcquiredConns() == stat.MaxConns() {
			return errUsingReserve
		}
		select {
		case <-time.After(poolCheckInterval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
