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
	const most = 50
	var begun sync.WaitGroup
	begun.Add(most)
	s := newSlots(most, func(*run) {
		begun.Done()
		begun.Wait() // block until all handlers are running concurrently
		runtime.Goexit()
	})
	for range 3 { // Each handler calls runtime.Goexit. Repeat to check that this does not leak its slot.
		if n := s.take(0); n != most {
			t.Fatalf("%d slots are free, want %d", n, most)
		}
		s.start(emptyRuns(most))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if !s.await(ctx, most) {
			t.Fatalf("%d runs do not end", s.taken())
		}
		begun.Add(most)
	}
}

// Tasks that were claimed in advance, while all slots are busy, start only as slots become free. The method withdraw returns those that
// have not started.
func TestSlotsAhead(t *testing.T) {
	t.Parallel()
	const most, ahead = 3, 20
	begun, finish := make(chan struct{}, most+ahead), make(chan struct{})
	var at, highest atomic.Int32
	s := newSlots(most, func(*run) {
		highest.Store(max(highest.Load(), at.Add(1)))
		defer at.Add(-1)
		begun <- struct{}{}
		<-finish
	})
	if n := s.take(ahead); n != most+ahead {
		t.Fatalf("%d are taken, want %d", n, most+ahead)
	}
	s.start(emptyRuns(most + ahead))
	for range most {
		<-begun
	}
	finish <- struct{}{}
	<-begun
	if n := len(s.withdraw()); n != ahead-1 {
		t.Errorf("%d waited, want %d", n, ahead-1)
	}
	close(finish)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if !s.await(ctx, most) || s.take(0) != most || highest.Load() != most {
		t.Errorf("%d ran at once, and %d still do", highest.Load(), s.taken())
	}
}
