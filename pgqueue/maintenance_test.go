package pgqueue

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// T3: a worker first runs the schedules job within a second of starting, if no other worker does. After that, it waits exactly the delay that the previous run
// returned.
func TestT3_WorkerFollowsThePause(t *testing.T) {
	t.Parallel()
	for i := 0; i < 500 && !t.Failed(); i++ { // the first delay is random
		followThePause(t)
	}
}

func followThePause(t *testing.T) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := NewWorker(&Client{log: slog.Default()}, WorkerConfig{}).newMaintenance()
		all := m.jobs()
		schedules := all[slices.IndexFunc(all, func(c maintenanceJob) bool { return c.name == "schedules" })]
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		want := []time.Duration{time.Second, 300 * time.Millisecond, 0, time.Second}
		var pauses []time.Duration
		last := time.Now()
		schedules.do = func(context.Context) (*time.Duration, error) {
			pauses, last = append(pauses, time.Since(last)), time.Now()
			if len(pauses) > len(want) {
				stop()
				return nil, nil
			}
			return &want[len(pauses)-1], nil
		}
		m.board.report([]string{"schedules"})
		m.runPeriodically(ctx, schedules)
		if pauses[0] > time.Second || !slices.Equal(pauses[1:], want) {
			t.Errorf("paused %v, want at most a second and then %v", pauses, want)
		}
	})
}

// M8: a worker that stands by makes no call until a job is overdue, or until it has not learned for a while whether one is.
func TestM8_WorkerStandsBy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := NewWorker(&Client{log: slog.Default()}, WorkerConfig{}).newMaintenance()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		calls := make(chan string, 100)
		for _, job := range m.jobs() {
			job.do = func(context.Context) (*time.Duration, error) {
				calls <- job.name
				m.board.report(nil)
				return nil, nil
			}
			go m.runPeriodically(ctx, job)
		}
		// after lets time pass in steps of 2 seconds, with a poll that reports the jobs before each, and returns the calls meanwhile.
		after := func(polls int, overdue ...string) (names []string) {
			for range polls {
				m.board.report(overdue)
				time.Sleep(2 * time.Second)
			}
			for synctest.Wait(); len(calls) > 0; {
				names = append(names, <-calls)
			}
			return names
		}
		if got := after(30); got != nil {
			t.Errorf("called %q while nothing was overdue", got)
		}
		if got := after(1, "prune"); !slices.Equal(got, []string{"prune"}) {
			t.Errorf("called %q when prune was overdue", got)
		}
		time.Sleep(maxUnwatched)
		if got := after(0); !slices.Equal(got, []string{"watch"}) {
			t.Errorf("called %q when the polls had stopped", got)
		}
	})
}

// M8: maintenance waits as long for a slow server as the worker's other calls do, because a timeout costs the server a new session.
func TestM8_MaintenanceWaitsForSlowServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := NewWorker(&Client{log: slog.Default()}, WorkerConfig{}).newMaintenance()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var waits []time.Duration
		job := m.sharedJob("wake", wakeInterval)
		job.do = func(ctx context.Context) (*time.Duration, error) {
			start := time.Now()
			<-ctx.Done()
			if waits = append(waits, time.Since(start)); len(waits) == 4 {
				stop()
			}
			return new(time.Second), nil
		}
		m.board.report([]string{"wake"})
		m.runPeriodically(ctx, job)
		if want := []time.Duration{10 * time.Second, 20 * time.Second, 40 * time.Second, time.Minute}; !slices.Equal(waits, want) {
			t.Errorf("the runs timed out after %v, want %v", waits, want)
		}
	})
}
