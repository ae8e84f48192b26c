package main

import (
	"time"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
)

// timedPayload carries a task's time, so that workers in any language can sleep for it, and queries can read it.
type timedPayload struct {
	Number int   `json:"number"`
	Millis int64 `json:"ms"`
}

func (p timedPayload) duration() time.Duration { return time.Duration(p.Millis) * time.Millisecond }

// timedPayloads returns the payloads of count tasks of the given mean time, whose numbers start at first.
func timedPayloads(mean time.Duration, first, count int) []timedPayload {
	payloads := make([]timedPayload, count)
	for i := range payloads {
		payloads[i] = timedPayload{first + i, tasktime.Draw(mean, first+i).Milliseconds()}
	}
	return payloads
}
