package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	workerConcurrency = 100
	warmTasks         = 1000
)

// workCell configures env.work, which measures a worker process on preloaded tasks.
type workCell struct {
	system system
	label  string // selects the database; see env.instance
	tasks  int    // how many tasks to measure
	mark   int    // the worker's rate is also reported for each consecutive block of this many tasks
	// concurrency defaults to workerConcurrency.
	concurrency int
	// backlog, if not 0, is the number of tasks that the caller has loaded. The worker runs only some of them.
	backlog int
	// keep leaves the existing rows in the tables instead of emptying them.
	keep bool
	// vacuum makes env.work vacuum the tables before it measures, which it otherwise skips if keep is set.
	vacuum bool
	// archiveLast keeps the worker from archiving, so that env.work does all of it afterwards. It needs keep. A worker starts to archive at
	// a random time, and so slows some short measurements more than others.
	archiveLast bool
}

func (e *env) work(ctx context.Context, c workCell) (s sample, err error) {
	i, err := e.instance(ctx, c.system, c.label)
	if err != nil {
		return s, err
	}
	pool, q, err := i.connect(ctx, 1)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	before, w, err := e.readyWorker(ctx, i, q, c)
	if err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, w.killWithError(err)
	}
	if err := w.begin(); err != nil {
		return s, w.killWithError(err)
	}
	if _, err := w.await(eventMark, c.tasks); err != nil {
		return s, err
	}
	// Normally the measurement ends when no task is pending and all of them are archived. With c.backlog, tasks always remain
	// pending, and with c.keep, the old rows can make untilFinished's query slow. In those two cases (byHandlers), the duration is computed
	// from the handlers' start times instead, plus the time that it takes to archive what the worker has left.
	byHandlers := c.backlog > 0 || c.keep
	if !byHandlers {
		if err := untilFinished(ctx, q); err != nil {
			return s, w.killWithError(err)
		}
	}
	settled := time.Now()
	if !byHandlers {
		if err := untilArchived(ctx, q); err != nil {
			return s, w.killWithError(err)
		}
	}
	archiving := time.Since(settled)
	last, err := w.end()
	if err != nil {
		return s, err
	}
	working := settled.Sub(time.Unix(0, w.marks[0].At))
	handlers, err := w.between(c.tasks)
	if err != nil {
		return s, err
	}
	if byHandlers {
		working = handlers * time.Duration(last.Tasks) / time.Duration(c.tasks)
		if archiving, err = archiveRest(ctx, q); err != nil {
			return s, err
		}
	}
	if s, err = e.since(ctx, start, last.Tasks, working+archiving); err != nil {
		return s, err
	}
	s.ClientMicros = micros(last.CPU) / float64(last.Tasks)
	s.Extra = map[string]float64{"handlers_per_second": float64(c.tasks) / handlers.Seconds(), "worker_peak_bytes": float64(last.Peak), "worker_bytes": float64(last.Memory)}
	s.Extra["settled_per_second"] = float64(last.Tasks) / working.Seconds()
	if s.Windows, err = w.windows(c.mark, c.tasks); err != nil {
		return s, err
	}
	if err := checkWork(ctx, q, c, before, last.Tasks); err != nil {
		return s, err
	}
	return s, i.cleanUp(ctx, byHandlers)
}

// readyWorker loads the tasks that c describes, and starts and warms up a worker process. It returns the task counts in the database at the
// start of the measurement, and the worker, which is waiting for a call of begin.
func (e *env) readyWorker(ctx context.Context, i *instance, q queue, c workCell) (before counts, w *workerProcess, err error) {
	if c.backlog == 0 { // otherwise the warm-up takes its tasks from the backlog
		if !c.keep {
			if err := i.empty(ctx); err != nil {
				return before, nil, err
			}
		}
		if err := e.load(ctx, q, warmTasks); err != nil {
			return before, nil, err
		}
	}
	w, err = startWorker(ctx, workerSpec{System: i.name, URL: i.url, Concurrency: cmp.Or(c.concurrency, workerConcurrency), Warm: warmTasks, Mark: c.mark})
	if err != nil {
		return before, nil, err
	}
	if before, err = e.loadCell(ctx, i, q, c); err != nil {
		return before, nil, w.killWithError(err)
	}
	return before, w, nil
}

func (e *env) load(ctx context.Context, q queue, tasks int) error {
	if err := e.checkpoint(ctx); err != nil {
		return err
	}
	return q.load(ctx, tasks)
}

// loadCell prepares the tables after the worker's warm-up, and returns the task counts from before the measurement. Unless the tasks to
// measure come from a backlog, loadCell loads them, after emptying the tables if c.keep is false. It then vacuums the tables if c.keep is
// false or c.vacuum is true.
func (e *env) loadCell(ctx context.Context, i *instance, q queue, c workCell) (before counts, err error) {
	if c.backlog == 0 {
		if !c.keep {
			if err := i.empty(ctx); err != nil {
				return before, err
			}
		}
		if err := q.load(ctx, c.tasks); err != nil {
			return before, err
		}
	}
	if _, err := archiveRest(ctx, q); err != nil { // the warm-up's tasks are not part of the measurement
		return before, err
	}
	if c.archiveLast {
		if err := i.admin(ctx, postponeArchiving); err != nil {
			return before, err
		}
	}
	if !c.keep || c.vacuum {
		if err := i.vacuum(ctx); err != nil {
			return before, err
		}
	}
	return q.count(ctx)
}

// untilFinished waits until no task is pending in the database.
func untilFinished(ctx context.Context, q queue) error {
	if err := waitWhile(ctx, q.busy); err != nil {
		return fmt.Errorf("tasks were handled but are not settled: %w", err)
	}
	return nil
}

// waitWhile polls condition until it is false, for up to a minute.
func waitWhile(ctx context.Context, condition func(context.Context) (bool, error)) error {
	waiting, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		holds, err := condition(waiting)
		if err != nil || !holds {
			return err
		}
		if err := pause(waiting, time.Millisecond); err != nil {
			return err
		}
	}
}

func checkWork(ctx context.Context, q queue, c workCell, before counts, handled int) error {
	if c.backlog == 0 && handled != c.tasks {
		return fmt.Errorf("%s: %d tasks were handled, not %d", c.system.name, handled, c.tasks)
	}
	after, err := q.count(ctx)
	if err != nil {
		return err
	}
	want := counts{before.pending - handled, before.settled + handled}
	if before.settled == noHistory {
		want.settled = noHistory
	}
	if after != want {
		return fmt.Errorf("%s: after %d handled tasks the database has %d pending and %d settled ones, not %d and %d",
			c.system.name, handled, after.pending, after.settled, want.pending, want.settled)
	}
	return nil
}

// holdSnapshot opens a REPEATABLE READ transaction in another session, as a long-running report would. Its snapshot keeps vacuum from
// removing dead rows until release is called.
func (i *instance) holdSnapshot(ctx context.Context) (release func() error, err error) {
	conn, err := pgx.Connect(ctx, i.url)
	if err != nil {
		return nil, err
	}
	_, err = conn.Exec(ctx, "begin isolation level repeatable read; select count(*) from pg_class")
	if err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	return func() error {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		_, err := conn.Exec(closing, "commit")
		return errors.Join(err, conn.Close(closing))
	}, nil
}
