package stall_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue"
)

type task = pgqueue.Task[json.RawMessage]

// worker is a running Go worker that counts how often it runs each task.
type worker struct {
	stop  context.CancelFunc
	ended chan struct{}
	err   error // set before ended is closed

	mu   sync.Mutex
	runs map[string]int // number of handler calls, by task ID
}

func newWorker(ctx context.Context, pool *pgxpool.Pool, namespace string, config pgqueue.WorkerConfig, handle pgqueue.HandlerFunc) (*worker, error) {
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Namespace: namespace, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	config.PollInterval, config.ReapInterval, config.DrainTimeout = 200*time.Millisecond, 200*time.Millisecond, 100*time.Millisecond
	ctx, stop := context.WithCancel(ctx)
	w := &worker{stop: stop, ended: make(chan struct{}), runs: map[string]int{}}
	runner := pgqueue.NewWorker(client, config)
	pgqueue.HandleOther(runner, func(ctx context.Context, task *task) error {
		w.mu.Lock()
		w.runs[task.ID.String()]++
		w.mu.Unlock()
		return handle(ctx, task)
	})
	go func() {
		defer close(w.ended)
		w.err = runner.Run(ctx)
	}()
	return w, nil
}

func (w *worker) shutDown(t *testing.T) {
	t.Helper()
	w.stop()
	select {
	case <-w.ended:
		if w.err != nil && t.Failed() {
			t.Logf("the worker ended with: %v", w.err)
		}
	case <-time.After(*waitTimeout):
		t.Error("the worker does not shut down")
	}
}

// wantOnce waits until the tasks have succeeded, and checks that this worker ran each of them exactly once.
func (w *worker) wantOnce(t *testing.T, db gen.DB, namespace string, ids []string) {
	t.Helper()
	eventually(t, "tasks of a healthy worker", func() []string {
		return values[string](t, db, `select concat_ws(' ', name, status, waits_for) from pgqueue.task_view
			where namespace = $1::text and id::text = any ($2::text[]) and status <> 'SUCCESSFUL'`, namespace, ids)
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range ids {
		if w.runs[id] != 1 {
			t.Errorf("task %s ran %d times", id, w.runs[id])
		}
	}
}

// checkRunningWorker leaves the scenario's call uncommitted while a Go worker runs several tasks, and checks that the worker still
// completes the tasks that the call does not involve. If the call takes running tasks as arguments, it is given tasks that this worker is
// running.
func (c *openCase) checkRunningWorker(t *testing.T) {
	t.Helper()
	const batch = 6
	namespace := c.Names["ns"]
	enqueue := func(keys ...string) []string {
		return values[string](t, c.other,
			`select scenario.add($1::text, jsonb_build_object('task_name', 'go', 'queue', 'go', 'resource_keys', $3::text[]))::text
			from generate_series(1, $2::integer)`, namespace, batch, keys)
	}
	var keys []string
	if c.Function == "report_usage" { // the task must have the key that the call names
		keys = []string{"mine"}
		exec(t, c.other, c.Fill(`select pgqueue.declare_scope('mine', capacity => 100, namespace => '{ns}')`))
	}
	ids, proceed := enqueue(keys...), make(chan struct{})
	w, err := newWorker(t.Context(), c.pool, namespace, pgqueue.WorkerConfig{Queues: []string{"go"}, Lease: time.Hour},
		func(ctx context.Context, _ *task) error {
			select {
			case <-proceed:
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		})
	if err != nil {
		t.Fatal(err)
	}
	defer w.shutDown(t)
	eventually(t, "start of the batch", func() []string {
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.runs) < batch {
			return []string{fmt.Sprint(batch-len(w.runs), " tasks")}
		}
		return nil
	})
	c.Names["running"], c.Names["running2"] = ids[0], ids[1]
	// The scenario's await_children call waits for the child tasks of a step named "children". The Go worker's task has no such step yet,
	// so create it.
	if c.Function == "await_children" {
		exec(t, c.other, c.Fill(`select pgqueue.spawn_children('{running}', 1, 'children', '[{"task_name": "t"}]', namespace => '{ns}')`))
	}
	exec(t, c.stalled, c.Fill(c.Call))
	close(proceed)
	w.wantOnce(t, c.other, namespace, append(ids[2:], enqueue()...))
}
