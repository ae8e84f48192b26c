package pgqueue

import "time"

const (
	// aheadTime is how long the tasks of one claim may take, from its return to the end of the last, before the next claim is smaller again. It bounds
	// how long a task waits in one worker while another is idle.
	aheadTime = 20 * time.Millisecond
	// mostAhead is the prefetch limit. It bounds how many tasks lose an attempt in a crash without having run.
	mostAhead = 1600
	// maxPrefetchBytes limits the payloads and metadata of prefetched tasks. The database enforces it, because only it knows the next tasks' sizes.
	maxPrefetchBytes = 4 << 20
	// stuckTime is how long tasks that were claimed ahead wait for a slot before they are handed back: those before them take longer than the last ones.
	stuckTime = 100 * time.Millisecond
)

// ahead says how many tasks to claim beyond the free slots. A claim costs less for each task when it has many, and tasks that do next to nothing are over before
// the next claim is back.
type ahead struct {
	last      int
	begun     time.Time // when the last claim began
	returned  time.Time // when it returned
	taskBytes int       // the average size of its tasks
}

// tasks is for the next claim, which begins now. more: the last one got all that it asked for.
func (a *ahead) tasks(more bool) int {
	// A slow claim gains most from a larger batch, so it has a wider limit than the handlers.
	claiming, took := a.returned.Sub(a.begun), time.Since(a.returned)
	a.begun = time.Now()
	switch {
	case !more || took >= stuckTime:
		a.last = 0
	case took > aheadTime || claiming > stuckTime:
		a.last /= 2
	case took < aheadTime/2 && claiming < stuckTime/2:
		a.last = min(max(2*a.last, 50), mostAhead)
	}
	// Stay well below the limit: the database has to claim and return the tasks that exceed it.
	a.last = min(a.last, maxPrefetchBytes/2/max(a.taskBytes, 1))
	return a.last
}

// startsWhenClaimed reports whether the database would not let this task be prefetched. Asking to prefetch from a queue of such tasks is wasted work.
func (r *run) startsWhenClaimed() bool { return r.keyed() || r.Attempt >= r.MaxAttempts }
