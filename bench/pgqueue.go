package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql"
)

func pgqueueSystem() system {
	return system{
		name: "pgqueue", module: "github.com/pgqueue/pgqueue",
		install: sql.Migrate, tables: pgqueueTables,
		open: func(ctx context.Context, pool *pgxpool.Pool) (queue, error) { return openPgqueue(ctx, pool) },
	}
}

func pgqueueTables(ctx context.Context, conn *pgx.Conn) ([]string, error) {
	// The error of Query can be ignored here, because CollectRows returns it too.
	rows, _ := conn.Query(ctx, `select c.oid::regclass::text from pg_class c
		where c.relnamespace = 'pgqueue'::regnamespace and c.relkind = 'r' and c.relname not like 'schema\_%' and c.relname <> 'retention'`)
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

type pgqueueQueue struct {
	pool   *pgxpool.Pool
	client *pgqueue.Client
	kind   requestKind
	// resourceKey returns the resource key for each task that load enqueues. If it is nil, the tasks have no resource key.
	resourceKey  func() string
	resourceCost func() int // if set, the cost of each task for its resource key
	// sequenceKey returns the sequence key of the nth task that load enqueues. If it is nil, the tasks have no sequence key.
	sequenceKey func(n int) string
	// grouped makes load enqueue a pgqueue group: one of the loaded tasks waits for all the others, which are the group's members.
	grouped bool
	queueOf func(number int) string // see router
}

func openPgqueue(ctx context.Context, pool *pgxpool.Pool) (*pgqueueQueue, error) {
	return openPgqueueFor(ctx, pool, headline)
}

func openPgqueueFor(ctx context.Context, pool *pgxpool.Pool, kind requestKind) (*pgqueueQueue, error) {
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: quietLogger()})
	if err != nil {
		return nil, err
	}
	q := &pgqueueQueue{pool: pool, client: client, kind: kind}
	if kind.declare != nil {
		err = kind.declare(ctx, q)
	}
	return q, err
}

func (q *pgqueueQueue) enqueue(ctx context.Context, number int) (bool, error) {
	receipt, err := q.client.Enqueue(ctx, q.kind.request(number))
	return receipt.Created(), err
}

func (q *pgqueueQueue) enqueueTx(ctx context.Context, tx pgx.Tx, number int) (bool, error) {
	r := q.kind.request(number)
	if q.queueOf != nil {
		r.Queue = q.queueOf(number)
	}
	receipt, err := q.client.EnqueueTx(ctx, tx, r)
	return receipt.Created(), err
}

func (q *pgqueueQueue) route(queueOf func(int) string) { q.queueOf = queueOf }

func (q *pgqueueQueue) enqueueMany(ctx context.Context, numbers []int) (int, error) {
	requests := make([]pgqueue.Request, len(numbers))
	for i, n := range numbers {
		requests[i] = q.kind.request(n)
	}
	outcomes, err := q.client.EnqueueMany(ctx, requests, pgqueue.BatchOptions{})
	created := 0
	for i := range outcomes {
		if outcomes[i].Created() {
			created++
		}
	}
	return created, err
}

func (q *pgqueueQueue) enqueuePlain(ctx context.Context, number int) error {
	_, err := plainOrder.Enqueue(ctx, q.client, newOrder(number))
	return err
}

func (q *pgqueueQueue) enqueueDelayed(ctx context.Context) error {
	_, err := plainOrder.Enqueue(ctx, q.client, newOrder(0), pgqueue.WithDelay(24*time.Hour))
	return err
}

func (q *pgqueueQueue) load(ctx context.Context, tasks int) error {
	if !q.grouped {
		return q.loadInto(ctx, tasks, pgqueue.TaskID{})
	}
	last, err := q.client.OpenGroup(ctx, plainOrder.Request(newOrder(0)))
	if err != nil {
		return err
	}
	if err := q.loadInto(ctx, tasks-1, last.TaskID); err != nil {
		return err
	}
	return q.client.SealGroup(ctx, last.TaskID, pgqueue.GroupOptions{NeedsSuccess: true})
}

func (q *pgqueueQueue) loadInto(ctx context.Context, tasks int, group pgqueue.TaskID) error {
	return batches(tasks, func(from, to int) error {
		requests := make([]pgqueue.Request, 0, to-from)
		for n := from; n < to; n++ {
			r := plainOrder.Request(newOrder(n), pgqueue.WithGroup(group))
			if q.resourceKey != nil {
				r.ResourceKeys = []string{q.resourceKey()}
			}
			if q.resourceCost != nil {
				r.ResourceCosts = map[string]int{r.ResourceKeys[0]: q.resourceCost()}
			}
			if q.sequenceKey != nil {
				r.SequenceKey = q.sequenceKey(n)
			}
			requests = append(requests, r)
		}
		_, err := q.client.EnqueueMany(ctx, requests, pgqueue.BatchOptions{})
		return err
	})
}

func (q *pgqueueQueue) busy(ctx context.Context) (busy bool, err error) {
	err = q.pool.QueryRow(ctx, "select exists (select from pgqueue.task_live where status in ('READY', 'RUNNING'))").Scan(&busy)
	return busy, err
}

// count returns the numbers of pending and successful tasks. If they add up to at most 100,000, it also checks the queue's invariants.
func (q *pgqueueQueue) count(ctx context.Context) (c counts, err error) {
	err = q.pool.QueryRow(ctx, `select count(*) filter (where status in ('READY', 'RUNNING')), count(*) filter (where status = 'SUCCESSFUL')
		from pgqueue.task_view`).Scan(&c.pending, &c.settled)
	if err != nil || c.pending+c.settled > 100_000 {
		return c, err
	}
	var violations int
	if err := q.pool.QueryRow(ctx, "select count(*) from pgqueue.check_invariants()").Scan(&violations); err != nil {
		return c, err
	}
	if violations > 0 {
		return c, fmt.Errorf("pgqueue.check_invariants() finds %d violations", violations)
	}
	return c, nil
}

func (q *pgqueueQueue) work(ctx context.Context, config workConfig) error {
	if config.retention > 0 {
		if err := q.client.SetRetention(ctx, pgqueue.RetentionOptions{Retention: &config.retention}); err != nil {
			return err
		}
	}
	w := pgqueue.NewWorker(q.client, pgqueue.WorkerConfig{Concurrency: config.concurrency, Queues: config.queues})
	for _, taskType := range []*pgqueue.TaskType[order]{plainOrder, headlineOrder} {
		pgqueue.Handle(w, taskType, func(_ context.Context, task *pgqueue.Task[order]) error {
			config.start(task.Args.Number)
			return nil
		})
	}
	return w.Run(ctx)
}

// pgqueueSQLSystem makes single keyed enqueues through SQL instead of the Go client, as an application in another language would.
func pgqueueSQLSystem() system {
	s := pgqueueSystem()
	s.name = "pgqueue, SQL"
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		return &pgqueueSQLQueue{q}, err
	}
	return s
}

type pgqueueSQLQueue struct{ *pgqueueQueue }

func (q *pgqueueSQLQueue) enqueue(ctx context.Context, number int) (bool, error) {
	o := newOrder(number)
	payload, err := json.Marshal(o)
	if err != nil {
		return false, err
	}
	var id, disposition string
	err = q.pool.QueryRow(ctx, `select task_id::text, disposition::text
		from pgqueue.enqueue_unique(task_name => $1, payload => $2, active_key => $3, metadata => $4)`,
		headlineOrder.Name(), string(payload), o.key(), string(traceMetadata())).Scan(&id, &disposition)
	return disposition == "CREATED", err
}

// pgqueueKeysSystem gives each loaded task its own resource key.
func pgqueueKeysSystem() system {
	s := pgqueueSystem()
	s.name = "pgqueue, resource keys"
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		if err != nil {
			return nil, err
		}
		q.resourceKey = func() string { return "order:" + rand.Text() }
		return q, nil
	}
	return s
}

// pgqueueGroupSystem loads its tasks as a pgqueue group, in which one task waits for all the others.
func pgqueueGroupSystem() system {
	s := pgqueueSystem()
	s.name = grouped
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		if err != nil {
			return nil, err
		}
		q.grouped = true
		return q, nil
	}
	return s
}

// pgqueueZeroRetentionSystem deletes each task as it completes, as graphile-worker does.
func pgqueueZeroRetentionSystem() system {
	s := pgqueueSystem()
	s.name = zeroRetention
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		if err != nil {
			return nil, err
		}
		return &pgqueueZeroRetentionQueue{q}, q.client.SetRetention(ctx, pgqueue.RetentionOptions{Retention: new(time.Duration)})
	}
	return s
}

type pgqueueZeroRetentionQueue struct{ *pgqueueQueue }

func (q *pgqueueZeroRetentionQueue) count(ctx context.Context) (counts, error) {
	c, err := q.pgqueueQueue.count(ctx)
	if c.settled > 0 {
		return c, fmt.Errorf("%d tasks are settled and not deleted", c.settled)
	}
	c.settled = noHistory
	return c, err
}

// quietLogger logs only errors.
func quietLogger() *slog.Logger {
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
}
