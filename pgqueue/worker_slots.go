package pgqueue

import (
	"context"
	"sync"
)

// slots limits how many handlers run concurrently. The worker reserves a slot for each task before it claims the task. To prefetch tasks,
// it reserves more slots than exist. The extra tasks wait in the field runs until a handler finishes.
type slots struct {
	execute func(r *run)
	freed   func(r *run) // called, with mu held, for each run that gives up its slot

	mu         sync.Mutex
	capacity   int
	free       int    // negative while prefetched tasks wait for a slot
	wanted     int    // how many free slots await is waiting for
	ready      signal // notified when free reaches wanted
	runs       []*run // claimed, but not started yet
	spawning   bool   // a goroutine has been started and will take the next run
	goroutines int    // number of goroutines that execute runs
	times      runTimes
}

func newSlots(limit int, execute, freed func(r *run)) *slots {
	return &slots{execute: execute, freed: freed, capacity: limit, free: limit, ready: newSignal()}
}

// await waits until n slots are free or ctx ends, and reports whether they are free.
func (s *slots) await(ctx context.Context, n int) bool { return s.awaitUnless(ctx, n, nil) }

// awaitUnless is like await, but also stops waiting when interrupt is notified.
func (s *slots) awaitUnless(ctx context.Context, n int, interrupt signal) bool {
	for {
		s.mu.Lock()
		if s.free >= n {
			s.mu.Unlock()
			return true
		}
		s.wanted = n
		s.mu.Unlock()
		select {
		case <-s.ready:
		case <-interrupt:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// take reserves all free slots, plus room for the given number of prefetched tasks, and returns how many tasks the caller may claim.
func (s *slots) take(prefetch int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.free + prefetch
	s.free = -prefetch
	return n
}

// takeOne reserves one slot, which must be free.
func (s *slots) takeOne() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free--
}

// withdraw removes and returns the runs that have not started, and releases their slots.
func (s *slots) withdraw() []*run {
	s.mu.Lock()
	defer s.mu.Unlock()
	runs := s.runs
	s.runs = nil
	for _, r := range runs {
		s.freed(r)
	}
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
		s.ready.notify()
	}
}

// taken returns the number of reserved slots.
func (s *slots) taken() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.capacity - s.free
}

// prefetchLimit returns how many tasks may be prefetched, given how long the recent and current ones take.
func (s *slots) prefetchLimit() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.times.prefetchLimit(s.capacity)
}

// start queues runs whose slots have been reserved, to be executed on other goroutines. It takes ownership of the slice.
func (s *slots) start(runs []*run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.runs) > 0 {
		runs = append(s.runs, runs...)
	}
	s.runs = runs
	s.spawn()
}

// spawn starts a goroutine if runs are waiting, no newly started goroutine is about to take them, and there are fewer goroutines than
// slots. Each goroutine calls spawn before it executes a run, so that a slow run does not delay the remaining ones. When its run has
// finished, the goroutine takes the next waiting run. As a result, short runs share a few goroutines, while long runs get a goroutine each.
// The caller must hold s.mu.
func (s *slots) spawn() {
	if len(s.runs) > 0 && !s.spawning && s.goroutines < s.capacity {
		s.spawning = true
		s.goroutines++
		go s.work()
	}
}

// detach frees the slot of a goroutine that will take no more runs, because its handler is stuck or called runtime.Goexit. It starts a
// replacement if runs are waiting.
func (s *slots) detach(r *run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.freed(r)
	s.times.removeTimer(r.timer)
	s.releaseLocked(1)
	s.goroutines--
	s.spawn()
}

func (s *slots) work() {
	var r *run
	defer func() {
		if r != nil && r.phase.Load() != phaseDetached { // the handler called runtime.Goexit
			s.detach(r)
		}
	}()
	s.mu.Lock()
	s.spawning = false
	timer := s.times.newTimer()
	for len(s.runs) > 0 {
		r = s.runs[0]
		s.runs[0] = nil
		s.runs = s.runs[1:]
		timer.start(r)
		s.spawn()
		s.mu.Unlock()
		s.execute(r)
		if r.phase.Load() == phaseDetached {
			return
		}
		s.mu.Lock()
		s.times.record(timer)
		s.freed(r)
		r = nil
		s.releaseLocked(1)
	}
	s.times.removeTimer(timer)
	s.goroutines--
	s.mu.Unlock()
}
