package pgqueue

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSlotHandoff(t *testing.T) {
	t.Parallel()
	const lasted = time.Second
	for name, c := range map[string]struct {
		change func(h *slotHandoff, r *run)
		leaves bool
	}{
		"long task":                {func(*slotHandoff, *run) {}, true},
		"short task":               {func(_ *slotHandoff, r *run) { r.claimedAt = time.Now() }, false},
		"a notification is missed": {func(h *slotHandoff, _ *run) { h.found(false) }, false},
		"not listening":            {func(_ *slotHandoff, r *run) { r.lease.listeners.Store(0) }, false},
		"completed by its handler": {func(_ *slotHandoff, r *run) { r.completed = true }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, r := &slotHandoff{wake: newSignal()}, &run{lease: &lease{}, claimedAt: time.Now().Add(-lasted)}
			r.lease.listeners.Store(1)
			h.found(true)
			if c.change(h, r); h.leave(r) != c.leaves {
				t.Fatalf("%s: the worker leaves the slot: %v, want %v", name, !c.leaves, c.leaves)
			}
			begun := time.Now()
			if woken := h.wake.wait(t.Context(), time.Hour); woken != c.leaves || woken && time.Since(begun) != lasted {
				t.Errorf("%s: woken: %v, after %v", name, woken, time.Since(begun))
			}
			if h.beginClaim() != c.leaves {
				t.Errorf("%s: the next claim is a check: %v, want %v", name, !c.leaves, c.leaves)
			}
			if h.leave(r); h.beginClaim() || h.wake.wait(t.Context(), time.Hour) {
				t.Errorf("%s: an earlier claim has not cancelled the check", name)
			}
		})
	}
}
