package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
)

// This file has the scenarios of TestExampleConformance for steps, sleeps and signals.

func (c *conformanceEnv) taskID(t *testing.T, payload string) string {
	t.Helper()
	return Value[string](t, c.pool, "select id::text from pgqueue.task where public.argument(payload) = $1", payload)
}

// suspendsAt waits until the task is suspended at a sleep or wait, without having used an attempt.
func (c *conformanceEnv) suspendsAt(t *testing.T, payload, step string) {
	t.Helper()
	c.await(t, c.p, fmt.Sprintf("suspend task %q at %q", payload, step), `pgqueue.task t, pgqueue.list_steps(t.id) s
		where public.argument(t.payload) = $1 and t.status = 'READY' and t.attempt = 0 and t.run_after > now() + interval '50 minutes'
			and s.name = $2 and s.state = 'WAITING'`, payload, step)
}

// skipWait ends the task's sleep, or makes its wait time out.
func (c *conformanceEnv) skipWait(t *testing.T, payload, step string) {
	t.Helper()
	c.suspendsAt(t, payload, step)
	Exec(t, c.pool, "select pgqueue.reschedule($1, delay => '0')", c.taskID(t, payload))
}

func (c *conformanceEnv) send(t *testing.T, payload, signal, text string) {
	t.Helper()
	Exec(t, c.pool, "select pgqueue.send_signal($1, to_jsonb($2::text), $3)", signal, text, c.taskID(t, payload))
}

// wantSteps compares the task's stored steps, sorted by name, with want. Each step has the form "name KIND STATE value", where value is its
// result or its error message.
func (c *conformanceEnv) wantSteps(t *testing.T, payload string, want ...string) {
	t.Helper()
	got := Value[string](t, c.pool, `select coalesce(string_agg(concat_ws(' ', name, kind, state, coalesce(result -> 'message', result) #>> '{}'),
		', ' order by name), '') from pgqueue.list_steps($1, errors => true)`, c.taskID(t, payload))
	if got != strings.Join(want, ", ") {
		t.Errorf("task %q has the steps %q, want %q", payload, got, want)
	}
}

// stepWithIdempotencyKey returns the string that wantSteps expects for a finished step whose result is its own idempotency key.
func (c *conformanceEnv) stepWithIdempotencyKey(t *testing.T, payload, step string) string {
	t.Helper()
	return step + " STEP DONE " + uuid.NewSHA1(uuid.MustParse(c.taskID(t, payload)), []byte(step)).String()
}

// wantRuns checks that the current worker process has run a step's function exactly want times for the task with this payload.
func (c *conformanceEnv) wantRuns(t *testing.T, payload, step string, want int) {
	t.Helper()
	line := step + " " + payload + "\n"
	c.p.Stdout.Await(t, line, want)
	if got := strings.Count(c.p.Stdout.String(), line); got != want {
		t.Errorf("step %q of task %q ran %d times, want %d", step, payload, got, want)
	}
}

// steps runs several scenarios on one worker, because starting a worker takes longer than running the scenarios.
func (c *conformanceEnv) steps(t *testing.T) {
	c.launch(t)
	c.misusedSteps(t)
	c.orderWorkflow(t)
	c.failedSteps(t)
	if c.language == "go" || c.language == "node" {
		c.branches(t)
	}
}

// E2, E4, E5, E9: a handler runs two steps, a sleep and two waits for signals. The step "charge" must run only once, although the proxy
// drops the server's reply when the step is saved. The handler mistakes the error that suspends it for a failed sleep and attempts the step
// "refund", which must not run.
func (c *conformanceEnv) orderWorkflow(t *testing.T) {
	const id = "order"
	c.add(t, "order", id, "delay => '1 hour'")
	key := uuid.NewSHA1(uuid.MustParse(c.taskID(t, id)), []byte("charge")).String()
	c.proxy.DropReply.Store(&key)
	Exec(t, c.pool, "select pgqueue.reschedule($1, delay => '0')", c.taskID(t, id))
	c.suspendsAt(t, id, "cool off")
	if c.proxy.DropReply.Load() != nil || c.rows(t, "pgqueue.task where run_after > now() + interval '29 days'") != 1 {
		t.Error("want one dropped reply and a sleep of 30 days")
	}
	c.skipWait(t, id, "cool off")
	c.skipWait(t, id, "paid")
	c.suspendsAt(t, id, "decision")
	c.send(t, id, "rejected", "Ann")
	c.reaches(t, id, "SUCCESSFUL 1 unpaid rejected Ann")
	c.wantSteps(t, id, c.stepWithIdempotencyKey(t, id, "charge"), "cool off SLEEP DONE", "decision SIGNAL DONE Ann", "paid SIGNAL TIMED_OUT", "reserve STEP DONE 1")
	c.wantRuns(t, id, "charge", 1)
	c.wantRuns(t, id, "refund", 0)
	if n := c.rows(t, "public.shop_reservation"); n != 1 {
		t.Errorf("%d reservations", n)
	}
}

// E8: the handler continues after its step "card" has failed. That step runs again only if the handler later returns the step's error. It
// does not run again if the handler succeeds, or fails with an error of its own or of another step. See pay in conformance/steps.go.
func (c *conformanceEnv) failedSteps(t *testing.T) {
	cases := []struct {
		payload, outcome string
		cardRuns         int
	}{
		{"handled", "SUCCESSFUL 1 51", 1},
		{"rethrow", "SUCCESSFUL 1 card", 2},
		{"own", "FAILED 2 %not paid%do not run again: _card_. %delete-step%", 1},
		{"later", "FAILED 2 %no courier%", 1},
		{"quoted", "FAILED 2 shipping: %", 1},
	}
	for _, tc := range cases {
		c.add(t, "pay", tc.payload, "max_attempts => 2", "backoff => '1 ms'")
		c.suspendsAt(t, tc.payload, "due")
		c.wantSteps(t, tc.payload, "card STEP FAILED declined", "due SLEEP WAITING", c.stepWithIdempotencyKey(t, tc.payload, "invoice"))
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

// E11: if a step's result cannot be stored, the task is discarded and no later step runs. The scenario also checks that using a step name
// twice is an error, and that a failed transactional step is rolled back.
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

// E10: a handler has two concurrent branches. One keeps running steps after the other has begun to wait for a signal. If one of those steps
// fails, the task fails instead of being suspended.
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

// carelessHandlers checks that a handler cannot skip a wait or a step by catching every exception. In Python and Node, a sleep or wait
// suspends the task by throwing an exception.
func (c *conformanceEnv) carelessHandlers(t *testing.T) {
	c.launch(t)
	suspended := map[string]string{
		"replace":  "paid", // throws Discard in place of the suspension
		"complete": "nap",  // catches the suspension, and completes the task in a transaction
		"loop":     "nap",  // sleeps in an endless loop that catches errors
		"inside":   "nap",  // sleeps in a step that catches the suspension
	}
	node := c.language == "node"
	if node {
		suspended["unawaited sleep"] = "nap"
	}
	for payload, step := range suspended {
		c.add(t, "careless", payload)
		c.suspendsAt(t, payload, step)
	}
	c.wantSteps(t, "inside", "nap SLEEP WAITING")
	c.add(t, "careless", "locked", "max_attempts => 1") // This handler calls sleep inside a transaction that has locked the task, and catches the error.
	c.reaches(t, "locked", "FAILED 1 %cannot start inside a transaction%")
	c.add(t, "careless", "progress") // This handler stores and reads its progress inside a transaction that has locked the task.
	c.reaches(t, "progress", "SUCCESSFUL 1 committed")
	if node {
		c.add(t, "careless", "unawaited step", "max_attempts => 1")
		c.reaches(t, "unawaited step", "FAILED 1 too late")
		// This handler's step throws a Declined error, but the step's errors option does not list that class. The error that the handler
		// catches must therefore be a copy that is not an instance of Declined, both in the first run and when the handler resumes after a
		// sleep.
		c.add(t, "careless", "unlisted")
		c.skipWait(t, "unlisted", "nap")
		c.reaches(t, "unlisted", "SUCCESSFUL 1 false Declined 51, false Declined 51")
	} else {
		for payload, want := range map[string]string{"commit": "use a savepoint instead", "async step": "not supported"} {
			c.add(t, "careless", payload, "max_attempts => 1")
			c.reaches(t, payload, "FAILED 1 %"+want)
		}
	}
	c.begin(t, "careless", "interrupted") // This handler returns normally after the shutdown has interrupted its step.
	c.terminate(t)
	c.reaches(t, "interrupted", "READY 0")
	c.wantSteps(t, "interrupted")
}

// relay checks that a worker in one language can resume tasks from the steps that a worker in another language saved. The "pay" tasks check
// this for a failed step, "card" (see pay in conformance/steps.go). The next worker must replay the saved error without running the step
// again. The error loses its type across languages, so the handler cannot read the decline code from it and returns 0 instead of 51.
func (c *conformanceEnv) relay(t *testing.T) {
	const id = "relayed"
	c.add(t, "order", id)
	for leg, name := range []string{"python", "node", "go", "python"} {
		c.conformanceWorker = conformanceWorkers[name]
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
		c.terminate(t)
	}
}

// exampleOrder runs the example of order fulfillment with two orders. One is paid and must be shipped. The other times out while it waits
// for the payment, and its reservation must be released.
func exampleOrder(t *testing.T, s exampleEnv, command string) {
	Exec(t, s.pool, "delete from public.shop_reservation")
	const place = `select task_id::text from pgqueue.enqueue('fulfill_order', jsonb_build_object('order_id', $1::integer, 'items', array['a', 'b']),
		queue => 'orders')`
	paid, unpaid := Value[string](t, s.pool, place, 1), Value[string](t, s.pool, place, 2)
	s.succeeds(t, command)
	Exec(t, s.pool, "select pgqueue.send_signal('paid', 'true', $1), pgqueue.reschedule($2, delay => '0')", paid, unpaid)
	s.succeeds(t, command)
	states := Value[string](t, s.pool, "select string_agg(state, ' ' order by order_id) from public.shop_reservation")
	charge := Value[string](t, s.pool, "select result #>> '{}' from pgqueue.list_steps($1) where name = 'charge'", paid)
	if states != "shipped released" || charge != "ch_"+uuid.NewSHA1(uuid.MustParse(paid), []byte("charge")).String() {
		t.Errorf("%s: orders are %s, the charge is %s", command, states, charge)
	}
}

// exampleRefund runs an order with an item that cannot be packed, and one that is cancelled while it waits for its payment.
func exampleRefund(t *testing.T, s exampleEnv) {
	const command = "go run ./examples/go/order"
	Exec(t, s.pool, "delete from public.shop_reservation")
	const place = "select task_id::text from pgqueue.enqueue('fulfill_order', $1::text::jsonb)"
	unpackable := Value[string](t, s.pool, place, `{"order_id": 1, "items": ["book", "unicorn"]}`)
	cancelled := Value[string](t, s.pool, place, `{"order_id": 2}`)
	s.succeeds(t, command)
	Exec(t, s.pool, "select pgqueue.send_signal('paid', 'true', $1), pgqueue.cancel($2)", unpackable, cancelled)
	s.succeeds(t, command)
	states := Value[string](t, s.pool, "select string_agg(state, ' ' order by order_id) from public.shop_reservation")
	children := Value[string](t, s.pool, "select string_agg(status::text, ' ') from pgqueue.list_children($1)", unpackable)
	if states != "refunded refunded" || children != "SUCCESSFUL DISCARDED" {
		t.Errorf("orders are %s, the children %s", states, children)
	}
}
