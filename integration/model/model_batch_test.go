package model_test

import (
	"slices"
	"time"
)

// addBatchType lets a new lease run plainType in batches.
func (g *generator) addBatchType(a args) args {
	if g.with("batch handlers", 50) && g.current {
		a["task_names"], a["batch_names"] = []string{plainType, declaredType, adoptedType}, []string{plainType}
	}
	return a
}

// addBatch turns most claims under such a lease into claims of a batch.
func (g *generator) addBatch(a args) {
	if g.batchLeases[arg[string](a, "lease_id")] && g.chance(65) {
		a["batch_of"], a["batch_wait"] = plainType, oneOf(g, 0, time.Second, time.Minute)
	}
}

// claims reports whether a claim is for the task's type (Y1).
func (m *model) claims(a args, t *task) bool {
	names := m.leases[arg[string](a, "lease_id")].batchLeaseNames
	return names == nil || slices.Contains(names, t.name) && a.has("batch_of") == (t.name == plainType)
}

// checkBatch checks that a batch waits until it is full or old enough (Y2). It reports whether the claim may have skipped tasks.
func (m *model) checkBatch(a args, wanted []*task, claimed []row) (maySkip bool) {
	if !a.has("batch_of") {
		return false
	}
	due := func(tasks []*task) bool {
		return len(tasks) >= arg[int](a, "max_tasks") ||
			slices.ContainsFunc(tasks, func(t *task) bool {
				return m.now.Sub(t.due) >= arg[time.Duration](a, "batch_wait") || t.expiredBy(m.now.Add(time.Second))
			})
	}
	if len(claimed) > 0 && !due(slices.Concat(wanted, m.dueButHeld())) { // held tasks count until they have their reason
		differ("Y2 a partial batch did not wait", "%s", claimed[0].ID)
	}
	m.reached.when(len(claimed) > 1, "batch of several tasks")
	m.reached.when(len(wanted) > 0 && !due(wanted), "batch waits")
	// Tasks that wait for a resource key do not count, and suspects run without other tasks (Y4).
	counted := slices.DeleteFunc(slices.Clone(wanted), func(t *task) bool { return len(t.resources) > 0 })
	return len(claimed) == 0 && !due(counted) || slices.ContainsFunc(wanted, func(t *task) bool { return t.suspect })
}

// refundsCrash reports whether a task that is being reaped gets its attempt back (Y4). A suspect may have been isolated already.
func (m *model) refundsCrash(t *task) bool {
	seen := m.seen[t.id]
	refunded := t.batched && (!t.suspect || seen != nil && seen.Attempt < t.attempt)
	m.reached.when(refunded, "crash of a batch refunded")
	return refunded
}
