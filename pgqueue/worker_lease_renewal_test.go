package pgqueue

import (
	"testing"
	"time"
)

func TestFirstRenewalAfterSlowOpen(t *testing.T) {
	l := &leases{current: &lease{requestedAt: time.Now().Add(-20 * time.Second)}}
	if wait := time.Until(l.firstRenewal(10 * time.Second)); wait > 0 {
		t.Errorf("an overdue renewal waits another %s", wait)
	}
}
