package checkpoint

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/jsonb"
)

// maxTotalBytes is the database's limit on the total size of a task's step results.
const maxTotalBytes = 16 << 20

// Memory is an in-memory Store for tests. Its clock moves only when Advance is called.
type Memory struct {
	// Pool is the connection pool on which SaveTx opens pgx transactions. If it is nil, those fail.
	Pool *pgxpool.Pool
	// Progress is the task's saved progress, which Load returns.
	Progress json.RawMessage

	generation uuid.UUID
	mu         sync.Mutex
	now        time.Duration
	names      []string
	steps      map[string]Step
	deadlines  map[string]time.Duration
	sizes      map[string]int
	signals    map[string]json.RawMessage
	sent       []string // the signals' names, in the order in which they were sent
	children   map[string][]*Child
	outcomes   map[string][]gen.ChildTask // for each wait for children, by its name: the children's states when the wait last checked them
	ended      int                        // how often children have ended, in total; each end is numbered with this count
}

// NewMemory returns an empty store.
func NewMemory(generation uuid.UUID) *Memory {
	return &Memory{
		generation: generation, steps: map[string]Step{}, deadlines: map[string]time.Duration{}, sizes: map[string]int{},
		signals: map[string]json.RawMessage{}, children: map[string][]*Child{}, outcomes: map[string][]gen.ChildTask{},
	}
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
	err := m.add(name, Step{Kind: gen.StepKindStep, State: gen.StepStateDone, Result: result})
	return m.steps[name].Result, err
}

// SaveError implements Store.
func (m *Memory) SaveError(_ context.Context, name string, failure json.RawMessage) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.add(name, Step{Kind: gen.StepKindStep, State: gen.StepStateFailed, Result: failure})
}

// add stores a step. Like the SQL function _add_step, it does not overwrite an existing step of that name, unless the existing step is
// FAILED. It returns an error if the task's steps would exceed maxTotalBytes. The caller must hold m.mu.
func (m *Memory) add(name string, step Step) error {
	if old, exists := m.steps[name]; exists && old.State != gen.StepStateFailed {
		return nil
	}
	size, _ := jsonb.Size(step.Result) // the value was checked when it was encoded
	total := size
	for other := range m.steps {
		if other != name {
			total += m.sizes[other]
		}
	}
	if total > maxTotalBytes {
		return rejected("the task's steps would have %d bytes in total, at most %d are allowed", total, maxTotalBytes)
	}
	if m.steps[name], m.sizes[name] = step, size; step.State != gen.StepStateFailed {
		m.names = append(m.names, name)
	}
	return nil
}

func rejected(format string, args ...any) error {
	const codeInvalidArgument = "22023"
	return &pgconn.PgError{Severity: "ERROR", Code: codeInvalidArgument, Message: fmt.Sprintf(format, args...)}
}

// DeleteErrors implements Store.
func (m *Memory) DeleteErrors(_ context.Context, names []string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.steps, func(name string, step Step) bool {
		return step.State == gen.StepStateFailed && slices.Contains(names, name)
	})
	for _, name := range names {
		if step := m.steps[name]; step.Kind == gen.StepKindChildWait {
			m.steps[name] = Step{Kind: gen.StepKindChildWait, State: gen.StepStateWaiting}
			if step.State == gen.StepStateDone {
				delete(m.deadlines, name)
			}
		}
	}
	return nil
}

// SaveTx implements Store.
func (m *Memory) SaveTx(ctx context.Context, name string, db *sql.DB, f func(gen.DB) (json.RawMessage, error)) (result json.RawMessage, err error) {
	run := func(tx gen.DB) (err error) {
		result, err = f(tx)
		return err
	}
	switch {
	case db != nil:
		nothing := func(gen.DB) error { return nil }
		err = conn.LendSQL(ctx, db, "select", run, nothing)
		if conn.NeedsFirstQuery(err) {
			err = conn.LendSQL(ctx, db, "", run, nothing)
		}
	case m.Pool != nil:
		err = m.Pool.AcquireFunc(ctx, func(pooled *pgxpool.Conn) error {
			return conn.Lend(ctx, pooled, pgx.TxOptions{}, func(tx pgx.Tx) error { return run(tx) })
		})
	default:
		err = errors.New("pgqueue: StepTx needs a database: call UsePool or SaveStep on a pgqueuetest.Task")
	}
	if err != nil {
		return nil, err
	}
	return m.Save(ctx, name, result)
}

// Wait implements Store.
func (m *Memory) Wait(_ context.Context, wait Wait) (result gen.SignalWait, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	step, signals := Step{Kind: wait.Kind, Signals: wait.Signals}, wait.Signals
	if signals == nil && wait.Kind == gen.StepKindSignal {
		signals = []string{wait.Name}
	}
	first := slices.IndexFunc(m.sent, func(name string) bool { return slices.Contains(signals, name) })
	if closed := slices.IndexFunc(wait.Signals, m.closed); first < 0 && closed >= 0 {
		return result, rejected("signal %q can no longer be sent, because a wait with its name has timed out", wait.Signals[closed])
	}
	if _, started := m.deadlines[wait.Name]; !started {
		// Set the deadline, and add the wait to m.names if it is new. A wait for children that DeleteErrors has reopened also needs a
		// deadline, but is already in m.names.
		if m.deadlines[wait.Name] = m.now + wait.Length; m.steps[wait.Name].Kind != gen.StepKindChildWait {
			m.names = append(m.names, wait.Name)
		}
	}
	result.State = gen.StepStateDone
	switch left := m.deadlines[wait.Name] - m.now; {
	case first >= 0:
		result.Value = m.signals[m.sent[first]]
		if wait.Signals != nil {
			result.Signal, step.Signals = new(m.sent[first]), []string{m.sent[first]}
		}
	case wait.Kind == gen.StepKindChildWait && m.checkChildren(wait):
	case left > 0:
		result.State, result.Delay = gen.StepStateWaiting, &left
	case wait.Kind != gen.StepKindSleep:
		result.State = gen.StepStateTimedOut
	}
	step.State, step.Result = result.State, result.Value
	m.steps[wait.Name] = step
	return result, nil
}

// closed reports whether it is too late to send the named signal, because the deadline of the wait for that signal has passed. A wait for
// any of several signals does not count. The caller must hold m.mu.
func (m *Memory) closed(signal string) bool {
	step := m.steps[signal]
	return step.Kind == gen.StepKindSignal && step.Signals == nil && m.deadlines[signal] <= m.now
}

// Signal stores a signal as send_signal does.
func (m *Memory) Signal(name string, value json.RawMessage) gen.SignalDisposition {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.signals[name] != nil {
		return gen.SignalDispositionDuplicate
	}
	if m.closed(name) {
		return gen.SignalDispositionTooLate
	}
	m.signals[name], m.sent = value, append(m.sent, name)
	return gen.SignalDispositionSent
}

// Advance moves the store's simulated clock forward by d.
func (m *Memory) Advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.now += d
}

// Names returns the names of the steps, sleeps and waits in the order in which they were stored. Failed steps are omitted.
func (m *Memory) Names() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.names)
}
