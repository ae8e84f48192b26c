package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/cluster"
	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	oneServer = "one server"
	twoNodes  = "2 nodes, routed"
	fourNodes = "4 nodes, routed"
	lifeCells = "whole life"
)

// citusWorkload measures server CPU per task on Citus.
func citusWorkload() workload {
	return workload{"citus", func(e *env) []group {
		if !cluster.Available() || e.network != nil { // the clusters have no production profile
			return nil
		}
		var groups []group
		for _, cell := range []struct {
			name string
			work citusWork
		}{
			{"enqueue", inSQL(func(ctx context.Context, s *citusSession) (int, error) {
				return 1, s.expect(ctx, "select disposition = 'CREATED' from pgqueue.enqueue('order', $2, namespace => $1)", newOrder(s.next()))
			})},
			{"unique enqueue, new key", inSQL(func(ctx context.Context, s *citusSession) (int, error) { return 1, s.enqueue(ctx, s.next(), true) })},
			{"unique enqueue, duplicate", inSQL(func(ctx context.Context, s *citusSession) (int, error) { return 1, s.enqueue(ctx, 0, s.next() == 1) })},
			{"enqueue, claim and complete singly", inSQL(singleLife)},
			{lifeCells + " in batches of 100, SQL", inSQL(batchLife)},
			{lifeCells + " in batches of 100, Go client and workers", inGo},
		} {
			g := group{Name: cell.name, rounds: e.rounds}
			for _, t := range []topology{{oneServer, 0, false}, {"2 nodes, through the coordinator", 2, false}, {twoNodes, 2, true}, {fourNodes, 4, true}} {
				g.Variants = append(g.Variants, variant{Name: t.name, run: func(ctx context.Context, _ int) (sample, error) { return e.onTopology(ctx, t, cell.work) }})
			}
			groups = append(groups, g)
		}
		return groups
	}}
}

// citusStep does one unit of the measured work, such as one enqueue or one batch, and returns the number of tasks that it processed.
type citusStep func() (int, error)

// citusWork sets up the work of one namespace, and returns the step to repeat. It may start goroutines with background.Go, and these must
// exit when ctx ends.
type citusWork func(ctx context.Context, at citusTarget, background *errgroup.Group) (citusStep, error)

type citusSession struct {
	conn             *pgx.Conn
	namespace, lease string
	number           int
}

func (s *citusSession) next() int {
	s.number++
	return s.number
}

// expect runs a query that must return true. $1 is the namespace.
func (s *citusSession) expect(ctx context.Context, query string, args ...any) error {
	var ok bool
	if err := s.conn.QueryRow(ctx, query, append([]any{s.namespace}, args...)...).Scan(&ok); err != nil || ok {
		return err
	}
	return fmt.Errorf("unexpected result of %s", query)
}

func (s *citusSession) enqueue(ctx context.Context, number int, created bool) error {
	o := newOrder(number)
	return s.expect(ctx, "select (disposition = 'CREATED') = $4 from pgqueue.enqueue_unique('order', $2, active_key => $3, namespace => $1)", o, o.key(), created)
}

func (s *citusSession) claim(ctx context.Context, tasks int) (ids [][16]byte, err error) {
	rows, err := s.conn.Query(ctx, "select id, payload from pgqueue.claim($2, max_tasks => $3, namespace => $1)", s.namespace, s.lease, tasks)
	if err != nil {
		return nil, err
	}
	ids, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (id [16]byte, err error) {
		err = row.Scan(&id, nil)
		return id, err
	})
	if err == nil && len(ids) != tasks {
		err = fmt.Errorf("claimed %d of %d tasks", len(ids), tasks)
	}
	return ids, err
}

func singleLife(ctx context.Context, s *citusSession) (int, error) {
	if err := s.enqueue(ctx, s.next(), true); err != nil {
		return 0, err
	}
	ids, err := s.claim(ctx, 1)
	if err != nil {
		return 0, err
	}
	return 1, s.expect(ctx, "select pgqueue.complete($2, 1, namespace => $1) = 'OK'", ids[0])
}

func batchLife(ctx context.Context, s *citusSession) (int, error) {
	const size = 100
	names, orders, keys, leases := make([]string, size), make([]order, size), make([]string, size), make([]int, size)
	for i := range size {
		orders[i] = newOrder(s.next())
		names[i], keys[i], leases[i] = taskName, orders[i].key(), 1
	}
	if err := s.expect(ctx, "select every(disposition = 'CREATED') from pgqueue.enqueue_arrays($2, $3, active_keys => $4, namespace => $1)", names, orders, keys); err != nil {
		return 0, err
	}
	ids, err := s.claim(ctx, size)
	if err != nil {
		return 0, err
	}
	return size, s.expect(ctx, "select count(*) = 0 from pgqueue.complete_many($2, $3, namespace => $1)", ids, leases)
}

func inSQL(step func(context.Context, *citusSession) (int, error)) citusWork {
	return func(ctx context.Context, at citusTarget, background *errgroup.Group) (citusStep, error) {
		config := at.pool.Config().ConnConfig
		if at.router != nil {
			config.Fallbacks, config.TLSConfig = nil, nil
			if err := at.pool.QueryRow(ctx, "select host, port from pgqueue.namespace_node($1)", at.namespace).Scan(&config.Host, &config.Port); err != nil {
				return nil, err
			}
		}
		conn, err := pgx.ConnectConfig(ctx, config)
		if err != nil {
			return nil, err
		}
		background.Go(func() error {
			<-ctx.Done()
			return conn.Close(context.WithoutCancel(ctx))
		})
		s := &citusSession{conn: conn, namespace: at.namespace}
		err = conn.QueryRow(ctx, "select pgqueue.open_lease('bench', '1 hour', namespace => $1)", at.namespace).Scan(&s.lease)
		return func() (int, error) { return step(ctx, s) }, err
	}
}

// inGo starts a Go worker, and returns a citusStep that waits until the worker's backlog is small enough and then enqueues a batch. Because
// a real worker runs the tasks, the measurement includes its heartbeats and maintenance.
func inGo(ctx context.Context, at citusTarget, background *errgroup.Group) (citusStep, error) {
	client, err := pgqueue.NewClient(ctx, at.pool, pgqueue.Config{Namespace: at.namespace, Router: at.router, Logger: quietLogger()})
	if err != nil {
		return nil, err
	}
	backlog := make(chan struct{}, 1000)
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: workerConcurrency})
	pgqueue.Handle(w, uniqueOrder, func(context.Context, *pgqueue.Task[order]) error {
		<-backlog
		return nil
	})
	background.Go(func() error { return w.Run(ctx) })
	q, sent := &pgqueueQueue{client: client, kind: withoutOptions}, 0
	return func() (int, error) {
		for range steadyBatch {
			select {
			case backlog <- struct{}{}:
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		}
		sent += steadyBatch
		return q.enqueueMany(ctx, numbers(sent-steadyBatch, sent))
	}, nil
}

// repeatSteps runs the steps concurrently, repeating each until length has elapsed, and returns the sum of their task counts.
func repeatSteps(steps []citusStep, length time.Duration) (total int, err error) {
	var all errgroup.Group
	var mu sync.Mutex
	for _, step := range steps {
		all.Go(func() error {
			for end := time.Now().Add(length); time.Now().Before(end); {
				tasks, err := step()
				if err != nil {
					return err
				}
				mu.Lock()
				total += tasks
				mu.Unlock()
			}
			return nil
		})
	}
	err = all.Wait()
	return total, err
}
