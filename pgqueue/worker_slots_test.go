package pgqueue

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func emptyRuns(n int) (runs []*run) {
	for range n {
		runs = append(runs, &run{})
	}
	return runs
}

func TestSlots(t *testing.T) {
	t.Parallel()
	const limit = 50
	var begun sync.WaitGroup
	begun.Add(limit)
	s := newSlots(limit, func(*run) {
		begun.Done()
		begun.Wait() // block until all handlers are running concurrently
		runtime.Goexit()
	}, func(*run) {})
	for range 3 { // Each handler calls runtime.Goexit. Repeat to check that this does not leak its slot.
		if n := s.take(0); n != limit {
			t.Fatalf("%d slots are free, want %d", n, limit)
		}
		s.start(emptyRuns(limit))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if !s.await(ctx, limit) {
			t.Fatalf("%d runs do not end", s.taken())
		}
		begun.Add(limit)
	}
}

// Tasks that were claimed in advance, while all slots are busy, start only as slots become free. The method withdraw returns those that
// have not started.
func TestSlotsWithPrefetch(t *testing.T) {
	t.Parallel()
	const limit, prefetch = 3, 20
	begun, finish := make(chan struct{}, limit+prefetch), make(chan struct{})
	var running, peak atomic.Int32
	s := newSlots(limit, func(*run) {
		peak.Store(max(peak.Load(), running.Add(1)))
		defer running.Add(-1)
		begun <- struct{}{}
		<-finish
	}, func(*run) {})
	if n := s.take(prefetch); n != limit+prefetch {
		t.Fatalf("%d are taken, want %d", n, limit+prefetch)
	}
	s.start(emptyRuns(limit + prefetch))
	for range limit {
		<-begun
	}
	finish <- struct{}{}
	<-begun
	if n := len(s.withdraw()); n != prefetch-1 {
		t.Errorf("%d waited, want %d", n, prefetch-1)
	}
	close(finish)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if !s.await(ctx, limit) || s.take(0) != limit || peak.Load() != limit {
		t.Errorf("%d ran at once, and %d still do", peak.Load(), s.taken())
	}
}
