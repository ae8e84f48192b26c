package main

import (
	"math/rand/v2"
	"time"
)

const (
	taskTimeSeed   = 1
	taskTimeSpread = 0.6 // as a share of the mean, in each direction
)

// taskTime returns how long the nth task of a workload takes. The times are uniformly distributed around mean, and the same in every run.
// Every handler that takes time gets it from here: tasks of equal length end together, and so share calls in a way that real ones do not.
func taskTime(mean time.Duration, n int) time.Duration {
	draw := rand.New(rand.NewPCG(taskTimeSeed, uint64(n))).Float64()
	return time.Duration(float64(mean) * (1 + taskTimeSpread*(2*draw-1)))
}

// timedPayload carries a task's time, so that workers in any language can sleep for it, and queries can read it.
type timedPayload struct {
	Number int   `json:"number"`
	Millis int64 `json:"ms"`
}

func (p timedPayload) duration() time.Duration { return time.Duration(p.Millis) * time.Millisecond }

// timedPayloads returns the payloads of count tasks for a busy fleet, whose numbers start at first.
func timedPayloads(first, count int) []timedPayload {
	payloads := make([]timedPayload, count)
	for i := range payloads {
		payloads[i] = timedPayload{first + i, taskTime(busyTaskTime, first+i).Milliseconds()}
	}
	return payloads
}
