package model_test

import (
	"slices"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// TestSequential runs one call at a time. After each call, it compares the call's result and all rows of task_view with the reference
// model.
func TestSequential(t *testing.T) {
	slow.Test(t)
	explore(t, newDatabase(t, 0), func(h *history) variant { return newSequential(h) })
}

// sequential is the test variant without concurrency. It runs one call at a time, each in its own transaction at a random isolation level,
// and compares the results with the model.
type sequential struct {
	*history
	model *model
}

func newSequential(h *history) *sequential {
	return &sequential{h, newModel(h.reached, func(key scoped) string {
		holder := newCall("pending_holder", args{"task_name": key.name, "active_key": key.key})
		found := decode[receipt](h.db.query(holder.sql()))
		if len(found) == 0 {
			return ""
		}
		return found[0].TaskID
	})}
}

func (s *sequential) step() {
	level, audit := readCommitted, s.chance(4)
	if s.with("isolation", 30) {
		level = oneOf(s.generator, repeatableRead, serializable)
	}
	if s.with("resources", 2) {
		s.claimAll(s, func() {})
		s.model.checkIdle()
	} else if c := s.next(); c != nil && s.supported(c) && !s.dependsOnExpiryTiming(c) {
		s.doAt(level, c)
	}
	if s.with("steps", 25) && *schemaFile == "" {
		s.useSteps(level)
	}
	if s.with("steps", 15) && *schemaFile == "" {
		s.useChildren(level)
	}
	if s.with("failure tasks", 5) && *schemaFile == "" {
		s.useFailureTasks(level)
	}
	if s.with("repairs", 15) && *schemaFile == "" {
		s.useRepairs(level)
	}
	if s.with("active", 25) && *schemaFile == "" {
		s.cancelAndRequestAgain(level)
	}
	if audit {
		s.audit()
	}
}

// cancelAndRequestAgain cancels a running task, and enqueues a request with its active key (X3). Random calls seldom do both in time.
func (s *sequential) cancelAndRequestAgain(level string) {
	holders := s.model.where(func(t *task) bool {
		return t.is(running) && !t.cancelled && t.name == plainType && t.key == t.payload.K
	})
	if len(holders) == 0 {
		return
	}
	t := oneOf(s.generator, holders...)
	s.doAt(level, newCall("cancel", args{"task_id": t.id}))
	r := args{"task_name": plainType, "payload": payload{t.key, 1 + s.random.IntN(999_999)}, "max_attempts": 2, "active_key": t.key}
	s.doAt(level, &call{"enqueue", args{}, []args{r}})
}

// supported reports whether the model can predict the result of c. It is false for calls whose result the guarantees do not specify.
func (s *sequential) supported(c *call) bool {
	// Exclude an enqueue that adds a group member or child if its window key refers to a superseded task whose replacement has been
	// deleted.
	joins := c.args.has("group_id") || c.function == "spawn_children" ||
		slices.ContainsFunc(c.items, func(item args) bool { return item.has("after") })
	for _, item := range c.items {
		w := s.model.windows[scoped{arg[string](item, "task_name"), arg[string](item, "window_key")}]
		if joins && w.task != nil && w.task.successor() != w.task && w.task.successor().deleted {
			return false
		}
	}
	// Allow a plain DELETE, which deleteByHand stands for, only if the task is pending (G6). The task must also have no group members or
	// steps, because the DELETE would leave their rows behind.
	t := s.model.byID[arg[string](c.args, "task_id")]
	return c.function != deleteByHand || t.pending() && len(t.members) == 0 && !t.usedSteps
}

func (s *sequential) do(c *call) response { return s.doAt(readCommitted, c) }

func (s *sequential) doAt(level string, c *call) response {
	s.now = s.now.Add(time.Millisecond)
	statement, who := c.sql(), ""
	responses, err := s.db.send("begin isolation level " + level + "; " + setClock(s.now) + statement + "; commit; execute tasks")
	if err != nil {
		responses = []response{rejection(err), s.db.query("rollback; execute tasks")}
	}
	if level != readCommitted {
		who = "[" + level + "] "
	}
	a := responses[len(responses)-2]
	s.record(who, c, statement, a)
	s.observe(s.db.view(responses[len(responses)-1]))
	s.learnFailureTasks()
	s.model.sequences.explain = s.db.explainSequence
	s.model.apply(c, level, s.now, a, s.view)
	if c.function == "claim" {
		for _, r := range decode[row](a) {
			s.checkResults(s.model.byID[r.ID])
		}
	}
	if c.function == "await_children" && a.code == "" {
		t := s.model.byID[arg[string](c.args, "task_id")]
		s.checkOutcome(t, t.savedStep(arg[string](c.args, "name")))
	}
	return a
}

func (s *sequential) checkResults(t *task) {
	if len(t.members) > 0 && !t.deleted && t.status != successful {
		s.model.compareResults(t, s.db.groupResults(t.id))
	}
}

// audit runs the checks that are too expensive to run after every step.
func (s *sequential) audit() {
	cycle := s.model.hasCycle()
	same("G14 cycle reported", "check_invariants", s.db.checkInvariants(s.model.maintained), cycle)
	s.reached.when(cycle, "cycle")
	for _, t := range s.model.tasks {
		s.checkResults(t)
		s.checkSteps(t)
		s.checkChildren(t)
		s.checkFailure(t)
		s.checkPosition(t)
	}
}

func (s *sequential) finish() {
	s.audit()
	s.resumeAll()
	s.drain(s)
	for _, t := range s.model.where(func(t *task) bool { return t.pending() && !t.blocked() }) {
		differ("a task that may run never ran", "%s", t.id)
	}
	s.audit()
}
