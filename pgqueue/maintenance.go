package pgqueue

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// maintenance runs the periodic jobs of a namespace, for one Run of a [Worker] or a [Maintainer]. This file calls both "worker".
type maintenance struct {
	namespace    string
	log          *slog.Logger
	db           *conn.DB
	board        *jobBoard
	outages      *outageMonitor
	reapInterval time.Duration
	roundTimeout time.Duration // the shortest timeout for a run of a job
	noPruning    bool
	reclaimed    signal // tasks of expired leases can be claimed again; nil if nobody claims

	// running is read-locked while a job runs. With ExitWhenEmpty, the check for remaining work (drainer.step) write-locks it, so that the
	// check does not miss work that such a job is about to commit.
	running sync.RWMutex
}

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

func (m *maintenance) jobs() []maintenanceJob {
	watch := m.sharedJob("watch", wakeInterval)
	watch.standBy = m.board.awaitWatch
	all := []maintenanceJob{
		watch, m.sharedJob("reap", m.reapInterval), m.sharedJob("schedules", wakeInterval), m.sharedJob("wake", wakeInterval),
		m.sharedJob("archive", archiveInterval), m.findingJob("abandoned", m.reapAbandoned),
	}
	if !m.noPruning {
		all = append(all, m.sharedJob("prune", pruneInterval))
	}
	return all
}

// sharedJob returns the job of run_job that has this name.
func (m *maintenance) sharedJob(name string, interval time.Duration) maintenanceJob {
	p := gen.RunJobParams{Runner: m.board.runner, Job: name, Namespace: &m.namespace}
	standBy := func(ctx context.Context) {
		m.board.await(ctx, name)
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
		if name == "reap" && m.postponesReaping() {
			return new(jitter(min(interval, time.Second))), nil
		}
		result, err := callFor(ctx, m.db, purpose, func(db gen.DB) (gen.JobRun, error) { return gen.RunJob(ctx, db, p) })
		if err != nil {
			return nil, err
		}
		m.board.report(m.logWarnings(result.Overdue))
		m.reportReaped(ctx, Reaped{Requeued: result.Requeued, Lost: result.Lost, Discarded: result.Discarded})
		if result.NextRun == nil && p.Every != nil {
			return new(jitter(interval)), nil
		}
		return result.NextRun, nil
	}}
}

// logWarnings logs the warnings that run_job has listed among the overdue jobs, and returns the other elements.
func (m *maintenance) logWarnings(overdue []string) (jobs []string) {
	for _, element := range overdue {
		if warning, ok := strings.CutPrefix(element, "warning:"); ok {
			m.log.Warn("maintenance has found a problem", "problem", warning)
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
func (m *maintenance) findingJob(name string, look func(ctx context.Context) error) maintenanceJob {
	var next time.Time
	return maintenanceJob{
		name: name, interval: m.reapInterval,
		do: func(ctx context.Context) (*time.Duration, error) {
			next = time.Now().Add(jitter(m.reapInterval))
			return nil, look(ctx)
		},
		standBy: func(ctx context.Context) {
			sleep(ctx, time.Until(next))
			m.board.await(ctx, name)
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
func (m *maintenance) runPeriodically(ctx context.Context, c maintenanceJob) {
	baseTimeout := min(max(c.interval, m.roundTimeout), maintenanceTimeout)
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
		m.running.RLock()
		jobCtx, cancel := m.db.WithTimeout(ctx, limit)
		pause, err = c.do(jobCtx)
		m.running.RUnlock()
		if limit = min(2*limit, maintenanceTimeout); jobCtx.Err() == nil {
			limit = baseTimeout
		}
		cancel()
		if err != nil {
			pause = new(jitter(c.interval + m.db.Lag().Patience()))
			if ctx.Err() == nil {
				m.outages.warn(c.name, err)
			}
		}
	}
}

// postponesReaping reports whether it is too soon after an outage to reclaim tasks. The outage may have let the leases of live workers
// expire, including this one's. They first get the time for a heartbeat, which saves their lease and so the outcomes that they still hold.
func (m *maintenance) postponesReaping() bool { return m.outages.disruptedWithin(m.roundTimeout) }

// reap reclaims one batch of tasks from expired leases, whichever worker runs that job, and reports whether there may be more.
func (m *maintenance) reap(ctx context.Context) (more bool, err error) {
	if m.postponesReaping() {
		return true, nil
	}
	reaped, err := callFor(ctx, m.db, conn.Maintenance, func(db gen.DB) (Reaped, error) {
		return gen.ReapLost(ctx, db, gen.ReapLostParams{Namespace: &m.namespace, TimeLimit: new(time.Second)})
	})
	return m.reportReaped(ctx, reaped), err
}

// reportReaped logs the tasks that the worker has reclaimed, claims again if there were any, and reports whether there were.
func (m *maintenance) reportReaped(ctx context.Context, reaped Reaped) bool {
	if reaped.Requeued+reaped.Lost+reaped.Discarded == 0 {
		return false
	}
	level, what := slog.LevelInfo, "reclaimed tasks from expired leases"
	if reaped.Lost > 0 {
		level, what = slog.LevelError, what+"; those without an attempt left are LOST (pgqueue tasks --status LOST)"
	}
	m.log.Log(ctx, level, what, "requeued", reaped.Requeued, "lost", reaped.Lost, "discarded", reaped.Discarded)
	m.reclaimed.notify()
	return true
}

// reapAbandoned terminates the transactions that lost workers have left open, and reclaims the tasks that those had locked.
func (m *maintenance) reapAbandoned(ctx context.Context) (err error) {
	if m.endAbandoned(ctx) {
		_, err = m.reap(ctx)
	}
	return err
}
