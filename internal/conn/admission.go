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
}

// enter admits a call, after which the caller must call leave. If all of the pool's open connections are taken, it first waits for
// another call to leave, for at most limit or until ctx ends.
func (a *admission) enter(ctx context.Context, open func() int, limit time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if limit <= 0 || a.calls < max(open(), 1) {
		a.calls++
		return
	}
	turn := make(chan struct{})
	a.waiting = append(a.waiting, turn)
	a.mu.Unlock()
	select {
	case <-turn:
	case <-time.After(limit):
	case <-ctx.Done():
	}
	a.mu.Lock()
	if i := slices.Index(a.waiting, turn); i >= 0 { // otherwise the call has taken the place of one that left
		a.waiting = slices.Delete(a.waiting, i, i+1)
		a.calls++
	}
}

func (a *admission) leave() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.waiting) == 0 {
		a.calls--
		return
	}
	close(a.waiting[0])
	a.waiting = slices.Delete(a.waiting, 0, 1)
}

// waitLimit shortens a wait for a connection so that it leaves the call most of its time.
func waitLimit(ctx context.Context, wait time.Duration) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(wait, time.Until(deadline)/4)
	}
	return wait
}
