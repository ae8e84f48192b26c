package browser

import (
	"strings"
)

// fixtures maps the name of a state to the statements that create a task in that state. In the statements, NAME stands for the task's type
// and queue, ID for its ID, and LEASE for the ID of a worker's lease (see expand).
var fixtures = map[string][]string{
	"ready":   {enqueue + ")"},
	"delayed": {enqueue + ", delay => '1 hour')"},
	"running": {enqueue + ")", claim},
	"stuck": {
		enqueue + ")", claim, "select pgqueue.cancel(ID)",
		"select pgqueue.report_stuck(lease_id, array[id], array[lease_number]) from pgqueue.task where id = ID",
	},
	"retrying": {enqueue + ")", claim, "select pgqueue.fail(ID, 1, 'cannot decode order', retry_after => '1 hour')"},
	"waiting":  {enqueue + ")", claim, "select pgqueue.await_signal(ID, 1, 'paid', '1 hour')", "select pgqueue.snooze(ID, 1, '1 hour')"},
	// The failed task has a saved step, a received signal and an expiry.
	"failed": {
		enqueue + ", max_attempts => 1, expires_after => '1 day')", claim, "select pgqueue.save_step(ID, 1, 'charge', '1')",
		"select pgqueue.send_signal('paid', '0', ID)", "select pgqueue.await_signal(ID, 1, 'paid', '1 hour')",
		"select pgqueue.fail(ID, 1, 'card declined', log => to_jsonb('level=INFO msg=<i>charging</i> card=' || chr(8238) || repeat('4242', 50)))",
	},
	"duplicate": {
		enqueue + ", active_key => 'k', max_attempts => 1)", claim, "select pgqueue.fail(ID, 1, 'card declined')",
		"select pgqueue.enqueue(NAME, queue => NAME, active_key => 'k')",
	},
	// The task "compensated" was discarded because a task that it depends on was discarded. Discarding "compensated" enqueued its failure
	// task, a refund, which has succeeded.
	"compensated": {
		"select pgqueue.declare_task(NAME || ' refund', NAME || ' refund')",
		"select pgqueue.declare_task(NAME, on_failure => NAME || ' refund', on_failure_discarded => true)",
		`select max(task_id::text) from pgqueue.enqueue_many(jsonb_build_array(jsonb_build_object('task_name', NAME || ' member'),
			jsonb_build_object('task_name', NAME, 'queue', NAME, 'after', '[1]'::jsonb)))`,
		"select pgqueue.discard(id) from pgqueue.task where name = NAME || ' member'", "select pgqueue.wake_step()",
		"select pgqueue.complete(id, lease_number) from pgqueue.claim(LEASE, array[NAME || ' refund'], 10)",
	},
}

const (
	enqueue = `select task_id::text from pgqueue.enqueue(NAME, '{"order": "7"}', queue => NAME, fairness_key => NAME`
	claim   = "select pgqueue.claim(LEASE, array[NAME], 1)"
	// lease opens a lease for a worker that declares only the queue "mail". The health checks ("pgqueue doctor") therefore see no worker
	// for the other queues, although the tests use this lease to claim from them.
	lease = "pgqueue.open_lease('worker-1', '1 hour', queues => '{mail}')"
)

// given creates a task by running the statements in fixtures[state], and returns its ID. name is the task's type and queue.
func (s *site) given(state, name string) (id string) {
	s.t.Helper()
	if fixtures[state] == nil {
		s.t.Fatalf("there is no fixture %q", state)
	}
	for _, statement := range fixtures[state] {
		if statement = s.expand(statement, name, id); strings.Contains(statement, "task_id::text") {
			id = s.text(statement)
		} else {
			s.exec(statement)
		}
	}
	return id
}

// halt creates n sequences of two tasks, whose first task its handler has discarded.
func (s *site) halt(n int) {
	s.t.Helper()
	s.exec(`select pgqueue.enqueue('event', queue => 'events', sequence_key => '<i>customer:' || c)
		from generate_series(1, $1::integer) c, generate_series(1, 2)`, n)
	s.exec(s.expand("select pgqueue.fail(id, 1, 'unknown <i>account', discard => true) from pgqueue.claim(LEASE, '{events}', 100)", "", ""))
}

// expand replaces NAME, ID and LEASE in a statement with literals.
func (s *site) expand(statement, name, id string) string {
	s.t.Helper()
	if s.lease == "" {
		s.lease = s.text("select " + lease + "::text")
	}
	return strings.NewReplacer("NAME", "'"+name+"'::text", "ID", "'"+id+"'::uuid", "LEASE", "'"+s.lease+"'::uuid").Replace(statement)
}

// wantTrue fails the test unless a SQL condition is true.
func (s *site) wantTrue(what, condition string) {
	s.t.Helper()
	if got := s.text("select coalesce((" + condition + ")::text, 'null')"); got != "true" {
		s.t.Errorf("%s: %s is %s. The page shows:\n%s", what, condition, got, eval[string](s, `document.querySelector("main").innerText.replace(/\s+/g, " ")`))
	}
}

// wantAudited checks that the audit log has the operator's action with this reason.
func (s *site) wantAudited(action, reason string) {
	s.t.Helper()
	s.wantTrue("the audit log", "select bool_or(action = '"+action+"') from pgqueue.list_audit(actor => '"+operator+"') where reason = '"+reason+"'")
}
