package conn

import (
	"context"
	"sync"
)

// broadcast notifies any number of goroutines of a recurring event. The zero value is ready to use.
type broadcast struct {
	mu     sync.Mutex
	ctx    context.Context
	cancel context.CancelFunc
}

// next returns a context that ends at the next event.
func (b *broadcast) next() context.Context {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx == nil {
		b.ctx, b.cancel = context.WithCancel(context.Background())
	}
	return b.ctx
}

func (b *broadcast) send() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx != nil {
		b.cancel()
		b.ctx = nil
	}
}

// until returns a child of ctx that is canceled when either ctx or event is done.
func until(ctx, event context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(event, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}
