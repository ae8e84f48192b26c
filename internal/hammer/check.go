package hammer

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/waits"
)

var (
	//go:embed pending.sql
	pendingQuery string
	//go:embed holders.sql
	holdersQuery string
	//go:embed woken.sql
	wokenQuery string
	//go:embed delete.sql
	deleteQuery string
	//go:embed clock.sql
	clockQuery string
	//go:embed terminate.sql
	terminateQuery string
)

const (
	checkPause = 10 * time.Millisecond
	// fullCheckPause is the interval between full checks, which read the READY tasks as well as the running ones. It is longer than
	// checkPause because there are many READY tasks to read.
	fullCheckPause = 200 * time.Millisecond
	// maxWait and maxWakeSteps limit how long a task may stay blocked while all its resource keys have a free slot. The SQL function
	// wake_step is supposed to unblock such a task. The test reports a violation once the task has waited longer than maxWait, and
	// maxWakeSteps calls of wake_step have finished in that time. Counting the calls avoids false reports on a slow machine. One call is
	// not enough, because claims that contend for a key may block the task again.
	maxWait      = 2 * time.Second
	maxWakeSteps = 5
	// reserveAfter mirrors a delay in the queue's SQL. If a task needs several resource keys and is still blocked by one of them this long
	// after it became due, the queue reserves a slot for it in each of its other keys.
	reserveAfter = time.Minute
	// forgetAfter is how long the test keeps its records of task starts. No check needs older ones.
	forgetAfter = 10 * time.Second
)

// pendingTask is a row of pending.sql.
type pendingTask struct {
	Now         time.Time
	ID          uuid.UUID
	Running     bool
	RunAfter    time.Time
	WaitsFor    string
	LeaseNumber int
	StartedAt   *time.Time
	Keys        []string
}

// start identifies one run of a task, by its ID and lease number.
type start struct {
	task   uuid.UUID
	number int
}

// wait tracks a task that is waiting although it could run.
type wait struct {
	since     time.Time
	wakeSteps int64 // number of wake_step calls that had completed when since was set
	reported  bool
}

// observations holds what the recent checks have seen.
//   - lastStart is the time of the latest task start for each resource key.
//   - holders lists, for each resource key, the tasks that most recently started with it, as read by holders.sql.
//   - withRate is the start time of each run that uses rateKey, the resource key that has a rate limit.
//   - waiting holds the tasks that are blocked although they could run.
type observations struct {
	lastStart map[string]time.Time
	holders   map[string][]uuid.UUID
	withRate  map[start]time.Time
	waiting   map[uuid.UUID]wait
}

// watchLimits calls check repeatedly until ctx ends, to detect violations of the resource keys' limits while the test runs.
func (l *limits) watchLimits(ctx context.Context) error {
	var lastFullCheck time.Time
	for {
		full := time.Since(lastFullCheck) > fullCheckPause
		if err := l.check(ctx, full); err != nil {
			return err
		}
		if full {
			lastFullCheck = time.Now()
		}
		if pause(ctx, checkPause) != nil {
			return nil
		}
	}
}

func (l *limits) check(ctx context.Context, full bool) error {
	l.changing.RLock()
	defer l.changing.RUnlock()
	rows, _ := l.pool.Query(ctx, pendingQuery, l.namespace, full)
	tasks, err := pgx.CollectRows(rows, pgx.RowToStructByPos[pendingTask])
	if err != nil {
		return err
	}
	l.count(func(s *limitsSummary) { s.Checks++ })
	running, newest := map[string]int{}, map[string]time.Time{}
	for _, t := range tasks {
		if !t.Running {
			continue
		}
		l.note(start{t.ID, t.LeaseNumber}, *t.StartedAt, t.Keys)
		for _, k := range t.Keys {
			running[k]++
			if t.StartedAt.After(newest[k]) {
				newest[k] = *t.StartedAt
			}
		}
	}
	for key, n := range running {
		if s := l.scopeOf(key); n > s.capacity && newest[key].After(s.since) {
			l.count(func(s *limitsSummary) { s.Above++ })
			l.violation("%d tasks run with key %s, its capacity is %d since %s: %v", n, key, s.capacity, s.since.Format(time.RFC3339Nano), describeRunning(tasks, key))
		}
	}
	if full {
		l.countPending(tasks)
		if err := l.noteHolders(ctx, tasks); err != nil {
			return err
		}
		l.checkWaiting(tasks, running)
		l.checkRate()
	}
	return nil
}

// describeRunning returns a description of each running task that has the given resource key: its ID, lease number and start time.
func describeRunning(tasks []pendingTask, key string) []string {
	var starts []string
	for _, t := range tasks {
		if t.Running && slices.Contains(t.Keys, key) {
			starts = append(starts, fmt.Sprintf("%s/%d since %s", t.ID, t.LeaseNumber, t.StartedAt.Format(time.RFC3339Nano)))
		}
	}
	return starts
}

func (l *limits) countPending(tasks []pendingTask) {
	l.pending.Store(int64(len(tasks)))
	counts, backlogged := map[string]int{}, map[string]bool{}
	for _, t := range tasks {
		for _, k := range t.Keys {
			if counts[k]++; counts[k] > l.options.Backlog/2/(l.options.Keys+1) {
				backlogged[k] = true
			}
		}
	}
	l.backlogged.Store(&backlogged)
}

// scopeOf returns the limits that the test has declared for a resource key. For an undeclared key, it returns pgqueue's default, a capacity
// of 1. The caller must hold l.changing.
func (l *limits) scopeOf(key string) scope {
	if s, declared := l.scopes[key]; declared {
		return s
	}
	return scope{capacity: 1}
}

// checkWaiting finds the blocked tasks that could run, and passes them to checkWait. A task could run if it is due and each of its resource
// keys has spare capacity, after subtracting what the tasks ahead of it need or have reserved. The parameter running holds the number of
// running tasks for each resource key.
func (l *limits) checkWaiting(tasks []pendingTask, running map[string]int) {
	ahead, reserved, waiting := map[string]int{}, map[string]int{}, map[uuid.UUID]wait{}
	for _, t := range tasks {
		if t.Running || t.RunAfter.After(t.Now) {
			continue
		}
		hasCapacity := t.WaitsFor != ""
		for _, k := range t.Keys {
			// The query's result does not show whether the rate limit would allow a start, so tasks with rateKey are never checked.
			hasCapacity = hasCapacity && k != rateKey && l.scopeOf(k).capacity-running[k] > ahead[k]+reserved[k]
		}
		if hasCapacity {
			waiting[t.ID] = l.checkWait(t)
		}
		for _, k := range t.Keys {
			switch {
			case t.WaitsFor == "" || waits.Parse(&t.WaitsFor).Key == k:
				ahead[k]++
			case t.Now.Sub(t.RunAfter) > reserveAfter:
				reserved[k] = 1 // the task waits for another key, and has reserved a slot of k
			}
		}
	}
	l.seen.waiting = waiting
}

// checkWait reports a violation if a task that could run has waited too long, and returns the updated record of its wait. The wait is
// measured from when the task was first seen to be runnable. It restarts whenever another task starts with one of the same resource keys,
// or one of those keys gets new limits. If the test has temporarily closed one of the keys (see closeFor), the wait counts from when that
// key reopens.
func (l *limits) checkWait(t pendingTask) wait {
	w, known := l.seen.waiting[t.ID]
	since := w.since
	if !known {
		since = t.Now
	}
	l.mu.Lock()
	for _, k := range t.Keys {
		s := l.scopeOf(k)
		since = slices.MaxFunc([]time.Time{since, s.since, s.closedUntil, l.seen.lastStart[k]}, time.Time.Compare)
	}
	l.mu.Unlock()
	wakeSteps := l.wakeSteps.Load()
	if !since.Equal(w.since) {
		w = wait{since: since, wakeSteps: wakeSteps}
	}
	waited := t.Now.Sub(since)
	l.count(func(s *limitsSummary) {
		s.Judged++
		s.LongestWait = max(s.LongestWait, waited.Seconds())
	})
	if waited > maxWait && wakeSteps-w.wakeSteps >= maxWakeSteps && !w.reported {
		w.reported = true
		l.count(func(s *limitsSummary) { s.WaitedTooLong++ })
		l.violation("task %s waits for %s, but all its keys %q have had free capacity for %s", t.ID, t.WaitsFor, t.Keys, waited)
	}
	return w
}

// noteHolders detects tasks that started and finished between two checks, and so were never seen running. It reads from the database which
// tasks most recently started with each resource key. If a key lists a task that it did not list in the previous full check, noteHolders
// records the time of the current check as that key's latest start.
func (l *limits) noteHolders(ctx context.Context, tasks []pendingTask) error {
	if len(tasks) == 0 {
		return nil
	}
	rows, _ := l.pool.Query(ctx, holdersQuery, l.namespace)
	holders := map[string][]uuid.UUID{}
	var key string
	var started []uuid.UUID
	_, err := pgx.ForEachRow(rows, []any{&key, &started}, func() error {
		before := l.seen.holders[key]
		if slices.ContainsFunc(started, func(id uuid.UUID) bool { return !slices.Contains(before, id) }) {
			l.mu.Lock()
			l.seen.lastStart[key] = tasks[0].Now
			l.mu.Unlock()
		}
		holders[key] = slices.Clone(started)
		return nil
	})
	l.seen.holders = holders
	return err
}

// note records that the task run s, which has these resource keys, started at the given time. For each key, it keeps only the latest start
// time. For rateKey, the key that has a rate limit, it also keeps every start time, for checkRate.
func (l *limits) note(s start, at time.Time, keys []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range keys {
		if at.After(l.seen.lastStart[k]) {
			l.seen.lastStart[k] = at
		}
		if k == rateKey {
			l.seen.withRate[s] = at
		}
	}
}

// checkRate reports starts that exceed the rate limit, and drops old records.
func (l *limits) checkRate() {
	l.mu.Lock()
	times := slices.SortedFunc(maps.Values(l.seen.withRate), time.Time.Compare)
	var newest time.Time
	for _, at := range l.seen.lastStart {
		if at.After(newest) {
			newest = at
		}
	}
	old := func(at time.Time) bool { return newest.Sub(at) > forgetAfter }
	maps.DeleteFunc(l.seen.withRate, func(_ start, at time.Time) bool { return old(at) })
	maps.DeleteFunc(l.seen.lastStart, func(_ string, at time.Time) bool { return old(at) })
	l.mu.Unlock()
	for i := rate; i < len(times); i++ {
		if within := times[i].Sub(times[i-rate]); within < ratePer {
			l.count(func(s *limitsSummary) { s.AboveRate++ })
			l.violation("%d tasks with key %s started within %s, its rate is %d per %s", rate+1, rateKey, within, rate, ratePer)
			return
		}
	}
}
