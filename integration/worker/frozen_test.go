package integration_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// freezer stops all traffic on a pool's connections without closing them, as if the client process had been suspended. The freeze begins
// during the first write that contains trigger. The server receives only part of that write: omit is the number of protocol messages
// withheld from its end.
type freezer struct {
	trigger string
	omit    int

	once           sync.Once
	frozen, thawed chan struct{}
}

type frozenConn struct {
	net.Conn

	f *freezer
}

func (f *freezer) wait() {
	select {
	case <-f.frozen:
		<-f.thawed
	default:
	}
}

func (c frozenConn) Read(p []byte) (int, error) {
	c.f.wait()
	return c.Conn.Read(p)
}

func (c frozenConn) Close() error {
	c.f.wait()
	return c.Conn.Close()
}

func (c frozenConn) Write(p []byte) (sent int, err error) {
	c.f.wait()
	if bytes.Contains(p, []byte(c.f.trigger)) {
		c.f.once.Do(func() {
			ends := []int{0}
			for at := 0; at < len(p); {
				at += 1 + int(binary.BigEndian.Uint32(p[at+1:]))
				ends = append(ends, at)
			}
			sent, err = c.Conn.Write(p[:ends[max(len(ends)-1-c.f.omit, 0)]])
			close(c.f.frozen)
		})
		c.f.wait()
	}
	rest, restErr := c.Conn.Write(p[sent:])
	return sent + rest, errors.Join(err, restErr)
}

// runUntilFrozen starts a worker with a short lease, and returns once f has frozen its connections. The connections resume when the test
// ends.
func (h *clientEnv) runUntilFrozen(t *testing.T, f *freezer, handler func(context.Context, *pgxpool.Pool, *pgqueue.Task[job]) error, options ...pgtest.ConnOption) {
	t.Helper()
	f.frozen, f.thawed = make(chan struct{}), make(chan struct{})
	connect := h.db.Pool
	if len(options) > 0 {
		connect = h.db.DirectPool
	}
	pool := connect(t, append(options, pgtest.ExecMode(pgx.QueryExecModeExec), pgtest.Configure(func(c *pgxpool.Config) {
		dial := c.ConnConfig.DialFunc
		c.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return frozenConn{conn, f}, err
		}
	}))...)
	client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{Logger: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 20, Lease: 2 * time.Second, NoListen: true, DrainTimeout: time.Millisecond})
	pgqueue.Handle(w, plainJob, func(ctx context.Context, task *pgqueue.Task[job]) error { return handler(ctx, pool, task) })
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	t.Cleanup(func() {
		close(f.thawed)
		stop()
		if err := receive(t, ended, "the end of the thawed worker"); err != nil {
			t.Logf("the thawed worker: %v", err) // its sessions may have been terminated
		}
	})
	receive(t, f.frozen, "the freeze")
}

// A worker that freezes in the middle of a database call holds no locks, so another worker can finish all tasks. Nothing terminates the
// frozen sessions here, so a lock that they held would make the test time out.
func TestL29_FrozenCallHoldsNoLocks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, c := range []struct {
		call  string
		omit  int
		level string
		bytes int
	}{
		{"claim", 0, readCommitted, 1_000_000}, // the result exceeds the socket buffers
		{"claim", 1, readCommitted, 1},
		{"complete_many", 1, "serializable", 1},
		{"set_progress", 1, readCommitted, 1},
		{"save_step", 1, "repeatable read", 1},
	} {
		t.Run(fmt.Sprintf("%s without %d messages", c.call, c.omit), func(t *testing.T) {
			if c.call != "complete_many" && c.bytes == 1 {
				slow.Long(t)
			}
			t.Parallel()
			const tasks = 12
			h := newClientEnv(t, pgtest.Private(), pgtest.WithIsolation(c.level))
			h.exec(t, "select count(pgqueue.enqueue('job', jsonb_build_object('pad', repeat('x', $1::integer)))) from generate_series(1, $2::integer)", c.bytes, tasks)
			h.runUntilFrozen(t, &freezer{trigger: "pgqueue." + c.call + "(", omit: c.omit}, func(ctx context.Context, _ *pgxpool.Pool, task *pgqueue.Task[job]) error {
				_, err := pgqueue.Step(ctx, task, "step", func(context.Context, string) (int, error) { return 1, nil })
				return errors.Join(err, task.SetProgress(ctx, 1))
			})
			healthy := (&clientEnv{Client: h.directClient(t), db: h.db}).newWorker()
			pgqueue.Handle(healthy, plainJob, func(context.Context, *pgqueue.Task[job]) error { return nil })
			startWorker(t, healthy)
			h.awaitRow(t, fmt.Sprintf("select from pgqueue.task where status = 'SUCCESSFUL' having count(*) = %d", tasks))
		})
	}
}

// directClient returns a client that bypasses the connection pooler, because a frozen client can occupy all of the pooler's few sessions.
func (h *clientEnv) directClient(t *testing.T, options ...pgtest.ConnOption) *pgqueue.Client {
	t.Helper()
	client, err := pgqueue.NewClient(t.Context(), h.db.DirectPool(t, options...), pgqueue.Config{Logger: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// transactionHandlers has one handler for each way to tie a transaction to a task: Guard, CompleteTx and StepTx. Each handler increments
// public.counter once in that transaction.
var transactionHandlers = func() map[string]func(context.Context, *pgxpool.Pool, *pgqueue.Task[job]) error {
	increment := func(ctx context.Context, tx pgx.Tx) (int, error) {
		_, err := tx.Exec(ctx, "update public.counter set n = n + 1")
		if err == nil {
			_, err = tx.Exec(ctx, "select 'freeze here'")
		}
		return 0, err
	}
	after := func(first func(*pgqueue.Task[job], context.Context, pgqueue.DB) error) func(context.Context, *pgxpool.Pool, *pgqueue.Task[job]) error {
		return func(ctx context.Context, pool *pgxpool.Pool, task *pgqueue.Task[job]) error {
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
				if err = first(task, ctx, tx); err == nil {
					_, err = increment(ctx, tx)
				}
				return err
			})
		}
	}
	return map[string]func(context.Context, *pgxpool.Pool, *pgqueue.Task[job]) error{
		"Guard": after((*pgqueue.Task[job]).Guard), "CompleteTx": after((*pgqueue.Task[job]).CompleteTx),
		"StepTx": func(ctx context.Context, _ *pgxpool.Pool, task *pgqueue.Task[job]) error {
			_, err := pgqueue.StepTx(ctx, task, "increment", increment)
			return err
		},
	}
}()

func TestL29_FrozenTransactionIsTerminated(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for name, handler := range transactionHandlers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newClientEnv(t, pgtest.Private())
			h.exec(t, "create table public.counter as select 0 as n")
			id := h.enqueue(t, 1)
			h.runUntilFrozen(t, &freezer{trigger: "freeze here"}, handler)
			db := h.conn(t)
			eventually(t, func() bool {
				exec(t, db, "select pgqueue.reap_lost(namespace => 'default')")
				return value[bool](t, db, "select status = 'READY' from pgqueue.get_task($1::uuid)", id.String()) &&
					value[bool](t, db, "select count(*) = 1 from (select from public.counter where n = 0 for update skip locked) c")
			}, func() string { return "the frozen transaction keeps its locks" })
		})
	}
}

func TestL29_WorkerTerminatesWhatTheOwnerMayNot(t *testing.T) {
	slow.Test(t)
	notOnCitus(t, "it changes a function's owner")
	t.Parallel()
	h := newClientEnv(t, pgtest.Private())
	owner := quoted((&env{db: h.db, pool: h.db.DirectPool(t)}).role(t, "owner"))
	// Give reap_lost an owner that is not a superuser. reap_lost then cannot terminate the frozen worker's superuser session, so the
	// healthy worker has to terminate the session with its own role.
	h.exec(t, "create table public.counter as select 0 as n; grant pg_read_all_data, pg_write_all_data to "+owner+
		"; grant execute on all functions in schema pgqueue to "+owner+"; alter function pgqueue.reap_lost owner to "+owner)
	h.exec(t, "select pgqueue.grant_admin($1::text)", owner[1:len(owner)-1])
	id := h.enqueue(t, 1)
	handler := transactionHandlers["CompleteTx"]
	h.runUntilFrozen(t, &freezer{trigger: "freeze here"}, handler)
	log, pool := &syncBuffer{}, h.db.DirectPool(t)
	healthy := (&clientEnv{Client: h.directClient(t), db: h.db}).newWorker(logTo(t, log))
	pgqueue.Handle(healthy, plainJob, func(ctx context.Context, task *pgqueue.Task[job]) error { return handler(ctx, pool, task) })
	startWorker(t, healthy)
	h.awaitStatus(t, id, pgqueue.Successful)
	log.await(t, "terminated the open transactions", 1)
	if n := value[int](t, pool, "select n from public.counter"); n != 1 {
		t.Errorf("the counter is %d", n)
	}
}

// The connection of a StepTx dies silently at COMMIT, while the worker keeps its lease. The open transaction must still end, so that a
// later attempt can succeed.
func TestL29_CutOffStepTxEnds(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t, pgtest.Private())
	network := &lossyNetwork{}
	w := h.withLossyNetwork(t, network).newWorker(withShortLease)
	network.mu.Lock()
	// Set killOn only now that the client exists. If the database's default isolation level is stricter than READ COMMITTED, NewClient also
	// sends a COMMIT, which would trigger the fault too early.
	network.killOn = "commit\x00"
	network.mu.Unlock()
	pgqueue.Handle(w, plainJob, func(ctx context.Context, task *pgqueue.Task[job]) error {
		_, err := pgqueue.StepTx(ctx, task, "step", func(context.Context, pgx.Tx) (int, error) { return 1, nil })
		return err
	})
	id := h.enqueue(t, 1, func(r *pgqueue.Request) { r.Timeout, r.Backoff = 2*time.Second, time.Millisecond })
	startWorker(t, w)
	if task := h.awaitStatus(t, id, pgqueue.Successful); task.Attempt < 2 {
		t.Errorf("task is %s", show(task))
	}
}

func TestStepTxCanSetItsIsolationLevel(t *testing.T) {
	t.Parallel()
	h := newClientEnv(t, pgtest.Private(), pgtest.WithIsolation(readCommitted))
	w := h.newWorker()
	pgqueue.Handle(w, plainJob, func(ctx context.Context, task *pgqueue.Task[job]) error {
		_, err := pgqueue.StepTx(ctx, task, "step", func(ctx context.Context, tx pgx.Tx) (int, error) {
			_, err := tx.Exec(ctx, "set transaction isolation level repeatable read")
			return 1, err
		})
		return err
	})
	id := h.enqueue(t, 1, pgqueue.WithMaxAttempts(1))
	drainWith(t, w)
	h.wantStatus(t, id, pgqueue.Successful)
}

// L29: list_abandoned_sessions must not list an idle session. The function finds a lease's transactions by their advisory locks in
// pg_locks, and then reads pg_stat_activity. If a transaction ends between these two reads, its session appears to hold the lock although
// it is idle. The test simulates this with an idle session that holds a session-level advisory lock.
func TestL29_IdleSessionIsNotAbandoned(t *testing.T) {
	t.Parallel()
	e := newEnv(t, pgtest.Private())
	lease := e.lease(t, 100*time.Millisecond)
	key := int64(binary.BigEndian.Uint64(lease[8:]))
	idle, open := e.session(t, readCommitted), e.session(t, readCommitted)
	exec(t, idle, "select pg_advisory_lock_shared($1::bigint)", key)
	exec(t, open, "begin")
	exec(t, open, "select pg_advisory_xact_lock_shared($1::bigint)", key)
	want := value[int](t, open, "select pg_backend_pid()")
	var listed []int
	eventually(t, func() bool {
		listed = value[[]int](t, e.pool, "select array(select pgqueue.list_abandoned_sessions($1::text))", e.ns)
		return slices.Contains(listed, want)
	}, func() string { return "the open transaction is not listed" })
	if len(listed) != 1 {
		t.Errorf("the sessions %v are listed, want only %d", listed, want)
	}
}
