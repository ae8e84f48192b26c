package model_test

import (
	"slices"
	"time"
)

// retentionOf implements M2. The arguments of a prune call override the stored settings.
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

// expired returns the tasks that a call may prune (L10, G9).
func (m *model) expired(c *call) []*task {
	if !c.prunes() {
		return nil
	}
	return m.where(func(t *task) bool {
		return !t.deleted && !t.pending() && !t.halts && m.now.Sub(t.finished) >= m.retentionOf(t, c.args) &&
			!slices.ContainsFunc(m.tasks, func(g *task) bool { return g.pending() && (g.hasMember(t) || g.hasChild(t)) })
	})
}

// prune applies the deletions of a call. Tasks that expired only during the call may be left to the next one.
func (m *model) prune(c *call, expiredBefore []*task) {
	// maintain prunes first, so it may delete a member of a task that it then revives.
	for _, t := range expiredBefore {
		t.deleted = m.seen[t.id] == nil
		m.reached.when(t.deleted, "pruned")
	}
	for _, t := range m.expired(c) {
		t.deleted = m.seen[t.id] == nil || c.function != "prune_step" && !m.strict && slices.Contains(expiredBefore, t)
		m.reached.when(t.deleted, "pruned")
	}
	if c.outcome() != "complete" {
		return
	}
	for _, t := range m.where(func(t *task) bool { return t.is(successful) && t.finished.Equal(m.now) && m.retentionOf(t, nil) == 0 }) {
		t.deleted = m.seen[t.id] == nil || !t.joined && !m.strict // M3
		m.reached.add("completed with retention 0")
		m.reached.when(t.joined, "member completed with retention 0")
	}
}
