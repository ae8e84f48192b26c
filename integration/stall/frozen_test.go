package stall_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// L29: a frozen Go worker does not hold up other workers, no matter at which message of the PostgreSQL protocol it freezes. The other
// workers still run their own tasks exactly once. After its lease has expired, the frozen worker holds no tasks or locks.
func TestL29_FrozenWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, level := range sample(t, []string{readCommitted, repeatableRead}, 1) {
		t.Run(level, func(t *testing.T) {
			t.Parallel()
			pool := newDatabase(t, level, pgtest.Private()).DirectPool(t, atLevel(readCommitted))
			for name, bytes := range map[string]int{"small": 10, "large": 1_000_000} {
				t.Run(name, func(t *testing.T) {
					points := (&frozenCase{pool: pool, bytes: bytes}).run(t, "")
					// Drop redundant freeze points (see proxy). With large payloads, keep only the points of statements that send or
					// receive a large message. Preparing a statement depends on neither the payload nor the isolation level, so keep the
					// "prepare" points only for small payloads at READ COMMITTED.
					seen := slices.Clone(points)
					points = slices.DeleteFunc(points, func(point string) bool {
						return bytes > largeMessage && !hasLargeMessage(seen, point) ||
							strings.HasPrefix(point, "prepare ") && (bytes > largeMessage || level != readCommitted)
					})
					slices.Sort(points)
					var missed atomic.Int64 // points that a rerun did not reach, because a worker's messages vary slightly with timing
					t.Cleanup(func() {
						if int(missed.Load()) > len(points)/2 {
							t.Errorf("the worker did not reach %d of %d points", missed.Load(), len(points))
						}
					})
					for _, point := range sample(t, points, 1) {
						t.Run(point, func(t *testing.T) {
							t.Parallel()
							if !slices.Contains((&frozenCase{pool: pool, bytes: bytes}).run(t, point), point) {
								missed.Add(1)
								t.Skip("the worker did not send this message again")
							}
						})
					}
				})
			}
		})
	}
}

// hasLargeMessage reports whether points contains a large message of the same SQL statement as point. See proxy for the format of a point.
func hasLargeMessage(points []string, point string) bool {
	statement := point[:strings.IndexAny(point, "<>")]
	return slices.ContainsFunc(points, func(other string) bool {
		return other[:strings.IndexAny(other, "<>")] == statement && strings.HasSuffix(other, " large")
	})
}

type frozenCase struct {
	pool  *pgxpool.Pool // bypasses the proxy
	bytes int           // the size of each payload and result

	namespace string
}

// run starts a worker behind a proxy, has it run one task of each kind, and shuts it down. If the worker reaches the given freeze point
// (see proxy), the proxy freezes the worker and run calls c.check. run returns the freeze points that the worker reached.
func (c *frozenCase) run(t *testing.T, point string) []string {
	t.Helper()
	c.namespace = newNamespace()
	p := newProxy(point)
	victim := c.startVictim(t, p)
	defer func() {
		p.close()
		if victim := <-victim; victim != nil {
			victim.shutDown(t)
		}
	}()
	until := func(what, query string) {
		eventually(t, what, func() []string {
			if p.isFrozen() {
				return nil
			}
			return values[string](t, c.pool, query, c.namespace)
		})
	}
	exec(t, c.pool, `select pgqueue.enqueue('endless', resource_keys => '{endless}', namespace => $1::text)`, c.namespace)
	until("the first claim", `select name from pgqueue.task_view where namespace = $1::text and status = 'READY'`)
	exec(t, c.pool, `select pgqueue.enqueue(n, to_jsonb(repeat('x', $2::integer)), resource_keys => array[n], namespace => $1::text)
		from unnest('{plain,result,fail,snooze,progress,step,guard}'::text[]) n`, c.namespace, c.bytes)
	until("the worker's tasks", `select name from pgqueue.task_view where namespace = $1::text and name <> 'endless' and status <> 'SUCCESSFUL'`)
	until("a heartbeat", `select 'one' where not exists (select from pgqueue.lease where namespace = $1::text and renewed_at > opened_at)`)
	if !p.isFrozen() {
		w := <-victim
		victim <- w
		w.stop()
		select {
		case <-w.ended:
		case <-p.frozen:
		}
	}
	if p.isFrozen() {
		c.check(t)
	}
	return p.seen()
}

// startVictim starts the worker that p will freeze, and sends the worker on the returned channel. It does so in a goroutine, because p may
// freeze the connections while the worker's client is still being created. In that case the channel receives nil.
func (c *frozenCase) startVictim(t *testing.T, p *proxy) chan *worker {
	t.Helper()
	poolConfig := c.pool.Config()
	conn := poolConfig.ConnConfig
	conn.RuntimeParams = map[string]string{"application_name": c.namespace} // drops the pool's isolation level, so the database's default applies
	conn.TLSConfig, conn.Fallbacks, conn.DialFunc = nil, nil, p.wrap(conn.DialFunc)
	pool, err := pgxpool.NewWithConfig(t.Context(), poolConfig)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	started := make(chan *worker, 1)
	go func() {
		config := pgqueue.WorkerConfig{Name: "victim", Queues: []string{"default"}, Lease: 12 * time.Second}
		w, err := newWorker(t.Context(), pool, c.namespace, config, handler(pool))
		if err != nil && !p.isFrozen() {
			t.Error(err)
		}
		started <- w
	}()
	return started
}

// handler returns a handler whose behavior depends on the task's name. Together, the names cover each kind of database call that a handler
// can cause.
func handler(pool *pgxpool.Pool) pgqueue.HandlerFunc {
	var snoozed atomic.Bool
	return func(ctx context.Context, task *task) error {
		switch task.Name {
		case "endless":
			<-ctx.Done()
			return context.Cause(ctx)
		case "result":
			return task.SetResult(task.Args)
		case "fail":
			if task.Attempt == 1 {
				return pgqueue.RetryAfter(time.Millisecond, errors.New("boom"))
			}
		case "snooze":
			if !snoozed.Swap(true) {
				return pgqueue.Snooze(time.Millisecond)
			}
		case "progress":
			return task.SetProgress(ctx, task.Args)
		case "step":
			_, err := pgqueue.StepTx(ctx, task, "step", func(context.Context, pgx.Tx) (int, error) { return 1, nil })
			return err
		case "guard":
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				if err := task.Guard(ctx, tx); err != nil {
					return err
				}
				return task.CompleteTx(ctx, tx)
			})
		}
		return nil
	}
}

// check verifies that the frozen worker does not block a healthy one. The healthy worker must run new tasks, some of which need maintenance
// to wake them, and must also take over the frozen worker's tasks.
func (c *frozenCase) check(t *testing.T) {
	t.Helper()
	exec(t, c.pool, `select pgqueue.declare_scope('rated', rate => 1, per => '100 ms', namespace => $1::text)`, c.namespace)
	ids := values[string](t, c.pool, `select task_id::text from pgqueue.enqueue_many('[
		{"task_name": "other", "queue": "other"},
		{"task_name": "other", "queue": "other", "resource_keys": ["rated"]},
		{"task_name": "other", "queue": "other", "resource_keys": ["rated"]},
		{"task_name": "other", "queue": "other", "after": [1, 2, 3]}]', namespace => $1::text)`, c.namespace)
	healthy, err := newWorker(t.Context(), c.pool, c.namespace, pgqueue.WorkerConfig{Queues: []string{"other", "default"}, Lease: time.Hour},
		func(context.Context, *task) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer healthy.shutDown(t)
	healthy.wantOnce(t, c.pool, c.namespace, ids)
	eventually(t, "what the frozen worker holds", func() []string {
		// The frozen worker's lease is long, so that it does not expire by accident on a busy machine. Shorten it now instead of waiting.
		exec(t, c.pool, `update pgqueue.lease set length = '100 ms', expires_at = renewed_at + '100 ms' where ctid = any (array(
			select ctid from pgqueue.lease where namespace = $1::text and worker = 'victim' and expires_at > now()
			for no key update skip locked))`, c.namespace)
		return values[string](t, c.pool, `
			select concat_ws(' ', 'task', name, status) from pgqueue.task_view where namespace = $1::text and status <> 'SUCCESSFUL'
			union all
			select concat_ws(' ', 'session', state, wait_event, left(query, 60)) from pg_stat_activity
			where datname = current_database() and application_name = $1::text and backend_xid is not null`, c.namespace)
	})
	checkInvariants(t, c.pool, c.namespace)
}
