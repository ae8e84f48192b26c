package pgtest

import (
	"slices"
	"sync"
)

// lru holds up to max items that wait to be used again. It is safe for concurrent use.
type lru[T any] struct {
	max int

	mu    sync.Mutex
	items []*T // least recently used first
}

// put adds an item, and returns the one that must make room for it, or nil.
func (l *lru[T]) put(item *T) (evicted *T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.items = append(l.items, item); len(l.items) > l.max {
		evicted = l.items[0]
		l.items = slices.Delete(l.items, 0, 1)
	}
	return evicted
}

// take removes and returns the most recently used item that matches, or nil.
func (l *lru[T]) take(matches func(*T) bool) *T {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, item := range slices.Backward(l.items) {
		if matches(item) {
			l.items = slices.Delete(l.items, i, i+1)
			return item
		}
	}
	return nil
}
