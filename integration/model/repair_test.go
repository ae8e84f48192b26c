package model_test

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// pauseTargets are the arguments of pause_tasks that histories use.
var pauseTargets = []args{
	{"task_name": plainType}, {"task_name": declaredType}, {"fairness_key": fairnessKeys[0]}, {"fairness_key": fairnessKeys[1]},
}

// useRepairs makes one random operator call, such as pausing tasks, changing them or deleting a step. TestConcurrent does not make these
// calls; integration/operate/repair_races_test.go tests them under concurrency.
func (s *sequential) useRepairs(level string) {
	g := s.generator
	var c *call
	switch function := oneOf(g, "pause_tasks", "resume_tasks", "resume_tasks", "change_tasks", "change_tasks", "change_tasks",
		"time_out_signals", "delete_signal", "replace_signal", "delete_step"); function {
	case "pause_tasks", "resume_tasks":
		c = newCall(function, oneOf(g, pauseTargets...))
	case "change_tasks":
		c = s.onTasks(function, inStatus(ready, ready, running, failed, lost, discarded), oneOf(g,
			args{"queue": oneOf(g, queues...)}, args{"queue": oneOf(g, queues...), "priority": oneOf(g, 0, 2)},
			args{"delay": oneOf(g, 0, time.Minute)}, args{"max_attempts": oneOf(g, 1, 2, 5)}))
	case "time_out_signals":
		c = s.onTasks(function, func(r *row) bool { return s.model.byID[r.ID].suspended }, oneOf(g, args{}, args{"name": "p"}))
	default:
		a := args{"name": oneOf(g, "p", "q")}
		switch function {
		case "replace_signal":
			a["value"] = oneOf(g, 1, 2)
		case "delete_step":
			a["name"] = oneOf(g, "step ", "sleep ", "any ", "") + arg[string](a, "name")
		}
		c = g.onTask(function, "task_id", func(r *row) bool { return s.model.byID[r.ID].usedSteps }, a)
	}
	if c != nil {
		s.doAt(level, c)
	}
}

func (s *sequential) onTasks(function string, matches func(*row) bool, a args) *call {
	var ids []string
	for range 3 {
		if id, ok := s.task(matches); ok {
			ids = append(ids, id)
		}
	}
	a["task_ids"] = ids
	return newCall(function, a)
}

func (s *sequential) resumeAll() {
	for _, target := range pauseTargets {
		if s.model.pauses[pauseOf(target)] {
			s.do(newCall("resume_tasks", target))
		}
	}
}

// pauseOf returns the name of a pause, such as "type plain", given the arguments of its pause_tasks call. The same name appears in the wait
// reason of a paused task.
func pauseOf(a args) string {
	if a.has("task_name") {
		return "type " + arg[string](a, "task_name")
	}
	return "fairness " + arg[string](a, "fairness_key")
}

// isPaused reports whether t's type or fairness key is paused (Q15).
func (m *model) isPaused(t *task) bool {
	return m.pauses["type "+t.name] || m.pauses["fairness "+t.fairnessKey]
}

// dueButPaused returns the tasks that are due but whose type or fairness key is paused. A claim may have to skip over them.
func (m *model) dueButPaused() []*task {
	return m.where(func(t *task) bool { return m.isDue(t) && m.isPaused(t) })
}

func (m *model) comparePause(t *task, r *row) {
	if pause := r.reason("pause"); pause != "" && (t.status != ready || !m.pauses[pause] || !m.isPaused(t)) {
		differ("Q15 only a held task waits for a pause", "%s is %s and waits for %s", t.id, t.status, pause)
	}
}

func (m *model) repairRejections(c *call) []string {
	switch t := m.byID[arg[string](c.args, "task_id")]; {
	case t.deleted:
		return []string{"PQ008"}
	case t.is(running, successful):
		return []string{"PQ009"}
	}
	return nil
}

func (m *model) repair(c *call, a response) {
	t, name := m.byID[arg[string](c.args, "task_id")], arg[string](c.args, "name")
	var changed bool
	switch c.function {
	case "change_tasks":
		m.repairEach(c, a, m.changeTask)
		return
	case "time_out_signals":
		m.repairEach(c, a, m.timeOutSignal)
		return
	case "pause_tasks", "resume_tasks":
		pause, paused := pauseOf(c.args), c.function == "pause_tasks"
		changed, m.pauses[pause] = m.pauses[pause] != paused, paused
	case "delete_signal":
		changed = t.deleteSignal(name)
		if s := t.savedStep(name); s != nil && !s.deadline.After(m.now) { // the wait has timed out, but no run has recorded that yet
			t.steps, changed = slices.DeleteFunc(t.steps, func(other *savedStep) bool { return other == s }), true
		}
	case "replace_signal":
		changed = m.replaceSignal(t, name, arg[int](c.args, "value"))
	case "delete_step":
		changed = m.deleteStep(t, name)
	}
	m.reached.when(changed, c.function)
	same("Q15 Q18 result of "+c.function, name, decode[bool](a)[0], changed)
}

// repairEach checks the per-task results of change_tasks or time_out_signals. apply changes one task in the model and returns the expected
// outcome, or the reason why the task is skipped.
func (m *model) repairEach(c *call, a response, apply func(*task, args) string) {
	ids := slices.Compact(slices.Sorted(slices.Values(arg[[]string](c.args, "task_ids"))))
	results := decode[struct {
		TaskID          string `json:"task_id"`
		Outcome, Reason string
	}](a)
	same("Q12 one result per task", c.function, len(results), len(ids))
	for i, r := range results {
		want := "running"
		if t := m.byID[ids[i]]; t.deleted {
			want = "unknown"
		} else if t.status != running {
			want = apply(t, c.args)
		}
		same("Q12 Q17 result of "+c.function, ids[i], r.TaskID+" "+cmp.Or(r.Reason, r.Outcome), ids[i]+" "+want)
		m.reached.add(c.function + ": " + want)
	}
}

// changeTask applies change_tasks to t, and returns the expected outcome or the reason why t is skipped (Q12, Q13).
func (m *model) changeTask(t *task, a args) string {
	queue, priority, attempts := argOr(a, "queue", t.queue), argOr(a, "priority", t.priority), argOr(a, "max_attempts", t.maxAttempts)
	postpones, due := a.has("delay"), m.now.Add(arg[time.Duration](a, "delay"))
	switch {
	case t.status == successful || postpones && t.status != ready:
		return "finished"
	case queue == t.queue && priority == t.priority && attempts == t.maxAttempts && (!postpones || due.Equal(t.due)):
		return "UNCHANGED"
	case postpones && t.suspended:
		return "suspended"
	case postpones && t.expiredBy(due):
		return "expiry"
	case attempts != t.maxAttempts && attempts <= t.attempt:
		return "attempts"
	}
	t.queue, t.priority, t.maxAttempts = queue, priority, attempts
	if postpones {
		t.due = due
	}
	return "CHANGED"
}

// timeOutSignal applies time_out_signals to t by moving the deadlines of its signal waits to the current time (Q17). It returns the
// expected outcome or the reason why t is skipped.
func (m *model) timeOutSignal(t *task, a args) string {
	if t.status != ready {
		return "finished"
	}
	result := "not waiting"
	for _, s := range t.openWaits() {
		switch {
		case !t.suspended || !s.awaitsSignal() || t.canContinue(s) || a.has("name") && !slices.Contains(s.signals, arg[string](a, "name")):
		case s.deadline.After(m.now):
			s.deadline, result = m.now, "CHANGED"
			t.dueBy(m.now)
		case result != "CHANGED":
			result = "UNCHANGED"
		}
	}
	return result
}

func (s *savedStep) awaitsSignal() bool { return len(s.Name) == 1 || strings.HasPrefix(s.Name, "any ") }

// deleteSignal deletes the named signal and the steps that received it or timed out waiting for it, but no other steps (Q18). It reports
// whether there was anything to delete.
func (t *task) deleteSignal(name string) bool {
	if t.signals[name] == 0 && !t.anyClosed([]string{name}) {
		return false
	}
	delete(t.signals, name)
	t.sent = slices.DeleteFunc(t.sent, func(sent string) bool { return sent == name })
	t.steps = slices.DeleteFunc(t.steps, func(s *savedStep) bool { return s.received == name || s.Name == name && s.State != stepWaiting })
	return true
}

func (m *model) replaceSignal(t *task, name string, value int) bool {
	if t.signals[name] == value {
		return false
	}
	t.deleteSignal(name)
	if t.signals == nil {
		t.signals = map[string]int{}
	}
	t.signals[name], t.sent, t.usedSteps = value, append(t.sent, name), true
	if t.suspended {
		m.suspend(t)
	}
	return true
}

func (m *model) deleteStep(t *task, name string) bool {
	s := t.savedStep(name)
	if s == nil {
		return t.deleteSignal(name)
	}
	t.deleteSignal(cmp.Or(s.received, name))
	t.steps = slices.DeleteFunc(t.steps, func(other *savedStep) bool { return other == s })
	if s.State == stepWaiting && t.suspended {
		t.dueBy(m.now)
	}
	return true
}
