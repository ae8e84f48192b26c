package pgqueue

import (
	"sync"
	"time"
)

// longLimitedTask is how long a task must hold its resource keys for the few milliseconds of a notification not to matter.
const longLimitedTask = 100 * time.Millisecond

// slotHandoff decides whether a worker claims after an outcome that has freed a slot of a resource key. The outcome notifies one idle
// worker of the next task, so a claim of its own would only compete with that worker's.
type slotHandoff struct {
	wake signal // makes the worker claim

	mu sync.Mutex
	// trusted means that tasks with resource keys have reached the worker by a notification, and not since by a routine claim. The setting
	// pgqueue.notify can prevent such notifications.
	trusted bool
	check   *time.Timer // if not nil, it causes a claim in case the notified worker is dead
}

// leave reports whether the worker leaves the slots of a run to the notified worker. It then claims only after as long again as the run has
// lasted, unless it has another reason to before.
func (h *slotHandoff) leave(r *run) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	lasted := time.Since(r.claimedAt)
	if !h.trusted || !r.lease.listening() || r.completed || lasted < longLimitedTask { // a handler's transaction may not notify
		return false
	}
	if h.check == nil {
		h.check = time.AfterFunc(lasted, h.wake.notify)
	}
	return true
}

// beginClaim cancels the check that leave has scheduled, and reports whether it was already due.
func (h *slotHandoff) beginClaim() (due bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	due = h.check != nil && !h.check.Stop()
	h.check = nil
	return due
}

// found records that a claim has returned tasks with resource keys, after a notification or else as a routine claim.
func (h *slotHandoff) found(notified bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.trusted = notified
}
