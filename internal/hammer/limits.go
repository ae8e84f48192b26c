package hammer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
)

const (
	rateKey      = "rate"
	rate         = 5
	ratePer      = time.Second
	maxCapacity  = 5
	limitsLease  = 2 * time.Second
	reapEvery    = 500 * time.Millisecond
	pruneEvery   = 10 // prune after every tenth reap
	disturbEvery = 100 * time.Millisecond
	// If no task has started for this long, the remaining tasks count as stuck.
	stuckAfter = 20 * time.Second
)

// limits is the state of the stress test that Options.Limits selects, which checks the concurrency and rate limits of resource keys.
type limits struct {
	*run
	// changing guards scopes. The check method holds it from before its query until it has evaluated the rows, so that no key's limits
	// change in between.
	changing sync.RWMutex
	scopes   map[string]scope
	// backends holds the PIDs of the claiming sessions, for disturb to kill.
	backends []atomic.Uint32
	pending  atomic.Int64
	// backlogged holds the resource keys that have many pending tasks. The test gives these keys to no new task. Otherwise their tasks
	// would accumulate until they made up the entire backlog.
	backlogged atomic.Pointer[map[string]bool]
	wakeSteps  atomic.Int64
	seen       observations
	totals     limitsSummary
}

// scope holds the limits that the test has set for a resource key. The field since is when they last changed. Tasks that started before
// then were admitted under the old limits, so more than capacity of them may still be running.
type scope struct {
	capacity    int
	since       time.Time
	closedUntil time.Time
}

type limitsSummary struct {
	Sessions      int     `json:"sessions"`
	Keys          int     `json:"keys"`
	Seconds       float64 `json:"seconds"`
	Enqueued      int     `json:"enqueued"`
	Started       int     `json:"started"`
	Finished      int     `json:"finished"`
	Rate          float64 `json:"finished_per_second"`
	Killed        int     `json:"killed"`
	Deleted       int     `json:"deleted"`
	Changes       int     `json:"changes"`
	Checks        int     `json:"looks"`
	Swept         int     `json:"woken_by_sweep"`
	Above         int     `json:"above_capacity"`
	AboveRate     int     `json:"above_rate"`
	Judged        int     `json:"judged_waits"`         // how often a check saw a blocked task whose keys all had free capacity
	LongestWait   float64 `json:"longest_wait_seconds"` // the longest time that a task stayed blocked although its keys had free capacity
	WaitedTooLong int     `json:"waited_too_long"`
	Deadlocks     int     `json:"deadlocks"`
	Errors        int     `json:"errors"`
	Violations    int     `json:"violations"`
	OK            bool    `json:"ok"`
}

func (s limitsSummary) line() string {
	return fmt.Sprintf("hammer: %d sessions x %d keys, %.1f s: started %d, finished %d (%.0f/s), killed %d, deleted %d, looks %d, woken by the sweep %d, above capacity %d, above rate %d, %d waits judged, %.1f s at most and %d too long, deadlocks %d, errors %d, violations %d: %s",
		s.Sessions, s.Keys, s.Seconds, s.Started, s.Finished, s.Rate, s.Killed, s.Deleted, s.Checks, s.Swept, s.Above, s.AboveRate, s.Judged, s.LongestWait, s.WaitedTooLong, s.Deadlocks, s.Errors, s.Violations, verdict(s.OK))
}

func hotKey(n int) string { return fmt.Sprint("hot:", n) }

func (l *limits) count(f func(*limitsSummary)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f(&l.totals)
}

// stress enqueues and claims tasks for Options.Duration, while disturb kills sessions, deletes tasks and changes limits. It then lets the
// sessions finish the remaining tasks, and checks the database's invariants.
func (l *limits) stress(ctx context.Context) error {
	l.scopes, l.seen = map[string]scope{}, observations{lastStart: map[string]time.Time{}, withRate: map[start]time.Time{}}
	l.backlogged.Store(&map[string]bool{})
	l.backends = make([]atomic.Uint32, l.options.Sessions)
	for n := range l.options.Keys {
		if err := l.declare(ctx, hotKey(n), 1+n%maxCapacity); err != nil {
			return err
		}
	}
	per, limit := ratePer, rate
	rated := gen.DeclareScopeParams{Key: rateKey, Capacity: new(1000), Rate: &limit, Per: &per, Namespace: &l.namespace}
	if err := gen.DeclareScope(ctx, l.pool, rated); err != nil {
		return err
	}
	l.scopes[rateKey] = scope{capacity: 1000}

	begin := time.Now()
	disturbing, stopDisturbing := context.WithTimeout(ctx, l.options.Duration)
	defer stopDisturbing()
	l.stop = stopDisturbing
	working, stopWorking := context.WithCancel(ctx)
	defer stopWorking()
	var disturbers, workers sync.WaitGroup
	for _, loop := range []func(context.Context) error{l.enqueue, l.enqueueBatches, l.disturb} {
		disturbers.Go(func() {
			if err := loop(disturbing); err != nil && disturbing.Err() == nil {
				l.fail(err)
				stopDisturbing()
			}
		})
	}
	for n := range l.options.Sessions {
		workers.Go(func() { l.claimAll(working, disturbing, n) })
	}
	for _, loop := range []func(context.Context) error{l.reap, l.runWakeSteps, l.watchLimits} {
		workers.Go(func() {
			if err := loop(working); err != nil && working.Err() == nil {
				l.fail(err)
				stopDisturbing()
			}
		})
	}
	disturbers.Wait()
	l.count(func(s *limitsSummary) {
		s.Seconds = time.Since(begin).Seconds()
		s.Rate = float64(s.Finished) / s.Seconds
	})
	l.drain(ctx)
	stopWorking()
	workers.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted: %w", context.Cause(ctx))
	}
	l.invariants(ctx)
	return nil
}

// drain lets the remaining tasks finish. It reopens each hot key (a resource key that many tasks share) with the maximum capacity, and then
// waits until no task is pending. If no task starts for stuckAfter, drain records a violation and returns.
func (l *limits) drain(ctx context.Context) {
	for n := range l.options.Keys {
		if err := l.open(ctx, hotKey(n)); err != nil {
			l.fail(err)
		}
	}
	started, at := -1, time.Now()
	for l.pending.Load() > 0 && pause(ctx, 10*time.Millisecond) == nil {
		l.mu.Lock()
		now := l.totals.Started
		l.mu.Unlock()
		if now != started {
			started, at = now, time.Now()
		} else if time.Since(at) > stuckAfter {
			l.violation("%d tasks are left and never start", l.pending.Load())
			return
		}
	}
}

func (l *limits) declare(ctx context.Context, key string, capacity int) error {
	return l.change(ctx, key, func(s *scope) error {
		s.capacity = capacity
		return gen.DeclareScope(ctx, l.pool, gen.DeclareScopeParams{Key: key, Capacity: &capacity, Namespace: &l.namespace})
	})
}

func (l *limits) closeFor(ctx context.Context, key string, d time.Duration) error {
	return l.change(ctx, key, func(s *scope) error {
		now, err := l.clock(ctx)
		if err != nil {
			return err
		}
		s.closedUntil = now.Add(d)
		return gen.CloseScope(ctx, l.pool, gen.CloseScopeParams{Key: key, Until: &s.closedUntil, Namespace: &l.namespace})
	})
}

// open lets the tasks of a resource key run. It ends any block that closeFor has put on the key, and sets the key's capacity to
// maxCapacity.
func (l *limits) open(ctx context.Context, key string) error {
	if err := l.closeFor(ctx, key, -time.Second); err != nil {
		return err
	}
	return l.declare(ctx, key, maxCapacity)
}

func (l *limits) change(ctx context.Context, key string, f func(*scope) error) error {
	l.changing.Lock()
	defer l.changing.Unlock()
	s := l.scopes[key]
	err := f(&s)
	if err == nil {
		s.since, err = l.clock(ctx)
	}
	if err != nil {
		s.since = time.Now().Add(time.Hour) // the key's limits are now unknown; a future time makes the checks skip the key
	}
	l.scopes[key] = s
	return err
}

func (l *limits) clock(ctx context.Context) (now time.Time, err error) {
	err = l.pool.QueryRow(ctx, clockQuery).Scan(&now)
	return now, err
}

func (l *limits) reap(ctx context.Context) error {
	for n := 1; pause(ctx, reapEvery) == nil; n++ {
		if _, err := gen.ReapLost(ctx, l.pool, gen.ReapLostParams{Namespace: &l.namespace}); err != nil {
			return err
		}
		if n%pruneEvery == 0 {
			if err := l.prune(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// runWakeSteps calls the SQL function wake_step in a loop, as a Go worker does. That function wakes blocked tasks whose resource keys have
// free capacity again.
func (l *limits) runWakeSteps(ctx context.Context) error {
	for {
		var wait time.Duration
		var woken int
		err := pgx.BeginFunc(ctx, l.pool, func(tx pgx.Tx) (err error) {
			wait, err = gen.WakeStep(ctx, tx, gen.WakeStepParams{Namespace: &l.namespace})
			return errors.Join(err, tx.QueryRow(ctx, wokenQuery, l.namespace).Scan(&woken))
		})
		if err != nil {
			return err
		}
		l.wakeSteps.Add(1)
		l.count(func(s *limitsSummary) { s.Swept += woken })
		if pause(ctx, wait) != nil {
			return nil
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// clean calls run.clean, then reopens the test's resource keys and removes their declared limits.
func (l *limits) clean(ctx context.Context) error {
	errs := []error{l.run.clean(ctx)}
	for key := range l.scopes {
		errs = append(errs, l.closeFor(ctx, key, -time.Second), gen.DeclareScope(ctx, l.pool, gen.DeclareScopeParams{Key: key, Namespace: &l.namespace}))
	}
	return errors.Join(errs...)
}

func (l *limits) report() error {
	s := l.totals
	s.Sessions, s.Keys = l.options.Sessions, l.options.Keys
	s.Deadlocks, s.Errors, s.Violations = l.summary.Deadlocks, l.summary.Errors, l.summary.Violations
	s.OK = s.Errors == 0 && s.Deadlocks == 0 && s.Violations == 0 && s.Finished > 0
	return l.print(s, s.line(), s.OK)
}
