package model_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	stepDone     = "DONE"
	stepWaiting  = "WAITING"
	stepTimedOut = "TIMED_OUT"
	stepFailed   = "FAILED"
)

// checkpoint holds the steps that a task has saved and the signals that it has received (E1 to E9). The checkpoint is reset when the task's
// payload is replaced or the task starts over.
type checkpoint struct {
	steps     []*savedStep
	signals   map[string]int
	sent      []string // the names of the signals, in the order in which they were sent
	waited    int      // the lease number of the last run that reached a sleep or wait step that was not over yet
	suspended bool
}

type savedStep struct {
	Name, State string
	Result      int
	failure     string
	deadline    time.Time
	number      int       // the lease number of the last run that reached this step
	signals     []string  // the names of the signals that can end this wait
	received    string    // the name of the signal that await_any_signal received
	receipts    []receipt // the receipts that spawn_children must return if it is called again
	family
}

func (t *task) savedStep(name string) *savedStep {
	if i := slices.IndexFunc(t.steps, func(s *savedStep) bool { return s.Name == name }); i >= 0 {
		return t.steps[i]
	}
	return nil
}

func (t *task) openWaits() []*savedStep {
	return slices.DeleteFunc(slices.Clone(t.steps), func(s *savedStep) bool { return s.State != stepWaiting || s.number != t.number })
}

// firstSignal returns the name in signals that was sent to t first, or "" if none of them has been sent.
func (t *task) firstSignal(signals []string) string {
	if i := slices.IndexFunc(t.sent, func(name string) bool { return slices.Contains(signals, name) }); i >= 0 {
		return t.sent[i]
	}
	return ""
}

// canContinue reports whether the waiting step s can end now without reaching its deadline. It can if one of its signals has been sent or
// is closed (see anyClosed), or if its wait for child tasks is over.
func (t *task) canContinue(s *savedStep) bool {
	return t.firstSignal(s.signals) != "" || t.anyClosed(s.signals) || s.met()
}

// anyClosed reports whether any of the named signals is closed, which means that an await_signal call for it has timed out. An
// await_any_signal call that lists a closed signal is rejected, unless another of its signals has been sent or its wait has already ended.
func (t *task) anyClosed(signals []string) bool {
	return slices.ContainsFunc(t.steps, func(s *savedStep) bool { return s.State == stepTimedOut && slices.Contains(signals, s.Name) })
}

func (t *task) dueBy(at time.Time) {
	if at.Before(t.due) {
		t.due = at
	}
}

// useSteps makes one random call that concerns steps: it sends a signal, retries a task with start_over, or calls a step function as a
// handler would. If the task then has to wait, useSteps usually snoozes it.
func (s *sequential) useSteps(level string) {
	g := s.generator
	name, value, length := oneOf(g, "p", "p", "q"), 1+g.random.IntN(999), oneOf(g, 0, time.Second, time.Minute, day)
	function := oneOf(g, "save_step", "sleep", "await_signal", "await_signal", "await_signal", "send_signal", "send_signal", "send_signal", "retry",
		"await_any_signal", "await_any_signal", "save_step_error", "delete_step_errors")
	a := map[string]args{
		"save_step": {"name": "step " + name, "result": value}, "sleep": {"name": "sleep " + name, "duration": length},
		"await_signal": {"name": name, "timeout": length}, "send_signal": {"name": name, "value": value}, "retry": {"start_over": true},
		"await_any_signal":   {"name": "any " + name, "timeout": length, "signals": oneOf(g, []string{"p"}, []string{"q", "p"})},
		"save_step_error":    {"name": "step " + name, "error": stepError(value)},
		"delete_step_errors": oneOf(g, args{}, args{"names": []string{"step " + name, oneOf(g, childConditions...) + " children p"}}),
	}[function]
	anyTask := g.chance(30)
	c := g.onTask(function, "task_id", func(r *row) bool {
		switch t := s.model.byID[r.ID]; function {
		case "retry":
			return t.is(failed, lost, discarded)
		case "send_signal":
			return anyTask || len(t.openWaits()) > 0
		}
		return r.Status == running
	}, a)
	if c == nil {
		return
	}
	t := s.model.byID[arg[string](a, "task_id")]
	if function != "retry" && function != "send_signal" {
		if a["lease_number"] = t.number; g.chance(5) {
			a["lease_number"] = t.number - 1
		}
	}
	s.doAt(level, c)
	s.snoozeIfWaiting(level, t)
}

func (s *sequential) snoozeIfWaiting(level string, t *task) {
	if t.is(running) && len(t.openWaits()) > 0 && s.chance(70) {
		s.doAt(level, &call{function: "snooze", items: []args{{"task_id": t.id, "lease_number": t.number, "delay": day}}})
	}
}

func stepError(value int) string { return fmt.Sprintf(`{"message": "%d"}`, value) }

func (m *model) stepRejections(c *call) []string {
	t := m.byID[arg[string](c.args, "task_id")]
	s, signals := t.savedStep(arg[string](c.args, "name")), arg[[]string](c.args, "signals")
	switch {
	case !t.is(running) || t.number != c.args["lease_number"]:
		return []string{"PQ011"}
	case c.function == "spawn_children" && s == nil:
		return m.enqueueRejections(c)
	case c.function == "await_children" && t.savedStep(arg[string](c.args, "children")) == nil,
		t.anyClosed(signals) && t.firstSignal(signals) == "" && (s == nil || s.State == stepWaiting):
		return []string{"22023"}
	}
	return nil
}

// dropErrors deletes the stored errors of the named steps, or of all steps if names is nil. It returns the number deleted.
func (t *task) dropErrors(names []string) int {
	before := len(t.steps)
	t.steps = slices.DeleteFunc(t.steps, func(s *savedStep) bool {
		return s.State == stepFailed && (names == nil || slices.Contains(names, s.Name))
	})
	return before - len(t.steps)
}

// saveStepError models save_step_error, which stores a step's error unless the step has already been saved (E8).
func (m *model) saveStepError(c *call, a response) {
	t, name := m.byID[arg[string](c.args, "task_id")], arg[string](c.args, "name")
	t.dropErrors([]string{name})
	stored := t.savedStep(name) == nil
	if stored {
		t.steps, t.usedSteps = append(t.steps, &savedStep{Name: name, State: stepFailed, failure: arg[string](c.args, "error")}), true
	}
	m.reached.add(fmt.Sprint("save_step_error: ", stored))
	same("E8 error stored", t.id, decode[bool](a)[0], stored)
}

func (m *model) deleteStepErrors(c *call, a response) {
	t, names := m.byID[arg[string](c.args, "task_id")], arg[[]string](c.args, "names")
	want := t.dropErrors(names)
	m.reached.when(want > 0, "step error deleted")
	for _, s := range t.steps {
		if s.of != nil && s.State != stepWaiting && slices.Contains(names, s.Name) {
			if s.State == stepDone {
				s.deadline = time.Time{}
			}
			s.State, s.number, s.outcome = stepWaiting, 0, nil
			want++
			m.reached.add("wait for children reopened")
		}
	}
	same("E8 E14 errors deleted", t.id, decode[int](a)[0], want)
}

// reachStep applies a call of save_step, sleep, await_signal, await_any_signal or await_children, and checks its result.
func (m *model) reachStep(c *call, a response) {
	t, name := m.byID[arg[string](c.args, "task_id")], arg[string](c.args, "name")
	got := decode[struct {
		Created       bool
		State, Signal string
		Result, Value int
	}](a)[0]
	m.reached.when(t.dropErrors([]string{name}) > 0, "result replaces an error")
	s := t.savedStep(name)
	created := s == nil
	if created {
		s = &savedStep{Name: name, State: stepWaiting, Result: arg[int](c.args, "result")}
		s.of, s.until = t.savedStep(arg[string](c.args, "children")), arg[string](c.args, "until")
		t.steps, t.usedSteps = append(t.steps, s), true
	}
	if s.deadline.IsZero() {
		s.deadline = m.now.Add(arg[time.Duration](c.args, "duration") + arg[time.Duration](c.args, "timeout"))
	}
	s.number, s.signals = t.number, argOr(c.args, "signals", []string{name})
	switch signal := t.firstSignal(s.signals); {
	case s.State != stepWaiting:
	case t.canContinue(s):
		if s.State, s.Result = stepDone, t.signals[signal]; c.function == "await_any_signal" {
			s.received = signal
		}
	case s.deadline.After(m.now):
		t.waited = t.number
	case strings.HasPrefix(c.function, "await_"):
		s.State = stepTimedOut
	default:
		s.State = stepDone
	}
	same("E9 signal received", t.id, got.Signal, s.received)
	m.reached.add(c.function + ": " + s.State)
	same("E1 E5 first value wins", t.id, got.Result+got.Value, s.Result)
	if c.function == "save_step" {
		same("E1 step created", t.id, got.Created, created)
	} else {
		same("E5 state of the wait", t.id, got.State, s.State)
	}
}

func (m *model) sendSignal(c *call, a response) {
	t, name, want := m.byID[arg[string](c.args, "task_id")], arg[string](c.args, "name"), "SENT"
	switch s := t.savedStep(name); {
	case t.deleted:
		want = "NOT_FOUND"
	case t.signals[name] != 0:
		want = "DUPLICATE"
	case t.status == successful || s != nil && !s.deadline.After(m.now):
		want = "TOO_LATE"
	default:
		if t.signals == nil {
			t.signals = map[string]int{}
		}
		t.signals[name], t.usedSteps = arg[int](c.args, "value"), true
		t.sent = append(t.sent, name)
		if t.suspended && slices.ContainsFunc(t.openWaits(), func(s *savedStep) bool { return slices.Contains(s.signals, name) }) {
			t.dueBy(m.now)
			m.reached.add("signal resumes a task")
		}
	}
	m.reached.add("send_signal: " + want)
	same("E5 disposition", t.id, decode[receipt](a)[0].Disposition, want)
}

// suspend is called when t snoozes. If the current run reached a sleep or wait that could not end yet, suspend marks t as suspended. It
// makes t due at the earliest time at which one of t's open waits can end.
func (m *model) suspend(t *task) {
	t.suspended = t.waited == t.number
	for _, s := range t.openWaits() {
		switch {
		case t.canContinue(s):
			t.dueBy(m.now)
		case s.deadline.After(m.now):
			t.dueBy(s.deadline)
		default:
			t.dueBy(m.now.Add(time.Second))
		}
	}
}

// moveDeadlines is called after t is rescheduled. If t is suspended, it moves the deadlines of t's waits to the new due time (E7).
func (m *model) moveDeadlines(t *task) {
	if !t.suspended {
		return
	}
	m.reached.add("suspended task rescheduled")
	for _, s := range t.openWaits() {
		s.deadline, t.suspended = t.due, t.suspended && !t.canContinue(s)
	}
}

// startOver clears t's steps and signals, as a replaced payload or a retry with start_over does (E3).
func (m *model) startOver(t *task) {
	m.reached.when(t.steps != nil, "task with steps starts over")
	if t.suspended {
		m.reached.add("suspended task REPLACED")
		t.dueBy(m.now)
	}
	t.checkpoint = checkpoint{}
}

// inheritSignals gives t the signals of old that it lacks, if their payloads are equal (E3).
func (t *task) inheritSignals(old *task) {
	if t.payload != old.payload || len(old.sent) == 0 {
		return
	}
	signals := maps.Clone(old.signals)
	maps.Copy(signals, t.signals)
	inherited := slices.DeleteFunc(slices.Clone(old.sent), func(name string) bool { return slices.Contains(t.sent, name) })
	t.signals, t.sent, t.usedSteps = signals, append(inherited, t.sent...), true
}

func (s *sequential) checkSteps(t *task) {
	if !t.usedSteps || t.deleted {
		return
	}
	want := map[string]string{}
	for name, value := range t.signals {
		if !slices.ContainsFunc(t.steps, func(s *savedStep) bool { return s.received == name }) || t.savedStep(name) != nil {
			want[name] = fmt.Sprint("UNREAD", value)
		}
	}
	for _, r := range t.steps {
		if r.State != stepFailed && (r.State != stepWaiting || want[r.Name] == "") {
			want[r.Name] = fmt.Sprint(r.State, r.Result)
		}
	}
	same("E1 E3 list_steps", t.id, fmt.Sprint(s.listSteps(t, false)), fmt.Sprint(want))
	for _, r := range t.steps {
		if r.State == stepFailed {
			want[r.Name] = r.State + r.failure
		}
	}
	same("E8 list_steps with errors", t.id, fmt.Sprint(s.listSteps(t, true)), fmt.Sprint(want))
}

// listSteps calls list_steps and returns a map from each step's name to its state followed by its result, such as "DONE42". The result is
// given as 0 if it is null or if the step spawns or awaits children.
func (s *sequential) listSteps(t *task, errors bool) map[string]string {
	type step struct {
		Name, State, Kind string
		Result            json.RawMessage
	}
	steps := map[string]string{}
	for _, r := range decode[step](s.db.query(newCall("list_steps", args{"task_id": t.id, "errors": errors}).sql())) {
		if string(r.Result) == "null" || strings.HasPrefix(r.Kind, "CHILD") {
			r.Result = json.RawMessage("0")
		}
		steps[r.Name] = r.State + string(r.Result)
	}
	return steps
}
