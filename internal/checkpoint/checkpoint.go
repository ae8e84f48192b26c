// Package checkpoint defines where a handler's steps are stored, so that pgqueuetest can replace the database.
package checkpoint

import (
	"context"
	"encoding/json"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
)

// Step is an element of get_checkpoint's steps.
type Step struct {
	Kind   gen.StepKind    `json:"kind"`
	State  gen.StepState   `json:"state"`
	Result json.RawMessage `json:"result"`
	// Signals is as in Wait. Once the step is DONE, it holds only the signal that was received.
	Signals []string `json:"signals"`
}

// Wait is a sleep or a wait for signals or children.
type Wait struct {
	Kind   gen.StepKind
	Name   string
	Length time.Duration
	// Signals is set for await_any_signal.
	Signals []string
	// Children and Until are set for await_children: the name of the step that spawned the children, and the condition that ends the wait.
	Children string
	Until    gen.ChildCondition
}

// State is what earlier attempts have stored.
type State struct {
	Generation uuid.UUID
	Steps      map[string]Step
	Progress   json.RawMessage
}

// Store holds the steps of one task. Save and SaveTx return the stored result.
type Store interface {
	Load(ctx context.Context) (State, error)
	Save(ctx context.Context, name string, result json.RawMessage) (json.RawMessage, error)
	SaveTx(ctx context.Context, name string, f func(pgx.Tx) (json.RawMessage, error)) (json.RawMessage, error)
	SaveError(ctx context.Context, name string, failure json.RawMessage) error
	// DeleteErrors deletes the named steps' errors, or all if names is nil. A wait for children among names is reopened, so that it checks
	// the children again.
	DeleteErrors(ctx context.Context, names []string) error
	Wait(ctx context.Context, wait Wait) (gen.SignalWait, error)
	Spawn(ctx context.Context, name string, items json.RawMessage) ([]gen.Receipt, error)
	// Children returns the children of a wait as they were when it ended.
	Children(ctx context.Context, wait string) ([]gen.ChildTask, error)
}

// IsSuspension reports whether a handler's error comes from a sleep or wait, and not from Snooze. Package pgqueue sets it.
var IsSuspension func(err error) bool

// Run calls the handler of a *pgqueue.Task that has no worker, with its steps in store. Package pgqueue sets it.
var Run func(ctx context.Context, task any, store Store, handler func() error) error

// Encode returns a value's JSON, or the error with which the client would reject it. Package pgqueue sets it.
var Encode func(what string, value any) (json.RawMessage, error)
