package demo

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// A worker process gets its settings from environment variables instead of arguments, because other users can see a process's arguments and
// the database URL may contain a password. The process reads the commands "hold" and "stop" from stdin.
const (
	workerURL       = "PGQUEUE_DEMO_DATABASE_URL"
	workerNamespace = "PGQUEUE_DEMO_NAMESPACE"
	workerName      = "PGQUEUE_DEMO_WORKER"

	commandHold = "hold"
	commandStop = "stop"
)

const (
	lease        = 4 * time.Second
	reapInterval = 500 * time.Millisecond
	concurrency  = 4
)

var errOrphaned = errors.New("the demo exited unexpectedly; stopping its worker")

// RunWorker runs a worker process of the demo, and reads one command per line from commands. The command "hold" makes the handlers hang,
// and "stop" shuts the worker down gracefully. If the input ends without "stop", the demo's main process has died, and the worker exits
// immediately.
func RunWorker(ctx context.Context, commands io.Reader) error {
	url, namespace, name := os.Getenv(workerURL), os.Getenv(workerNamespace), os.Getenv(workerName)
	if url == "" || namespace == "" || name == "" {
		return errors.New("this command is internal: the demo uses it to start workers")
	}
	signal.Ignore(os.Interrupt) // Ctrl-C reaches the whole process group, but the demo stops its workers itself

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	h := &taskHandler{stop: ctx.Done(), hold: make(chan struct{})}
	alone := make(chan error, 1)
	go func() {
		lines := bufio.NewScanner(commands)
		for lines.Scan() {
			switch lines.Text() {
			case commandHold:
				close(h.hold)
			case commandStop:
				stop()
				return
			}
		}
		alone <- errors.Join(errOrphaned, lines.Err())
	}()
	ended := make(chan error, 1)
	go func() { ended <- h.work(ctx, url, namespace, name) }()
	select {
	case err := <-ended:
		return err
	case err := <-alone:
		return err
	}
}

// taskHandler is the demo's task handler, with the channels that control it.
type taskHandler struct {
	stop <-chan struct{} // closed when the worker must stop
	hold chan struct{}   // closed by the command "hold", which makes handlers hang until the worker stops
}

func (h *taskHandler) work(ctx context.Context, url, namespace, name string) error {
	pool, err := connect(ctx, url, concurrency)
	if err != nil {
		return err
	}
	defer pool.Close()
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Namespace: namespace, Logger: logger})
	if err != nil {
		return err
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{
		Name: name, Queues: []string{queue}, Concurrency: concurrency,
		Lease: lease, ReapInterval: reapInterval, PollInterval: 500 * time.Millisecond, DrainTimeout: 2 * time.Second,
	})
	pgqueue.HandleOther(w, h.handle)
	return w.Run(ctx)
}

// handle simulates work that takes 5 to 40 ms. 5% of tasks fail their first attempt, and 1% also their second. The duration and the
// failures depend only on the payload. Once the worker process has received the command "hold" (see RunWorker), handle hangs until the
// worker stops.
func (h *taskHandler) handle(ctx context.Context, task *pgqueue.Task[json.RawMessage]) error {
	took := time.Duration(5+hashRandom("work", task.Payload)%36) * time.Millisecond
	if !sleep(ctx, took) {
		return context.Cause(ctx)
	}
	select {
	case <-h.hold:
		select {
		case <-h.stop:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	default:
	}
	if task.Attempt <= failures(task.Payload) {
		return fmt.Errorf("simulated failure of attempt %d", task.Attempt)
	}
	return task.SetResult(map[string]any{"bytes": len(task.Payload), "milliseconds": took.Milliseconds()})
}

// failures returns how many attempts of a task fail before it succeeds.
func failures(payload []byte) int {
	switch n := hashRandom("fail", payload) % 100; {
	case n < 1:
		return 2
	case n < 5:
		return 1
	default:
		return 0
	}
}
