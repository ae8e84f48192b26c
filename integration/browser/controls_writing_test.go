package browser

import (
	"fmt"
	"maps"
	"strings"
)

// change describes the submission of a form that modifies the database, and the expected result. fixture is a key of fixtures: it names the
// state in which the test creates the task. fields holds the values to enter in the form.
type change struct {
	fixture string
	fields  map[string]string
	// function is the action that the audit log must record.
	function string
	// effect is a SQL condition that must be false before the submission and true after it. It refers to the task's row as t.
	effect string
}

const stepCount = "(select count(*) from pgqueue.list_steps(t.id) s where s.state <> 'WAITING' and s.name = "

// taskChanges lists the actions on tasks. Each is tested twice: on a task selected by ID, and as a bulk action on the results of a search.
var taskChanges = []struct {
	action string
	change
}{
	{"run", change{"delayed", nil, "run_now", "t.run_after <= now()"}},
	{"retry", change{"failed", nil, "retry", "t.status = 'READY' and t.expires_at is not null and " + stepCount + "'charge') = 1"}},
	{"retry", change{"failed", map[string]string{"start_over": "true", "ignore_expiry": "true", "skip_duplicates": "false"}, "retry",
		"t.status = 'READY' and t.expires_at is null and " + stepCount + "'charge') = 0"}},
	{"retry", change{"compensated", map[string]string{"ignore_members": "true", "ignore_failure_task": "true"}, "retry", "t.status = 'READY' and t.waits_for is null"}},
	{"change", change{"ready", map[string]string{"new_queue": "mail", "priority": "7", "start": "2h", "max_attempts": "3"}, "change_tasks",
		"(t.queue, t.priority, t.max_attempts) = ('mail', 7, 3) and t.run_after > now() + interval '1 hour'"}},
	{"edit", change{"retrying", map[string]string{"new_payload": `{"order": 7}`, "resume": "true", "skip_duplicates": "true"}, "edit_task",
		`t.payload = '{"order": 7}' and t.run_after <= now()`}},
	{"copy", change{"retrying", map[string]string{"skip_duplicates": "true", "new_payload": `{"order": 7}`,
		"discard_original": "true"}, "copy_task",
		`t.status = 'DISCARDED' and exists (select from pgqueue.task c where c.name = t.name and c.status = 'READY' and c.payload = '{"order": 7}')`}},
	{"discard", change{"ready", nil, "discard", "t.status = 'DISCARDED'"}},
	{"discard-duplicates", change{"duplicate", nil, "discard", "t.status = 'DISCARDED'"}},
	{"cancel", change{"running", nil, "cancel", "t.status = 'RUNNING' and t.cancel_requested_at is not null"}},
	{"force", change{"stuck", nil, "cancel", "t.status = 'DISCARDED'"}},
	{"signal", change{"failed", map[string]string{"skip_duplicates": "true", "step": "paid", "value": "true", "replace": "true", "resume": "true"}, "retry",
		"t.status = 'READY' and " + stepCount + "'paid' and s.result = 'true') = 1"}},
	{"timeout", change{"waiting", map[string]string{"step": "paid"}, "time_out_signals", "t.run_after <= now()"}},
	{"delete-signal", change{"failed", map[string]string{"skip_duplicates": "true", "step": "paid", "resume": "true"}, "delete_signal",
		"t.status = 'READY' and " + stepCount + "'paid') = 0 and " + stepCount + "'charge') = 1"}},
	{"delete-step", change{"failed", map[string]string{"skip_duplicates": "true", "step": "charge", "resume": "true"}, "delete_step",
		"t.status = 'READY' and " + stepCount + "'paid') = 1 and " + stepCount + "'charge') = 0"}},
}

// multiTaskChanges lists, by action, the changes that are tested on two tasks. They use form fields that are hidden if only one task is
// selected.
var multiTaskChanges = map[string]change{
	"run": {"delayed", map[string]string{"spread": "20m"}, "run_now",
		// Spreading two tasks over 20 minutes makes one due now and the other in 10 minutes. Either task can be first, because IDs
		// generated in the same millisecond are not ordered by creation.
		`(select min(c.run_after) <= now() and max(c.run_after) between now() + interval '9 minutes' and now() + interval '10 minutes'
			from pgqueue.task c where c.name = t.name)`},
	"edit": {"retrying", map[string]string{"merge": `{"n": 1}`, "top_level": "false", "resume": "false"}, "edit_task",
		`t.payload = '{"order": "7", "n": 1}'`},
	"copy": {"retrying", map[string]string{"merge": `{"n": 1}`, "top_level": "true", "discard_original": "false"},
		"copy_task",
		`t.status = 'READY' and (select count(*) from pgqueue.task c where c.name = t.name and c.payload = '{"order": "7", "n": 1}') = 2`},
}

// otherChanges lists the changes to queues, task types, fairness keys, schedules and resource keys. All use the name "other". They run in
// order, because some undo the previous one.
var otherChanges = []struct {
	page, kind string
	change
}{
	{"/pause?do=pause&queue=other", "ask: POST pause?queue pause", change{function: "pause_queue", effect: isPaused("queue")}},
	{"/pause?do=resume&queue=other", "ask: POST pause?queue resume", change{function: "resume_queue", effect: "not " + isPaused("queue")}},
	{"/pause?do=pause&type=other", "ask: POST pause?type pause", change{function: "pause_tasks", effect: isPaused("task_name")}},
	{"/pause?do=resume&type=other", "ask: POST pause?type resume", change{function: "resume_tasks", effect: "not " + isPaused("task_name")}},
	{"/pause?do=pause&fairness=other", "ask: POST pause?fairness pause", change{function: "pause_tasks", effect: isPaused("fairness_key")}},
	{"/pause?do=resume&fairness=other", "ask: POST pause?fairness resume", change{function: "resume_tasks", effect: "not " + isPaused("fairness_key")}},
	{"/pause?do=pause&fairness=other&key=oth", "ask: POST pause?fairness&key pause", change{function: "pause_tasks", effect: isPaused("fairness_key")}},
	{"/schedule?do=pause&name=other", "ask: POST schedules?name pause", change{function: "pause_schedule", effect: schedulePaused}},
	{"/schedule?do=resume&name=other", "ask: POST schedules?name resume", change{function: "resume_schedule", effect: "not " + schedulePaused}},
	{"/schedule?do=run&name=other", "ask: POST schedules?name run",
		change{function: "run_schedule_now", effect: "exists (select from pgqueue.task where name = 'on demand')"}},
	{"/keys?resource=other", "keys: POST keys?resource save", change{fields: map[string]string{"capacity": "4", "rate": "5", "per": "2m"},
		function: "declare_scope", effect: "(select (capacity, rate, per) = (4, 5, interval '2 minutes') from pgqueue.get_scope('other'))"}},
	{"/keys?resource=other", "keys: POST keys?resource close", change{fields: map[string]string{"duration": "2h"},
		function: "close_scope", effect: "(select closed_until > now() + interval '1 hour' from pgqueue.get_scope('other'))"}},
	{"/keys?resource=other", "keys: POST keys?resource open", change{function: "close_scope",
		effect: "(select closed_until is null from pgqueue.get_scope('other'))"}},
}

const schedulePaused = "(select paused from pgqueue.list_schedules() where name = 'other')"

func isPaused(column string) string {
	return "exists (select from pgqueue.list_pauses() p where p." + column + " = 'other')"
}

func (s *survey) useWritingControls() {
	bystander := s.given("delayed", "bystander")
	for i, c := range taskChanges {
		s.step(c.action+" one", func() {
			id := s.given(c.fixture, fmt.Sprint("one", i))
			s.apply("/operate?do="+c.action+"&id="+id, "confirm: POST operate "+c.action, id, c.change)
		})
		s.step(c.action+" all", func() {
			id := s.given(c.fixture, fmt.Sprint("all", i))
			status := s.text("select status::text from pgqueue.task where id = $1", id)
			s.apply(fmt.Sprintf("/sweeps?do=%s&status=%s&name=all%d", c.action, status, i), "bulk: POST sweeps/ID "+c.action, id, c.change)
			s.showsValue("select 'Done: 1 changed'")
		})
	}
	for action, c := range multiTaskChanges {
		s.step(action+" two", func() {
			first, id := s.given(c.fixture, "two "+action), s.given(c.fixture, "two "+action)
			s.apply("/operate?do="+action+"&id="+first+"&id="+id, "confirm: POST operate "+action, id, c)
			s.given(c.fixture, "both "+action)
			id = s.given(c.fixture, "both "+action)
			s.apply("/sweeps?do="+action+"&status=READY&name=both+"+action, "bulk: POST sweeps/ID "+action, id, c)
		})
	}
	id := s.given("ready", "other")
	s.exec(`select pgqueue.declare_schedule('other', '{"task_name": "on demand"}', '@yearly')`)
	for _, c := range otherChanges {
		s.step(c.kind, func() { s.apply(c.page, c.kind, id, c.change) })
	}
	s.step("stop", s.stopBulkAction)
	s.step("unserved queue", s.moveToUnservedQueue)
	s.wantTrue("a task that was never selected", s.expand("select status = 'READY' and run_after > now() from pgqueue.task where id = ID", "", bystander))
}

// apply submits a form, and checks its effect and its entry in the audit log.
func (s *survey) apply(page, kind, id string, c change) {
	s.t.Helper()
	effect := s.expand("select "+c.effect+" from pgqueue.task t where t.id = ID", "", id)
	if s.text("select coalesce(("+effect+"), false)::text") == "true" {
		s.t.Errorf("%s: the effect is there before the change: %s", kind, effect)
	}
	fields := map[string]string{"reason": fmt.Sprint("reason ", len(s.used), " ", id)}
	maps.Copy(fields, c.fields)
	s.visit(page)
	s.use(kind, fields)
	s.wantTrue(kind, effect)
	s.wantAudited(c.function, fields["reason"])
}

// moveToUnservedQueue tests the second question before a move to a queue without workers.
func (s *survey) moveToUnservedQueue() {
	id := s.given("ready", "stranded")
	s.visit("/operate?do=change&id=" + id)
	s.use("confirm: POST operate change", map[string]string{"new_queue": "mial"})
	s.showsValue(`select 'no live worker declares queue "mial"'`)
	s.use("destination: POST operate?max_attempts&new_queue&priority&reason&start change", nil)
	s.wantTrue("the move", s.expand("select queue = 'mial' from pgqueue.task where id = ID", "", id))
}

// stopBulkAction tests the button that stops a bulk action. It locks the tasks first, so that the action is still running when it is
// stopped.
func (s *survey) stopBulkAction() {
	s.enqueue("stopped", 10)
	locks, err := s.db.Pool(s.t).Begin(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	defer locks.Rollback(s.t.Context())
	if _, err := locks.Exec(s.t.Context(), "select from pgqueue.task where name = 'stopped' for update"); err != nil {
		s.t.Fatal(err)
	}
	s.visit("/sweeps?do=discard&name=stopped")
	s.clickThrough(".sure")
	s.scan()
	const kind = "bulk: POST sweeps/ID stop"
	s.clickThrough(fmt.Sprintf("[data-kind=%q]", kind))
	s.used[kind] = true
	if err := locks.Rollback(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.shows("Stopped before the end")
	discarded := s.text("select count(*)::text from pgqueue.task where name = 'stopped' and status = 'DISCARDED'")
	if body := eval[string](s.site, "document.body.innerText"); discarded == "10" || !strings.Contains(body, discarded+" changed") {
		s.t.Errorf("%s of 10 tasks were discarded, and the page shows:\n%s", discarded, body)
	}
}
