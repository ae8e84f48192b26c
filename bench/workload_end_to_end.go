package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// endToEndCell is the traffic of one measurement of this workload.
type endToEndCell struct {
	tasks   int // a multiple of batch
	batch   int // tasks per enqueue call
	callers int // each has its own connection
}

// endToEndWorkload measures the whole life of a task. Producers send headline requests while a worker runs them, and the clock runs from
// the first enqueue until the last task is finished and archived.
func endToEndWorkload() workload {
	return workload{"end-to-end", func(e *env) []group {
		batched, single := endToEndCell{e.endToEnd, steadyBatch, steadyProducers}, endToEndCell{e.endToEnd / 20, 1, 8}
		return []group{
			e.endToEndGroup(fmt.Sprintf("%d tasks in batches of %d on %d connections", batched.tasks, batched.batch, batched.callers), batched),
			e.endToEndGroup(fmt.Sprintf("%d tasks singly on %d connections", single.tasks, single.callers), single),
		}
	}}
}

func (e *env) endToEndGroup(name string, c endToEndCell) group {
	g := group{Name: name + ", from the first enqueue to the last task archived", rounds: e.rounds}
	for _, s := range e.available([]system{pgqueueSystem(), riverTunedSystem(), graphileTunedSystem()}) {
		g.Variants = append(g.Variants, variant{Name: s.name, run: func(ctx context.Context, _ int) (sample, error) { return e.measureEndToEnd(ctx, s, c) }})
	}
	return g
}

func (e *env) measureEndToEnd(ctx context.Context, system system, c endToEndCell) (s sample, err error) {
	i, pool, q, err := e.emptyQueue(ctx, system, c.callers)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	if g, ok := q.(*graphileQueue); ok {
		q = &graphileSQLQueue{g} // faster than the Node client
	}
	if err := e.checkpoint(ctx); err != nil {
		return s, err
	}
	// Each of the producers' connections makes about ten calls as a warm-up.
	warm := c
	warm.tasks = 10 * c.callers * c.batch
	total := 1 + warm.tasks + c.tasks // with the task of startLiveWorker
	w, err := i.startLiveWorker(ctx, q, total)
	if err != nil {
		return s, err
	}
	if err := errors.Join(warm.send(ctx, q, c.tasks), untilFinished(ctx, q)); err != nil {
		return s, w.killWithError(err)
	}
	if _, err := archiveRest(ctx, q); err != nil {
		return s, w.killWithError(err)
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, w.killWithError(err)
	}
	if err := c.send(ctx, q, 0); err != nil {
		return s, w.killWithError(err)
	}
	if _, err := w.await(eventMark, total); err != nil {
		return s, err
	}
	if err := untilFinished(ctx, q); err != nil {
		return s, w.killWithError(err)
	}
	settled := time.Since(start.at)
	if err := untilArchived(ctx, q); err != nil {
		return s, w.killWithError(err)
	}
	if s, err = e.since(ctx, start, c.tasks, time.Since(start.at)); err != nil {
		return s, w.killWithError(err)
	}
	s.Extra = map[string]float64{"settled_per_second": float64(c.tasks) / settled.Seconds()}
	last, err := w.end()
	if err != nil {
		return s, err
	}
	if err := checkHandled(ctx, q, system.name, total, last.Tasks); err != nil {
		return s, err
	}
	return s, i.cleanUp(ctx, false)
}

// send enqueues the cell's tasks as fast as it can, with numbers that start at first.
func (c endToEndCell) send(ctx context.Context, q queue, first int) error {
	var sent atomic.Int64
	callers, ctx := errgroup.WithContext(ctx)
	for range c.callers {
		callers.Go(func() error {
			for {
				end := int(sent.Add(int64(c.batch)))
				if end > c.tasks {
					return nil
				}
				if err := c.enqueue(ctx, q, first+end-c.batch); err != nil {
					return err
				}
			}
		})
	}
	return callers.Wait()
}

func (c endToEndCell) enqueue(ctx context.Context, q queue, first int) (err error) {
	var created int
	if c.batch == 1 {
		var isNew bool
		isNew, err = q.enqueue(ctx, first)
		created = one(isNew).created
	} else {
		created, err = q.enqueueMany(ctx, numbers(first, first+c.batch))
	}
	if err == nil && created != c.batch {
		err = fmt.Errorf("of %d tasks sent %d were made", c.batch, created)
	}
	return err
}
