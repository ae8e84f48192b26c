package pgqueue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
)

// ErrSignalTimeout is returned by AwaitSignal if the deadline came before the signal.
var ErrSignalTimeout = errors.New("pgqueue: timed out waiting for a signal")

// Step returns the stored result of the named step, or runs f and stores its result as JSON. An error is not stored.
//
// f runs at least once: it runs again if the worker dies before the result is stored. Pass idempotencyKey, a UUID that is the same on every attempt,
// to the external system. For writes to the queue's database, use [StepTx].
//
// Steps, sleeps and waits share their names, and using one twice in an attempt is ErrInvalidArgument. Steps may run concurrently.
func Step[T, R any](ctx context.Context, task *Task[T], name string, f func(ctx context.Context, idempotencyKey string) (R, error)) (R, error) {
	steps := task.steps()
	return step[R](ctx, steps, name, func() (json.RawMessage, error) {
		text, err := encodeStep(f(ctx, uuid.NewSHA1(steps.earlier.Generation, []byte(name)).String()))
		if err != nil {
			return nil, err
		}
		return steps.store.Save(ctx, name, text)
	})
}

// StepTx is like [Step], but commits the step together with f's writes to tx, which therefore happen exactly once. The transaction comes from the
// client's pool, at its default isolation level, and is repeated after a serialization failure. f must not commit it or have other effects.
// If the worker loses its lease, the transaction is terminated as described for [Task.Guard].
func StepTx[T, R any](ctx context.Context, task *Task[T], name string, f func(ctx context.Context, tx pgx.Tx) (R, error)) (R, error) {
	steps := task.steps()
	return step[R](ctx, steps, name, func() (json.RawMessage, error) {
		return steps.store.SaveTx(ctx, name, func(tx pgx.Tx) (json.RawMessage, error) { return encodeStep(f(ctx, tx)) })
	})
}

// Sleep returns nil once d has passed since the task first reached this sleep. Until then it returns a [Snooze], which the handler must return.
// The task then holds no worker slot and uses no attempt, and its handler runs again from the start when the sleep ends.
func Sleep[T any](ctx context.Context, task *Task[T], name string, d time.Duration) error {
	_, err := task.steps().wait(ctx, gen.StepKindSleep, name, d)
	return err
}

// AwaitSignal returns the value of the named signal, or ErrSignalTimeout if none was sent within timeout of when the task first reached this wait.
// Later attempts get the same outcome. Until then it suspends the task as [Sleep] does. See [Client.Signal].
func AwaitSignal[R, T any](ctx context.Context, task *Task[T], name string, timeout time.Duration) (signal R, err error) {
	text, err := task.steps().wait(ctx, gen.StepKindSignal, name, timeout)
	if err != nil {
		return signal, err
	}
	if err := json.Unmarshal(text, &signal); err != nil {
		return signal, fmt.Errorf("pgqueue: decode signal %q: %w", name, err)
	}
	return signal, nil
}

// step decodes even a new result, so that every attempt sees the same value.
func step[R any](ctx context.Context, steps *runSteps, name string, save func() (json.RawMessage, error)) (result R, err error) {
	saved, err := steps.begin(ctx, gen.StepKindStep, name)
	if err != nil {
		return result, err
	}
	if saved.State != gen.StepStateDone {
		if saved.Result, err = save(); err != nil {
			return result, fmt.Errorf("step %q: %w", name, err)
		}
	}
	if err := json.Unmarshal(saved.Result, &result); err != nil {
		return result, fmt.Errorf("pgqueue: decode the result of step %q: %w", name, err)
	}
	return result, nil
}

func encodeStep(result any, err error) (json.RawMessage, error) {
	if err != nil {
		return nil, err
	}
	return encodeValue("result", result)
}

func encodeValue(what string, v any) (json.RawMessage, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, invalidArgument("%s cannot be encoded as JSON: %v", what, err)
	}
	if len(text) > mostResultBytes {
		return nil, invalidArgument("%s has %d bytes, at most %d are allowed", what, len(text), mostResultBytes)
	}
	return text, checkJSON(what, text)
}

// StepInfo describes a step, sleep or signal.
// Fields of [gen.TaskStep]: Name, Result, SavedAt, Kind, State, CreatedAt, Deadline.
type StepInfo = gen.TaskStep

// Steps lists a task's steps, sleeps and signals; see pgqueue.list_steps.
func (c *Client) Steps(ctx context.Context, id TaskID) ([]StepInfo, error) {
	return call(ctx, c, func(db gen.DB) ([]StepInfo, error) {
		return gen.ListSteps(ctx, db, gen.ListStepsParams{TaskID: id, Namespace: &c.namespace})
	})
}
