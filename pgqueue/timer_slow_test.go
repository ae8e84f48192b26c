package pgqueue

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimerFindsTaskDespiteSlowQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		claimed := time.Now()
		due := claimed.Add(10 * time.Millisecond)
		timer := dueTimer{query: func(ctx context.Context, since time.Duration) time.Duration {
			sleep(ctx, 40*time.Millisecond) // simulate the latency before the server reads its clock
			if due.After(time.Now().Add(-since)) {
				return 0
			}
			return 24 * time.Hour
		}}
		timer.wait(t.Context(), make(signal, 1), claimed, time.Hour)
		if late := time.Since(due); late > time.Second {
			t.Errorf("woke %s after the task was due", late)
		}
	})
}
