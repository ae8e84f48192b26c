package integration_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/pgqueue"
)

type job struct {
	N int `json:"n"`
}

var plainJob = pgqueue.Define("job", pgqueue.TaskOptions[job]{})

// clientEnv is a database with a client.
type clientEnv struct {
	*pgqueue.Client

	db     *pgtest.DB
	listen *pgx.ConnConfig
	// admin runs the test's own statements. They share its sessions, because each new session has to compile the functions again.
	admin *pgxpool.Pool
}

func newClientEnv(t *testing.T, options ...pgtest.Option) *clientEnv {
	t.Helper()
	db := pgtest.New(t, options...)
	client, err := pgqueue.NewClient(t.Context(), db.Pool(t, pgtest.MaxConns(8)), pgqueue.Config{Logger: testLog(t)})
	if err != nil {
		t.Fatal(err)
	}
	h := &clientEnv{Client: client, db: db, admin: db.DirectPool(t, atLevel(readCommitted))}
	if os.Getenv(pgtest.PoolerURLEnv) != "" { // LISTEN does not work through a transaction pooler, so give the workers a direct connection for it.
		if h.listen, err = pgx.ParseConfig(db.URL()); err != nil {
			t.Fatal(err)
		}
	}
	return h
}

// conn opens a connection for a test's own statements. Like the pool h.admin, it uses READ COMMITTED regardless of the database's default.
// At a stricter level, a statement would fail with a serialization error if a worker updated the same row concurrently.
func (h *clientEnv) conn(t *testing.T) *pgx.Conn {
	t.Helper()
	return h.db.Conn(t, atLevel(readCommitted))
}

// testLog returns a logger that writes messages of all levels to the test's output.
func testLog(t testing.TB) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// newWorker returns a worker with short polling intervals. Its lease is long, so that it does not expire on a busy machine.
func (h *clientEnv) newWorker(change ...func(*pgqueue.WorkerConfig)) *pgqueue.Worker {
	config := pgqueue.WorkerConfig{
		Name: "quick", Concurrency: 4, Lease: time.Hour, PollInterval: 50 * time.Millisecond,
		ReapInterval: 100 * time.Millisecond, ListenConfig: h.listen,
	}
	for _, c := range change {
		c(&config)
	}
	return pgqueue.NewWorker(h.Client, config)
}

// logTo returns an option that makes a worker log to both the given buffer and the test's output.
func logTo(t testing.TB, log *syncBuffer) func(*pgqueue.WorkerConfig) {
	return func(c *pgqueue.WorkerConfig) {
		c.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(log, t.Output()), &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
}

// withShortLease sets a lease short enough that the worker renews it during the test. A worker renews its lease after a third of the
// lease's length, so this 6-second lease is renewed every 2 seconds.
func withShortLease(c *pgqueue.WorkerConfig) { c.Lease = 6 * time.Second }

// withMediumLease is like withShortLease, but sets a longer lease, for tests in which the lease must not expire even on a slow machine.
func withMediumLease(c *pgqueue.WorkerConfig) { c.Lease = 20 * time.Second }

// startWorker runs w in a goroutine. The returned function shuts the worker down and waits for Run to return.
func startWorker(t *testing.T, w *pgqueue.Worker) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	stopped := false
	stop = func() {
		t.Helper()
		if stopped {
			return
		}
		stopped = true
		cancel()
		select {
		case err := <-ended:
			if err != nil {
				t.Errorf("Run: %v", err)
			}
		case <-time.After(waitTimeout):
			t.Error("Run does not end")
		}
	}
	t.Cleanup(stop)
	return stop
}

func (h *clientEnv) enqueue(t *testing.T, n int, options ...pgqueue.EnqueueOption) pgqueue.TaskID {
	t.Helper()
	receipt, err := plainJob.Enqueue(t.Context(), h.Client, job{n}, options...)
	if err != nil {
		t.Fatal(err)
	}
	return receipt.TaskID
}

// await polls the database until the task satisfies a condition.
func (h *clientEnv) await(t *testing.T, id pgqueue.TaskID, what string, is func(*pgqueue.TaskInfo) bool) *pgqueue.TaskInfo {
	t.Helper()
	var task *pgqueue.TaskInfo
	eventually(t, func() bool {
		var err error
		if task, err = h.Task(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		return is(task)
	}, func() string { return "task is not " + what + " in time: " + show(task) })
	return task
}

func (h *clientEnv) awaitStatus(t *testing.T, id pgqueue.TaskID, status pgqueue.TaskStatus) *pgqueue.TaskInfo {
	t.Helper()
	return h.await(t, id, string(status), func(task *pgqueue.TaskInfo) bool { return task.Status == status })
}

func receive[T any](t *testing.T, c <-chan T, what string) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(waitTimeout):
		t.Fatalf("%s does not happen", what)
	}
	return v
}

func (h *clientEnv) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	if _, err := h.admin.Exec(t.Context(), sql, args...); err != nil {
		t.Fatal(err)
	}
}

// awaitRow polls until a query returns a row.
func (h *clientEnv) awaitRow(t *testing.T, sql string, into ...any) {
	t.Helper()
	eventually(t, func() bool {
		err := h.admin.QueryRow(t.Context(), sql).Scan(into...)
		if err != nil && !errors.Is(err, pgx.ErrNoRows) {
			t.Fatalf("%s: %v", sql, err)
		}
		return err == nil
	}, func() string { return "no row in time: " + sql })
}
