package pgqueue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
)

// These limits are the same as the database's. The client also checks them, so that it rejects a step before the step's function has run.
const (
	maxSteps          = 1000
	maxStepNameBytes  = 200
	maxSignalsPerWait = 100
)

// runSteps tracks the steps of one run. It is created when the handler first uses a step, sleep or wait, or reads stored progress.
type runSteps struct {
	run   *run
	store checkpoint.Store

	mu          sync.Mutex
	saved       *checkpoint.State // the steps and progress that earlier runs stored; constant once loaded
	used        map[string]bool
	added       int
	suspensions []suspension
	warned      bool
	failures    []*stepError
	returned    []error // errors that steps, sleeps and waits have returned to the handler
	stopped     error   // if set, no further step may run, because loading or storing a step has failed
	progressErr error   // why Progress could not load the stored value

	// failedWaits lists the waits for child tasks that have returned an error since the last step began. No step depends on their results
	// yet, so afterError can safely reset them by deleting their stored errors. The next run then checks the children again. afterError
	// resets a wait if the handler fails with that wait's error, or with an error unrelated to any step or wait.
	failedWaits []failedWait
}

func init() {
	checkpoint.IsSuspension = func(err error) bool {
		s, ok := snoozeIn(err)
		return ok && s.suspension
	}
	checkpoint.Encode = encodeValue
	checkpoint.Run = func(ctx context.Context, task any, store checkpoint.Store, handler func() error) error {
		r := task.(interface{ currentRun() *run }).currentRun()
		r.steps.Store(&runSteps{run: r, store: store})
		return r.afterSteps(ctx, handler())
	}
}

func (t *Task[T]) steps() *runSteps {
	r := t.currentRun()
	if r.steps.Load() == nil {
		var store checkpoint.Store = stepStore{t.client, r}
		if t.client == nil {
			store = checkpoint.NewMemory(t.ID)
		}
		r.steps.CompareAndSwap(nil, &runSteps{run: r, store: store})
	}
	return r.steps.Load()
}

func (s *runSteps) warn(message string, args ...any) {
	log := slog.Default()
	if w := s.run.worker; w != nil {
		log = w.log.With("task", s.run.ID, "name", s.run.Name)
	}
	log.Warn(message, args...)
}

// load reads the stored steps on first use. It requires s.mu.
func (s *runSteps) load(ctx context.Context) error {
	if s.saved != nil {
		return nil
	}
	state, err := s.store.Load(ctx)
	if err != nil {
		return fmt.Errorf("pgqueue: load the task's steps and progress: %w", err)
	}
	s.saved, s.used = &state, map[string]bool{}
	return nil
}

// storedProgress returns the progress that an earlier run stored. If loading the progress fails, storedProgress cancels the run, because
// Task.Progress cannot return an error.
func (s *runSteps) storedProgress(r *run) json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.load(r.ctx); err != nil {
		s.progressErr = err
		r.cancel(err)
		return nil
	}
	return s.saved.Progress
}

// recordReturned records an error that the handler receives from a step, sleep or wait.
func (s *runSteps) recordReturned(err error) {
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.returned = append(s.returned, err)
	}
}

// stop records and returns err, an error that occurred while storing or reading the data of a step, sleep or wait. Every later step then
// fails with err, and so does the run. Otherwise a handler could mistake err for a failure of the step's function, and run a fallback.
func (s *runSteps) stop(err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	permanent := errors.As(err, new(discard))
	if permanent {
		// A discard is normally logged at the Info level. Log a warning, because the handler did not ask for this discard.
		s.warn("step result rejected, discarding the task", "error", err)
	}
	if s.stopped == nil || permanent {
		s.stopped = err
	}
	return err
}

// begin starts a step, sleep or wait. It checks that the run may continue, and that this run has not used w.Name yet. It then stores the
// errors of the steps that have failed so far, and returns what earlier runs stored under w.Name. For a step, the caller sets only w.Kind
// and w.Name.
func (s *runSteps) begin(ctx context.Context, w checkpoint.Wait) (saved checkpoint.Step, err error) {
	if err := checkStepName(w.Name); err != nil {
		return saved, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if hasEffect(w.Kind) {
		s.failedWaits = nil
	}
	if err := s.afterUnrestored(nil); err != nil {
		return saved, err
	}
	if s.stopped != nil {
		return saved, s.stopped
	}
	if err := s.checkSuspended(w); err != nil {
		return saved, err
	}
	if err := context.Cause(ctx); err != nil {
		return saved, err
	}
	if s.stopped = s.load(ctx); s.stopped != nil {
		return saved, s.stopped
	}
	saved, known := s.saved.Steps[w.Name]
	if saved.State == gen.StepStateFailed && hasEffect(w.Kind) {
		// A stored error does not record which kind of step failed, so assume the kind that the handler uses now.
		saved.Kind = w.Kind
	} else if saved.State == gen.StepStateFailed {
		// The handler's code has changed, and now uses a failed step's name for a sleep or wait. Ignore the stored error.
		saved = checkpoint.Step{Kind: w.Kind, Signals: w.Signals}
	}
	switch {
	case s.used[w.Name] && w.Kind == gen.StepKindSignal && w.Signals == nil:
		return saved, invalidArgument("name %q is used twice in one attempt; to wait again for a signal, use AwaitAnySignal with a name for each wait", w.Name)
	case s.used[w.Name]:
		return saved, invalidArgument("name %q is used twice in one attempt; in a loop, add the index to it", w.Name)
	case known && saved.Signals != nil && w.Signals == nil:
		return saved, invalidArgument("name %q is already used by a wait for any signal of this task", w.Name)
	case known && (saved.Kind != w.Kind || saved.Signals == nil && w.Signals != nil):
		return saved, invalidArgument("name %q is already used by a %s of this task", w.Name, describeKind(saved.Kind))
	case !known && len(s.saved.Steps)+s.added >= maxSteps:
		return saved, invalidArgument("a task can have at most %d steps", maxSteps)
	case !known:
		s.added++
	}
	s.used[w.Name] = true
	s.stopped = s.saveFailures(ctx)
	return saved, s.stopped
}

func (s *runSteps) wait(ctx context.Context, w checkpoint.Wait) (result gen.SignalWait, err error) {
	defer func() { s.recordReturned(err) }()
	saved, err := s.begin(ctx, w)
	if err != nil {
		return result, err
	}
	result = gen.SignalWait{State: saved.State, Value: saved.Result}
	if saved.State == "" || saved.State == gen.StepStateWaiting {
		if saved.State == "" { // a replay would repeat the length
			s.run.warnOfUnit(describeKind(w.Kind), w.Length)
		}
		w.Length = max(w.Length, 0)
		if result, err = s.store.Wait(ctx, w); unstorable(err) {
			return result, wrap(err)
		} else if err != nil {
			return result, s.stop(err)
		}
	} else if len(saved.Signals) > 0 {
		result.Signal = &saved.Signals[0]
	}
	if result.State == gen.StepStateWaiting {
		return result, s.suspend(w.Name, value(result.Delay))
	}
	return result, nil
}

// hasEffect reports whether steps of the given kind have side effects. Sleeps and waits have none.
func hasEffect(kind gen.StepKind) bool {
	return kind == gen.StepKindStep || kind == gen.StepKindChildren
}

func describeKind(kind gen.StepKind) string {
	switch kind {
	case gen.StepKindChildren:
		return "step with children"
	case gen.StepKindChildWait:
		return "wait for children"
	default:
		return strings.ToLower(string(kind))
	}
}

func checkStepName(name string) error {
	if name == "" || len(name) > maxStepNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return invalidArgument("name is %q, it must be 1 to %d bytes of UTF-8 without control characters", clip([]byte(name)), maxStepNameBytes)
	}
	return nil
}
