package pgqueue

import (
	"context"
	"sync"
)

// slots run claimed tasks, a bounded number at once. They are taken before the claim. Short tasks may be claimed ahead: then more are taken than there are.
type slots struct {
	execute func(r *run)

	mu     sync.Mutex
	most   int
	free   int    // below 0 while tasks wait for a slot
	wanted int    // how many free slots somebody waits for
	enough signal // there are so many
	runs   []*run // no goroutine has them yet
	coming bool   // a goroutine is about to look at them
	at     int    // how many goroutines are at work
}

func newSlots(most int, execute func(r *run)) *slots {
	return &slots{execute: execute, most: most, free: most, enough: newSignal()}
}

// await waits until so many slots are free, or ctx ends, and tells whether they are.
func (s *slots) await(ctx context.Context, n int) bool {
	for {
		s.mu.Lock()
		if s.free >= n {
			s.mu.Unlock()
			return true
		}
		s.wanted = n
		s.mu.Unlock()
		select {
		case <-s.enough:
		case <-ctx.Done():
			return false
		}
	}
}

// take takes all slots that are free, and so many ahead.
func (s *slots) take(ahead int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.free + ahead
	s.free = -ahead
	return n
}

// takeOne takes a slot, which must be free.
func (s *slots) takeOne() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free--
}

// withdraw takes back the runs that have not begun.
func (s *slots) withdraw() []*run {
	s.mu.Lock()
	defer s.mu.Unlock()
	runs := s.runs
	s.runs = nil
	s.releaseLocked(len(runs))
	return runs
}

func (s *slots) release(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseLocked(n)
}

func (s *slots) releaseLocked(n int) {
	s.free += n
	if s.wanted > 0 && s.free >= s.wanted {
		s.wanted = 0
		s.enough.ring()
	}
}

// taken is how many slots are not free.
func (s *slots) taken() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.most - s.free
}

// start executes runs for which slots were taken. The list is its own from then on.
func (s *slots) start(runs []*run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.runs) > 0 {
		runs = append(s.runs, runs...)
	}
	s.runs = runs
	s.call()
}

// call starts a goroutine when there are runs without one. A goroutine calls the next one before it executes a run. So short runs share a
// few goroutines, and long ones get one each.
func (s *slots) call() {
	if len(s.runs) > 0 && !s.coming && s.at < s.most {
		s.coming = true
		s.at++
		go s.work()
	}
}

// detach frees the slot of a goroutine that will take no more runs.
func (s *slots) detach() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseLocked(1)
	s.at--
	s.call()
}

func (s *slots) work() {
	var r *run
	defer func() {
		if r != nil && r.phase.Load() != phaseDetached { // the handler called runtime.Goexit
			s.detach()
		}
	}()
	s.mu.Lock()
	s.coming = false
	for len(s.runs) > 0 {
		r = s.runs[0]
		s.runs[0] = nil
		s.runs = s.runs[1:]
		s.call()
		s.mu.Unlock()
		s.execute(r)
		if r.phase.Load() == phaseDetached {
			return
		}
		r = nil
		s.mu.Lock()
		s.releaseLocked(1)
	}
	s.at--
	s.mu.Unlock()
}
