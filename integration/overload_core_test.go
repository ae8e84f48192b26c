package integration_test

import (
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/integration/internal/relay"
)

// The CPU time that a server at full speed needs.
const (
	roundTripCost = 100 * time.Microsecond // such as a ping
	callCost      = 900 * time.Microsecond
	firstCallCost = 5 * time.Millisecond // A session compiles each function once.
	firstPollCost = 16 * time.Millisecond
	acceptCost    = 2 * time.Millisecond // One process accepts all connections.
	sessionCost   = 6 * time.Millisecond // including TLS and a password
	timeSlice     = 3 * time.Millisecond
)

// sharedCore observes a relay, and delays its traffic as a server with one core would. It only waits, so the delays
// hardly depend on the test's machine. Like a real server, it also does the work of clients that have given up.
type sharedCore struct {
	stopped   <-chan struct{}
	accepting sync.Mutex

	mu       sync.Mutex
	slowdown int
	freeAt   time.Time
	since    time.Time
	load     coreLoad
}

// coreLoad is the work that a sharedCore was sent while it had one speed.
type coreLoad struct {
	length      time.Duration
	connections int
	calls       map[string]int // by function
}

// setSlowdown multiplies all costs by factor from now on, and returns the load since the previous call.
func (s *sharedCore) setSlowdown(factor int) coreLoad {
	s.mu.Lock()
	defer s.mu.Unlock()
	load := s.load
	load.length = time.Since(s.since)
	s.slowdown, s.since, s.load = factor, time.Now(), coreLoad{calls: map[string]int{}}
	return load
}

func (s *sharedCore) connect() {
	s.mu.Lock()
	s.load.connections++
	s.mu.Unlock()
	s.accepting.Lock()
	s.compute(acceptCost)
	s.accepting.Unlock()
	s.compute(sessionCost)
}

func (s *sharedCore) request(r relay.Request) {
	var cost time.Duration
	if r.AwaitsReply {
		cost = roundTripCost
	}
	s.mu.Lock()
	for _, call := range r.Calls {
		s.load.calls[call.Function]++
		switch {
		case !call.First:
			cost += callCost
		case call.Function == "poll":
			cost += firstPollCost
		default:
			cost += firstCallCost
		}
	}
	s.mu.Unlock()
	s.compute(cost)
}

// compute takes turns with the other sessions until it has had cost of the core's time.
func (s *sharedCore) compute(cost time.Duration) {
	for ; cost > 0; cost -= timeSlice {
		s.mu.Lock()
		wait := max(time.Until(s.freeAt), 0) + min(cost, timeSlice)*time.Duration(s.slowdown)
		s.freeAt = time.Now().Add(wait)
		s.mu.Unlock()
		select {
		case <-time.After(wait):
		case <-s.stopped:
			return
		}
	}
}
