package pgqueue

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// The database's limits, which are checked before a step has any effect.
const (
	maxSteps         = 1000
	maxStepNameBytes = 200
)

// runSteps tracks the steps of one run. It exists only once the handler needs it.
type runSteps struct {
	store checkpoint.Store

	mu        sync.Mutex
	earlier   *checkpoint.State // constant once loaded
	used      map[string]bool
	added     int
	suspended error
	unread    error // why Progress could not load the stored value
}

func init() {
	checkpoint.Run = func(task any, store checkpoint.Store, handler func() error) error {
		r := task.(interface{ left() *run }).left()
		r.steps.Store(&runSteps{store: store})
		return r.afterSteps(handler())
	}
}

func (t *Task[T]) steps() *runSteps {
	r := t.left()
	if r.steps.Load() == nil {
		var store checkpoint.Store = stepStore{t.client, r, conn.Handler}
		if t.client == nil {
			store = checkpoint.NewMemory(t.ID)
		}
		r.steps.CompareAndSwap(nil, &runSteps{store: store})
	}
	return r.steps.Load()
}

// afterSteps keeps a handler from succeeding if it dropped a suspension or ran without its stored progress.
func (r *run) afterSteps(err error) error {
	s := r.steps.Load()
	if s == nil || r.completed {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.unread != nil:
		return s.unread
	case err != nil:
		return err
	}
	return s.suspended
}

// load requires s.mu.
func (s *runSteps) load(ctx context.Context, store checkpoint.Store) error {
	if s.earlier != nil {
		return nil
	}
	state, err := store.Load(ctx)
	if err != nil {
		return fmt.Errorf("pgqueue: load the task's steps and progress: %w", err)
	}
	s.earlier, s.used = &state, map[string]bool{}
	return nil
}

// storedProgress cannot return an error, so it ends the attempt with it.
func (s *runSteps) storedProgress(r *run) json.RawMessage {
	s.mu.Lock()
	defer s.mu.Unlock()
	store := s.store
	if w := r.worker; w != nil && s.earlier == nil {
		// Handlers may hold all connections of the user's pool, so they take turns on one of the worker's.
		w.loadingProgress.Lock()
		defer w.loadingProgress.Unlock()
		store = stepStore{w.client, r, conn.Worker}
	}
	if err := s.load(r.ctx, store); err != nil {
		s.unread = err
		r.cancel(err)
		return nil
	}
	return s.earlier.Progress
}

// begin reserves a name and returns what earlier runs stored under it.
func (s *runSteps) begin(ctx context.Context, kind gen.StepKind, name string) (saved checkpoint.Step, err error) {
	if err := checkStepName(name); err != nil {
		return saved, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.suspended != nil {
		return saved, s.suspended
	}
	if err := context.Cause(ctx); err != nil {
		return saved, err
	}
	if err := s.load(ctx, s.store); err != nil {
		return saved, err
	}
	saved, known := s.earlier.Steps[name]
	switch {
	case s.used[name]:
		return saved, invalidArgument("name %q is used twice in one attempt; in a loop, add the index to it", name)
	case known && saved.Kind != kind:
		return saved, invalidArgument("name %q is already used by a %s of this task", name, strings.ToLower(string(saved.Kind)))
	case !known && len(s.earlier.Steps)+s.added >= maxSteps:
		return saved, invalidArgument("a task can have at most %d steps", maxSteps)
	case !known:
		s.added++
	}
	s.used[name] = true
	return saved, nil
}

func (s *runSteps) wait(ctx context.Context, kind gen.StepKind, name string, length time.Duration) (json.RawMessage, error) {
	saved, err := s.begin(ctx, kind, name)
	if err != nil {
		return nil, err
	}
	result := gen.WaitResult{State: saved.State, Value: saved.Result}
	if saved.State == "" || saved.State == gen.StepStateWaiting {
		if result, err = s.store.Wait(ctx, kind, name, max(length, 0)); err != nil {
			return nil, err
		}
	}
	switch result.State {
	case gen.StepStateWaiting:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.suspended = fmt.Errorf("suspended at %q: %w", name, Snooze(value(result.Delay)))
		return nil, s.suspended
	case gen.StepStateTimedOut:
		return nil, fmt.Errorf("%w: %q", ErrSignalTimeout, name)
	default:
		return result.Value, nil
	}
}

func checkStepName(name string) error {
	if name == "" || len(name) > maxStepNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return invalidArgument("name is %q, it must be 1 to %d bytes of UTF-8 without control characters", clip([]byte(name)), maxStepNameBytes)
	}
	return nil
}
