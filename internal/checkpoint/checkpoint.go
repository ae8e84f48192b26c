// Package checkpoint defines the interface through which a handler's steps are stored, so that pgqueuetest can keep them in memory instead
// of in the database.
package checkpoint

import (
	"context"
	"database/sql"
	"encoding/json"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
)

// Step is a stored step of a task, in the JSON form that the SQL function get_checkpoint returns.
type Step struct {
	Kind   gen.StepKind    `json:"kind"`
	State  gen.StepState   `json:"state"`
	Result json.RawMessage `json:"result"`
	// Signals names the signals that an await_any_signal step waits for. Once the step is DONE, Signals holds only the signal that was
	// received.
	Signals []string `json:"signals"`
}

// Wait describes what a handler is waiting for: the end of a sleep, a signal or its child tasks.
type Wait struct {
	Kind   gen.StepKind
	Name   string
	Length time.Duration
	// Signals names the signals of an await_any_signal, any one of which ends the wait. It is nil for other waits.
	Signals []string
	// Children and Until are set for await_children: the name of the step that spawned the children, and the condition that ends the wait.
	Children string
	Until    gen.ChildCondition
}

// State holds the steps and progress that earlier attempts of a task have stored.
type State struct {
	Generation uuid.UUID
	Steps      map[string]Step
	Progress   json.RawMessage
}

// Store holds the steps of one task. Save and SaveTx return the result that is stored, which is the earlier one if the step was already
// saved.
type Store interface {
	Load(ctx context.Context) (State, error)
	Save(ctx context.Context, name string, result json.RawMessage) (json.RawMessage, error)
	// SaveTx passes f a transaction of db, as conn.TransactSQL does. If db is nil, f gets a pgx.Tx of the store's own pool.
	SaveTx(ctx context.Context, name string, db *sql.DB, f func(gen.DB) (json.RawMessage, error)) (json.RawMessage, error)
	SaveError(ctx context.Context, name string, failure json.RawMessage) error
	// DeleteErrors deletes the stored errors of the named steps. If names includes an await_children step, DeleteErrors also reopens that
	// step: it is WAITING again, so the next call of Wait checks the children again.
	DeleteErrors(ctx context.Context, names []string) error
	Wait(ctx context.Context, wait Wait) (gen.SignalWait, error)
	Spawn(ctx context.Context, name string, items json.RawMessage) ([]gen.Receipt, error)
	// Children returns the children that an await_children step waited for, in the state they had when the wait ended. The parameter "wait"
	// is the name of that step.
	Children(ctx context.Context, wait string) ([]gen.ChildTask, error)
}

// IsSuspension reports whether a handler's error was returned by a sleep or a wait, which suspends the task. It is false for the error that
// pgqueue.Snooze returns. Package pgqueue assigns this variable.
var IsSuspension func(err error) bool

// Run calls handler for task, a *pgqueue.Task that no worker is running, and keeps the task's steps in store. Package pgqueue assigns this
// variable.
var Run func(ctx context.Context, task any, store Store, handler func() error) error

// Encode returns value as JSON, or the error with which the client would reject the value. The parameter "what" describes the value in the
// error message. Package pgqueue assigns this variable.
var Encode func(what string, value any) (json.RawMessage, error)
