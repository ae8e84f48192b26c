package hammer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const codeDeadlock = "40P01"

// run holds the state of a running stress test.
type run struct {
	options   Options
	pool      *pgxpool.Pool
	client    *pgqueue.Client
	namespace string

	mu       sync.Mutex
	summary  summary
	problems []string
	found    int
	// created maps the ID of each task to the key of the enqueue that created it. reused maps the ID of each task that an enqueue returned
	// as a duplicate to the key of that enqueue.
	created, reused map[pgqueue.TaskID]string
	// held maps each key to the ID of the running task that has it. Producers also put a task's key in its payload, and workers fill this
	// map from the payloads. The map is thus independent of the deduplication code under test.
	held sync.Map
	stop func() // stops the producers
	// batches counts the batches started.
	batches atomic.Int64
}

func (r *run) problem(format string, args ...any) {
	if r.found++; len(r.problems) < maxShown {
		r.problems = append(r.problems, fmt.Sprintf(format, args...))
	}
	if r.options.FailFast {
		r.stop()
	}
}

func (r *run) violation(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.summary.Violations++
	r.problem("violation: "+format, args...)
}

// fail records an unexpected error.
func (r *run) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var server *pgconn.PgError
	if errors.As(err, &server) && server.Where != "" {
		err = fmt.Errorf("%w\n%s", err, server.Where)
	}
	if server != nil && server.Code == codeDeadlock {
		r.summary.Deadlocks++
	} else {
		r.summary.Errors++
	}
	r.problem("error: %v", err)
}

// run starts the producers and workers. When the producers are done and the workers have finished every task, it checks the database's
// invariants and the enqueue receipts.
func (r *run) run(ctx context.Context) error {
	if r.options.Batches {
		if err := r.client.Register(ctx, declared); err != nil {
			return err
		}
	}
	connections, err := r.connect(ctx)
	if err != nil {
		return err
	}
	begin := time.Now()
	producing, stopProducing := context.WithCancel(ctx)
	defer stopProducing()
	if !r.options.Batches {
		producing, stopProducing = context.WithTimeout(ctx, r.options.Duration)
		defer stopProducing()
	}
	r.stop = stopProducing
	working, stopWorking := context.WithCancel(ctx)
	defer stopWorking()
	var producers, workers sync.WaitGroup
	for n := range r.options.Sessions {
		producers.Go(func() {
			l := &ledger{created: map[pgqueue.TaskID]string{}, reused: map[pgqueue.TaskID]string{}}
			if r.options.Batches {
				r.produceBatches(producing, n, l)
			} else {
				r.produce(producing, connections[n], l)
			}
			r.add(l)
		})
	}
	for n := range r.options.Workers {
		workers.Go(func() { r.work(ctx, working, n) })
	}
	workers.Go(func() { r.watch(working) })
	producers.Wait()
	r.mu.Lock()
	r.summary.Seconds = time.Since(begin).Seconds()
	r.mu.Unlock()
	stopWorking()
	workers.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted: %w", context.Cause(ctx))
	}
	r.invariants(ctx)
	return r.reconcile(ctx)
}

// connect acquires a connection for each producer in advance, so that connecting does not count toward the test's duration. With
// Options.Batches it returns none, because the producers then use the pool.
func (r *run) connect(ctx context.Context) ([]*pgxpool.Conn, error) {
	if r.options.Batches {
		return nil, nil
	}
	connections, errs := make([]*pgxpool.Conn, r.options.Sessions), make([]error, r.options.Sessions)
	var all sync.WaitGroup
	for n := range connections {
		all.Go(func() { connections[n], errs[n] = r.pool.Acquire(ctx) })
	}
	all.Wait()
	err := errors.Join(errs...)
	if err != nil {
		for _, c := range connections {
			if c != nil {
				c.Release()
			}
		}
	}
	return connections, err
}

// watch periodically checks the database's invariants while the load runs.
func (r *run) watch(ctx context.Context) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			r.invariants(ctx)
		}
	}
}

// ledger records the receipts of one session.
type ledger struct {
	batches, calls, createdCount, reusedCount, rejected int
	created, reused                                     map[pgqueue.TaskID]string
}

func (l *ledger) note(id pgqueue.TaskID, key string, created bool) {
	if created {
		l.createdCount++
		l.created[id] = key
	} else {
		l.reusedCount++
		l.reused[id] = key
	}
}

func (r *run) add(l *ledger) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.summary.Batches += l.batches
	r.summary.Calls += l.calls
	r.summary.Created += l.createdCount
	r.summary.Reused += l.reusedCount
	r.summary.Refused += l.rejected
	for id := range l.created {
		if _, twice := r.created[id]; twice {
			r.summary.Violations++
			r.problem("violation: task %s was created twice", id)
		}
	}
	maps.Copy(r.created, l.created)
	maps.Copy(r.reused, l.reused)
}

// reconcile records a violation if the enqueue receipts are inconsistent. Each reused task must have been created with the key for which it
// was returned, and the number of created tasks must equal the number of settled and pending tasks. Without Options.Batches, each call must
// also have produced a receipt or an error.
func (r *run) reconcile(ctx context.Context) error {
	for id, key := range r.reused {
		if made, known := r.created[id]; !known {
			r.violation("task %s was returned for key %s, but no call created it", id, key)
		} else if made != key {
			r.violation("task %s was created with key %s and returned for key %s", id, made, key)
		}
	}
	stats, err := r.client.Stats(ctx)
	if err != nil {
		return err
	}
	stored := int64(r.summary.Settled)
	for _, s := range stats {
		stored += s.Ready + s.Scheduled + s.Running
	}
	if n := len(r.created); n != r.summary.Created || stored != int64(n) {
		r.violation("%d results report %d created tasks, but the database has had %d", r.summary.Created, n, stored)
	}
	if results := r.summary.Created + r.summary.Reused + r.summary.Refused; results+r.summary.Errors+r.summary.Deadlocks < r.summary.Calls && !r.options.Batches {
		r.violation("%d calls returned %d results", r.summary.Calls, results)
	}
	return nil
}

// produce enqueues tasks with random active keys until ctx ends, and makes at least one call. It checks that every call returns exactly one
// row with a task ID. If one task was running with the call's key from before the call until after it, the call must return that task's ID.
func (r *run) produce(ctx context.Context, conn *pgxpool.Conn, l *ledger) {
	defer conn.Release()
	// Do not cancel the last call when time is up, because its outcome would be unknown.
	calling := context.WithoutCancel(ctx)
	for first := true; first || ctx.Err() == nil; first = false {
		key := r.anyKey()
		l.calls++
		payload := quote(key)
		before, held := r.held.Load(string(payload))
		got, err := gen.EnqueueUnique(calling, conn, gen.EnqueueUniqueParams{TaskName: "hammer", Payload: payload, ActiveKey: &key, Namespace: &r.namespace})
		after, still := r.held.Load(string(payload))
		switch {
		case err != nil:
			r.fail(err)
		case got.TaskID == nil:
			r.violation("key %s: the result has no id: %+v", key, got)
		default:
			l.note(*got.TaskID, key, got.Disposition == pgqueue.Created)
			if held && still && before == after && *got.TaskID != before {
				r.violation("key %s: task %s was running throughout, but the call returned %s", key, before, *got.TaskID)
			}
		}
	}
}
