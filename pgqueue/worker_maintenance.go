package pgqueue

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// maintenanceJob is a periodic maintenance job for the worker's whole namespace. The database lets one worker at a time run it, and the
// others stand by (see the SQL function run_job).
type maintenanceJob struct {
	name     string
	interval time.Duration
	// do runs the job once and returns the delay until its next run, or nil if the worker should stand by.
	do func(ctx context.Context) (next *time.Duration, err error)
	// standBy waits until the worker should try to run the job, or ctx ends.
	standBy func(ctx context.Context)
}

const (
	maintenanceTimeout = time.Minute
	archiveInterval    = 2 * time.Second
	pruneInterval      = 5 * time.Second
	wakeInterval       = time.Second
)

func (w *Worker) maintenanceJobs() []maintenanceJob {
	watch := w.sharedJob("watch", wakeInterval)
	watch.standBy = w.jobs.awaitWatch
	all := []maintenanceJob{
		watch, w.sharedJob("reap", w.config.ReapInterval), w.sharedJob("schedules", wakeInterval), w.sharedJob("wake", wakeInterval),
		w.sharedJob("archive", archiveInterval), w.findingJob("abandoned", w.reapAbandoned),
	}
	if !w.config.NoPruning {
		all = append(all, w.sharedJob("prune", pruneInterval))
	}
	if w.taskNames != nil {
		all = append(all, w.findingJob("unhandled", w.unhandledTasksLogger()))
	}
	return all
}

// sharedJob returns the job of run_job that has this name.
func (w *Worker) sharedJob(name string, interval time.Duration) maintenanceJob {
	p := gen.RunJobParams{Runner: w.jobs.runner, Job: name, Namespace: &w.client.namespace}
	standBy := func(ctx context.Context) {
		w.jobs.await(ctx, name)
		sleep(ctx, rand.N(maxStagger(interval)+1))
	}
	if name == "reap" && interval != defaultReapInterval {
		// The database reports this job as overdue by its default interval, so keep to the configured one instead.
		p.Every, standBy = &interval, func(context.Context) {}
	}
	purpose := conn.Maintenance
	if name == "watch" {
		purpose = conn.Worker // it is too quick to need a connection of its own
	}
	return maintenanceJob{name: name, interval: interval, standBy: standBy, do: func(ctx context.Context) (*time.Duration, error) {
		result, err := callFor(ctx, w.db, purpose, func(db gen.DB) (gen.JobRun, error) { return gen.RunJob(ctx, db, p) })
		if err != nil {
			return nil, err
		}
		w.jobs.report(w.logWarnings(result.Overdue))
		w.reportReaped(ctx, Reaped{Requeued: result.Requeued, Lost: result.Lost, Discarded: result.Discarded})
		if result.NextRun == nil && p.Every != nil {
			return new(jitter(interval)), nil
		}
		return result.NextRun, nil
	}}
}

// logWarnings logs the warnings that run_job has listed among the overdue jobs, and returns the other elements.
func (w *Worker) logWarnings(overdue []string) (jobs []string) {
	for _, element := range overdue {
		if warning, ok := strings.CutPrefix(element, "warning:"); ok {
			w.log.Warn("maintenance has found a problem", "problem", warning)
		} else {
			jobs = append(jobs, element)
		}
	}
	return jobs
}

// maxStagger returns the longest delay with which a worker takes up an overdue job. Without that random delay, jobs that began together
// would keep overlapping, and each need a connection.
func maxStagger(interval time.Duration) time.Duration { return interval / 20 }

// findingJob returns a job that every worker runs for itself, but only while the job "reap" finds a reason to, and at most as often.
func (w *Worker) findingJob(name string, look func(ctx context.Context) error) maintenanceJob {
	var next time.Time
	return maintenanceJob{
		name: name, interval: w.config.ReapInterval,
		do: func(ctx context.Context) (*time.Duration, error) {
			next = time.Now().Add(jitter(w.config.ReapInterval))
			return nil, look(ctx)
		},
		standBy: func(ctx context.Context) {
			sleep(ctx, time.Until(next))
			w.jobs.await(ctx, name)
		},
	}
}

// runPeriodically runs a maintenance job until ctx ends. Each job has its own goroutine, so a slow job does not delay the others. A run's
// timeout is that of the worker's other calls, but at least a second and the job's interval. A shorter one would add to the load of a slow
// server, because a run that times out is rolled back and its connection replaced. So that such a server can still finish the work, the
// next run then gets twice the timeout, up to maintenanceTimeout.
//
// The first run waits for a random part of the interval, including the job's stagger. Otherwise workers for many namespaces, which start
// together and share a pool, would all need a connection at the same time.
func (w *Worker) runPeriodically(ctx context.Context, c maintenanceJob) {
	baseTimeout := min(max(c.interval, w.roundTimeout()), maintenanceTimeout)
	limit := baseTimeout
	sleep(ctx, rand.N(c.interval-maxStagger(c.interval)))
	for pause := (*time.Duration)(nil); ; {
		if pause == nil {
			c.standBy(ctx)
		} else {
			sleep(ctx, *pause)
		}
		if ctx.Err() != nil {
			return
		}
		var err error
		w.maintaining.RLock()
		jobCtx, cancel := w.db.WithTimeout(ctx, limit)
		pause, err = c.do(jobCtx)
		w.maintaining.RUnlock()
		if limit = min(2*limit, maintenanceTimeout); jobCtx.Err() == nil {
			limit = baseTimeout
		}
		cancel()
		if err != nil {
			pause = new(jitter(c.interval + w.db.Lag().Patience()))
			if ctx.Err() == nil {
				w.warn(c.name, err)
			}
		}
	}
}

// reap reclaims one batch of tasks from expired leases, whichever worker runs that job, and reports whether there were any.
func (w *Worker) reap(ctx context.Context) (more bool, err error) {
	reaped, err := callFor(ctx, w.db, conn.Maintenance, func(db gen.DB) (Reaped, error) {
		return gen.ReapLost(ctx, db, gen.ReapLostParams{Namespace: &w.client.namespace, TimeLimit: new(time.Second)})
	})
	return w.reportReaped(ctx, reaped), err
}

// reportReaped logs the tasks that the worker has reclaimed, claims again if there were any, and reports whether there were.
func (w *Worker) reportReaped(ctx context.Context, reaped Reaped) bool {
	if reaped.Requeued+reaped.Lost+reaped.Discarded == 0 {
		return false
	}
	level, what := slog.LevelInfo, "reclaimed tasks from expired leases"
	if reaped.Lost > 0 {
		level, what = slog.LevelError, what+"; those without an attempt left are LOST (pgqueue tasks --status LOST)"
	}
	w.log.Log(ctx, level, what, "requeued", reaped.Requeued, "lost", reaped.Lost, "discarded", reaped.Discarded)
	w.claimNow.notify()
	return true
}

// reapAbandoned terminates the transactions that lost workers have left open, and reclaims the tasks that those had locked.
func (w *Worker) reapAbandoned(ctx context.Context) (err error) {
	if w.endAbandoned(ctx) {
		_, err = w.reap(ctx)
	}
	return err
}

// unhandledTasksLogger returns a function that warns about tasks that wait in this worker's queues, but for which this worker has no
// handler. It warns once per task type and queue.
func (w *Worker) unhandledTasksLogger() func(ctx context.Context) error {
	logged := make(map[gen.UnhandledType]bool)
	return func(ctx context.Context) error {
		held := w.leases.forClaims()
		if held == nil || w.db.Lag() > 0 { // on a slow server, the tasks of all types wait
			return nil
		}
		types, err := workerCall(ctx, w, func(db gen.DB) ([]gen.UnhandledType, error) {
			return gen.ListUnhandled(ctx, db, gen.ListUnhandledParams{LeaseID: held.id, Namespace: &w.client.namespace})
		})
		for _, t := range types {
			if !logged[t] {
				logged[t] = true
				w.log.Warn("tasks of this type wait for another worker: this one has no handler for them", "name", t.TaskName, "queue", t.Queue)
			}
		}
		return err
	}
}
