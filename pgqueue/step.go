package pgqueue

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// ErrSignalTimeout is returned by AwaitSignal and AwaitAnySignal if no signal arrives within the timeout.
var ErrSignalTimeout = errors.New("pgqueue: timed out waiting for a signal")

// Step returns the stored result of the named step, or runs f and stores its result as JSON. If the result cannot be stored and decoded
// again, the task is discarded. Even the first run gets the decoded value, which lacks unexported fields. If R is or contains a struct with
// only such fields, f does not run, and the attempt fails with [ErrInvalidArgument]. If only the value shows that, as in a field of type any,
// the task is discarded.
//
// f runs at least once: it runs again if the worker dies before the result is stored. Pass idempotencyKey, a UUID that is the same on every
// attempt, to the external system. For writes to the queue's database, use [StepTx] or [StepSQL].
//
// If f fails, what happens next depends on the handler:
//   - If the handler returns the error, the next attempt runs f again.
//   - If the handler continues with another step, sleep or wait, in any goroutine, the error is stored. In later runs, Step returns a copy
//     of it, and f runs again only if the handler returns the error that Step returned, which may be wrapped with %w or joined.
//   - If the handler returns another error before any further step, sleep or wait, that counts as returning the step's error.
//
// On the copy, errors.Is compares type and message. errors.As restores the types whose fields are wrapped errors, exported plain data,
// or strings and integers that appear in the message. If a later run needs any other type, its attempt fails.
//
// Each step, sleep and wait of a task needs its own name: using a name twice in an attempt returns [ErrInvalidArgument]. Steps, sleeps and
// waits may run concurrently; see [Sleep].
func Step[T, R any](ctx context.Context, task *Task[T], name string, f func(ctx context.Context, idempotencyKey string) (R, error)) (R, error) {
	steps := task.steps()
	return step[R](ctx, steps, gen.StepKindStep, name, func() (_ json.RawMessage, failure, err error) {
		result, failure := f(ctx, uuid.NewSHA1(steps.saved.Generation, []byte(name)).String())
		if failure != nil {
			return nil, failure, nil
		}
		text, err := encodeStepResult(result)
		if err == nil {
			text, err = steps.store.Save(ctx, name, text)
		}
		return text, nil, err
	})
}

// StepTx is like [Step], but commits the step together with f's writes to tx, which therefore happen exactly once. The transaction comes
// from the client's pool, at its default isolation level, and is repeated after a serialization failure. f must have no other effects.
// A commit or rollback in f fails the attempt with nothing written; use tx.Begin for a savepoint. After a rollback through tx.Conn, later
// writes on that connection commit by themselves, so the task is discarded instead.
// If the worker loses its lease, the transaction is terminated as described for [Task.Guard].
//
// tx works only until f returns, and later calls fail. Unread rows, or a goroutine that is still in a call, fail the attempt.
//
// Prefer SET LOCAL and the methods of tx. After a statement that changes the session, such as SET, the connection is closed when the
// step ends. It is also closed after a call of tx.Conn, because f could keep it.
func StepTx[T, R any](ctx context.Context, task *Task[T], name string, f func(ctx context.Context, tx pgx.Tx) (R, error)) (R, error) {
	return stepInTx(ctx, task.steps(), name, nil, func(tx gen.DB) (R, error) { return f(ctx, tx.(pgx.Tx)) })
}

// stepInTx runs a step in a transaction of db, or of the client's pool if db is nil; see checkpoint.Store.
func stepInTx[R any](ctx context.Context, steps *runSteps, name string, db *sql.DB, f func(tx gen.DB) (R, error)) (R, error) {
	return step[R](ctx, steps, gen.StepKindStep, name, func() (text json.RawMessage, failure, err error) {
		text, err = steps.store.SaveTx(ctx, name, db, func(tx gen.DB) (json.RawMessage, error) {
			var result R
			if result, failure = f(tx); failure != nil {
				return nil, failure
			}
			return encodeStepResult(result)
		})
		switch {
		case errors.Is(err, conn.ErrTxEscaped):
			return nil, nil, forceDiscard(err)
		case errors.Is(err, conn.ErrTxEnded):
			return nil, nil, err
		}
		// Return err as the step's own failure if f failed, or if the transaction failed for a reason that f's writes may have caused, such
		// as a deferred constraint or a timeout of the transaction. Three errors are not blamed on f's writes, and are returned as errors in
		// storing the result instead: any other outage, a result that cannot be stored, and a lost lease.
		if failure != nil || isTransactionTimeout(err) || !conn.Unavailable(err) && !unstorable(err) && !errors.Is(err, ErrLeaseLost) {
			return text, err, nil
		}
		return nil, nil, err
	})
}

// step returns the result or error that an earlier run stored for the named step. If there is none, it calls execute, which runs the step's
// function and stores the result. execute has two error results: failure is the function's own error, and err is an error in storing the
// result. step decodes the result from JSON even if the function has just run, so that every attempt sees the same value.
func step[R any](
	ctx context.Context, steps *runSteps, kind gen.StepKind, name string, execute func() (_ json.RawMessage, failure, err error),
) (result R, err error) {
	defer func() { steps.recordReturned(err) }()
	if err := checkResultType(reflect.TypeFor[R]()); err != nil {
		return result, steps.stop(fmt.Errorf("step %q cannot run: %w", clip([]byte(name)), err))
	}
	saved, err := steps.begin(ctx, checkpoint.Wait{Kind: kind, Name: name})
	if err != nil {
		return result, err
	}
	switch saved.State {
	case gen.StepStateFailed:
		return result, steps.replay(name, saved.Result)
	case gen.StepStateDone:
		// Return an ordinary error instead of discarding the task, because another version of the handler may be able to decode the result.
		if err := steps.run.codec().unmarshal(saved.Result, &result); err != nil {
			return result, fmt.Errorf("pgqueue: decode the result of step %q: %w", name, err)
		}
		return result, nil
	}
	text, failure, err := execute()
	switch {
	case failure != nil:
		return result, steps.fail(ctx, name, failure)
	case unstorable(err):
		return result, steps.stop(forceDiscard(fmt.Errorf(
			"step %q ran, but its result cannot be stored; return a smaller or plainer value, such as an ID: %w", name, wrap(err))))
	case err != nil:
		return result, steps.stop(fmt.Errorf("step %q: %w", name, err))
	}
	if err := steps.run.codec().unmarshal(text, &result); err != nil {
		return result, steps.stop(forceDiscard(fmt.Errorf(
			"step %q ran, but its result cannot be read back; return a concrete type that encoding/json can decode: %w", name, err)))
	}
	return result, nil
}

// isTransactionTimeout reports whether the server has ended a session because its transaction was open or idle for too long.
func isTransactionTimeout(err error) bool {
	server := serverError(err)
	return server != nil && (server.Code == "25P03" || server.Code == "25P04")
}

// unstorable reports whether err means that a value cannot be stored: the client rejected it, or the server did, as bad data (SQLSTATE
// class 22) or as exceeding a limit (class 54).
func unstorable(err error) bool {
	server := serverError(err)
	return errors.Is(err, ErrInvalidArgument) ||
		server != nil && (strings.HasPrefix(server.Code, "22") || strings.HasPrefix(server.Code, "54") && !slices.Contains(serverLimits, server.Routine))
}

// serverLimits are the routines of PostgreSQL whose errors of class 54 say nothing about a value: the queue of notifications is full, or
// the server has run out of transaction IDs.
var serverLimits = []string{"PreCommit_Notify", "GetNewTransactionId", "GetNewMultiXactId"}

// Sleep suspends a task until d has passed since the task first reached this sleep. It does not block. Before that time it
// returns an error, which the handler must return, wrapped only with %w. The task then holds no worker slot and uses no attempt.
// When the sleep ends, the handler runs again from the start, and Sleep returns nil. [IsSnooze] distinguishes the suspension from
// a failure.
//
// To wait for several things concurrently, start a goroutine for each and return [errors.Join] of their errors. Each goroutine
// runs until it has to wait, and the task resumes as soon as one of them can continue. If one fails while others are suspended,
// the attempt fails.
func Sleep[T any](ctx context.Context, task *Task[T], name string, d time.Duration) error {
	_, err := task.steps().wait(ctx, checkpoint.Wait{Kind: gen.StepKindSleep, Name: name, Length: d})
	return err
}

// AwaitSignal returns the value of the named signal, which other code sends with [Client.Signal]. It does not block. If the
// signal has not arrived, it returns an error that suspends the task, as [Sleep] does, and the handler must return that error.
//
// It returns [ErrSignalTimeout] if no signal was sent within timeout, counted from when the task first reached this wait. Senders
// then get [SignalTooLate]. Later runs of the handler get the same value or timeout. To wait for a signal more than once, use
// [AwaitAnySignal].
func AwaitSignal[R, T any](ctx context.Context, task *Task[T], name string, timeout time.Duration) (signal R, err error) {
	_, signal, err = receive[R](ctx, task.steps(), checkpoint.Wait{Kind: gen.StepKindSignal, Name: name, Length: timeout})
	return signal, err
}

// AwaitAnySignal waits for any of 1 to 100 signals, and returns the name and value of the one that was sent first. It suspends the task as
// [AwaitSignal] does. The name argument identifies the wait itself, and the signals argument lists the names of the signals to wait for.
//
// Unlike with AwaitSignal, the signals can still be sent after a timeout, and a later wait receives them. Receiving a signal does not
// remove it, so a later wait for the same signal receives it again.
func AwaitAnySignal[R, T any](
	ctx context.Context, task *Task[T], name string, timeout time.Duration, signals ...string,
) (signal string, value R, err error) {
	if len(signals) == 0 || len(signals) > maxSignalsPerWait {
		return "", value, invalidArgument("wait %q has %d signals, it must have 1 to %d", clip([]byte(name)), len(signals), maxSignalsPerWait)
	}
	for _, signal := range signals {
		if err := checkStepName(signal); err != nil {
			return "", value, err
		}
	}
	return receive[R](ctx, task.steps(), checkpoint.Wait{Kind: gen.StepKindSignal, Name: name, Length: timeout, Signals: slices.Clone(signals)})
}

func receive[R any](ctx context.Context, steps *runSteps, wait checkpoint.Wait) (signal string, value R, err error) {
	result, err := steps.wait(ctx, wait)
	if err != nil {
		return "", value, err
	}
	if result.State == gen.StepStateTimedOut {
		err = fmt.Errorf("%w: %q", ErrSignalTimeout, wait.Name)
		steps.recordReturned(err)
		return "", value, err
	}
	if signal = wait.Name; result.Signal != nil {
		signal = *result.Signal
	}
	if err = steps.run.codec().unmarshal(result.Value, &value); err != nil {
		err = fmt.Errorf("pgqueue: decode signal %q: %w", signal, err)
		steps.recordReturned(err)
	}
	return signal, value, err
}

// Steps lists a task's steps, sleeps and signals; see the SQL function pgqueue.list_steps.
func (c *Client) Steps(ctx context.Context, id TaskID) ([]StepInfo, error) {
	return c.listSteps(ctx, id, false)
}

// StepsWithErrors is like [Client.Steps], but also lists the failed steps whose error is stored because the handler continued
// after it. Their State is FAILED, and their Result has a "message".
func (c *Client) StepsWithErrors(ctx context.Context, id TaskID) ([]StepInfo, error) {
	return c.listSteps(ctx, id, true)
}

func (c *Client) listSteps(ctx context.Context, id TaskID, withErrors bool) ([]StepInfo, error) {
	steps, err := call(ctx, c, func(db gen.DB) ([]StepInfo, error) {
		return gen.ListSteps(ctx, db, gen.ListStepsParams{TaskID: id, Errors: optional(withErrors), Namespace: &c.namespace})
	})
	for i := range steps {
		c.codec.reveal(&steps[i].Result)
	}
	return steps, err
}
