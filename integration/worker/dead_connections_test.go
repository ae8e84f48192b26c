package integration_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// lossyNetwork dials and tracks connections that can die silently, as they do when a firewall drops their state. A dead connection loses
// data without returning an error.
type lossyNetwork struct {
	mu             sync.Mutex
	dial           func(ctx context.Context, network, address string) (net.Conn, error)
	conns          []*lossyConn
	killOn         string // if set, the first connection that sends data containing this text dies
	deliverRequest bool   // if true, the server still receives the killOn text, and only the response is lost
	cut            bool   // new connections fail
	refused        int    // connections refused while cut
}

var errCut = errors.New("the wires are cut")

type lossyConn struct {
	net.Conn

	network *lossyNetwork
	mu      sync.Mutex
	dead    bool
}

func (w *lossyConn) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	killed := w.network.kills(p)
	dead := w.dead || killed && !w.network.deliverRequest
	if w.dead = w.dead || killed; dead {
		return len(p), nil
	}
	return w.Conn.Write(p)
}

func (w *lossyConn) Read(p []byte) (n int, err error) {
	for {
		n, err = w.Conn.Read(p)
		w.mu.Lock()
		dead := w.dead
		w.mu.Unlock()
		if err != nil || !dead {
			return n, err
		}
	}
}

func (w *lossyNetwork) connect(ctx context.Context, network, address string) (net.Conn, error) {
	w.mu.Lock()
	cut := w.cut
	if cut {
		w.refused++
	}
	w.mu.Unlock()
	if cut {
		return nil, errCut
	}
	conn, err := w.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cut { // cut was set during the dial
		w.refused++
		return nil, errors.Join(errCut, conn.Close())
	}
	made := &lossyConn{Conn: conn, network: w}
	w.conns = append(w.conns, made)
	return made, nil
}

func (w *lossyNetwork) kills(p []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.killOn == "" || !bytes.Contains(p, []byte(w.killOn)) {
		return false
	}
	w.killOn = ""
	return true
}

// each calls do for every existing connection.
func (w *lossyNetwork) each(do func(w *lossyConn)) {
	w.mu.Lock()
	all := slices.Clone(w.conns)
	w.mu.Unlock()
	for _, one := range all {
		do(one)
	}
}

// withLossyNetwork returns a clientEnv for the same database whose client dials its connections through w.
func (h *clientEnv) withLossyNetwork(t *testing.T, w *lossyNetwork) *clientEnv {
	t.Helper()
	pool := h.db.Pool(t, pgtest.MaxConns(10), pgtest.Configure(func(c *pgxpool.Config) {
		w.dial, c.ConnConfig.DialFunc = c.ConnConfig.DialFunc, w.connect
	}))
	t.Cleanup(func() { w.each(func(w *lossyConn) { w.Close() }) })
	client, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{Logger: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	return &clientEnv{Client: client, db: h.db, listen: h.listen, admin: h.admin}
}

// A worker whose connections all die silently continues on new ones.
func TestWorkerDeadConnections(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t, pgtest.Private())
	w := &lossyNetwork{}
	lossy := h.withLossyNetwork(t, w)
	// Calls on a dead connection time out after a third of the lease, and claims after the whole lease.
	worker := lossy.newWorker(func(c *pgqueue.WorkerConfig) { c.Lease = 3 * time.Second })
	pgqueue.Handle(worker, plainJob, func(context.Context, *pgqueue.Task[job]) error { return nil })
	startWorker(t, worker)
	h.awaitStatus(t, h.enqueue(t, 1), pgqueue.Successful)

	w.each(func(w *lossyConn) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.dead = true
	})
	h.awaitStatus(t, h.enqueue(t, 2), pgqueue.Successful)
	// Close the dead connections, which the server would otherwise detect only much later. A transaction on one of them may still lock the
	// lease's row, and would block the worker from closing the lease when it stops.
	w.each(func(w *lossyConn) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.dead {
			w.Close()
		}
	})
}

// An outcome sent on a dead connection is resent before the lease expires, so the task does not run again.
func TestWorkerOutcomeOnDeadConnection(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t, pgtest.Private())
	lossy := h.withLossyNetwork(t, &lossyNetwork{killOn: "pgqueue.complete_many"})
	worker := lossy.newWorker(withShortLease)
	var runs atomic.Int32
	pgqueue.Handle(worker, plainJob, func(context.Context, *pgqueue.Task[job]) error {
		runs.Add(1)
		return nil
	})
	startWorker(t, worker)
	task := h.awaitStatus(t, h.enqueue(t, 1), pgqueue.Successful)
	if n := runs.Load(); n != 1 || task.LeaseNumber != 1 {
		t.Errorf("the task ran %d times, and is %+v", n, task)
	}
}

// If reap_lost is sent on a dead connection, the worker soon retries it and reclaims the tasks of another worker's expired lease.
func TestWorkerReapsOnDeadConnection(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t, pgtest.Private())
	id := h.enqueue(t, 1)
	h.exec(t, "select pgqueue.claim(pgqueue.open_lease('dead'))")
	h.exec(t, "update pgqueue.lease set renewed_at = 'epoch', expires_at = 'epoch'")
	lossy := h.withLossyNetwork(t, &lossyNetwork{killOn: "pgqueue.reap_lost"})
	worker := lossy.newWorker()
	pgqueue.Handle(worker, plainJob, func(context.Context, *pgqueue.Task[job]) error { return nil })
	startWorker(t, worker)
	h.awaitStatus(t, id, pgqueue.Successful)
}

// If a worker's connections are terminated, the worker immediately goes on running tasks, however long its lease is.
func TestWorkerCutConnections(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t, pgtest.Private())
	worker := h.newWorker(func(c *pgqueue.WorkerConfig) { c.ReapInterval = time.Hour })
	pgqueue.Handle(worker, plainJob, func(context.Context, *pgqueue.Task[job]) error { return nil })
	startWorker(t, worker)
	h.awaitStatus(t, h.enqueue(t, 1), pgqueue.Successful)
	admin := h.conn(t)
	for n := range 3 {
		if _, err := admin.Exec(t.Context(), `select pg_terminate_backend(pid) from pg_stat_activity
			where datname = current_database() and pid <> pg_backend_pid()`); err != nil {
			t.Fatal(err)
		}
		var receipt pgqueue.Receipt
		h.retry(t, func() (err error) {
			receipt, err = plainJob.Enqueue(t.Context(), h.Client, job{n + 2})
			return err
		})
		h.awaitSuccess(t, receipt.TaskID)
	}
}

// retry repeats a call that may hit a closed connection.
func (h *clientEnv) retry(t *testing.T, call func() error) {
	t.Helper()
	var err error
	for began := time.Now(); time.Since(began) < waitTimeout; time.Sleep(50 * time.Millisecond) {
		if err = call(); err == nil {
			return
		}
	}
	t.Fatal(err)
}

func (h *clientEnv) awaitSuccess(t *testing.T, id pgqueue.TaskID) {
	t.Helper()
	h.retry(t, func() error {
		task, err := h.Task(t.Context(), id)
		if err == nil && task.Status != pgqueue.Successful {
			err = fmt.Errorf("task is %s", task.Status)
		}
		return err
	})
}
