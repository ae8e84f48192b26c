package pgqueue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/internal/conn"
)

// MaintainerConfig configures a [Maintainer].
type MaintainerConfig struct {
	// NoPruning disables the deletion of tasks that are past their retention, as in WorkerConfig.
	NoPruning bool
	// Logger defaults to the client's logger.
	Logger *slog.Logger
}

// Maintainer runs a [Worker]'s maintenance jobs for the client's namespace, but does not run tasks. It reclaims tasks from expired leases,
// runs schedules, wakes waiting tasks, discards expired ones, archives and prunes. Use it if the workers do no maintenance of their own, or
// scale to zero. Any number of maintainers and workers can run concurrently.
//
// It opens no lease, so it does not count as a worker. Its database role needs the privileges that the SQL function pgqueue.grant_worker
// grants.
type Maintainer struct {
	client    *Client
	log       *slog.Logger
	noPruning bool
	outages   *outageMonitor
	board     *jobBoard

	running     atomic.Bool
	maintenance *maintenance // of the current Run

	mu sync.Mutex
	// failing holds the error of each job whose last run failed. It is nil until Run has started the jobs.
	failing map[string]error
}

// NewMaintainer creates a maintainer. Start it with [Maintainer.Run].
func NewMaintainer(client *Client, config MaintainerConfig) *Maintainer {
	log := cmp.Or(config.Logger, client.log).With("namespace", client.namespace)
	m := &Maintainer{client: client, log: log, noPruning: config.NoPruning, outages: newOutageMonitor(log)}
	m.board = newJobBoard(func() conn.Lag { return m.maintenance.db.SuspectedLag() })
	return m
}

// Run does maintenance until ctx is cancelled, and then returns nil. It returns an error only if it cannot start. Later failures are logged
// and retried.
func (m *Maintainer) Run(ctx context.Context) error {
	if m.running.Swap(true) {
		return errors.New("pgqueue: the maintainer is already running")
	}
	defer m.running.Store(false)
	db, release, err := m.client.db.ForWorker(ctx)
	if err == nil {
		defer release()
		m.maintenance = &maintenance{
			namespace: m.client.namespace, log: m.log, db: db, board: m.board, outages: m.outages,
			reapInterval: defaultReapInterval, roundTimeout: maxCallTimeout, noPruning: m.noPruning,
		}
		first, cancel := context.WithTimeout(ctx, maintenanceTimeout)
		// Run one job now, so that Run returns an error if the role lacks a privilege.
		_, err = m.maintenance.reap(first)
		cancel()
	}
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return addRemedy(err, m.client.db.Role, "grant_worker")
	}

	m.setFailing(make(map[string]error))
	defer m.setFailing(nil)
	m.log.Info("maintenance started", "version", version())
	var jobs sync.WaitGroup
	jobs.Go(func() { m.outages.watch(ctx, db) })
	for _, c := range m.maintenance.jobs() {
		jobs.Go(func() { m.maintenance.runPeriodically(ctx, m.recordingFailures(c)) })
	}
	jobs.Wait()
	return nil
}

func (m *Maintainer) setFailing(failing map[string]error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failing = failing
}

// recordingFailures wraps a job so that a failed run stores its error in m.failing, for Check to report, and a successful run removes it.
func (m *Maintainer) recordingFailures(c maintenanceJob) maintenanceJob {
	do := c.do
	c.do = func(ctx context.Context) (*time.Duration, error) {
		pause, err := do(ctx)
		m.mu.Lock()
		defer m.mu.Unlock()
		if err != nil {
			m.failing[c.name] = err
		} else {
			delete(m.failing, c.name)
		}
		return pause, err
	}
	return c
}

// Check returns nil if the maintainer is running and the latest run of each maintenance job neither failed nor timed out. It does not call
// the database. The error names only jobs and SQLSTATEs, so it is safe to show on a public health endpoint.
func (m *Maintainer) Check() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failing == nil {
		return errors.New("maintenance is not running")
	} else if len(m.failing) == 0 {
		return nil
	} else if m.outages.outage.Load() {
		return errors.New("the database is unavailable")
	}
	jobs := slices.Sorted(maps.Keys(m.failing))
	for i, name := range jobs {
		if server := serverError(m.failing[name]); server != nil {
			jobs[i] += " (SQLSTATE " + server.Code + ")"
		}
	}
	return fmt.Errorf("maintenance jobs are failing: %s", strings.Join(jobs, ", "))
}
