package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	grouped = pgqueueName + ", members of one group"

	oneWorker = "one worker process of concurrency 100"
	oneByOne  = "ended one by one on 64 connections"

	completers = 64
)

// groupsWorkload measures the extra cost of tasks that are members of a group.
func groupsWorkload() workload {
	return workload{"groups", func(e *env) []group {
		work, end := group{Name: oneWorker, rounds: e.rounds}, group{Name: oneByOne, rounds: e.rounds}
		for _, s := range []system{pgqueueSystem(), pgqueueGroupSystem()} {
			work.Variants = append(work.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) {
				return e.work(ctx, workCell{system: s, tasks: e.members, mark: 1000})
			}})
			end.Variants = append(end.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) { return e.completeSingly(ctx, s) }})
		}
		return []group{work, end}
	}}
}

// completeSingly claims all tasks, and then measures completing each in its own call, while another session works on a different queue.
func (e *env) completeSingly(ctx context.Context, system system) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, system, completers+1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	if err := q.load(ctx, e.members); err != nil {
		return s, err
	}
	if err := i.vacuum(ctx); err != nil {
		return s, err
	}
	var lease string
	if err := pool.QueryRow(ctx, "select pgqueue.open_lease('bench', '1 hour')::text").Scan(&lease); err != nil {
		return s, err
	}
	tasks, err := claimAll(ctx, pool, lease)
	if err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	end, otherLatencies, err := completeConcurrently(ctx, pool, tasks)
	if err != nil {
		return s, err
	}
	if s, err = e.since(ctx, start, len(tasks), end.Sub(start.at)); err != nil {
		return s, err
	}
	slices.Sort(otherLatencies)
	s.Extra = map[string]float64{"p99_ms": percentile(otherLatencies, 99)}
	if err := checkReleased(ctx, pool, lease, e.members-len(tasks)); err != nil {
		return s, err
	}
	if _, err := q.count(ctx); err != nil { // count also runs pgqueue.check_invariants, unless the tables are large
		return s, err
	}
	return s, i.cleanUp(ctx, false)
}

// completeConcurrently completes the tasks from several sessions, and returns the time at which all were complete. Meanwhile another
// session enqueues, claims and completes one task after another in a different queue. otherLatencies has the milliseconds that each of that
// session's tasks took from enqueue to completion.
func completeConcurrently(ctx context.Context, pool *pgxpool.Pool, tasks []claimed) (end time.Time, otherLatencies []float64, err error) {
	var next atomic.Int64
	errs := make([]error, completers+1)
	var completing, other sync.WaitGroup
	for n := range completers {
		completing.Go(func() {
			for errs[n] == nil {
				at := int(next.Add(1)) - 1
				if at >= len(tasks) {
					return
				}
				_, errs[n] = pool.Exec(ctx, "select pgqueue.complete($1, $2)", tasks[at].ID, tasks[at].LeaseNumber)
			}
		})
	}
	other.Go(func() {
		for errs[completers] == nil && int(next.Load()) < len(tasks) {
			start := time.Now()
			_, errs[completers] = pool.Exec(ctx, `do $$ declare v_task record; begin
				perform pgqueue.enqueue('beside', queue => 'beside');
				select * into strict v_task from pgqueue.claim((select id from pgqueue.lease limit 1), array['beside']);
				perform pgqueue.complete(v_task.id, v_task.lease_number);
			end $$`)
			otherLatencies = append(otherLatencies, time.Since(start).Seconds()*1000)
		}
	})
	completing.Wait()
	end = time.Now()
	other.Wait()
	return end, otherLatencies, errors.Join(errs...)
}

// checkReleased checks that exactly want tasks can be claimed. It is called after all members of the group have completed, when only a task
// that was waiting for the group can remain.
func checkReleased(ctx context.Context, pool *pgxpool.Pool, lease string, want int) error {
	// The task that waits for the group is released either when its last member completes, or by a later wake_step, which workers call once
	// a second. No worker runs here, so make the maintenance jobs due and call wake_step directly.
	if _, err := pool.Exec(ctx, "update pgqueue.chore set due_at = now()"); err != nil {
		return err
	}
	if _, err := pool.Exec(ctx, "select pgqueue.wake_step()"); err != nil {
		return err
	}
	last, err := claimAll(ctx, pool, lease)
	if err != nil {
		return err
	}
	if len(last) != want {
		return errors.New("a task that waits was not released")
	}
	return nil
}

type claimed struct {
	ID          string
	LeaseNumber int
}

func claimAll(ctx context.Context, pool *pgxpool.Pool, lease string) (all []claimed, err error) {
	for {
		// An error from Query is also returned by CollectRows, so it is checked there.
		rows, _ := pool.Query(ctx, "select id::text, lease_number from pgqueue.claim($1, max_tasks => 1000)", lease)
		some, err := pgx.CollectRows(rows, pgx.RowToStructByPos[claimed])
		if err != nil || len(some) == 0 {
			return all, err
		}
		all = append(all, some...)
	}
}
