package integration_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func ignoreContext(t *testing.T, release <-chan struct{}) {
	select {
	case <-release:
	case <-t.Context().Done():
	}
}

func timesOutImmediately(r *pgqueue.Request) {
	r.Timeout, r.Backoff = time.Millisecond, time.Millisecond
}

func withOneSlot(c *pgqueue.WorkerConfig) { c.Concurrency = 1 }

func withForceAfter(c *pgqueue.WorkerConfig) { c.ForceAfter = 100 * time.Millisecond }

func awaitHealth(t *testing.T, w *pgqueue.Worker, is func(pgqueue.Health) bool) {
	t.Helper()
	eventually(t, func() bool { return is(w.Health()) }, func() string { return "health: " + show(w.Health()) })
}

func TestL23_L24_StuckHandlerIsReportedAndCancelled(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, log, release := newClientEnv(t), &syncBuffer{}, make(chan struct{})
	collect := h.useMetrics(t)
	w := h.newWorker(logTo(t, log), withOneSlot)
	pgqueue.Handle(w, plainJob, func(_ context.Context, task *pgqueue.Task[job]) error {
		if task.Args.N == 1 {
			ignoreContext(t, release)
		}
		return nil
	})
	stuck := h.enqueue(t, 1, timesOutImmediately, pgqueue.WithActiveKey("k"), pgqueue.WithResourceKeys("r"))
	startWorker(t, w)
	log.await(t, "integration_test.ignoreContext", 1)
	awaitHealth(t, w, func(h pgqueue.Health) bool { return !h.Healthy && h.StuckHandlers == 1 })
	h.awaitRow(t, "select 1 from pgqueue.lease where cardinality(stuck_task_ids) = 1", new(int))
	if m := collect(); total(m["pgqueue.stuck"]) != 1 || total(m["pgqueue.stuck_handlers"]) != 1 {
		t.Errorf("metrics: %v", m)
	}

	if err := h.ForceCancel(t.Context(), stuck); err != nil {
		t.Fatal(err)
	}
	h.awaitStatus(t, h.enqueue(t, 2, pgqueue.WithActiveKey("k"), pgqueue.WithResourceKeys("r")), pgqueue.Successful)
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.Healthy && h.DetachedHandlers == 1 })
	close(release)
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.DetachedHandlers == 0 })
	h.awaitStatus(t, stuck, pgqueue.Discarded)
	if n := strings.Count(log.String(), "handler is stuck"); n != 1 {
		t.Errorf("logged %d times, want once", n)
	}
}

func TestL24_ForceAfterRetriesAndFences(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, release, guarded := newClientEnv(t), make(chan struct{}), make(chan error, 1)
	pool := h.db.Pool(t)
	w := h.newWorker(withOneSlot, withForceAfter)
	pgqueue.Handle(w, plainJob, func(_ context.Context, task *pgqueue.Task[job]) error {
		if task.Attempt == 1 {
			ignoreContext(t, release)
			guarded <- task.Guard(t.Context(), pool)
		}
		return task.SetResult(task.Attempt)
	})
	id := h.enqueue(t, 1, timesOutImmediately, pgqueue.WithResourceKeys("r"))
	startWorker(t, w)
	h.awaitStatus(t, id, pgqueue.Successful)
	close(release)
	if err := receive(t, guarded, "the late guard"); !errors.Is(err, pgqueue.ErrLeaseLost) {
		t.Errorf("late guard: %v", err)
	}
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.DetachedHandlers == 0 })
	if task := h.awaitStatus(t, id, pgqueue.Successful); string(task.Result) != "2" {
		t.Errorf("result %s, want that of attempt 2", task.Result)
	}
	if a := h.onlyAttempt(t, id); !strings.Contains(*a.Error, "timed out") || a.ErrorTrace == nil || !strings.Contains(*a.ErrorTrace, "ignoreContext") {
		t.Errorf("attempt: %s", show(a))
	}
}

func TestL24_ForceRespectsGuard(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, log, guarded, release := newClientEnv(t), &syncBuffer{}, make(chan struct{}), make(chan struct{})
	// Block in the Stuck callback until the test has called pgqueue.guard, so that the worker cannot end the stuck attempt before then.
	h.use(t, pgqueue.Middleware{Stuck: func(context.Context, pgqueue.TaskID, string, string, error) { ignoreContext(t, guarded) }})
	w := h.newWorker(logTo(t, log), withForceAfter)
	pgqueue.Handle(w, plainJob, func(_ context.Context, task *pgqueue.Task[job]) error {
		if task.Args.N == 1 {
			ignoreContext(t, release)
		}
		return nil
	})
	tx, err := h.db.DirectPool(t).BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(t.Context())
	id := h.enqueue(t, 1, timesOutImmediately, pgqueue.WithMaxAttempts(1))
	startWorker(t, w)
	exec(t, tx, "select pgqueue.guard($1::uuid, $2::integer)", id.String(), h.awaitStatus(t, id, pgqueue.Running).LeaseNumber)
	close(guarded)
	log.await(t, "cannot end the stuck attempt", 1)
	if err := h.ForceCancel(t.Context(), id); !errors.Is(err, pgqueue.ErrInvalidState) || !strings.Contains(err.Error(), "open transaction") {
		t.Errorf("ForceCancel of a guarded task: %v", err)
	}
	h.awaitStatus(t, h.enqueue(t, 2), pgqueue.Successful)
	h.awaitStatus(t, id, pgqueue.Running)
	if err := tx.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.awaitStatus(t, id, pgqueue.Failed)
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.DetachedHandlers == 1 })
	close(release)
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.DetachedHandlers == 0 })
}

func TestL25_Health(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, log, started, release := newClientEnv(t), &syncBuffer{}, make(chan struct{}), make(chan struct{})
	client, err := pgqueue.NewClient(t.Context(), h.db.Pool(t, pgtest.MaxConns(4)), pgqueue.Config{})
	if err != nil {
		t.Fatal(err)
	}
	config := pgqueue.WorkerConfig{ListenConfig: h.listen}
	logTo(t, log)(&config)
	w := pgqueue.NewWorker(client, config)
	pgqueue.Handle(w, plainJob, func(context.Context, *pgqueue.Task[job]) error {
		close(started)
		ignoreContext(t, release)
		return nil
	})
	probe := func(status int, body string) {
		t.Helper()
		response := httptest.NewRecorder()
		w.HealthHandler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
		if response.Code != status || !strings.Contains(response.Body.String(), body) {
			t.Errorf("%d %s, want %d with %s", response.Code, response.Body, status, body)
		}
	}
	probe(http.StatusServiceUnavailable, "not running")
	if err := w.RunUntilEmpty(t.Context()); err != nil {
		t.Fatal(err)
	}
	h.enqueue(t, 1, pgqueue.WithDelay(time.Second)) // Run must wait for this task: the earlier RunUntilEmpty must not make it exit early
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- w.Run(ctx) }()
	receive(t, started, "the handler")
	probe(http.StatusOK, `"draining":false,"lease_valid":true,"last_heartbeat"`)
	cancel()
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.Healthy && h.Draining })
	close(release)
	if err := receive(t, ended, "the end of Run"); err != nil {
		t.Error(err)
	}
	probe(http.StatusServiceUnavailable, "not running")
	if strings.Contains(log.String(), "pool_max_conns") {
		t.Error("the default configuration warns about the pool")
	}
}

func TestL25_UnhealthyWithoutHeartbeat(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newClientEnv(t)
	w := h.newWorker(func(c *pgqueue.WorkerConfig) { c.Lease = 3 * time.Second })
	pgqueue.Handle(w, plainJob, func(context.Context, *pgqueue.Task[job]) error { return nil })
	startWorker(t, w)
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.Healthy })
	conn := h.conn(t)
	exec(t, conn, "begin")
	exec(t, conn, "lock table pgqueue.lease in share mode")
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.Running && !h.LeaseValid && !h.Healthy })
	exec(t, conn, "rollback")
	awaitHealth(t, w, func(h pgqueue.Health) bool { return h.Healthy })
}
