package integration_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/google/uuid"
)

// The scenarios of TestExampleConformance for steps, sleeps and signals.

func (c *conformanceEnv) taskID(t *testing.T, payload string) string {
	t.Helper()
	return value[string](t, c.pool, "select id::text from pgqueue.task where payload = to_jsonb($1::text)", payload)
}

// suspendsAt waits until the task is suspended at a sleep or wait, without having used an attempt.
func (c *conformanceEnv) suspendsAt(t *testing.T, payload, step string) {
	t.Helper()
	c.await(t, c.p, fmt.Sprintf("suspend task %q at %q", payload, step), `pgqueue.task t, pgqueue.list_steps(t.id) s
		where t.payload = to_jsonb($1::text) and t.status = 'READY' and t.attempt = 0 and t.run_after > now() + interval '50 minutes'
			and s.name = $2 and s.state = 'WAITING'`, payload, step)
}

// skipWait ends the task's sleep, or makes its wait time out.
func (c *conformanceEnv) skipWait(t *testing.T, payload, step string) {
	t.Helper()
	c.suspendsAt(t, payload, step)
	exec(t, c.pool, "select pgqueue.reschedule($1, delay => '0')", c.taskID(t, payload))
}

func (c *conformanceEnv) send(t *testing.T, payload, signal, text string) {
	t.Helper()
	exec(t, c.pool, "select pgqueue.send_signal($1, to_jsonb($2::text), $3)", signal, text, c.taskID(t, payload))
}

// wantSteps compares what is stored, as "name KIND STATE value" for each step. The value of an error is its message.
func (c *conformanceEnv) wantSteps(t *testing.T, payload string, want ...string) {
	t.Helper()
	got := value[string](t, c.pool, `select coalesce(string_agg(concat_ws(' ', name, kind, state, coalesce(result -> 'message', result) #>> '{}'),
		', ' order by name), '') from pgqueue.list_steps($1, errors => true)`, c.taskID(t, payload))
	if got != strings.Join(want, ", ") {
		t.Errorf("task %q has the steps %q, want %q", payload, got, want)
	}
}

// idempotent describes a step that has returned its idempotency key.
func (c *conformanceEnv) idempotent(t *testing.T, payload, step string) string {
	t.Helper()
	return step + " STEP DONE " + uuid.NewSHA1(uuid.MustParse(c.taskID(t, payload)), []byte(step)).String()
}

// wantRuns counts the runs of a step's function in this worker.
func (c *conformanceEnv) wantRuns(t *testing.T, payload, step string, want int) {
	t.Helper()
	line := step + " " + payload + "\n"
	c.p.stdout.await(t, line, want)
	if got := strings.Count(c.p.stdout.String(), line); got != want {
		t.Errorf("step %q of task %q ran %d times, want %d", step, payload, got, want)
	}
}

// The parts share a worker, because starting one costs more than they do.
func (c *conformanceEnv) steps(t *testing.T) {
	c.launch(t)
	c.misusedSteps(t)
	c.order(t)
	c.failedSteps(t)
	if c.command != conformanceWorkers["python"] {
		c.branches(t)
	}
}

// E2, E4, E5, E9. The reply to the saving of a step is lost, and the handler ignores the suspension of its sleep.
func (c *conformanceEnv) order(t *testing.T) {
	const id = "order"
	c.add(t, "order", id, "delay => '1 hour'")
	key := uuid.NewSHA1(uuid.MustParse(c.taskID(t, id)), []byte("charge")).String()
	c.proxy.dropReply.Store(&key)
	exec(t, c.pool, "select pgqueue.reschedule($1, delay => '0')", c.taskID(t, id))
	c.suspendsAt(t, id, "cool off")
	if c.proxy.dropReply.Load() != nil || c.rows(t, "pgqueue.task where run_after > now() + interval '29 days'") != 1 {
		t.Error("want one dropped reply and a sleep of 30 days")
	}
	c.skipWait(t, id, "cool off")
	c.skipWait(t, id, "paid")
	c.suspendsAt(t, id, "decision")
	c.send(t, id, "rejected", "Ann")
	c.reaches(t, id, "SUCCESSFUL 1 unpaid rejected Ann")
	c.wantSteps(t, id, c.idempotent(t, id, "charge"), "cool off SLEEP DONE", "decision SIGNAL DONE Ann", "paid SIGNAL TIMED_OUT", "reserve STEP DONE 1")
	c.wantRuns(t, id, "charge", 1)
	c.wantRuns(t, id, "refund", 0)
	if n := c.rows(t, "public.shop_reservation"); n != 1 {
		t.Errorf("%d reservations", n)
	}
}

// E8: how a run ends decides whether the declined card is tried again.
func (c *conformanceEnv) failedSteps(t *testing.T) {
	cases := []struct {
		payload, outcome string
		cardRuns         int
	}{
		{"handled", "SUCCESSFUL 1 51", 1},
		{"rethrow", "SUCCESSFUL 1 card", 2},
		{"own", "SUCCESSFUL 2 card %not paid%", 2},
		{"later", "FAILED 2 %no courier%", 1},
		{"quoted", "FAILED 2 shipping: %", 1},
	}
	for _, tc := range cases {
		c.add(t, "pay", tc.payload, "max_attempts => 2", "backoff => '1 ms'")
		c.suspendsAt(t, tc.payload, "due")
		c.wantSteps(t, tc.payload, "card STEP FAILED declined", "due SLEEP WAITING", c.idempotent(t, tc.payload, "invoice"))
		c.release(t, tc.payload)
	}
	for _, tc := range cases {
		c.skipWait(t, tc.payload, "due")
	}
	for _, tc := range cases {
		c.reaches(t, tc.payload, tc.outcome)
		c.wantRuns(t, tc.payload, "card", tc.cardRuns)
		c.wantRuns(t, tc.payload, "invoice", 1)
	}
}

// E11.
func (c *conformanceEnv) misusedSteps(t *testing.T) {
	for _, payload := range []string{"huge", "nul"} {
		c.add(t, "misuse", payload)
		c.reaches(t, payload, "DISCARDED 1 %ran, but its result cannot be stored%")
		c.wantRuns(t, payload, "first", 1)
		c.wantRuns(t, payload, "second", 0)
	}
	c.add(t, "misuse", "twice", "max_attempts => 1")
	c.reaches(t, "twice", "FAILED 1 %used twice%")
	c.wantRuns(t, "twice", "first", 1)
	c.add(t, "misuse", "rollback", "max_attempts => 1")
	c.reaches(t, "rollback", "FAILED 1 %out of stock%")
	c.wantSteps(t, "rollback")
	if c.rows(t, "public.shop_reservation") != 0 {
		t.Error("the writes of a failed step were committed")
	}
}

// E10: a branch continues after its sibling has begun to wait, and its failure wins.
func (c *conformanceEnv) branches(t *testing.T) {
	for _, payload := range []string{"both", "failing"} {
		c.begin(t, "branches", payload, "max_attempts => 1")
		c.await(t, c.p, "begin to wait", "pgqueue.list_steps($1) where state = 'WAITING'", c.taskID(t, payload))
		c.release(t, payload)
		c.wantRuns(t, payload, "pack", 1)
	}
	c.reaches(t, "failing", "FAILED 1 %no paper%")
	c.suspendsAt(t, "both", "paid")
	c.send(t, "both", "paid", "cash")
	c.reaches(t, "both", "SUCCESSFUL 1 cash")
}

// A handler that catches everything cannot skip a wait or a step.
func (c *conformanceEnv) carelessHandlers(t *testing.T) {
	c.launch(t)
	suspended := map[string]string{
		"replace":  "paid", // throws Discard in place of the suspension
		"complete": "nap",  // catches the suspension, and completes the task in a transaction
		"loop":     "nap",  // sleeps in an endless loop that catches errors
		"inside":   "nap",  // sleeps in a step that catches the suspension
	}
	node := c.command == conformanceWorkers["node"]
	if node {
		suspended["unawaited sleep"] = "nap"
	}
	for payload, step := range suspended {
		c.add(t, "careless", payload)
		c.suspendsAt(t, payload, step)
	}
	c.wantSteps(t, "inside", "nap SLEEP WAITING")
	c.add(t, "careless", "locked", "max_attempts => 1") // sleeps in a transaction that has locked the task, and catches the error
	c.reaches(t, "locked", "FAILED 1 %cannot start inside a transaction%")
	c.add(t, "careless", "progress") // stores and reads its progress in such a transaction
	c.reaches(t, "progress", "SUCCESSFUL 1 committed")
	if node {
		c.add(t, "careless", "unawaited step", "max_attempts => 1")
		c.reaches(t, "unawaited step", "FAILED 1 too late")
		c.add(t, "careless", "unlisted") // tests for a class that its step does not list, in two runs
		c.skipWait(t, "unlisted", "nap")
		c.reaches(t, "unlisted", "SUCCESSFUL 1 false Declined 51, false Declined 51")
	} else {
		for payload, want := range map[string]string{"commit": "must leave open", "async step": "not supported", "async handler": "not supported"} {
			c.add(t, "careless", payload, "max_attempts => 1")
			c.reaches(t, payload, "FAILED 1 %"+want)
		}
	}
	c.begin(t, "careless", "interrupted") // returns normally after the shutdown has interrupted its step
	c.p.signal(t, syscall.SIGTERM)
	c.stopped(t, c.p, language{}, syscall.SIGTERM)
	c.reaches(t, "interrupted", "READY 0")
	c.wantSteps(t, "interrupted")
}

// relay has each language continue what the previous one has stored. A stored error keeps its message, but not its type.
func (c *conformanceEnv) relay(t *testing.T) {
	const id = "relayed"
	c.add(t, "order", id)
	for leg, name := range []string{"python", "node", "go", "python"} {
		c.command = conformanceWorkers[name]
		c.launch(t)
		switch leg {
		case 0:
			c.suspendsAt(t, id, "cool off")
		case 1:
			c.skipWait(t, id, "cool off")
			c.suspendsAt(t, id, "paid")
		case 2:
			c.send(t, id, "paid", "cash")
			c.suspendsAt(t, id, "decision")
		case 3:
			c.send(t, id, "approved", "Bob")
			c.reaches(t, id, "SUCCESSFUL 1 cash approved Bob")
		}
		if leg > 0 {
			earlier := fmt.Sprint("payment ", leg-1)
			c.skipWait(t, earlier, "due")
			c.reaches(t, earlier, "SUCCESSFUL 1 0")
			c.wantRuns(t, earlier, "card", 0)
			c.wantRuns(t, id, "charge", 0)
		}
		c.add(t, "pay", fmt.Sprint("payment ", leg))
		c.suspendsAt(t, fmt.Sprint("payment ", leg), "due")
		c.p.signal(t, syscall.SIGTERM)
		c.stopped(t, c.p, language{}, syscall.SIGTERM)
	}
}
