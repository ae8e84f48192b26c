package checkpoint

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
)

// Memory is a Store for tests, whose clock moves only in Advance.
type Memory struct {
	// Pool provides the transactions of SaveTx.
	Pool *pgxpool.Pool
	// Progress is what Load reports.
	Progress json.RawMessage

	generation uuid.UUID
	mu         sync.Mutex
	now        time.Duration
	names      []string
	steps      map[string]Step
	deadlines  map[string]time.Duration
	signals    map[string]json.RawMessage
}

// NewMemory returns an empty store.
func NewMemory(generation uuid.UUID) *Memory {
	return &Memory{generation: generation, steps: map[string]Step{}, deadlines: map[string]time.Duration{}, signals: map[string]json.RawMessage{}}
}

// Load implements Store.
func (m *Memory) Load(context.Context) (State, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return State{Generation: m.generation, Steps: maps.Clone(m.steps), Progress: m.Progress}, nil
}

// Save implements Store.
func (m *Memory) Save(_ context.Context, name string, result json.RawMessage) (json.RawMessage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, saved := m.steps[name]; !saved {
		m.steps[name], m.names = Step{gen.StepKindStep, gen.StepStateDone, result}, append(m.names, name)
	}
	return m.steps[name].Result, nil
}

// SaveTx implements Store.
func (m *Memory) SaveTx(ctx context.Context, name string, f func(pgx.Tx) (json.RawMessage, error)) (result json.RawMessage, err error) {
	if m.Pool == nil {
		return nil, errors.New("pgqueue: StepTx needs a database: call UsePool or SaveStep on a pgqueuetest.Task")
	}
	err = pgx.BeginFunc(ctx, m.Pool, func(tx pgx.Tx) (err error) {
		result, err = f(tx)
		return err
	})
	if err != nil {
		return nil, err
	}
	return m.Save(ctx, name, result)
}

// Wait implements Store.
func (m *Memory) Wait(_ context.Context, kind gen.StepKind, name string, length time.Duration) (gen.WaitResult, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, begun := m.steps[name]; !begun {
		m.deadlines[name], m.names = m.now+length, append(m.names, name)
	}
	result := gen.WaitResult{State: gen.StepStateDone}
	switch left := m.deadlines[name] - m.now; {
	case kind == gen.StepKindSignal && m.signals[name] != nil:
		result.Value = m.signals[name]
	case left > 0:
		result.State, result.Delay = gen.StepStateWaiting, &left
	case kind == gen.StepKindSignal:
		result.State = gen.StepStateTimedOut
	}
	m.steps[name] = Step{kind, result.State, result.Value}
	return result, nil
}

// Signal stores a signal as send_signal does.
func (m *Memory) Signal(name string, value json.RawMessage) gen.SignalDisposition {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.signals[name] != nil {
		return gen.SignalDispositionDuplicate
	}
	if m.steps[name].Kind == gen.StepKindSignal && m.deadlines[name] <= m.now {
		return gen.SignalDispositionTooLate
	}
	m.signals[name] = value
	return gen.SignalDispositionSent
}

// Advance moves the clock.
func (m *Memory) Advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now += d
}

// Names lists the steps, sleeps and waits in order.
func (m *Memory) Names() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.names)
}
