// Package bulk applies an operator's action to many tasks, for the CLI and the web UI. [Find] selects the tasks, [Prepare] plans the
// action, [Plan.Preview] describes it, and [Plan.Apply] performs it in short transactions that share one entry in the audit log.
package bulk

import (
	"context"
	"slices"

	"github.com/pgqueue/pgqueue/internal/states"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Action is something that an operator can do to tasks.
type Action struct {
	// From are the statuses that the action accepts.
	From []pgqueue.TaskStatus
	// Default are the states that a filter without states selects.
	Default []pgqueue.TaskStatus

	// awaited restricts a filter that names no states to the tasks that wait for this signal. "*" means any signal, and "" no restriction.
	awaited string
	// check validates the action's arguments. It is optional.
	check func(context.Context, *pgqueue.Client) error
	// plan sets Plan.do, and any other fields whose defaults do not fit. It changes no task.
	plan func(context.Context, *Plan) error
}

// Narrow restricts a filter to the tasks that the action applies to. If none of the filter's states fits, the result has no Statuses and
// must not be searched.
func (a Action) Narrow(filter pgqueue.TaskFilter) pgqueue.TaskFilter {
	if len(filter.Statuses) == 0 {
		filter.Statuses = a.Default
		if filter.AwaitedSignal == "" {
			filter.AwaitedSignal = a.awaited
		}
	}
	filter.Statuses = slices.DeleteFunc(slices.Clone(filter.Statuses), func(s pgqueue.TaskStatus) bool { return !states.Within(s, a.From...) })
	return filter
}

// Check validates the action's arguments, so that a mistake shows before a long search. It changes nothing.
func (a Action) Check(ctx context.Context, c *pgqueue.Client) error {
	if a.check == nil {
		return nil
	}
	return a.check(ctx, c)
}

// Warnings count the tasks that the operator should be warned about before confirming an action.
type Warnings struct {
	// Superseded, Dependent, Compensated, Withdrawn and Expired concern a retry; see retry.Plan.
	Superseded, Dependent, Compensated, Withdrawn, Expired int
	// FailureTasks counts the failure tasks (see TaskOptions.OnFailure) that the action would cancel or discard.
	FailureTasks int
}

// Plan is an action that is ready to be applied to a fixed set of tasks.
type Plan struct {
	Warnings Warnings

	action Action
	client *pgqueue.Client
	ids    []pgqueue.TaskID

	// rounds divides ids into lists that are processed one after another. Each list must be finished before the next starts.
	rounds [][]pgqueue.TaskID
	// do processes up to chunkSize tasks. After an error, it returns the results of those that it has processed.
	do        func(context.Context, []pgqueue.TaskID) ([]Result, error)
	chunkSize int
	// ordered keeps chunks from running concurrently.
	ordered bool
	// accepts predicts whether the database will accept a task.
	accepts func(context.Context, pgqueue.TaskSummary) (bool, error)
}

// Prepare reads what the action needs to know about the tasks. It changes nothing.
func Prepare(ctx context.Context, c *pgqueue.Client, a Action, ids []pgqueue.TaskID) (*Plan, error) {
	p := &Plan{
		action: a, client: c, ids: ids, rounds: [][]pgqueue.TaskID{ids}, chunkSize: 1,
		accepts: func(_ context.Context, t pgqueue.TaskSummary) (bool, error) {
			return slices.Contains(a.From, t.Status), nil
		},
	}
	if err := a.plan(ctx, p); err != nil {
		return nil, err
	}
	return p, nil
}

// Preview describes the tasks of a plan.
type Preview struct {
	// Unfit tasks are in a state that the action does not accept, or would be rejected for a known reason. Missing ones do not exist.
	Fit, Unfit, Missing int
	// FitExamples and UnfitExamples are the first of each, in the order of the plan's IDs.
	FitExamples, UnfitExamples []pgqueue.TaskSummary
	// Counts has the fit tasks by type and status.
	Counts map[string]map[pgqueue.TaskStatus]int64
}

// Preview reads every task of the plan and counts those that the action would accept. examples limits the length of FitExamples and of
// UnfitExamples. progress, if not nil, is called with the number of tasks read so far.
func (p *Plan) Preview(ctx context.Context, examples int, progress func(done int)) (Preview, error) {
	v := Preview{Counts: map[string]map[pgqueue.TaskStatus]int64{}}
	err := Summaries(ctx, p.client, p.ids, func(tasks []pgqueue.TaskSummary) error {
		for _, t := range tasks {
			fit, err := p.accepts(ctx, t)
			if err != nil {
				return err
			}
			v.add(t, fit, examples)
		}
		if progress != nil {
			progress(v.Fit + v.Unfit)
		}
		return nil
	})
	v.Missing = len(p.ids) - v.Fit - v.Unfit
	return v, err
}

func (v *Preview) add(t pgqueue.TaskSummary, fit bool, examples int) {
	if !fit {
		if v.Unfit++; v.Unfit <= examples {
			v.UnfitExamples = append(v.UnfitExamples, t)
		}
		return
	}
	if v.Fit++; v.Fit <= examples {
		v.FitExamples = append(v.FitExamples, t)
	}
	if v.Counts[t.Name] == nil {
		v.Counts[t.Name] = map[pgqueue.TaskStatus]int64{}
	}
	v.Counts[t.Name][t.Status]++
}
