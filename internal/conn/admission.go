package conn

import (
	"context"
	"slices"
	"sync"
	"time"
)

// admission makes calls wait in order for a pool's open connections. pgxpool itself opens another whenever none is idle. The zero value is
// ready to use.
type admission struct {
	mu      sync.Mutex
	calls   int // admitted, and not finished
	waiting []chan struct{}

	admittedAt time.Time // when a call was last admitted
	grewAt     time.Time // when one last stopped waiting, to open a connection
}

// enter admits a call, which must then call leave, or fails with ctx. If all of the pool's open connections are taken, it first waits until
// another call leaves or its patience runs out. That happens to one call at a time, so that the pool grows slowly.
func (a *admission) enter(ctx context.Context, open func() int, patience func() time.Duration) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.calls == 0 || patience() == 0 || a.calls < open() {
		a.calls, a.admittedAt = a.calls+1, time.Now()
		return nil
	}
	turn, since := make(chan struct{}), a.admittedAt
	a.waiting = append(a.waiting, turn)
	for ctx.Err() == nil && min(time.Since(since), time.Since(a.grewAt)) < patience() {
		a.mu.Unlock()
		select {
		case <-turn:
		case <-time.After(lagCheckInterval):
		case <-ctx.Done():
		}
		a.mu.Lock()
		if !slices.Contains(a.waiting, turn) {
			return nil // in the place of a call that has left
		}
	}
	a.waiting = slices.DeleteFunc(a.waiting, func(other chan struct{}) bool { return other == turn })
	if err := ctx.Err(); err != nil {
		return err
	}
	a.calls, a.admittedAt, a.grewAt = a.calls+1, time.Now(), time.Now()
	return nil
}

func (a *admission) leave() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.waiting) == 0 {
		a.calls--
		return
	}
	close(a.waiting[0])
	a.waiting, a.admittedAt = slices.Delete(a.waiting, 0, 1), time.Now()
}
