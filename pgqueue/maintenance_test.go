package pgqueue

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// T3: a worker first runs the schedules job within a second of starting. After that, it waits exactly the delay that the previous run
// returned.
func TestT3_WorkerFollowsThePause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &Worker{}
		all := w.maintenanceJobs()
		schedules := all[slices.IndexFunc(all, func(c maintenanceJob) bool { return c.name == "schedules" })]
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		want := []time.Duration{time.Second, 300 * time.Millisecond, 0, time.Second}
		var pauses []time.Duration
		last := time.Now()
		schedules.do = func(context.Context) (time.Duration, error) {
			pauses, last = append(pauses, time.Since(last)), time.Now()
			if len(pauses) > len(want) {
				stop()
				return 0, nil
			}
			return want[len(pauses)-1], nil
		}
		w.runPeriodically(ctx, schedules)
		if pauses[0] > time.Second || !slices.Equal(pauses[1:], want) {
			t.Errorf("paused %v, want at most a second and then %v", pauses, want)
		}
	})
}
