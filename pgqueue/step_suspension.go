package pgqueue

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"time"

	"github.com/pgqueue/pgqueue/internal/checkpoint"
)

// suspension records that a handler has begun a sleep or wait that is not over yet, and so must suspend its task. err is the error that the
// sleep or wait returned, and in identifies the goroutine that called it.
type suspension struct {
	err error
	in  goroutine
}

// goroutine holds the runtime's IDs of one of a handler's goroutines and of the goroutine that created it. A handler's goroutines share
// their task and usually their context, so only these IDs can tell them apart.
type goroutine struct{ id, parent string }

var (
	goroutineID     = regexp.MustCompile(`^goroutine (\d+)`)
	goroutineParent = regexp.MustCompile(`\ncreated by .* in goroutine (\d+)\n`)
)

// currentGoroutine returns the IDs of the calling goroutine and of the one that created it, which it parses from a stack trace. If a Go
// release changes the trace's format, both IDs are empty. checkSuspended then treats all goroutines as the same one, so a handler's
// concurrent waits run one after another.
func currentGoroutine() (g goroutine) {
	stack := debug.Stack()
	if id, parent := goroutineID.FindSubmatch(stack), goroutineParent.FindSubmatch(stack); id != nil && parent != nil {
		g = goroutine{string(id[1]), string(parent[1])}
	}
	return g
}

func (s *runSteps) suspend(name string, delay time.Duration) error {
	suspended := suspension{fmt.Errorf("suspended at %q: %w", name, snooze{max(delay, 0), true}), currentGoroutine()}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.suspensions = append(s.suspensions, suspended)
	return suspended.err
}

// checkSuspended decides whether the calling goroutine may begin w, a step or a wait, after an earlier sleep or wait has suspended the
// task. If it may not, checkSuspended returns the error that the earlier sleep or wait returned. This stops a handler that ignored the
// error or mistook it for a failure.
//
// The goroutine that suspended the task may begin no further step or wait. Its parent and child goroutines may have received the error from
// it, so they must not begin a new step, although they can still begin a wait or replay a stored step. Other goroutines are unaffected. The
// caller must hold s.mu.
func (s *runSteps) checkSuspended(w checkpoint.Wait) error {
	if len(s.suspensions) == 0 {
		return nil
	}
	g := currentGoroutine()
	for _, suspended := range s.suspensions {
		if suspended.in.id == g.id {
			return suspended.err
		}
	}
	if _, saved := s.saved.Steps[w.Name]; saved || !hasEffect(w.Kind) {
		return nil
	}
	for _, suspended := range s.suspensions {
		if suspended.in.parent == g.id || suspended.in.id == g.parent {
			if !s.warned {
				s.warned = true
				s.warn("step postponed by a wait in its parent or child goroutine: give each branch a goroutine of its own, and return their errors",
					"step", w.Name, "wait", suspended.err)
			}
			return suspended.err
		}
	}
	return nil
}
