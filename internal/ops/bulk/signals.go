package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// SignalOptions control [Signal].
type SignalOptions struct {
	// Replace overwrites the value of a signal that a task has already received, if the new value differs. A task that has not received the
	// signal is left unchanged. Otherwise a broad filter could signal an event to tasks for which it never happened. See Named for the one
	// exception.
	Replace bool
	// Named is true if the operator selected the tasks by ID instead of with a filter. Only then does Replace also send the signal to a
	// task that has timed out waiting for it.
	Named bool
	// Retry makes a task run again after its signal was sent: a FAILED or LOST task is retried, and a READY one has its backoff ended.
	Retry bool
}

// Signal returns an action that sends a signal to tasks. By default, a filter selects only the tasks that wait for that signal. With
// options.Replace, the default is the tasks whose last attempt was unsuccessful (FAILED, LOST or RETRYING).
func Signal(name string, value json.RawMessage, options SignalOptions) Action {
	a := Action{From: append(idleStatuses(), pgqueue.Running), Default: statuses(pgqueue.Ready), awaited: name}
	send := sendSignal
	if options.Replace {
		a, send = Action{From: idleStatuses(), Default: failingStates()}, options.replaceSignal
	}
	a.effect, a.resumable = resumesIf(options.Retry), true
	a.check = func(ctx context.Context, c *pgqueue.Client) error {
		_, err := c.ExplainSignal(ctx, pgqueue.TaskID{}, name, value)
		return argumentError(err)
	}
	a.plan = func(_ context.Context, p *Plan) error {
		p.each(func(ctx context.Context, id pgqueue.TaskID) (Result, error) {
			r, err := send(ctx, p.client, pgqueue.Signal{Name: name, Value: value, TaskID: id})
			if err != nil || r.Outcome != Changed || !options.Retry {
				return r, err
			}
			return p.resume(ctx, id, r, "the signal was sent")
		})
		return nil
	}
	return a
}

func sendSignal(ctx context.Context, c *pgqueue.Client, s pgqueue.Signal) (Result, error) {
	receipt, err := c.Signal(ctx, s)
	if err != nil {
		return Result{}, err
	}
	r := Result{Status: receipt.Status}
	if receipt.Disposition == pgqueue.SignalTooLate {
		r.Outcome, r.Reason = Skipped, "it no longer waits for the signal"
		return r, nil
	}
	explained, err := c.ExplainSignal(ctx, s.TaskID, s.Name, s.Value)
	if errors.Is(err, pgqueue.ErrUnknownTask) {
		err = nil // the task has completed and, with a retention of 0, been deleted
	}
	r.Awaited = explained.Awaited
	switch {
	case receipt.Disposition == pgqueue.SignalSent:
	case explained.Differs:
		r.Outcome, r.Reason = Unchanged, "it already has the signal, with another value"
	default:
		r.Outcome, r.Reason = Unchanged, "it already has the signal"
	}
	return r, err
}

func (o SignalOptions) replaceSignal(ctx context.Context, c *pgqueue.Client, s pgqueue.Signal) (Result, error) {
	explained, err := c.ExplainSignal(ctx, s.TaskID, s.Name, s.Value)
	switch {
	case err != nil:
		return Result{}, err
	case explained.TimedOut && !o.Named:
		return Result{Outcome: Unchanged, Reason: "its wait has timed out, which a filter does not replace"}, nil
	case !explained.TimedOut && !explained.Differs:
		return Result{Outcome: Unchanged, Reason: "it has no such signal with another value"}, nil
	}
	replaced, err := c.ReplaceSignal(ctx, s.TaskID, s.Name, s.Value)
	if !replaced {
		return Result{Outcome: Unchanged, Reason: "it already has the signal"}, err
	}
	return Result{Replaced: true}, err
}

// TimeOut returns an action that ends tasks' waits for the named signal, as if their deadlines had passed. An empty name means any signal.
func TimeOut(name string) Action {
	const unchanged = "its wait has already timed out"
	a := repair(statuses(pgqueue.Ready), unchanged, func(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) ([]pgqueue.RepairResult, error) {
		return c.TimeOutSignals(ctx, ids, name)
	})
	a.awaited = cmp.Or(name, "*")
	return a
}

// DeleteSignal returns an action that removes a task's stored signal, or the record that its wait timed out, so that the task waits for the
// signal again. The retry argument has the same effect as [SignalOptions.Retry].
func DeleteSignal(name string, retry bool) Action {
	return deletion("signal", name, retry, (*pgqueue.Client).DeleteSignal)
}

// DeleteStep returns an action that removes a task's saved step, so that the step runs again. The retry argument has the same effect as
// [SignalOptions.Retry].
func DeleteStep(name string, retry bool) Action {
	return deletion("step", name, retry, (*pgqueue.Client).DeleteStep)
}

func deletion(noun, name string, retry bool, remove func(*pgqueue.Client, context.Context, pgqueue.TaskID, string) (bool, error)) Action {
	check := func(ctx context.Context, c *pgqueue.Client) error {
		_, err := remove(c, ctx, pgqueue.TaskID{}, name)
		return argumentError(err)
	}
	plan := func(_ context.Context, p *Plan) error {
		p.each(func(ctx context.Context, id pgqueue.TaskID) (Result, error) {
			switch deleted, err := remove(p.client, ctx, id, name); {
			case err != nil:
				return Result{}, err
			case !deleted:
				return Result{Outcome: Unchanged, Reason: "it has no such " + noun}, nil
			case retry:
				return p.resume(ctx, id, Result{}, "the "+noun+" was deleted")
			}
			return Result{}, nil
		})
		return nil
	}
	return Action{From: idleStatuses(), Default: failingStates(), effect: resumesIf(retry), resumable: true, check: check, plan: plan}
}
