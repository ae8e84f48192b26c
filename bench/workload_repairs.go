package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	movedPerCall = 2000
	notPaused    = "no pause"
)

// repairsWorkload measures how fast a backlog can be moved to another queue while workers run it, and how much a backlog of paused tasks
// slows a worker.
func repairsWorkload() workload {
	return workload{"repairs", func(e *env) []group {
		return []group{
			{Name: fmt.Sprintf("moving %d tasks beside workers", e.pending), rounds: 1, Variants: []variant{{Name: pgqueueName, run: e.moveBacklog}}},
			{Name: fmt.Sprintf("drain beside %d paused tasks", e.pending), rounds: e.longRounds, Variants: []variant{
				e.drainWithPausedTenant(notPaused, 0), e.drainWithPausedTenant(pgqueueName, e.pending),
			}},
		}
	}}
}

// moveBacklog measures how fast a backlog is moved to another queue. Workers serve both queues during the move, and afterward until all
// tasks have run. It fails unless each task ran exactly once.
func (e *env) moveBacklog(ctx context.Context, _ int) (s sample, err error) {
	i, err := e.instance(ctx, pgqueueSystem(), "")
	if err != nil {
		return s, err
	}
	if err := errors.Join(i.empty(ctx), loadKeys(ctx, i, e.pending, "", 0, "{}"), i.vacuum(ctx), e.checkpoint(ctx)); err != nil {
		return s, err
	}
	pool, _, err := i.connect(ctx, workerConnections)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	if err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	var ran sync.Map
	var distinct, repeated atomic.Int64
	working, stop := context.WithCancel(ctx)
	defer stop()
	var workers sync.WaitGroup
	errs := make([]error, 2)
	for n, queue := range []string{"default", "moved"} {
		w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{queue}})
		pgqueue.Handle(w, liveTask, func(_ context.Context, task *pgqueue.Task[struct{ Sent time.Time }]) error {
			if _, again := ran.LoadOrStore(task.ID, true); again {
				repeated.Add(1)
			} else if distinct.Add(1) == int64(e.pending) {
				stop()
			}
			return nil
		})
		workers.Go(func() {
			defer stop()
			errs[n] = w.Run(working)
		})
	}
	moved, err := moveAll(ctx, client)
	elapsed := time.Since(start.at)
	if err == nil {
		s, err = e.since(ctx, start, moved, elapsed)
	}
	// Wait until all tasks have run, but give up after 30 seconds in which no further task starts, so that a lost task cannot hang the run.
	for seen := int64(-1); err == nil && working.Err() == nil && seen < distinct.Load(); {
		seen = distinct.Load()
		select {
		case <-working.Done():
		case <-time.After(30 * time.Second):
		}
	}
	stop()
	workers.Wait()
	if lost := int64(e.pending) - distinct.Load(); err == nil && (lost > 0 || repeated.Load() > 0) {
		err = fmt.Errorf("%d tasks never ran, and %d ran again", lost, repeated.Load())
	}
	s.Extra = map[string]float64{"moved": float64(moved)}
	return s, errors.Join(append(errs, err, i.empty(ctx))...)
}

// moveAll moves the READY tasks of the default queue to the queue "moved", as one action in the audit log, and returns how many it moved.
func moveAll(ctx context.Context, client *pgqueue.Client) (moved int, err error) {
	ctx = pgqueue.WithBulkAction(ctx, "repairs")
	filter := pgqueue.TaskFilter{Queue: "default", Statuses: []pgqueue.TaskStatus{pgqueue.Ready}}
	var page pgqueue.TaskPage
	for more := true; more; more = page.NextID != nil {
		if page, err = client.FindTasks(ctx, filter, movedPerCall, page.NextID); err != nil {
			return moved, err
		}
		results, err := client.ChangeTasks(ctx, page.TaskIDs, pgqueue.TaskChange{Queue: "moved"})
		if err != nil {
			return moved, err
		}
		for _, r := range results {
			if r.Outcome == pgqueue.RepairChanged {
				moved++
			}
		}
	}
	return moved, nil
}

// drainWithPausedTenant returns a variant that measures how fast a worker runs the tasks of 100 tenants (fairness keys). The queue also
// holds the older tasks of one more tenant, which is paused. The parameter paused is the number of that tenant's tasks; if it is 0, nothing
// is paused.
func (e *env) drainWithPausedTenant(name string, paused int) variant {
	cell := workCell{system: pgqueueSystem(), label: " repairs", tasks: tasksPerKey * e.waiting, mark: 1000, backlog: tasksPerKey*e.waiting + 5*warmTasks}
	return variant{Name: name, run: func(ctx context.Context, _ int) (sample, error) {
		i, err := e.instance(ctx, cell.system, cell.label)
		if err != nil {
			return sample{}, err
		}
		err = errors.Join(i.empty(ctx), loadKeys(ctx, i, paused, "flood:", 1, "{}"), loadKeys(ctx, i, cell.backlog, "tenant:", 100, "{}"))
		if err == nil && paused > 0 {
			err = i.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
				_, err := conn.Exec(ctx, "select pgqueue.pause_tasks(fairness_key => 'flood:0')")
				for next := time.Duration(0); err == nil && next == 0; {
					err = conn.QueryRow(ctx, "select pgqueue.wake_step(max_steps => 1)").Scan(&next)
				}
				return err
			})
		}
		if err = errors.Join(err, i.vacuum(ctx), e.checkpoint(ctx)); err != nil {
			return sample{}, err
		}
		return e.work(ctx, cell)
	}}
}
