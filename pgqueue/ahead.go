package pgqueue

import "time"

const (
	// aheadTime is the target for running all tasks of one claim, measured from when the claim returns. If they take longer, the prefetch
	// size is halved. It bounds how long a task waits in one worker while another worker is idle.
	aheadTime = 20 * time.Millisecond
	// mostAhead is the prefetch limit. It bounds how many tasks lose an attempt in a crash without having run.
	mostAhead = 1600
	// maxPrefetchBytes limits the payloads and metadata of prefetched tasks. The database enforces it, because only it knows the next
	// tasks' sizes.
	maxPrefetchBytes = 4 << 20
	// stuckTime is how long prefetched tasks wait for a slot before they are returned to the queue. That happens when the running tasks are
	// slower than the earlier ones that the prefetch size was based on.
	stuckTime = 100 * time.Millisecond
)

// ahead adapts the prefetch size: how many tasks to claim in addition to the free slots. Larger claims cost less per task, and without
// prefetching, very short tasks would leave the slots idle during each claim.
type ahead struct {
	last      int
	begun     time.Time // when the last claim began
	returned  time.Time // when it returned
	slotFreed time.Time // when a slot was next found free; zero until then
	taskBytes int       // the average size of its tasks
}

// claimed records a claim that has just returned.
func (a *ahead) claimed(result claimResult) {
	a.returned, a.slotFreed, a.taskBytes = time.Now(), time.Time{}, result.bytes/max(result.tasks, 1)
}

// sawFreeSlot records that the tasks of the last claim have all started. The time that the worker then spends on batches says nothing about
// how long those tasks take.
func (a *ahead) sawFreeSlot() {
	if a.slotFreed.IsZero() {
		a.slotFreed = time.Now()
	}
}

// tasks returns the prefetch size for the claim that begins now. more reports whether the last claim returned all the tasks it asked for.
func (a *ahead) tasks(more bool) int {
	// A slow claim gains most from a larger batch, so it has a wider limit than the handlers.
	a.sawFreeSlot()
	claiming, took := a.returned.Sub(a.begun), a.slotFreed.Sub(a.returned)
	a.begun = time.Now()
	switch {
	case !more || took >= stuckTime:
		a.last = 0
	case took > aheadTime || claiming > stuckTime:
		a.last /= 2
	case took < aheadTime/2 && claiming < stuckTime/2:
		// Start at 50 tasks, then double.
		a.last = min(max(2*a.last, 50), mostAhead)
	}
	// Stay well below the limit: the database has to claim and return the tasks that exceed it.
	a.last = min(a.last, maxPrefetchBytes/2/max(a.taskBytes, 1))
	return a.last
}

// startsWhenClaimed reports whether the database would not let this task be prefetched. Asking to prefetch from a queue of such tasks is
// wasted work.
func (r *run) startsWhenClaimed() bool { return r.keyed() || r.Attempt >= r.MaxAttempts }
