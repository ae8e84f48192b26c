package pgqueue

// This file lets a worker notice that another process has replaced what its client declared. See "Releases" in functions/README.md.

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/gen"
)

// maxWatchedOwners bounds the memory and the comparisons of a program that has an owner of schedules for each tenant.
const maxWatchedOwners = 16

// ownDeclarations holds what a client has passed to Register and Schedules, in the format of pgqueue.compare_declarations.
type ownDeclarations struct {
	mu        sync.Mutex
	types     map[string]map[string]any
	schedules map[string]json.RawMessage
	changes   atomic.Int64
}

func newOwnDeclarations() *ownDeclarations {
	return &ownDeclarations{types: make(map[string]map[string]any), schedules: make(map[string]json.RawMessage)}
}

func (d *ownDeclarations) setType(p gen.DeclareTaskParams) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.types[p.TaskName] = typeArguments(p)
	d.changes.Add(1)
}

func (d *ownDeclarations) setSchedules(owner string, schedules json.RawMessage) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.schedules[owner] != nil || len(d.schedules) < maxWatchedOwners {
		d.schedules[owner] = schedules
		d.changes.Add(1)
	}
}

func (d *ownDeclarations) params() (p gen.CompareDeclarationsParams, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p.Types, err = json.Marshal(d.types); err == nil {
		p.Schedules, err = json.Marshal(d.schedules)
	}
	return p, err
}

// declarationWatch compares the client's declarations with the stored ones whenever either have changed. It makes no call otherwise.
type declarationWatch struct {
	worker *Worker

	// As of the last comparison:
	storedVersion string
	ownChanges    int64
	lease         *lease
	differences   []string
}

func (w *Worker) declarationJob() maintenanceJob {
	watch := &declarationWatch{worker: w}
	return maintenanceJob{name: "compare declarations", interval: wakeInterval, do: watch.compare, standBy: watch.standBy}
}

func (d *declarationWatch) standBy(ctx context.Context) {
	for !d.outdated() {
		select {
		case <-d.worker.board.reported:
		case <-ctx.Done():
			return
		}
	}
}

func (d *declarationWatch) outdated() bool {
	w := d.worker
	changes, held := w.client.declarations.changes.Load(), w.leases.forClaims()
	if changes == 0 || held == nil {
		return false
	}
	// The differences are recorded in the lease, so a new lease needs them again.
	return changes != d.ownChanges || value(w.board.declarations.Load()) != d.storedVersion || len(d.differences) > 0 && held != d.lease
}

func (d *declarationWatch) compare(ctx context.Context) (next *time.Duration, err error) {
	w := d.worker
	version, changes, held := value(w.board.declarations.Load()), w.client.declarations.changes.Load(), w.leases.forClaims()
	p, err := w.client.declarations.params()
	if err != nil || held == nil {
		return nil, err
	}
	p.LeaseID, p.Namespace = held.id, &w.client.namespace
	differences, err := workerCall(ctx, w, func(db gen.DB) ([]string, error) { return gen.CompareDeclarations(ctx, db, p) })
	if err == nil {
		d.log(differences)
		d.storedVersion, d.ownChanges, d.lease, d.differences = version, changes, held, differences
	}
	return nil, err
}

func (d *declarationWatch) log(differences []string) {
	for _, difference := range differences {
		if !slices.Contains(d.differences, difference) {
			d.worker.log.Warn("a stored declaration differs from this program's, and applies instead", "difference", difference)
		}
	}
	if len(differences) == 0 && len(d.differences) > 0 {
		d.worker.log.Info("the stored declarations match this program's again")
	}
}
