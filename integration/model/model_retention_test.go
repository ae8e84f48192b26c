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

// prunable returns the tasks that call c may prune: settled tasks past their retention (L10) that no pending task has as a group member or
// child (G9).
func (m *model) prunable(c *call) []*task {
	if !c.prunes() {
		return nil
	}
	return m.where(func(t *task) bool {
		return !t.deleted && !t.pending() && !t.halts && m.now.Sub(t.finished) >= m.retentionOf(t, c.args) &&
			!slices.ContainsFunc(m.tasks, func(g *task) bool { return g.pending() && (g.hasMember(t) || g.hasChild(t)) })
	})
}

// prune marks the tasks that call c has deleted. prunableBefore holds the tasks that could be pruned before the call. Tasks that became
// prunable only during the call may be left for a later call.
func (m *model) prune(c *call, prunableBefore []*task) {
	// A task in prunableBefore may have been deleted even if it is no longer prunable. The SQL function maintain prunes first, and may then
	// revive a task that has the deleted task as a group member.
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
