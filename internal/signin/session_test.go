package signin

import (
	"testing"
	"testing/synctest"
	"time"
)

// A session ends when it has been idle for too long, and at its maximum age even if it is in use.
func TestSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := sessions{open: map[string]session{}}
		idle := s.begin()
		time.Sleep(idleTimeout - 1)
		if !s.use(idle) {
			t.Error("ended too early")
		}
		time.Sleep(idleTimeout)
		if s.use(idle) {
			t.Error("still open after an hour without a request")
		}
		busy, began := s.begin(), time.Now()
		if len(s.open) != 1 {
			t.Errorf("%d sessions are kept, want 1", len(s.open))
		}
		for s.use(busy) {
			time.Sleep(idleTimeout / 2)
		}
		if lasted := time.Since(began); lasted != maxSessionAge {
			t.Errorf("a busy session lasts %s, want %s", lasted, maxSessionAge)
		}
	})
}
