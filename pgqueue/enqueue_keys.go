package pgqueue

// This file reports requests that would not be deduplicated as their author expects; see Config.StrictKeys.

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// keyProblem is a flaw in a request, which a client logs or, with StrictKeys, rejects. A request is built without a client, so it carries
// its problems until it is sent.
type keyProblem struct {
	what    string // the argument, by its SQL name
	message string
	// code and kind describe the rejection. A problem without them is only logged, because released programs with StrictKeys may have it.
	code string
	kind error
}

func emptyOption(what string) keyProblem {
	return keyProblem{what, "an enqueue option has an empty key, which counts as none", "PQ006", ErrInvalidKey}
}

func zeroOption(what string) keyProblem {
	return keyProblem{what: what, message: "an enqueue option is zero or empty, so the database's default replaces the task type's setting"}
}

func replacedKey(what string) keyProblem {
	const message = "an enqueue option replaces a key that the task type computes, " +
		"so the task does not match others with the same arguments"
	return keyProblem{what, message, "PQ003", ErrKeyMismatch}
}

func lossyPayload(cause string) keyProblem {
	return keyProblem{"payload", "different arguments can become the same JSON, because " + cause, codeInvalidArgument, ErrInvalidArgument}
}

// windowProblems returns the problem of a window that wholeMilliseconds would round up to its minimum. It is probably a number of seconds.
func windowProblems(window time.Duration) []keyProblem {
	if !lacksUnit(window) {
		return nil
	}
	return []keyProblem{{
		what: "window_length", message: "a window below 1 ms counts as 1 ms, so it deduplicates almost nothing: give it a unit, such as time.Second",
	}}
}

// unitProblems returns the problem of any other duration that lacks a unit.
func unitProblems(what string, d time.Duration) []keyProblem {
	if !lacksUnit(d) {
		return nil
	}
	return []keyProblem{{what: what, message: noUnit}}
}

// note adds problems to a new slice, because copies of a request, and the requests of a type, share the old one.
func (r *Request) note(problems ...keyProblem) {
	r.problems = append(slices.Clip(r.problems), problems...)
}

// applyOptions applies an enqueue's options to the request that its type has built, and notes where they contradict the type.
func (r *Request) applyOptions(options []EnqueueOption) {
	active, window, length := r.ActiveKey, r.WindowKey, r.Window
	for _, option := range options {
		option(r)
	}
	if r.ActiveKey != active && (active != "" || r.byPayload) {
		r.note(replacedKey("active_key"))
	}
	if window != "" && r.WindowKey != window {
		r.note(replacedKey("window_key"))
	} else if window != "" && r.Window != length {
		r.note(keyProblem{"window_length", "an enqueue option replaces the task type's window", "PQ003", ErrKeyMismatch})
	}
}

// strictError returns the error with which StrictKeys rejects r, or nil.
func (c *Client) strictError(r *Request) error {
	for _, p := range r.problems {
		if c.strictKeys && p.kind != nil {
			return &Error{Code: p.code, Message: fmt.Sprintf("%s of task %q: %s", p.what, r.TaskName, p.message), err: p.kind}
		}
	}
	return nil
}

// checkKeys makes r invalid if StrictKeys rejects it, and otherwise logs its problems.
func (c *Client) checkKeys(ctx context.Context, r *Request) {
	if err := c.strictError(r); err != nil {
		r.err = err
		return
	}
	c.warnOfProblems(ctx, r.TaskName, r.problems)
	// The other durations of a request must be whole milliseconds, so they are rejected or were rounded before.
	if c.delayLacksUnit(r.TaskName, "delay", r.Delay) {
		c.warnOfProblems(ctx, r.TaskName, unitProblems("delay", r.Delay))
	}
	c.warnOfProblems(ctx, r.TaskName, unitProblems("delay_at_most", r.DelayAtMost))
}

// warnOfProblems logs each problem once per task type.
func (c *Client) warnOfProblems(ctx context.Context, taskName string, problems []keyProblem) {
	for _, p := range problems {
		if c.firstWarning(taskName, p.what, p.message) {
			c.log.WarnContext(ctx, p.message, "name", taskName, "key", p.what)
		}
	}
}

// checkAllKeys returns the requests after checkKeys, without changing the caller's slice.
func (c *Client) checkAllKeys(ctx context.Context, requests []Request) []Request {
	copied := false
	for i := range requests {
		if !copied && c.strictError(&requests[i]) != nil {
			requests, copied = slices.Clone(requests), true
		}
		c.checkKeys(ctx, &requests[i])
	}
	return requests
}

// checkReceipt logs the database's warning in a receipt, once, and calls warnOfOwnTask.
func (c *Client) checkReceipt(ctx context.Context, receipt *Receipt) {
	if receipt.Warning != "" && c.firstWarning("", "receipt", receipt.Warning) {
		c.log.WarnContext(ctx, receipt.Warning, "task", receipt.TaskID)
	}
	c.warnOfOwnTask(ctx, receipt)
}

// warnOfOwnTask warns if ctx is a handler's, and its enqueue has returned the task that it is running. The handler probably meant to run
// again.
func (c *Client) warnOfOwnTask(ctx context.Context, receipt *Receipt) {
	if receipt.Disposition != Reused || receipt.Status != Running {
		return
	}
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || r.ID != receipt.TaskID && !r.sharesBatchWith(receipt.TaskID) || !c.firstWarning(r.Name, "own task", "") {
		return
	}
	remedy := "set Latest, or call CompleteTx first in the same transaction"
	if receipt.DuplicateMatch != MatchActive {
		remedy = "give the next task another window key"
	}
	c.log.WarnContext(ctx, "a handler enqueued its own key and got its own task back, so no task will follow: "+remedy,
		"task", receipt.TaskID, "name", r.Name)
}

// sharesBatchWith reports whether one call of a batch handler runs both r and the task id.
func (r *run) sharesBatchWith(id TaskID) bool {
	return r.round != nil && slices.ContainsFunc(r.round.runs, func(other *run) bool { return other.ID == id })
}
