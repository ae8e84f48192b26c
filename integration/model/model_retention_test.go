package model_test

import (
	"slices"
	"time"
)

// retentionOf returns how long t is kept after it settles (M2). override holds the arguments of a prune call, which take precedence over
// the stored settings.
func (m *model) retentionOf(t *task, override args) time.Duration {
	name, retention := "failed_retention", 30*day
	if t.status == successful {
		name, retention = "retention", 7*day
	}
	for _, rule := range []args{m.retention[scoped{}], m.retention[scoped{"", t.queue}], m.retention[scoped{t.name, ""}], override} {
		retention = argOr(rule, name, retention)
	}
	return retention
}

// prunable returns the tasks that call c may prune: the settled tasks that are past their retention (L10). It excludes a task that halts
// its sequence, or that is a group member or child of a pending task (G9).
func (m *model) prunable(c *call) []*task {
	if !c.prunes() {
		return nil
	}
	return m.where(func(t *task) bool {
		return !t.deleted && !t.pending() && !t.halts && m.now.Sub(t.finished) >= m.retentionOf(t, c.args) &&
			!slices.ContainsFunc(m.tasks, func(g *task) bool { return g.pending() && (g.hasMember(t) || g.hasChild(t)) })
	})
}

// prune marks as deleted, in the model, the tasks that call c has pruned from the database. prunableBefore holds the tasks that could be
// pruned before the call. The call does not have to delete tasks that became prunable only while it ran.
func (m *model) prune(c *call, prunableBefore []*task) {
	// A task in prunableBefore may have been deleted even if the model no longer considers it prunable. This happens because the SQL
	// function maintain prunes first. It may then make a discarded task READY again, and that task's group may include the pruned task.
	for _, t := range prunableBefore {
		t.deleted = m.seen[t.id] == nil
		m.reached.when(t.deleted, "pruned")
	}
	for _, t := range m.prunable(c) {
		t.deleted = m.seen[t.id] == nil || c.function != "prune_step" && !m.strict && slices.Contains(prunableBefore, t)
		m.reached.when(t.deleted, "pruned")
	}
	if c.outcome() != "complete" {
		return
	}
	for _, t := range m.where(func(t *task) bool { return t.is(successful) && t.finished.Equal(m.now) && m.retentionOf(t, nil) == 0 }) {
		t.deleted = m.seen[t.id] == nil || !t.joined && !m.strict // M3: deletion may be deferred for group members and above READ COMMITTED
		m.reached.add("completed with retention 0")
		m.reached.when(t.joined, "member completed with retention 0")
	}
}
