package pgqueueui

import (
	"context"
	"sync"
	"time"
)

const (
	// restAfterCount is the pause after a refresh, as a multiple of its duration. Counting reads many tasks, so it may use only 5% of the
	// time.
	restAfterCount = 19
	// patience is how long a request waits for a refresh in progress before it uses the cached value. That is enough to count small queues.
	patience = 30 * time.Millisecond
)

// background runs cache refreshes, which outlive the requests that start them. It stops when the Handler is closed.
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

// cache holds the result of an expensive query. A read starts a background refresh if the pause after the previous one is over.
type cache[T any] struct {
	background *background
	count      func(context.Context) (*T, error)

	mu      sync.Mutex
	last    *T
	err     error
	due     time.Time
	running chan struct{} // closed when the current refresh ends; nil if none is running
}

func newCache[T any](b *background, count func(context.Context) (*T, error)) *cache[T] {
	return &cache[T]{background: b, count: count}
}

// read returns the latest value, which is nil until a refresh has succeeded, and the error of the latest refresh.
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

// expire makes the next read refresh the value, so that the user sees the effect of a change.
func (c *cache[T]) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.due = time.Time{}
}
