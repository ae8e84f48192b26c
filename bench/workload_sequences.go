package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	activeSequences  = 1000
	inSequences      = pgqueueName + ", 1,000 sequences"
	withLongSequence = pgqueueName + ", beside a long sequence"
	shortSequence    = pgqueueName + ", short sequence"
	oneSequence      = "one sequence"
)

// sequencesWorkload measures how much sequences slow down their own tasks, and tasks outside any sequence.
func sequencesWorkload() workload {
	return workload{"sequences", func(e *env) []group {
		// Archiving (moving finished tasks to task_history) starts only after a second, so both variants need enough tasks to run longer
		// than that and not just wait for it.
		many := group{Name: fmt.Sprintf("drain with %d tasks in 1,000 sequences", e.sequencedTasks), rounds: e.rounds}
		for _, s := range []system{pgqueueSystem(), pgqueueSequencesSystem()} {
			many.Variants = append(many.Variants, e.workVariant(s.name, workCell{system: s, tasks: e.sequencedTasks, mark: 1000}))
		}
		others := group{Name: fmt.Sprintf("drain beside a sequence of %d waiting tasks", e.pending), rounds: e.rounds}
		for _, v := range []struct {
			name    string
			waiting int
		}{{pgqueueName, 0}, {withLongSequence, e.pending}} {
			h := history{pgqueueSystem(), " sequences " + v.name, v.waiting, fillHeldSequence}
			others.Variants = append(others.Variants, variant{Name: v.name, run: func(ctx context.Context, _ int) (sample, error) {
				if err := e.fill(ctx, h); err != nil {
					return sample{}, err
				}
				return e.work(ctx, workCell{system: h.system, label: h.label, tasks: e.tasks, mark: 1000, keep: true, vacuum: true, archiveLast: true})
			}})
		}
		one := group{Name: fmt.Sprintf("%s: %d tasks with %d behind them, or none", oneSequence, e.serialTasks, e.pending), rounds: e.rounds}
		one.Variants = []variant{
			{Name: pgqueueName, run: func(ctx context.Context, _ int) (sample, error) { return e.workSequence(ctx, e.pending) }},
			{Name: shortSequence, run: func(ctx context.Context, _ int) (sample, error) { return e.workSequence(ctx, 0) }},
		}
		return []group{many, others, one}
	}}
}

// pgqueueSequencesSystem spreads the tasks that it loads over 1,000 sequences.
func pgqueueSequencesSystem() system {
	s := pgqueueSystem()
	s.name = inSequences
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		if err != nil {
			return nil, err
		}
		q.sequenceKey = func(n int) string { return "customer:" + strconv.Itoa(n%activeSequences) }
		return q, nil
	}
	return s
}

// fillSequence appends tasks to one sequence.
func fillSequence(ctx context.Context, i *instance, tasks int) error {
	pool, q, err := i.connect(ctx, 1)
	if err != nil {
		return err
	}
	defer pool.Close()
	q.(*pgqueueQueue).sequenceKey = func(int) string { return oneKey }
	return q.load(ctx, tasks)
}

// fillHeldSequence enqueues tasks+1 tasks in one sequence. It claims the first and leaves it RUNNING, so that the others stay blocked. If
// tasks is 0, it does nothing.
func fillHeldSequence(ctx context.Context, i *instance, tasks int) error {
	if tasks == 0 {
		return nil
	}
	if err := fillSequence(ctx, i, tasks+1); err != nil {
		return err
	}
	pool, _, err := i.connect(ctx, 1)
	if err != nil {
		return err
	}
	defer pool.Close()
	return holdOneKey(ctx, pool)
}

// workSequence measures running the first e.serialTasks tasks of a sequence that is preloaded with length tasks. Before measuring, it
// appends e.serialTasks more, so that the sequence has its preloaded length again once the measured tasks have run, ready for the next
// round.
func (e *env) workSequence(ctx context.Context, length int) (s sample, err error) {
	h := history{pgqueueSystem(), fmt.Sprint(" sequences length ", length), length, fillSequence}
	if err := e.fill(ctx, h); err != nil {
		return s, err
	}
	i, err := e.instance(ctx, h.system, h.label)
	if err != nil {
		return s, err
	}
	if err := fillSequence(ctx, i, e.serialTasks); err != nil {
		return s, err
	}
	if err := i.vacuum(ctx); err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	if err := i.workUntil(ctx, keyWorkers, e.serialTasks, cellTimeout, func() {}); err != nil {
		return s, err
	}
	if took := time.Since(start.at); took < cellTimeout {
		return e.since(ctx, start, e.serialTasks, took)
	}
	return s, fmt.Errorf("%d tasks of a sequence did not run within %s", e.serialTasks, cellTimeout)
}
