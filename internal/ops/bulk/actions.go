package bulk

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/pgqueue/pgqueue/internal/ops/retry"
	"github.com/pgqueue/pgqueue/internal/ops/states"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// The number of tasks per database call. It is limited because a call locks its tasks until it commits, and claims skip them meanwhile.
const (
	runNowChunkSize = 500
	repairChunkSize = 1000
)

func statuses(all ...pgqueue.TaskStatus) []pgqueue.TaskStatus { return all }

// failingStates returns the states of tasks whose last attempt was unsuccessful. They include states.Retrying, which selects READY tasks
// that are waiting for a retry.
func failingStates() []pgqueue.TaskStatus {
	return statuses(pgqueue.Failed, pgqueue.Lost, states.Retrying)
}

// idleStatuses returns the statuses of tasks that are not running but may run later: READY, and the statuses from which an operator can
// retry a task.
func idleStatuses() []pgqueue.TaskStatus {
	return statuses(pgqueue.Ready, pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded)
}

// Retry runs unsuccessful tasks again.
func Retry(options pgqueue.RetryOptions) Action {
	from := statuses(pgqueue.Failed, pgqueue.Lost, pgqueue.Discarded)
	return Action{From: from, Default: statuses(pgqueue.Failed, pgqueue.Lost), effect: revives, plan: func(ctx context.Context, p *Plan) error {
		plan, err := retry.Prepare(ctx, p.client, p.ids, options)
		if err != nil {
			return err
		}
		p.ignoresMembers = options.IgnoreMembers
		// A selected task counts as a request of its key even if it has expired, so leave out those that will be rejected.
		if err := p.readDuplicates(ctx, slices.DeleteFunc(slices.Clone(p.ids), plan.Rejects)); err != nil {
			return err
		}
		risks := plan
		if rest := p.unskipped(); len(rest) < len(p.ids) {
			if risks, err = retry.Prepare(ctx, p.client, rest, options); err != nil {
				return err
			}
		}
		p.Warnings = Warnings{
			Superseded: len(risks.SupersededBy), Dependent: risks.Dependent, Compensated: risks.Compensated, Withdrawn: risks.Withdrawn,
			Expired: risks.Expired, Duplicates: p.Warnings.Duplicates,
		}
		stays := func(id pgqueue.TaskID) bool { return p.refused(id) || p.SkipReason(id) != "" }
		p.refusal = func(_ context.Context, t pgqueue.TaskSummary) (string, error) {
			return cmp.Or(statusRefusal(from, t), plan.Refusal(t.ID, stays), p.SkipReason(t.ID)), nil
		}
		if p.superseded = plan.SupersededBy; options == (pgqueue.RetryOptions{}) {
			p.many = &setBased{status: pgqueue.Ready, call: func(ctx context.Context, ids []pgqueue.TaskID) ([]pgqueue.TaskID, error) {
				return p.client.RetryMany(ctx, ids, !p.action.SkipDuplicates)
			}}
		}
		p.each(func(ctx context.Context, id pgqueue.TaskID) (Result, error) {
			r, err := plan.Do(ctx, id, p.reviving.Peers)
			if r.HoldsKey == nil { // the retry of its member has revived it
				r.KeyHolderID = p.keyed[id].HolderID
			}
			return Result{
				Status: pgqueue.Ready, KeyHolderID: r.KeyHolderID, WaitingTasks: r.WaitingTasks, WaitsFor: r.WaitsFor, SupersededBy: p.superseded[id],
			}, err
		})
		return nil
	}}
}

// RunNow ends the backoff or delay of tasks. Their new due times are distributed evenly between now and now plus spread, oldest task first.
func RunNow(spread time.Duration) Action {
	return Action{
		From: statuses(pgqueue.Ready), Default: statuses(states.Retrying),
		check: func(ctx context.Context, c *pgqueue.Client) error {
			_, err := c.RunNow(ctx, nil, pgqueue.RunNowOptions{Spread: spread})
			return err
		},
		plan: func(_ context.Context, p *Plan) error {
			p.inChunks(runNowChunkSize, func(ctx context.Context, ids []pgqueue.TaskID) (results []Result, err error) {
				all := p.rounds[0]
				earlier, _ := slices.BinarySearchFunc(all, ids[0], compareIDs)
				_, err = p.client.RunNow(ctx, ids, pgqueue.RunNowOptions{
					Spread: spread, TasksBefore: earlier, TotalTasks: len(all),
					OnResult: func(r pgqueue.RunNowResult) error {
						results = append(results, runNowResult(r))
						return nil
					},
				})
				return results, err
			})
			return nil
		},
	}
}

func runNowResult(r pgqueue.RunNowResult) Result {
	result := Result{ID: r.TaskID, Status: r.Status}
	switch reason := waits.Parse(r.WaitsFor); {
	case r.Err != nil && r.Status == pgqueue.Ready:
		result.Outcome, result.Reason, result.Err = Skipped, lockedReason, r.Err
	case r.Err != nil:
		result.Outcome, result.Reason, result.Err = Skipped, statusReason(r.Status), r.Err
	case reason.HasTimeout():
		result.Outcome, result.Reason, result.RunAfter, result.WaitsFor = Unchanged, "waits for "+reason.String(), &r.RunAfter, r.WaitsFor
	default:
		result.RunAfter, result.WaitsFor, result.Paused = &r.RunAfter, r.WaitsFor, r.Paused
	}
	return result
}

// Discard marks tasks DISCARDED. It also accepts a task that is already DISCARDED but halts its sequence, so that the sequence continues.
func Discard() Action {
	from := statuses(pgqueue.Ready, pgqueue.Failed, pgqueue.Lost)
	return Action{From: from, Default: from, effect: ends, plan: func(_ context.Context, p *Plan) error {
		p.refusal = func(ctx context.Context, t pgqueue.TaskSummary) (string, error) {
			if t.Status == pgqueue.Discarded && p.action.JustSelected {
				return "", nil // the search has found it as HALTING
			} else if t.Status == pgqueue.Discarded {
				if sequence, err := p.client.ExplainSequence(ctx, t.ID); err != nil || sequence != nil && sequence.Halts {
					return "", err
				}
			}
			return statusRefusal(from, t), nil
		}
		p.many = p.discardUnrelated(from...)
		p.each(func(ctx context.Context, id pgqueue.TaskID) (Result, error) {
			return Result{Status: pgqueue.Discarded}, p.client.Discard(ctx, id)
		})
		return nil
	}}
}

// Cancel discards READY tasks and asks RUNNING ones to stop. With force it discards the RUNNING ones too, without waiting for their
// handlers.
func Cancel(force bool) Action {
	from := statuses(pgqueue.Ready, pgqueue.Running)
	return Action{From: from, Default: from, effect: ends, plan: func(_ context.Context, p *Plan) error {
		if p.cancels = true; !force { // only a single call records force in the audit log
			p.many = p.discardUnrelated(pgqueue.Ready)
		}
		p.each(func(ctx context.Context, id pgqueue.TaskID) (Result, error) {
			if force {
				return Result{Status: pgqueue.Discarded}, p.client.ForceCancel(ctx, id)
			}
			status, err := p.client.Cancel(ctx, id)
			return Result{Status: status}, err
		})
		return nil
	}}
}

// Change sets the queue, priority, start time or attempt limit of tasks.
func Change(change pgqueue.TaskChange) Action {
	from := idleStatuses()
	if change.Delay != nil || !change.RunAfter.IsZero() {
		from = statuses(pgqueue.Ready)
	}
	const unchanged = "it already has these values"
	a := repair(from, unchanged, func(ctx context.Context, c *pgqueue.Client, ids []pgqueue.TaskID) ([]pgqueue.RepairResult, error) {
		return c.ChangeTasks(ctx, ids, change)
	})
	a.destination.Queue = change.Queue
	return a
}

// repair builds an action that calls the function do with one chunk of tasks at a time. The parameter from lists the statuses that the
// action accepts. The parameter unchanged is the Result.Reason for a task that needs no change. Action.Check calls do with no tasks, so do
// must validate its other arguments even then.
func repair(
	from []pgqueue.TaskStatus, unchanged string, do func(context.Context, *pgqueue.Client, []pgqueue.TaskID) ([]pgqueue.RepairResult, error),
) Action {
	return Action{
		From: from, Default: statuses(pgqueue.Ready),
		check: func(ctx context.Context, c *pgqueue.Client) error {
			_, err := do(ctx, c, []pgqueue.TaskID{})
			return err
		},
		plan: func(_ context.Context, p *Plan) error {
			p.inChunks(repairChunkSize, func(ctx context.Context, ids []pgqueue.TaskID) ([]Result, error) {
				rows, err := do(ctx, p.client, ids)
				results := make([]Result, len(rows))
				for i, row := range rows {
					results[i] = repairResult(row, unchanged)
				}
				return results, err
			})
			return nil
		},
	}
}

func repairResult(row pgqueue.RepairResult, unchanged string) Result {
	r := Result{ID: row.TaskID, Outcome: Skipped, Status: row.Status}
	switch {
	case row.Outcome == pgqueue.RepairChanged:
		r.Outcome = Changed
	case row.Outcome == pgqueue.RepairUnchanged:
		r.Outcome, r.Reason = Unchanged, unchanged
	case row.Reason == pgqueue.SkipLocked:
		r.Reason, r.locked = lockedReason, true
	case row.Reason == pgqueue.SkipRunning || row.Reason == pgqueue.SkipFinished || row.Reason == pgqueue.SkipUnknown:
		r.Reason = statusReason(row.Status)
	default:
		r.Reason = row.Reason.Explain()
	}
	return r
}
