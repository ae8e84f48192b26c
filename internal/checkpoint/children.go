package checkpoint

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// Child is a child task that was spawned in a Memory store. It is never executed. Instead, a test sets its outcome by calling Finish.
type Child struct {
	ID      uuid.UUID       `json:"-"`
	Name    string          `json:"task_name"`
	Payload json.RawMessage `json:"payload"`

	status gen.TaskStatus
	result json.RawMessage
	err    *string
	ended  int // 1 for the first child to end, 2 for the second, and so on; 0 while it is pending
}

// Spawn implements Store. It ignores the items' uniqueness keys, so every item creates a child.
func (m *Memory) Spawn(_ context.Context, name string, items json.RawMessage) ([]gen.Receipt, error) {
	var children []*Child
	if err := json.Unmarshal(items, &children); err != nil {
		return nil, err
	}
	ids, receipts := make([]uuid.UUID, len(children)), make([]gen.Receipt, len(children))
	for i, child := range children {
		if child.Name == "" {
			return nil, rejected("item %d: task_name is empty", i+1)
		}
		child.ID, child.status = uuid.Must(uuid.NewV7()), gen.TaskStatusReady
		ids[i], receipts[i] = child.ID, gen.Receipt{Ordinal: i + 1, TaskID: &child.ID, Disposition: gen.DispositionCreated}
	}
	text, err := json.Marshal(ids)
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.add(name, Step{Kind: gen.StepKindChildren, State: gen.StepStateDone, Result: text}); err != nil {
		return nil, err
	}
	m.children[name] = children
	return receipts, nil
}

// Spawned returns the children of a step, and whether the step exists.
func (m *Memory) Spawned(name string) ([]*Child, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	children, found := m.children[name]
	return slices.Clone(children), found
}

// Finish records the outcome of a child. It returns false and changes nothing if the child has already succeeded. Calling Finish again for
// an unsuccessful child simulates a retry of that child.
func (m *Memory) Finish(child *Child, status gen.TaskStatus, result json.RawMessage, err *string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if child.status == gen.TaskStatusSuccessful {
		return false
	}
	m.ended++
	child.status, child.result, child.err, child.ended = status, result, err, m.ended
	return true
}

// checkChildren copies the current state of a wait's children to m.outcomes, and reports whether the wait is over: a child meets
// wait.Until, or all have ended. The caller must hold m.mu.
func (m *Memory) checkChildren(wait Wait) (met bool) {
	children, first, pending := m.children[wait.Children], -1, false
	rows := make([]gen.ChildTask, len(children))
	for i, child := range children {
		rows[i] = gen.ChildTask{
			Step: wait.Children, Ordinal: i + 1, TaskID: child.ID, Name: &child.Name, Status: child.status, Result: child.result, Error: child.err,
		}
		pending = pending || child.ended == 0
		counts := wait.Until == gen.ChildConditionFirst && child.ended > 0 ||
			wait.Until == gen.ChildConditionFirstSuccess && child.status == gen.TaskStatusSuccessful
		if counts && (first < 0 || child.ended < children[first].ended) {
			first = i
		}
	}
	if first >= 0 {
		rows[first].First = true
	}
	m.outcomes[wait.Name] = rows
	return first >= 0 || !pending
}

// Children implements Store.
func (m *Memory) Children(_ context.Context, wait string) ([]gen.ChildTask, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.outcomes[wait], nil
}
