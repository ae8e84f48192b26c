package model_test

import (
	"fmt"
	"slices"
	"time"
)

const (
	stepDone     = "DONE"
	stepWaiting  = "WAITING"
	stepTimedOut = "TIMED_OUT"
)

// checkpoint is what a task's current payload has saved and received (E1 to E7).
type checkpoint struct {
	steps     []*savedStep
	signals   map[string]int
	suspended bool
}

type savedStep struct {
	Name, State string
	Result      int
	deadline    time.Time
	number      int // of the last execution that reached it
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

func (t *task) dueBy(at time.Time) {
	if at.Before(t.due) {
		t.due = at
	}
}

// useSteps acts as a sender, as an operator who starts over, or as a handler, which usually snoozes if it must wait.
func (s *sequential) useSteps(level string) {
	g := s.generator
	name, value, length := oneOf(g, "p", "p", "q"), 1+g.random.IntN(999), oneOf(g, 0, time.Second, time.Minute, day)
	function := oneOf(g, "save_step", "sleep", "await_signal", "await_signal", "await_signal", "send_signal", "send_signal", "retry")
	a := map[string]args{
		"save_step": {"name": "step " + name, "result": value}, "sleep": {"name": "sleep " + name, "duration": length},
		"await_signal": {"name": name, "timeout": length}, "send_signal": {"name": name, "value": value}, "retry": {"start_over": true},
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
	if t.is(running) && len(t.openWaits()) > 0 && g.chance(70) {
		s.doAt(level, &call{function: "snooze", items: []args{{"task_id": t.id, "lease_number": t.number, "delay": day}}})
	}
}

// reachStep applies save_step, sleep and await_signal.
func (m *model) reachStep(c *call, a answer) {
	t, name := m.byID[arg[string](c.args, "task_id")], arg[string](c.args, "name")
	got := decode[struct {
		Created       bool
		State         string
		Result, Value int
	}](a)[0]
	s := t.savedStep(name)
	created := s == nil
	if created {
		length := arg[time.Duration](c.args, "duration") + arg[time.Duration](c.args, "timeout")
		s = &savedStep{Name: name, State: stepWaiting, Result: arg[int](c.args, "result"), deadline: m.now.Add(length)}
		t.steps, t.usedSteps = append(t.steps, s), true
	}
	switch s.number = t.number; {
	case s.State != stepWaiting:
	case t.signals[name] != 0:
		s.State, s.Result = stepDone, t.signals[name]
	case s.deadline.After(m.now):
	case c.function == "await_signal":
		s.State = stepTimedOut
	default:
		s.State = stepDone
	}
	m.reached.add(c.function + ": " + s.State)
	same("E1 E5 first value wins", t.id, got.Result+got.Value, s.Result)
	if c.function == "save_step" {
		same("E1 step created", t.id, got.Created, created)
	} else {
		same("E5 state of the wait", t.id, got.State, s.State)
	}
}

func (m *model) sendSignal(c *call, a answer) {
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
		if t.suspended && slices.Contains(t.openWaits(), s) {
			t.dueBy(m.now)
			m.reached.add("signal resumes a task")
		}
	}
	m.reached.add("send_signal: " + want)
	same("E5 disposition", t.id, decode[receipt](a)[0].Disposition, want)
}

// suspend follows a snooze.
func (m *model) suspend(t *task) {
	for _, s := range t.openWaits() {
		switch t.suspended = true; {
		case t.signals[s.Name] != 0:
			t.dueBy(m.now)
		case s.deadline.After(m.now):
			t.dueBy(s.deadline)
		default:
			t.dueBy(m.now.Add(time.Second))
		}
	}
}

// moveDeadlines follows a reschedule (E7).
func (m *model) moveDeadlines(t *task) {
	if !t.suspended {
		return
	}
	m.reached.add("suspended task rescheduled")
	for _, s := range t.openWaits() {
		s.deadline, t.suspended = t.due, t.suspended && t.signals[s.Name] == 0
	}
}

// startOver implements E3.
func (m *model) startOver(t *task) {
	m.reached.when(t.steps != nil, "task with steps starts over")
	if t.suspended {
		m.reached.add("suspended task REPLACED")
		t.dueBy(m.now)
	}
	t.checkpoint = checkpoint{}
}

func (s *sequential) checkSteps(t *task) {
	if !t.usedSteps || t.deleted {
		return
	}
	got, want := map[string]string{}, map[string]string{}
	for _, r := range decode[savedStep](s.db.query(newCall("list_steps", args{"task_id": t.id}).sql())) {
		got[r.Name] = fmt.Sprint(r.State, r.Result)
	}
	for name, value := range t.signals {
		want[name] = fmt.Sprint("UNREAD", value)
	}
	for _, r := range t.steps {
		if r.State != stepWaiting || want[r.Name] == "" {
			want[r.Name] = fmt.Sprint(r.State, r.Result)
		}
	}
	same("E1 E3 list_steps", t.id, fmt.Sprint(got), fmt.Sprint(want))
}
