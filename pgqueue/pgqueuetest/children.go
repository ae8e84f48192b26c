package pgqueuetest

import (
	"encoding/json"
	"testing"

	"github.com/pgqueue/pgqueue/internal/checkpoint"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Child is a task spawned by a handler that is being tested with [NewTask]. The child's own handler does not run. Instead, the test ends
// the child with Complete or Fail.
type Child struct {
	ID      pgqueue.TaskID
	Name    string
	Payload json.RawMessage

	t      testing.TB
	memory *checkpoint.Memory
	stored *checkpoint.Child
}

// Children returns the children that the named [pgqueue.SpawnChildren] step spawned. There is one for each request, because active and
// window keys do not deduplicate tasks without a database. The test fails if the handler has not reached that step.
func (k *Task[T]) Children(step string) []Child {
	k.t.Helper()
	spawned, found := k.memory.Spawned(step)
	if !found {
		k.t.Fatalf("pgqueuetest: the handler has not spawned children in a step %q; its steps are %q", step, k.Steps())
	}
	children := make([]Child, len(spawned))
	for i, c := range spawned {
		children[i] = Child{ID: c.ID, Name: c.Name, Payload: c.Payload, t: k.t, memory: k.memory, stored: c}
	}
	return children
}

// Complete makes the child SUCCESSFUL with this result. Calling it after Fail simulates a manual retry of the child that succeeds.
func (c Child) Complete(result any) {
	c.t.Helper()
	text, err := checkpoint.Encode("result", result)
	if err != nil {
		c.t.Fatalf("pgqueuetest: %v", err)
	}
	c.finish(pgqueue.Successful, text, nil)
}

// Fail makes the child FAILED with this last error.
func (c Child) Fail(message string) {
	c.t.Helper()
	c.finish(pgqueue.Failed, nil, &message)
}

func (c Child) finish(status pgqueue.TaskStatus, result json.RawMessage, message *string) {
	c.t.Helper()
	if !c.memory.Finish(c.stored, status, result, message) {
		c.t.Fatalf("pgqueuetest: child %s (%s) has already succeeded", c.Name, c.ID)
	}
}
