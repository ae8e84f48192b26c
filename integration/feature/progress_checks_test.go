package feature_test

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// This file has the properties that the progress model checks after each poll.

// progressTurns is how many turns one tenant may get ahead of another. In one rotation that is 1 (J1, J2). Each of the two can also be in
// the middle of a turn when the comparison begins or ends.
const progressTurns = 3

// progressBound is B: how long a task may be skipped after it has become startable (S25).
const progressBound = 3 * time.Second

// progressSurge is how many tasks larger than all before it a claim can be, and still find every tenant's turns prepared (J1).
const progressSurge = 100

// progressChecker compares polls with the ledger.
type progressChecker struct {
	*progressLedger
	weights   map[string]int
	rotations map[progressRotationID]*progressRotation
	applied   map[string]int // by property: the polls that it has judged
	report    func(property, message string)
}

// progressRotationID identifies the claims among which tenants take turns: leases that list other types have their own rotation (J3).
type progressRotationID struct {
	names, queue string
	priority     int
}

type progressRotation struct {
	claims  []time.Duration // when it has started tasks
	largest int             // the most tasks that one of those claims has started
	behind  map[string]*progressLag
}

// progressLag is how far other tenants have got ahead of one, while that one has had an overdue task.
type progressLag struct {
	turns   map[string]float64 // by other tenant
	limited int                // the most tasks that it has had meanwhile whose keys were not free
}

// progressUsage is how well a worker has used the slots that it could have had.
type progressUsage struct {
	polled  time.Duration
	missed  float64       // the share of those slots that its last poll left unused
	deficit time.Duration // how much running time it lacks to have used half of them
}

// overdue returns the pending tasks that w can run, and that have been startable since the given time.
func (c *progressChecker) overdue(w *progressWorkerPlan, since time.Duration) []*progressTask {
	var tasks []*progressTask
	for _, task := range c.pending {
		if w.canRun(task.progressKind) && c.startableSince(w, task) <= since {
			tasks = append(tasks, task)
		}
	}
	return tasks
}

// checkLimits checks the keys of the tasks that a poll has started (S1, S14, S15, S17).
func (c *progressChecker) checkLimits(w *progressWorkerPlan, started []*progressTask) {
	keys := map[string]bool{}
	for _, task := range started {
		for _, key := range task.keys {
			keys[key] = true
		}
	}
	for key := range keys {
		k := c.keys[key]
		if used := k.used(c.now - k.per); k.running > k.capacity || c.now < k.closedUntil || k.rate > 0 && used > k.rate {
			c.report("limits", fmt.Sprintf("after a poll of %s, %v has %d running tasks and %d of its rate used, and is closed until %v",
				w.name, k.progressLimit, k.running, used, k.closedUntil))
		}
	}
}

// checkProgress checks a poll that has left slots unused, and has not asked for another at once (S5, L1).
func (c *progressChecker) checkProgress(w *progressWorkerPlan, unused int) {
	c.applied["progress"]++
	if left := c.overdue(w, c.now-progressBound); len(left) > 0 {
		c.report("progress", fmt.Sprintf("%s leaves %d of its %d slots unused beside %s", w.name, unused, w.slots, c.describe(w, left)))
	}
}

// checkThroughput checks that over time a worker uses half of the slots that only it wants (S5, S6). checkProgress cannot see a worker that
// gets a round of tasks now and then, because a round that fills the key restarts B. One gap may last for B and until the next poll.
func (c *progressChecker) checkThroughput(w *progressWorker, fleet []*progressWorker) {
	u := &w.usage
	u.deficit = max(u.deficit+time.Duration((u.missed-0.5)*float64(c.now-u.polled)), 0)
	if allowed := (progressBound + w.interval) / 2; u.deficit > allowed {
		c.report("throughput", fmt.Sprintf("%s lacks %v of running time (at most %v) to have used half of the slots that its keys left it",
			w.name, u.deficit, allowed))
	}
	u.polled, u.missed = c.now, 0
	if missed := c.unwanted(w, fleet); missed > 0 {
		c.applied["throughput"]++
		u.missed = float64(missed) / float64(missed+len(w.running))
	}
}

// unwanted returns how many more tasks w could start now, on keys for which no idle worker has a task that w cannot run.
func (c *progressChecker) unwanted(w *progressWorker, fleet []*progressWorker) int {
	room := map[string]int{}
	for key, k := range c.keys {
		room[key] = k.room
	}
	var previous *progressKind
	for _, task := range c.pending {
		wants := func(o *progressWorker) bool {
			return !o.gone && len(o.running) < o.slots && o.canRun(task.progressKind)
		}
		if task.progressKind != previous && !w.canRun(task.progressKind) && slices.ContainsFunc(fleet, wants) {
			for _, key := range task.keys {
				room[key] = 0
			}
		}
		previous = task.progressKind
	}
	count := 0
	for _, task := range c.pending {
		full := func(key string) bool { return room[key] <= 0 }
		if len(w.running)+count < w.slots && w.canRun(task.progressKind) && !slices.ContainsFunc(task.keys, full) &&
			!task.crashed && task.since <= c.now && !c.oversized(task) {
			count++
			for _, key := range task.keys {
				room[key]--
			}
		}
	}
	return count
}

// checkPriority checks that a poll has started no task while it left an overdue one of a higher priority in the same queue (L1). There is
// no such rule between queues, because a claim that has set many tasks aside goes on to its next queue.
func (c *progressChecker) checkPriority(w *progressWorkerPlan, started []*progressTask) {
	overdue := c.overdue(w, c.now-progressBound)
	for _, queue := range w.queues {
		var priorities []int
		for _, task := range started {
			if task.queue == queue {
				priorities = append(priorities, task.priority)
			}
		}
		left := slices.DeleteFunc(slices.Clone(overdue), func(task *progressTask) bool { return task.queue != queue })
		if len(priorities) == 0 || len(left) == 0 {
			continue
		}
		c.applied["priority"]++
		lowest := slices.Min(priorities)
		if left = slices.DeleteFunc(left, func(task *progressTask) bool { return task.priority <= lowest }); len(left) == 0 {
			continue
		}
		lower := len(slices.DeleteFunc(slices.Clone(priorities), func(p int) bool { return p >= left[0].priority }))
		property := "priority"
		if slices.ContainsFunc(started, func(task *progressTask) bool { return task.progressKind == left[0].progressKind }) {
			property = "priority within a claim"
		}
		c.report(property, fmt.Sprintf("%s starts %d tasks in %s, %d of them of a lower priority than %s",
			w.name, len(priorities), queue, lower, c.describe(w, left)))
	}
}

// checkShares checks the turns in each queue and priority in which a poll has started tasks (J1, J2, J3).
func (c *progressChecker) checkShares(w *progressWorkerPlan, started []*progressTask) {
	starts := map[progressRotationID]map[string][]*progressTask{}
	var ids []progressRotationID
	for _, task := range started {
		id := progressRotationID{w.types(), task.queue, task.priority}
		if starts[id] == nil {
			starts[id], ids = map[string][]*progressTask{}, append(ids, id)
		}
		starts[id][task.tenant] = append(starts[id][task.tenant], task)
	}
	for _, id := range ids {
		if c.rotations[id] == nil {
			c.rotations[id] = &progressRotation{}
		}
		c.checkRotation(w, id, starts[id])
	}
}

// checkRotation adds a poll's starts, by tenant, to the lag of each tenant that it has left with an overdue task. B counts from the
// rotation's first claim after that task became startable, because no tenant is passed before.
//
// A tenant's turn can also go to a task that is then set aside (J4). So it may lag by another turn for each of its tasks whose keys are not
// free, and while it has such tasks, any start ends its lag.
func (c *progressChecker) checkRotation(w *progressWorkerPlan, id progressRotationID, starts map[string][]*progressTask) {
	r := c.rotations[id]
	started := slices.Concat(slices.Collect(maps.Values(starts))...)
	surge := len(started) > r.largest+progressSurge
	r.claims, r.largest = append(r.claims, c.now), max(r.largest, len(started))
	old, _ := slices.BinarySearch(r.claims, c.now-progressBound)
	if old == 0 {
		r.behind = nil
		return
	}
	cutoff := r.claims[old-1]
	left, limited := map[string][]*progressTask{}, map[string]int{}
	for _, task := range c.pending {
		switch {
		case task.queue != id.queue || task.priority != id.priority || !w.canRun(task.progressKind):
		case c.startableSince(w, task) < cutoff:
			left[task.tenant] = append(left[task.tenant], task)
		case len(task.keys) > 0 && c.keysFreeSince(task) >= cutoff:
			limited[task.tenant]++
		}
	}
	turns := func(tenant string) float64 { return float64(len(starts[tenant])) / float64(max(c.weights[tenant], 1)) }
	behind := map[string]*progressLag{}
	for _, tenant := range slices.Sorted(maps.Keys(left)) {
		c.checkOrder(w, starts[tenant], left[tenant])
		if surge && c.preparedForOthers(left[tenant][0], started) {
			continue
		}
		lag := r.behind[tenant]
		if lag == nil || lag.limited > 0 && len(starts[tenant]) > 0 {
			lag = &progressLag{turns: map[string]float64{}}
		}
		behind[tenant], lag.limited = lag, max(lag.limited, limited[tenant])
		for other := range starts {
			if other != tenant {
				c.applied["shares"]++
				lag.turns[other] += turns(other)
			}
		}
		for _, other := range slices.Sorted(maps.Keys(lag.turns)) {
			lag.turns[other] = max(lag.turns[other]-turns(tenant), 0)
			if allowed := progressTurns + lag.limited; lag.turns[other] > float64(allowed) {
				c.report("shares", fmt.Sprintf("after a poll of %s, tenant %q is %.1f turns ahead of %q (at most %d), which has %s",
					w.name, other, lag.turns[other], tenant, allowed, c.describe(w, left[tenant])))
			}
		}
	}
	r.behind = behind
}

// preparedForOthers reports whether another tenant waits for one of the task's keys too, but has used its turns for tasks without that key.
// Maintenance divides a key's free capacity among the tenants that wait for it, so a much larger claim can exhaust this tenant's part.
// The model allows J1's exception for such claims only in this case.
func (c *progressChecker) preparedForOthers(task *progressTask, started []*progressTask) bool {
	return slices.ContainsFunc(task.keys, func(key string) bool {
		return slices.ContainsFunc(started, func(s *progressTask) bool {
			waits := func(p *progressTask) bool { return p.tenant == s.tenant && slices.Contains(p.keys, key) }
			return s.tenant != task.tenant && !slices.Contains(s.keys, key) && slices.ContainsFunc(c.pending, waits)
		})
	})
}

// checkOrder checks that a poll has started none of a tenant's tasks ahead of the older ones among those that it has left overdue (J1).
func (c *progressChecker) checkOrder(w *progressWorkerPlan, started, left []*progressTask) {
	if len(started) == 0 {
		return
	}
	c.applied["order"]++
	compare := func(a, b *progressTask) int {
		return cmp.Or(cmp.Compare(a.enqueued, b.enqueued), bytes.Compare(a.id[:], b.id[:]))
	}
	last := slices.MaxFunc(started, compare)
	if passed := slices.DeleteFunc(slices.Clone(left), func(task *progressTask) bool { return compare(task, last) > 0 }); len(passed) > 0 {
		c.report("order", fmt.Sprintf("%s starts a task (%v) ahead of %s", w.name, last.progressKind, c.describe(w, passed)))
	}
}

// forgetLags starts the comparison of tenants again. Claims that overlap follow separate rotations (J3).
func (c *progressChecker) forgetLags() {
	for _, r := range c.rotations {
		r.behind = nil
	}
}

// describe describes overdue tasks by the first of them, and the state of its keys.
func (c *progressChecker) describe(w *progressWorkerPlan, tasks []*progressTask) string {
	task := tasks[0]
	text := fmt.Sprintf("%d overdue tasks. The first (%v, tenant %q) has been startable for %v; B is %v",
		len(tasks), task.progressKind, task.tenant, c.now-c.startableSince(w, task), progressBound)
	for _, key := range task.keys {
		k, ahead := c.keys[key], map[string]int{}
		for _, other := range c.pending[:slices.Index(c.pending, task)] {
			if slices.Contains(other.keys, key) {
				ahead[other.name]++
			}
		}
		text += fmt.Sprintf(". %v has %d running tasks, free capacity since %v, and the older pending tasks %v",
			k.progressLimit, k.running, k.freeSince, ahead)
	}
	return text
}
