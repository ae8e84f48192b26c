// Package tasktime gives the benchmarks' handlers their varied durations. Tasks of equal length would end together, and so share calls in a
// way that real ones do not.
package tasktime

import (
	"math/rand/v2"
	"time"
)

// Spread is how far a duration can be from the mean in each direction, as a share of the mean.
const Spread = 0.6

const seed = 1

// Draw returns how long the nth task of a workload takes. The times are uniformly distributed around mean, and the same in every run.
func Draw(mean time.Duration, n int) time.Duration {
	draw := rand.New(rand.NewPCG(seed, uint64(n))).Float64()
	return time.Duration(float64(mean) * (1 + Spread*(2*draw-1)))
}
