package feature_test

import (
	"slices"
	"time"

	"github.com/google/uuid"
)

// This file has the progress model's own record of tasks and keys. It decides since when a task could have started, from the calls that the
// model has made and the tasks that they returned.

// progressTask is a task that is pending or running.
type progressTask struct {
	*progressKind
	id       uuid.UUID
	tenant   string
	duration time.Duration
	enqueued time.Duration
	since    time.Duration // when it was enqueued or handed back, or a slow claim may last have had it locked
	crashed  bool          // its worker has vanished, so claims may skip it (L18)

	running     bool
	leaseNumber int
	finishes    time.Duration
}

// progressKey is the state of a resource key.
type progressKey struct {
	progressLimit
	running     int
	starts      []progressStart
	closedUntil time.Duration
	declared    time.Duration // when its limits last changed
	locked      bool          // an open slow claim may have it
	room        int           // how many tasks certainly fitted when it was last observed
	reached     bool          // none did
	freeSince   time.Duration
}

type progressStart struct {
	at   time.Duration
	cost int
}

// used returns the costs of the starts after the given time.
func (k *progressKey) used(after time.Duration) int {
	sum := 0
	for _, s := range slices.Backward(k.starts) {
		if s.at <= after {
			break
		}
		sum += s.cost
	}
	return sum
}

// progressLedger has the pending tasks, in the order of their arrival, and the keys.
type progressLedger struct {
	now     time.Duration
	tasks   map[uuid.UUID]*progressTask
	pending []*progressTask
	keys    map[string]*progressKey
	workers []progressWorkerPlan
}

// observe updates freeSince of each key. It must be called before and after each change, and as time passes.
//
// A key has free capacity if it is open, no slow claim may have locked it, and any one of its pending tasks would fit beside the largest
// reservation that the guarantees allow. That is a slot and its cost for a task with several keys that has been due for a minute (S9), and
// the cost of an expensive task (S18). A start counts against a rate for 1% longer than the period, which is the size of a bucket.
func (l *progressLedger) observe() {
	type demand struct{ cost, reservedSlots, reservedCost int }
	demands := map[string]demand{}
	var previous *progressKind
	for _, task := range l.pending {
		if task.progressKind == previous {
			continue
		}
		previous = task.progressKind
		for _, key := range task.keys {
			if rate := l.keys[key].rate; rate > 0 && task.cost > rate {
				continue // an oversized task holds up no other (S19)
			}
			d := demands[key]
			d.cost = max(d.cost, task.cost)
			if len(task.keys) > 1 && l.now-task.enqueued >= time.Minute {
				d.reservedSlots, d.reservedCost = 1, max(d.reservedCost, task.cost)
			} else if task.cost > 1 {
				d.reservedCost = max(d.reservedCost, task.cost)
			}
			demands[key] = d
		}
	}
	for key, k := range l.keys {
		d := demands[key]
		k.room = k.capacity - k.running - d.reservedSlots
		if k.locked || l.now < k.closedUntil {
			k.room = 0
		} else if k.rate > 0 {
			k.room = min(k.room, (k.rate-k.used(l.now-k.per-k.per/100)-d.reservedCost)/max(d.cost, 1))
		}
		reached := k.room <= 0
		if reached || k.reached {
			k.freeSince = l.now
		}
		k.reached = reached
	}
}

// oversized returns whether a task costs more than a whole rate.
func (l *progressLedger) oversized(task *progressTask) bool {
	return slices.ContainsFunc(task.keys, func(key string) bool { return l.keys[key].rate > 0 && task.cost > l.keys[key].rate })
}

// keysFreeSince returns the time since which all keys of a task have had free capacity for it. It is now if one has none.
func (l *progressLedger) keysFreeSince(task *progressTask) time.Duration {
	if l.oversized(task) {
		return l.now
	}
	var since time.Duration
	for _, key := range task.keys {
		k := l.keys[key]
		since = max(since, k.freeSince)
		if k.rate > 0 && task.cost > 1 {
			since = max(since, k.declared) // it may have been oversized until then
		}
	}
	return since
}

// startableSince returns the time since which nothing has entitled a claim of w to skip the task. It is now if something does.
func (l *progressLedger) startableSince(w *progressWorkerPlan, task *progressTask) time.Duration {
	if task.crashed {
		return l.now
	}
	return min(max(task.since, l.keysFreeSince(task), l.servedSince(w, task)), l.now)
}

// servedSince returns since when a task with resource keys has had a worker that runs no type which w does not. Maintenance wakes tasks
// from the middle of a wait list only for the kinds of worker that it knows.
func (l *progressLedger) servedSince(w *progressWorkerPlan, task *progressTask) time.Duration {
	if len(task.keys) == 0 {
		return 0
	}
	since := l.now
	for i := range l.workers {
		o := &l.workers[i]
		if o.starts < since && (o.ends == 0 || o.ends >= l.now) && o.canRun(task.progressKind) && w.runsTypesOf(o) {
			since = o.starts
		}
	}
	return since
}

// start records the starts of one poll.
func (l *progressLedger) start(tasks []*progressTask) {
	for _, task := range tasks {
		task.running, task.finishes = true, l.now+task.duration
		for _, key := range task.keys {
			k := l.keys[key]
			k.running++
			k.starts = append(k.starts, progressStart{l.now, task.cost})
		}
	}
	l.pending = slices.DeleteFunc(l.pending, func(task *progressTask) bool { return task.running })
	l.observe()
}

// release frees the slots of tasks that are no longer running. If again is true, they are pending again.
func (l *progressLedger) release(tasks []*progressTask, again bool) {
	for _, task := range tasks {
		task.running, task.since = false, l.now
		for _, key := range task.keys {
			l.keys[key].running--
		}
		if again {
			l.pending = append(l.pending, task)
		} else {
			delete(l.tasks, task.id)
		}
	}
	l.observe()
}
