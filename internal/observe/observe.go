// Package observe lets pgqueuetest watch one run of a worker without adding to the worker's public API.
package observe

import (
	"context"
	"encoding/json"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// Worker describes which tasks a worker claims: their database, namespace, queues and types.
type Worker struct {
	DB        gen.DB
	Namespace string
	Queues    []string
	TaskNames []string // nil means all task types
}

// Attempt describes how one attempt of a task ended. It is reported once the database has accepted that outcome.
type Attempt struct {
	Task             gen.ClaimedTask
	Status           gen.TaskStatus
	Err              error
	Snoozed          bool
	Delay            time.Duration
	Stack            string
	Result, Progress json.RawMessage
}

// Observer receives a worker's events. Ended may be called concurrently, but not after Worker.Run has returned.
type Observer interface {
	Started(w Worker)
	Ended(a Attempt)
}

type key struct{}

// With returns a context for Worker.Run that carries o.
func With(ctx context.Context, o Observer) context.Context { return context.WithValue(ctx, key{}, o) }

// From returns the context's observer, or nil.
func From(ctx context.Context) Observer {
	o, _ := ctx.Value(key{}).(Observer)
	return o
}
