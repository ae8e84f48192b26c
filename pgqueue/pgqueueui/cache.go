package pgqueueui

import (
	"cmp"
	"context"
	"sync"
	"time"
)

const (
	// refreshPauseFactor is the pause after a refresh, as a multiple of the time that a refresh takes. A refresh is expensive because it
	// reads many tasks, and a factor of 19 keeps each cache refreshing for about 5% of the time. The shorter of the last two refreshes
	// counts, or one that waited a minute for a lock would leave the pages out of date for 19 minutes.
	refreshPauseFactor = 19
	// refreshWait is how long a request waits for a refresh in progress before it uses the cached value. If the queues hold few tasks, a
	// refresh ends within that time, so the request gets current data.
	refreshWait = 30 * time.Millisecond
)

// background runs cache refreshes and bulk actions, which outlive the requests that start them. It stops when the Handler is closed.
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

// cache holds the result of an expensive query. Reading it starts a refresh in the background, unless the previous refresh ended too
// recently (see refreshPauseFactor).
type cache[T any] struct {
	background *background
	load       func(context.Context) (*T, error)

	mu      sync.Mutex
	last    *T
	at      time.Time // when the latest successful refresh began
	err     error
	due     time.Time
	took    time.Duration // how long the latest refresh took
	expired bool          // whether expire was called since the latest refresh began
	running chan struct{} // closed when the current refresh ends; nil if none is running
}

func newCache[T any](b *background, load func(context.Context) (*T, error)) *cache[T] {
	return &cache[T]{background: b, load: load}
}

// freshness describes the age of a cached value, and whether its latest refresh failed. Every page that shows a cached value also shows its
// freshness.
type freshness struct {
	// At is when the latest successful refresh began, or zero if none has succeeded.
	At time.Time
	// Err is the error of the latest refresh.
	Err error
}

// and combines the freshness of two cached values that one page shows. The result has the older of the two times. Its error is f.Err, or
// other.Err if f.Err is nil.
func (f freshness) and(other freshness) freshness {
	if other.At.Before(f.At) {
		f.At = other.At
	}
	f.Err = cmp.Or(f.Err, other.Err)
	return f
}

// read returns the latest value, which is nil until a refresh has succeeded. It first starts a refresh if one is due, and waits up to
// refreshWait for a refresh in progress.
func (c *cache[T]) read(ctx context.Context) (*T, freshness) { return c.readWithin(ctx, refreshWait) }

// readWithin is like read, with another limit on the wait.
func (c *cache[T]) readWithin(ctx context.Context, limit time.Duration) (*T, freshness) {
	c.mu.Lock()
	if c.running == nil && c.background.ctx.Err() == nil && (c.expired || !time.Now().Before(c.due)) {
		c.running, c.expired = make(chan struct{}), false
		c.background.all.Go(c.refresh)
	}
	running := c.running
	c.mu.Unlock()
	if running != nil {
		wait := time.NewTimer(limit)
		defer wait.Stop()
		select {
		case <-running:
		case <-wait.C:
		case <-ctx.Done():
		}
	}
	return c.peek()
}

// peek returns the latest value like read, but never starts a refresh.
func (c *cache[T]) peek() (*T, freshness) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last, freshness{c.at, c.err}
}

func (c *cache[T]) refresh() {
	start := time.Now()
	counted, err := c.load(c.background.ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err = err; err == nil {
		c.last, c.at = counted, start
	}
	took := time.Since(start)
	c.due, c.took = time.Now().Add(refreshPauseFactor*min(took, c.took)), took
	close(c.running)
	c.running = nil
}

// expire makes the next read start a refresh, even if none is due yet. Call it after changing the data. A refresh in progress may have
// missed that change, so the first read after that refresh ends starts another.
func (c *cache[T]) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expired = true
}

// maxCaches limits the entries of a caches. If it is full, it is cleared before another entry is added.
const maxCaches = 100

// caches has a cache for each variant K of a query that a user has viewed.
type caches[K comparable, T any] struct {
	background *background
	load       func(context.Context, K) (*T, error)

	mu     sync.Mutex
	cached map[K]*cache[T]
}

func newCaches[K comparable, T any](b *background, load func(context.Context, K) (*T, error)) *caches[K, T] {
	return &caches[K, T]{background: b, load: load, cached: map[K]*cache[T]{}}
}

func (c *caches[K, T]) of(key K) *cache[T] {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cached[key] == nil {
		if len(c.cached) >= maxCaches {
			clear(c.cached)
		}
		c.cached[key] = newCache(c.background, func(ctx context.Context) (*T, error) { return c.load(ctx, key) })
	}
	return c.cached[key]
}

func (c *caches[K, T]) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range c.cached {
		one.expire()
	}
}
