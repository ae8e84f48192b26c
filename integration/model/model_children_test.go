package model_test

import (
	"slices"
	"time"
)

// family holds the fields of a savedStep that concern child tasks (E12 to E16).
type family struct {
	children []member // the tasks that spawn_children returned, one for each item
	// The other fields are for await_children.
	of      *savedStep
	until   string
	outcome []childRow
}

type childRow struct {
	TaskID     string `json:"task_id"`
	Status     string
	Result     int
	First      bool
	ResultLost bool `json:"result_lost"`
}

var childConditions = []string{"ALL", "ALL", "FIRST", "FIRST_SUCCESS"}

// useChildren simulates a handler that spawns children, calls await_children, and usually snoozes if it has to wait.
func (s *sequential) useChildren(level string) {
	g := s.generator
	name := oneOf(g, "children p", "children p", "children q")
	spawn := g.onTask("spawn_children", "task_id", inStatus(running), args{"name": name})
	if spawn == nil {
		return
	}
	t := s.model.byID[arg[string](spawn.args, "task_id")]
	if spawn.args["lease_number"] = t.number; g.chance(5) {
		spawn.args["lease_number"] = t.number - 1
	}
	spawn.items = []args{}
	for range oneOf(g, 0, 1, 1, 2, 2, 3) {
		spawn.items = append(spawn.items, g.request())
	}
	if g.chance(90) && s.supported(spawn) {
		s.doAt(level, spawn)
	}
	until := oneOf(g, childConditions...)
	s.doAt(level, newCall("await_children", args{
		"task_id": t.id, "lease_number": t.number, "name": until + " " + name, "children": name, "until": until,
		"timeout": oneOf(g, 0, time.Minute, day, day),
	}))
	s.snoozeIfWaiting(level, t)
}

func (m *model) spawn(c *call, receipts []receipt) {
	t, name := m.byID[arg[string](c.args, "task_id")], arg[string](c.args, "name")
	if s := t.savedStep(name); s != nil {
		m.reached.add("spawn_children repeated")
		same("E12 receipts of a repeated call", t.id, text(receipts), text(s.receipts))
		return
	}
	s := &savedStep{Name: name, State: stepDone, family: family{children: m.enqueue(c, receipts)}}
	t.steps, t.usedSteps = append(t.steps, s), true
	for i, e := range s.children {
		e.joined = true
		s.receipts = append(s.receipts, receipt{Disposition: "REUSED", TaskID: receipts[i].TaskID})
		m.reached.when(e.reused, "existing task becomes a child")
	}
}

func (t *task) hasChild(other *task) bool {
	return slices.ContainsFunc(t.steps, func(s *savedStep) bool {
		return slices.ContainsFunc(s.children, func(e member) bool { return e.task == other })
	})
}

func (m *model) supersedeChild(t, follower *task) {
	for _, parent := range m.tasks {
		for _, s := range parent.steps {
			for i, e := range s.children {
				if e.task == t {
					s.children[i], follower.joined = member{task: follower, reused: true}, true
					m.reached.add("superseded child")
				}
			}
		}
	}
}

// endsWait reports whether child e alone is enough to end the wait, which is possible with FIRST and FIRST_SUCCESS.
func (f family) endsWait(e member) bool {
	return f.until == "FIRST" && !e.pending() || f.until == "FIRST_SUCCESS" && e.status == successful
}

func (f family) met() bool {
	return f.of != nil && (slices.ContainsFunc(f.of.children, f.endsWait) || !slices.ContainsFunc(f.of.children, member.pending))
}

// needed returns the IDs of the children without whose end the wait cannot end. A wait for the first child needs only a last one.
func (f family) needed() (ids []string) {
	if f.of == nil {
		return nil
	}
	for _, e := range f.of.children {
		if e.pending() && !slices.Contains(ids, e.id) {
			ids = append(ids, e.id)
		}
	}
	if f.until != "ALL" && len(ids) > 1 {
		return nil
	}
	return ids
}

func (f family) rows() []childRow {
	var rows []childRow
	for _, e := range f.children {
		row := childRow{TaskID: e.id, Status: e.status, Result: e.result}
		if e.resultLost {
			row.Result, row.ResultLost = 0, e.status == successful
		}
		rows = append(rows, row)
	}
	return rows
}

func (s *sequential) listChildren(t *task, a args) []childRow {
	a["task_id"] = t.id
	return decode[childRow](s.db.query(newCall("list_children", a).sql()))
}

// checkOutcome checks what list_children returns for an await_children step that has stopped waiting. The first check saves the expected
// rows in wait.outcome, and all later checks must see the same rows (E14).
func (s *sequential) checkOutcome(t *task, wait *savedStep) {
	if wait == nil || wait.of == nil || wait.State == stepWaiting {
		return
	}
	got := s.listChildren(t, args{"as_of": wait.Name})
	if wait.outcome == nil {
		wait.outcome = wait.of.rows()
		if first := wait.first(slices.IndexFunc(got, func(r childRow) bool { return r.First })); first >= 0 {
			wait.outcome[first].First = true
		}
	} else {
		s.reached.when(text(wait.outcome) != text(wait.of.rows()) && wait.until == "ALL", "children changed after their wait")
	}
	same("E14 outcome of a wait for children", t.id, text(got), text(wait.outcome))
}

// first returns the index of the child that ended the wait by being the first to meet the wait's condition, or -1 if there is none. chosen
// is the index that the database reported, or -1. The exact finish time of a deleted child is unknown. So if a deleted child meets the
// condition, the method returns chosen, provided that the chosen child also meets it.
func (f family) first(chosen int) int {
	first, children := -1, f.of.children
	for i, e := range children {
		switch {
		case !f.endsWait(e):
		case e.deleted && chosen >= 0 && f.endsWait(children[chosen]):
			return chosen
		case first < 0 || e.finished.Before(children[first].finished):
			first = i
		}
	}
	return first
}

// checkChildren checks that list_children returns all of t's children and their outcomes, including deleted children (E15, E16).
func (s *sequential) checkChildren(t *task) {
	if !t.usedSteps || t.deleted || t.status == successful {
		return
	}
	var want []childRow
	for _, step := range t.steps {
		want = append(want, step.rows()...)
		s.checkOutcome(t, step)
		for _, e := range step.children {
			s.reached.when(e.deleted && e.status != "", "outcome of a deleted child read")
		}
	}
	same("E15 E16 list_children", t.id, text(s.listChildren(t, args{})), text(want))
}

// wakeParents makes suspended tasks due if their wait for children is over (E13). If the database may leave that to maintenance, the model
// makes the task due only if task_view shows it as due.
func (m *model) wakeParents(c *call) {
	for _, t := range m.where(func(t *task) bool { return t.is(ready) && t.suspended && t.due.After(m.now) }) {
		for _, wait := range t.openWaits() {
			if !wait.met() {
				continue
			}
			direct := c.outcome() != "" && !m.strict && slices.ContainsFunc(wait.of.children, func(e member) bool {
				return m.ended[e.task] && !e.reused && e.blames == nil && (wait.endsWait(e) || wait.until == "ALL")
			})
			if direct || m.maintained || m.seen[t.id] != nil && m.seen[t.id].RunAfter.Equal(m.now) {
				t.dueBy(m.now)
				m.reached.when(direct, "child resumes its parent")
				m.reached.when(m.maintained, "maintenance resumes a parent")
			}
		}
	}
}
