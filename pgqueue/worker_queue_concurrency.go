package pgqueue

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
)

// SetQueueConcurrency replaces all of [WorkerConfig.QueueConcurrency]. It is safe to call at any time, from any goroutine. The new limits
// apply from the next claim, so tasks that the worker has already claimed still run. If one is invalid, it returns [ErrInvalidArgument] and
// changes none.
func (w *Worker) SetQueueConcurrency(limits map[string]int) error {
	q := w.queueSlots
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.check(limits); err != nil {
		return err
	}
	q.limits = maps.Clone(limits)
	q.wake.notify()
	return nil
}

// queueSlots counts the slots that each queue occupies in a worker, and tells claims how many more it may take. It counts queues without a
// limit too, because they can get one at any time.
type queueSlots struct {
	concurrency int
	wake        signal // makes the worker claim

	mu     sync.Mutex
	limits map[string]int
	served []string // the worker's queues; nil until it first runs
	taken  map[string]int
	// unused is what the latest claim has left of each limited queue's free slots. At 0, the database considers the queue full and no longer
	// wakes the worker for it. It is nil until a claim has had a limit.
	unused map[string]int
}

func newQueueSlots(config WorkerConfig, wake signal) *queueSlots {
	return &queueSlots{concurrency: config.Concurrency, wake: wake, limits: maps.Clone(config.QueueConcurrency), taken: map[string]int{}}
}

// serve records the worker's queues, and checks the limits against them.
func (q *queueSlots) serve(queues []string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.served = queues
	return q.check(q.limits)
}

func (q *queueSlots) check(limits map[string]int) error {
	for _, queue := range slices.Sorted(maps.Keys(limits)) {
		switch limit := limits[queue]; {
		case queue == "" || queue == everyQueue || queue != cleanText(queue):
			return invalidArgument("QueueConcurrency has %q, which is not the name of a queue", queue)
		case limit < 1 || limit > q.concurrency:
			return invalidArgument("QueueConcurrency of %q is %d, it must be from 1 to Concurrency (%d)", queue, limit, q.concurrency)
		case q.served != nil && !slices.Contains(q.served, queue) && !slices.Contains(q.served, everyQueue):
			return invalidArgument("QueueConcurrency has %q, but the worker serves only %q", queue, q.served)
		}
	}
	return nil
}

// limited reports whether any queue has a limit.
func (q *queueSlots) limited() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.limits) > 0
}

// offer returns the argument queue_slots for a claim that begins now.
func (q *queueSlots) offer() json.RawMessage {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.limits) == 0 && q.unused == nil {
		return nil
	}
	q.unused = make(map[string]int, len(q.limits))
	for queue, limit := range q.limits {
		q.unused[queue] = max(limit-q.taken[queue], 0)
	}
	text, err := json.Marshal(q.unused)
	if err != nil {
		panic(err) // strings and numbers always marshal
	}
	return text
}

// take counts the runs that a claim has returned.
func (q *queueSlots) take(runs []*run) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, r := range runs {
		for queue := range r.queues {
			q.taken[queue]++
			if q.unused[queue] > 0 {
				q.unused[queue]--
				q.wakeIfFree(queue) // another of its tasks may have ended during the claim
			}
		}
	}
}

// release frees the slot of a run that has ended or will not start.
func (q *queueSlots) release(r *run) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for queue := range r.queues {
		if q.taken[queue]--; q.taken[queue] == 0 {
			delete(q.taken, queue)
		}
		q.wakeIfFree(queue)
	}
}

// wakeIfFree makes the worker claim if a queue that the database considers full has a free slot.
func (q *queueSlots) wakeIfFree(queue string) {
	if q.unused[queue] == 0 && q.taken[queue] < q.limits[queue] {
		q.wake.notify()
	}
}

// queues yields the queues in which the run occupies a slot: that of its task, or each one that its batch has tasks from.
func (r *run) queues(yield func(string) bool) {
	if r.members == nil {
		yield(r.Queue)
		return
	}
	seen := map[string]bool{}
	for _, member := range r.members {
		if !seen[member.Queue] && !yield(member.Queue) {
			return
		}
		seen[member.Queue] = true
	}
}
