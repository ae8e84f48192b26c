package integration_test

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/internal/relay"
)

// This file has the scenarios of TestExampleConformance for late replies. TestOverload has the one for a fleet.

// hangingPoll, L44: heartbeats go on while polls and new connections hang for longer than a lease. Jobs hang too, which
// uses up the spare connections from start-up.
func (c *conformanceEnv) hangingPoll(t *testing.T) {
	var hanging, polled atomic.Bool
	incident, end := context.WithCancel(t.Context())
	defer end()
	c.proxy.Observe(relay.Observer{
		Connect: func() {
			if polled.Load() {
				<-incident.Done()
			}
		},
		Request: func(r relay.Request) {
			if hanging.Load() && r.Has("poll") || polled.Load() && r.Has("run_job") {
				polled.Store(true)
				<-incident.Done()
			}
		},
	})
	c.launch(t)
	c.begin(t, "wait", "a")
	lease := Value[string](t, c.pool, "select lease_id::text from pgqueue.task")
	hanging.Store(true)
	c.add(t, "echo", "b")
	Eventually(t, polled.Load, func() string { return "the worker does not poll" })
	since := Value[time.Time](t, c.pool, "select now()")
	const ofTask, renewed = "pgqueue.lease where id::text = $1 and ", "renewed_at - length > $2"
	c.await(t, c.p, "renew or lose its lease", ofTask+"("+renewed+" or (expires_at > now()) is not true)", lease, since)
	if c.rows(t, ofTask+renewed, lease, since) == 0 {
		t.Fatal("the lease has ended")
	}
	end()
	c.reaches(t, "b", "SUCCESSFUL 1 b")
	c.release(t, "a")
	c.reaches(t, "a", "SUCCESSFUL 1")
	if n := strings.Count(c.p.Stdout.String(), "started a"); n != 1 {
		t.Errorf("the running task started %d times", n)
	}
}

// distantServer, L44 and M8: a constant round trip does not count as slowness, so a worker goes for an overdue job on
// the first report. The job's runner is in time again before that report arrives, so a worker that waits for further
// reports never calls it.
func (c *conformanceEnv) distantServer(t *testing.T) {
	const job, roundTrip = "prune", 300 * time.Millisecond
	var overdue atomic.Bool
	var updating sync.Mutex
	playRunner := func() {
		updating.Lock()
		defer updating.Unlock()
		_, err := c.pool.Exec(t.Context(), `update pgqueue.chore
			set runner = gen_random_uuid(), due_at = now() + case when $1 then interval '-1 minute' else '5 seconds' end
			where name = 'runner of ' || $2`, overdue.Load(), job)
		if err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	}
	var calls, polls atomic.Int64
	c.proxy.Observe(relay.Observer{
		Request: func(r relay.Request) {
			for _, call := range r.Calls {
				if call.Function == "run_job" && strings.Contains(call.Message, job) {
					calls.Add(1)
				} else if call.Function == "poll" {
					polls.Add(1)
				}
			}
			if r.AwaitsReply {
				arrival := time.After(roundTrip)
				playRunner()
				<-arrival
			}
		},
		Reply: func(data []byte) {
			if bytes.Contains(data, []byte(job)) && overdue.Swap(false) {
				playRunner()
			}
		},
	})
	awaitPolls := func() {
		goal := polls.Load() + 3
		Eventually(t, func() bool { return polls.Load() >= goal }, func() string { return "the worker does not poll" })
	}
	Exec(t, c.pool, "select pgqueue.run_job(gen_random_uuid(), $1)", job)
	c.launch(t)
	awaitPolls()

	// A busy machine can make the server slow for real, so a miss only starts the count over.
	inARow := 0
	Eventually(t, func() bool {
		before := calls.Load()
		overdue.Store(true)
		Eventually(t, func() bool { return !overdue.Load() }, func() string { return "the worker gets no report" })
		awaitPolls()
		if inARow++; calls.Load() == before {
			t.Log("the worker has passed over a report")
			inARow = 0
		}
		return inARow == 3
	}, func() string { return "the worker does not act on the first report of an overdue job" })
}
