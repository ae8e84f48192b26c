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
	Wait(ctx context.Context, kind gen.StepKind, name string, length time.Duration) (gen.WaitResult, error)
}

// Run calls the handler of a *pgqueue.Task that has no worker, with its steps in store. Package pgqueue sets it.
var Run func(task any, store Store, handler func() error) error
