package feature_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// S14: workers that do not listen use a rate by following next_poll. Their polls level off as their number grows, and workers of
// other types make no further ones.
func TestS14_WorkersThatDoNotListen(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, workers := range []int{1, 80} {
		t.Run(fmt.Sprint(workers), func(t *testing.T) {
			const interval, seconds, rate = 2 * time.Second, 10, 2
			q := newLimitEnv(t)
			q.limit(fmt.Sprintf("'k', rate => 1, per => '%d ms'", 1000/rate))
			q.load(100, onKey)
			leases := []uuid.UUID{q.workerFor("{other}")}
			for range workers {
				leases = append(leases, q.workerFor("{work}"))
			}
			due, polls := make([]time.Duration, len(leases)), make([]int, len(leases))
			var now, sweepDue time.Duration
			var starts []time.Duration
			for now < seconds*time.Second {
				if next := slices.Index(due, now); next < 0 {
					sweepDue = now + q.Sweep(t)
				} else {
					rows, err := gen.Poll(t.Context(), q.Pool, gen.PollParams{LeaseID: leases[next], MaxTasks: new(10), Namespace: &q.NS})
					NoError(t, err)
					polls[next]++
					due[next] = now + interval
					if wait := rows[len(rows)-1].NextPoll; wait != nil {
						due[next] = now + min(*wait, interval)
					}
					starts = append(starts, slices.Repeat([]time.Duration{now}, len(rows)-1)...)
				}
				step := min(slices.Min(due), sweepDue) - now
				q.clock.Forward(t, step)
				now += step
			}
			steady := starts[2*rate:] // the first polls come before the sweep has found the key
			if used := float64(len(steady)-rate) / (steady[len(steady)-rate] - steady[0]).Seconds() / rate; used < 0.9 || len(steady) < 5*rate {
				t.Errorf("%d tasks started, which use %.2f of the rate", len(starts), used)
			}
			total := 0
			for _, n := range polls {
				total += n
			}
			if polls[0] != seconds/2 || total > 60*rate*seconds {
				t.Errorf("%d polls in all, and %d by the worker of another type", total, polls[0])
			}
		})
	}
}
