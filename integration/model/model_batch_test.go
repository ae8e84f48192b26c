package model_test

import (
	"slices"
	"time"
)

// addBatchType sometimes extends a, the arguments of open_lease, to declare a batch handler for plainType.
func (g *generator) addBatchType(a args) args {
	if g.with("batch handlers", 50) && g.currentSchema {
		a["task_names"], a["batch_names"] = []string{plainType, declaredType, adoptedType}, []string{plainType}
	}
	return a
}

// addBatch usually turns a, the arguments of claim, into a batch claim if the lease has a batch handler (see addBatchType).
func (g *generator) addBatch(a args) {
	if g.batchLeases[arg[string](a, "lease_id")] && g.chance(65) {
		a["batch_of"], a["batch_wait"] = plainType, oneOf(g, 0, time.Second, time.Minute)
	}
}

// claims reports whether a claim with arguments a accepts tasks of t's type (Y1). If the lease has a batch handler, batch claims accept
// only plainType, and other claims accept only the lease's other types.
func (m *model) claims(a args, t *task) bool {
	names := m.leases[arg[string](a, "lease_id")].batchLeaseNames
	return names == nil || slices.Contains(names, t.name) && a.has("batch_of") == (t.name == plainType)
}

// checkBatch checks that a batch is not claimed until it is full, has waited for batch_wait, or has a task that is halfway to expiry (Y2).
// wanted holds the runnable tasks that match the claim. checkBatch reports whether the claim was allowed to skip some of them.
func (m *model) checkBatch(a args, wanted []*task, claimed []row) (maySkip bool) {
	if !a.has("batch_of") {
		return false
	}
	due := func(tasks []*task) bool {
		return len(tasks) >= arg[int](a, "max_tasks") ||
			slices.ContainsFunc(tasks, func(t *task) bool {
				return m.now.Sub(t.due) >= arg[time.Duration](a, "batch_wait") || t.expiredBy(m.now.Add(max(time.Second, m.now.Sub(t.due))))
			})
	}
	if len(claimed) > 0 && !due(slices.Concat(wanted, m.dueButPaused())) { // the database may count paused tasks when it decides that a batch is due
		differ("Y2 a partial batch did not wait", "%s", claimed[0].ID)
	}
	m.reached.when(len(claimed) > 1, "batch of several tasks")
	m.reached.when(len(wanted) > 0 && !due(wanted), "batch waits")
	// There are two cases in which the claim may skip tasks. First, it may return nothing if the batch is due only because of tasks with
	// resource keys, since those tasks may be blocked. Second, it may skip tasks if any wanted task was running during a worker crash
	// (task.suspect), because such a task is not batched with ordinary tasks (Y4).
	counted := slices.DeleteFunc(slices.Clone(wanted), func(t *task) bool { return len(t.resources) > 0 })
	return len(claimed) == 0 && !due(counted) || slices.ContainsFunc(wanted, func(t *task) bool { return t.suspect })
}

// refundsCrash reports whether the attempt of t, whose lease has expired, is refunded because t ran in a batch (Y4). If t was also in an
// earlier crash (t.suspect), the database may have run it alone, in which case the attempt counts. For such a task, refundsCrash returns
// true only if task_view shows that the attempt count went down.
func (m *model) refundsCrash(t *task) bool {
	seen := m.seen[t.id]
	refunded := t.batched && (!t.suspect || seen != nil && seen.Attempt < t.attempt)
	m.reached.when(refunded, "crash of a batch refunded")
	return refunded
}
