package pgqueue

import (
	"context"

	"github.com/pgqueue/pgqueue/gen"
)

// TimeOutSignals makes up to 10,000 tasks stop waiting for the named signal, as if their deadlines had passed. If name is empty, it applies
// to whichever signal a task is waiting for. It returns a result for each task, oldest first; see pgqueue.time_out_signals.
func (c *Client) TimeOutSignals(ctx context.Context, ids []TaskID, name string) ([]RepairResult, error) {
	if err := checkText("name", name); err != nil {
		return nil, err
	}
	return repairResults(auditedCall(ctx, c, func(db gen.DB) ([]gen.RepairResult, error) {
		return gen.TimeOutSignals(ctx, db, gen.TimeOutSignalsParams{TaskIDs: ids, Name: optional(name), Namespace: &c.namespace})
	}))
}

// DeleteSignal deletes a task's signal, so that the signal can be sent again; see pgqueue.delete_signal. If the task's [AwaitSignal] call
// for that signal is past its deadline, DeleteSignal also deletes that timeout, so that the handler waits again when it next runs.
//
// The result deleted is false if there was nothing to delete. DeleteSignal returns [ErrUnknownTask] if the task does not exist, or
// [ErrInvalidState] if the task is RUNNING or SUCCESSFUL.
func (c *Client) DeleteSignal(ctx context.Context, id TaskID, name string) (deleted bool, err error) {
	if err := checkStepName(name); err != nil {
		return false, err
	}
	return auditedCall(ctx, c, func(db gen.DB) (bool, error) {
		return gen.DeleteSignal(ctx, db, gen.DeleteSignalParams{TaskID: id, Name: name, Namespace: &c.namespace})
	})
}

// ReplaceSignal sends a signal even if the task already has one with that name, or its wait for the signal has timed out. The new signal
// replaces the earlier signal or the timeout; see pgqueue.replace_signal. changed is false if the task already has this value.
// ReplaceSignal does not retry an unsuccessful task. It returns the same errors as [Client.DeleteSignal].
func (c *Client) ReplaceSignal(ctx context.Context, id TaskID, name string, value any) (changed bool, err error) {
	if err := checkStepName(name); err != nil {
		return false, err
	}
	text, err := c.codec.encodeSignal(value)
	if err != nil {
		return false, err
	}
	return auditedCall(ctx, c, func(db gen.DB) (bool, error) {
		return gen.ReplaceSignal(ctx, db, gen.ReplaceSignalParams{TaskID: id, Name: name, Value: text, Namespace: &c.namespace})
	})
}

// DeleteStep deletes one of a task's [Client.Steps], so that the handler runs that step again; see pgqueue.delete_step. The result deleted
// is false if there is no such step. DeleteStep returns [ErrUnknownTask] if the task does not exist. It returns [ErrInvalidState] if the
// task is RUNNING or SUCCESSFUL, or if the step has spawned children.
func (c *Client) DeleteStep(ctx context.Context, id TaskID, name string) (deleted bool, err error) {
	if err := checkStepName(name); err != nil {
		return false, err
	}
	return auditedCall(ctx, c, func(db gen.DB) (bool, error) {
		return gen.DeleteStep(ctx, db, gen.DeleteStepParams{TaskID: id, Name: name, Namespace: &c.namespace})
	})
}

// SignalExplanation describes why a signal may not have had the intended effect.
type SignalExplanation struct {
	// Differs reports that the task has a signal of this name with another value.
	Differs bool
	// Awaited lists the names of the signals that the task is still waiting for.
	Awaited []string
	// TimedOut reports whether the deadline of [AwaitSignal] passed before this signal arrived. It is true even if the handler has not yet
	// run again and received the timeout.
	TimedOut bool
}

// ExplainSignal helps to find out why a signal had no effect. It reports whether the task has stored a different value under that
// name, and which signals it still waits for. Call it after [Client.Signal]. It returns [ErrUnknownTask] if the task does not
// exist.
func (c *Client) ExplainSignal(ctx context.Context, id TaskID, name string, value any) (SignalExplanation, error) {
	if err := checkStepName(name); err != nil {
		return SignalExplanation{}, err
	}
	text, err := c.codec.encodeSignal(value)
	if err != nil {
		return SignalExplanation{}, err
	}
	rows, err := call(ctx, c, func(db gen.DB) ([]gen.SignalExplanation, error) {
		return gen.ExplainSignal(ctx, db, gen.ExplainSignalParams{TaskID: id, Name: name, Value: text, Namespace: &c.namespace})
	})
	found, err := singleRow(c, id, rows, err)
	if err != nil {
		return SignalExplanation{}, err
	}
	return SignalExplanation(*found), nil
}
