package pgqueueui

import (
	"context"
	"sync"
	"time"
)

const (
	// restAfterCount, times as long as a count took: counting reads many tasks, and gets a twentieth of the time.
	restAfterCount = 19
	// patience is how long a page waits for a count that runs. Small queues are counted within it.
	patience = 30 * time.Millisecond
)

// background is work that no page waits for. It ends with the handler.
type background struct {
	ctx  context.Context
	stop context.CancelFunc
	all  sync.WaitGroup
}

func newBackground() *background {
	b := &background{}
	b.ctx, b.stop = context.WithCancel(context.Background())
	return b
}

func (b *background) close() {
	b.stop()
	b.all.Wait()
}

// cache keeps what was counted last, and counts anew when somebody looks and the rest after the last time is over.
type cache[T any] struct {
	background *background
	count      func(context.Context) (*T, error)

	mu      sync.Mutex
	last    *T
	err     error
	due     time.Time
	running chan struct{} // closed at the end of the count that runs; nil without one
}

func newCache[T any](b *background, count func(context.Context) (*T, error)) *cache[T] {
	return &cache[T]{background: b, count: count}
}

// read returns the last count, nil before the first is there, and the error of the last try.
func (c *cache[T]) read(ctx context.Context) (*T, error) {
	c.mu.Lock()
	if c.running == nil && c.background.ctx.Err() == nil && !time.Now().Before(c.due) {
		c.running = make(chan struct{})
		c.background.all.Go(c.fill)
	}
	running := c.running
	c.mu.Unlock()
	if running != nil {
		wait := time.NewTimer(patience)
		defer wait.Stop()
		select {
		case <-running:
		case <-wait.C:
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last, c.err
}

func (c *cache[T]) fill() {
	began := time.Now()
	counted, err := c.count(c.background.ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err = err; err == nil {
		c.last = counted
	}
	c.due = time.Now().Add(restAfterCount * time.Since(began))
	close(c.running)
	c.running = nil
}

// expire lets the next read count anew, because something was changed.
func (c *cache[T]) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.due = time.Time{}
}
