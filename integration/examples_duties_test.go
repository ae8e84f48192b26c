package integration_test

import (
	"fmt"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// This file has the scenarios of TestExampleConformance for values, children and cleanup.

// values, P2 and E11: values arrive exactly, a result that cannot be stored ends the task after one run, and errors keep their causes.
func (c *conformanceEnv) values(t *testing.T) {
	c.launch(t)
	const value = `{"id": 9007199254740993, "more": [-123456789012345678901234567890, 0.1234567890123456789012, 6.02e23, "9007199254740993"]}`
	id := Value[string](t, c.pool, "select task_id::text from pgqueue.enqueue("+c.task("passon", "$1::text::jsonb")+
		", metadata => $1::text::jsonb)", value)
	c.await(t, c.p, "wait for the signal", "pgqueue.task where run_after > now() + interval '50 minutes'")
	Exec(t, c.pool, "select pgqueue.send_signal('go', $1::text::jsonb, $2)", value, id)
	c.await(t, c.p, "pass the values on", "pgqueue.task where status = 'SUCCESSFUL'")
	want := Value[string](t, c.pool, "select to_jsonb(array_fill($1::text::jsonb, '{5}'))::text", value)
	if got := Value[string](t, c.pool, "select result::text from pgqueue.get_result($1)", id); got != want {
		t.Errorf("the payload, metadata, step, signal and progress are %s, want %s for each", got, value)
	}

	for _, payload := range []string{"oversized", "nul", "circular"} {
		c.add(t, "end", payload, "backoff => '1 ms'")
		c.reaches(t, payload, "DISCARDED 1 %result cannot be stored%")
	}
	c.add(t, "end", "cause", "max_attempts => 1")
	c.reaches(t, "cause", "FAILED 1 not sent%")
	if c.rows(t, "pgqueue.attempt where concat(error, error_trace) like '%connection reset%'") != 1 {
		t.Error("the error has lost its cause")
	}
}

// children, E12 to E14. The names of the steps are those under which a worker in another language looks for them.
func (c *conformanceEnv) children(t *testing.T) {
	Exec(t, c.pool, "select pgqueue.grant_producer($1)", c.role)
	c.launch(t)
	c.add(t, "parent", "p")
	c.reaches(t, "p", "SUCCESSFUL 1 p 1,p 2")
	if got := Value[string](t, c.pool, "select string_agg(name, ', ' order by name) from pgqueue.list_steps($1)", c.taskID(t, "p")); got != "all of parts, parts" {
		t.Errorf("the steps are %s", got)
	}

	c.add(t, "parent", "failing", "max_attempts => 1")
	c.reaches(t, "failing", "FAILED 1 %boom%")
	// The child is repaired in one transaction, so that the worker cannot take it.
	Exec(t, c.pool, fmt.Sprintf(`begin isolation level read committed; select pgqueue.retry('%s');
		select pgqueue.complete(id, lease_number, '"repaired"') from pgqueue.claim(pgqueue.open_lease('operator'));
		select pgqueue.retry('%s'); commit`, c.taskID(t, "discard"), c.taskID(t, "failing")))
	c.reaches(t, "failing", "SUCCESSFUL % failing 1,repaired %")
}

// cleanSession, L41: the session state of one task's transaction does not reach later tasks.
func (c *conformanceEnv) cleanSession(t *testing.T) {
	c.launch(t)
	c.add(t, "session", "dirty")
	c.reaches(t, "dirty", "SUCCESSFUL 1%")
	for n := range 5 {
		c.add(t, "session", fmt.Sprint(n))
		c.reaches(t, fmt.Sprint(n), "SUCCESSFUL 1 ")
	}
	c.await(t, c.p, "release the advisory lock", "(select) t where pg_try_advisory_xact_lock(63)")
}

// rolledBack, L43: a handler ignores a failed statement and returns normally, so its transaction cannot commit. The attempt fails.
func (c *conformanceEnv) rolledBack(t *testing.T) {
	c.launch(t)
	for _, payload := range []string{"transaction", "complete", "step"} {
		t.Run(payload, func(t *testing.T) {
			c.add(t, "swallow", payload, "max_attempts => 1")
			c.reaches(t, payload, "FAILED 1 %")
			c.wantSteps(t, payload)
		})
	}
	if n := c.rows(t, "public.effect"); n != 0 {
		t.Errorf("%d writes were committed", n)
	}
	c.add(t, "swallow", "nothing", "max_attempts => 1") // shows that the others did not fail for another reason
	c.reaches(t, "nothing", "SUCCESSFUL 1%")
	if n := c.rows(t, "public.effect"); n != 1 {
		t.Errorf("the next task has committed %d writes, want 1", n)
	}
}

// idleConnections, L41: the connections that a burst of transactions has opened are closed again.
func (c *conformanceEnv) idleConnections(t *testing.T) {
	// Let all transactions commit, because a worker may close the connection of a failed one anyway.
	Exec(t, c.pool, "alter table public.shop_invoice drop constraint shop_invoice_pkey, drop constraint shop_invoice_number_key")
	c.launch(t)
	locked := c.lockedOrder(t, 1)
	Exec(t, c.pool, "select pgqueue.enqueue('write', to_jsonb(n::text), max_attempts => 1) from generate_series(1, 12) n")
	const sessions = "(select count(*) as open, count(*) filter (where wait_event_type = 'Lock') as waiting from pg_stat_activity where usename = $1) s"
	c.await(t, c.p, "begin 12 transactions", sessions+" where waiting >= 12", c.role)
	Exec(t, locked, "rollback")
	c.await(t, c.p, "commit them", "(select count(*) from public.shop_invoice) i where count = 12")
	c.await(t, c.p, "close idle connections", sessions+" where open <= 7", c.role)
}

// rejectedSchedule, T7: the worker logs a schedule that keeps being rejected.
func (c *conformanceEnv) rejectedSchedule(t *testing.T) {
	slow.Long(t)
	Exec(t, c.pool, RejectedSchedule)
	c.launch(t)
	c.p.Stderr.Await(t, "sync-eu", 1)
}
