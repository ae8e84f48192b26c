// Command conformance is the Go worker that TestExampleConformance tests. To pass the same test, a worker in another language must behave
// like this one. Those for Python, Django and Node are in the subdirectories.
//
// The worker is configured as its page advises for production, and serves the queue "default". It takes its settings from the environment
// variables DATABASE_URL, PGQUEUE_NAMESPACE, CONCURRENCY, LEASE_SECONDS, POLL_SECONDS and SHUTDOWN_SECONDS, and these optional ones:
//
//   - POOL_SIZE is the size of the application's pool.
//   - NO_POOL makes the Node worker open all connections itself.
//   - EMBEDDED makes the program stop the worker and wait for it, as the Go program always does, instead of leaving signals to the library.
//     With the value "early", it does so as soon as it has started the worker.
//
// It prints "health ADDRESS" with the address of its health endpoint, and "stopping" on SIGTERM. Each log record is a line of JSON on
// standard error, with the key "level". It has the handlers below and those of the other files. Payloads are JSON strings, except that of
// passon. In Django, each handler is a task of the module conformance_tasks, and the payload is its argument.
//
//   - echo returns its payload.
//   - end does what its payload says: "oversized", "nul" and "circular" set a result that cannot be stored, "snooze" and "retry" postpone
//     the task by an hour, "discard" discards it, "panic" panics, and "cause" wraps an error. Any other payload makes it return an error.
//   - wait prints "started PAYLOAD", waits until it is stopped or the file $GATES/PAYLOAD exists, and prints "ended PAYLOAD".
//   - nap has a payload "NAME MILLISECONDS". It prints "started PAYLOAD", and waits that long or until it is stopped.
//   - write calls Guard, inserts an invoice and completes the task, all in one transaction.
//   - hang prints "started PAYLOAD" and ignores requests to stop.
//   - fields returns the fields of its task under their SQL names, with times in Unix milliseconds.
//   - count adds 1 to the task's saved progress, which starts at 0. If the sum is 2, it returns 2. Otherwise it fails.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type task = pgqueue.Task[string]

func main() {
	slog.SetDefault(slog.New(slog.NewJSONHandler(os.Stderr, nil)))
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, func() { fmt.Println("stopping") })
	config, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	config.MaxConns = 15
	if os.Getenv("POOL_SIZE") != "" {
		config.MaxConns = int32(setting("POOL_SIZE"))
	}
	config.BeforeConnect = pgqueue.ReloadCredentials
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Namespace: os.Getenv("PGQUEUE_NAMESPACE"), StrictKeys: true})
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{
		Concurrency:  setting("CONCURRENCY"),
		Lease:        time.Duration(setting("LEASE_SECONDS")) * time.Second,
		PollInterval: time.Duration(setting("POLL_SECONDS")) * time.Second,
		DrainTimeout: time.Duration(setting("SHUTDOWN_SECONDS")) * time.Second,
	})
	for name, handler := range map[string]func(context.Context, *task) error{
		"echo": echo, "end": end, "wait": wait, "write": write(pool), "hang": hang, "fields": fields, "count": count,
		"order": order, "pay": pay, "misuse": misuse, "branches": branches, "parent": parent, "session": session,
		"hog": hog(pool), "own": own, "record": record(pool), "bug": bug, "swallow": swallow(pool), "nap": nap,
	} {
		pgqueue.Handle(worker, pgqueue.Define(name, pgqueue.TaskOptions[string]{}), handler)
	}
	pgqueue.Handle(worker, pgqueue.Define("passon", pgqueue.TaskOptions[json.RawMessage]{}), passOn)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { log.Fatal(http.Serve(listener, worker.HealthHandler())) }()
	fmt.Println("health", listener.Addr())
	if os.Getenv("EMBEDDED") == "early" {
		go stop()
	}
	return worker.Run(ctx)
}

func setting(name string) int {
	n, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		log.Fatalf("%s must be an integer", name)
	}
	return n
}

func echo(_ context.Context, t *task) error { return t.SetResult(t.Args) }

func end(_ context.Context, t *task) error {
	switch t.Args {
	case "oversized":
		return t.SetResult(strings.Repeat("x", 2<<20))
	case "nul":
		return t.SetResult("a\x00b")
	case "circular":
		loop := []any{nil}
		loop[0] = loop
		return t.SetResult(loop)
	case "cause":
		return fmt.Errorf("not sent: %w", errors.New("connection reset"))
	case "snooze":
		return pgqueue.Snooze(time.Hour)
	case "retry":
		return pgqueue.RetryAfter(time.Hour, errors.New("busy"))
	case "discard":
		return pgqueue.Discard(errors.New("boom"))
	case "panic":
		panic("boom")
	}
	return errors.New("boom '\\\x00")
}

func isOpen(t *task) bool {
	_, err := os.Stat(filepath.Join(os.Getenv("GATES"), t.Args))
	return err == nil
}

func wait(ctx context.Context, t *task) error {
	fmt.Println("started", t.Args)
	defer fmt.Println("ended", t.Args)
	for ctx.Err() == nil {
		if isOpen(t) {
			return nil
		}
		time.Sleep(20 * time.Millisecond)
	}
	return context.Cause(ctx)
}

func nap(ctx context.Context, t *task) error {
	fmt.Println("started", t.Args)
	_, milliseconds, _ := strings.Cut(t.Args, " ")
	length, err := time.ParseDuration(milliseconds + "ms")
	if err != nil {
		return err
	}
	select {
	case <-time.After(length):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func write(pool *pgxpool.Pool) func(context.Context, *task) error {
	return func(ctx context.Context, t *task) error {
		return pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
			if err := t.Guard(ctx, tx); err != nil {
				return err
			}
			if _, err := tx.Exec(ctx, "insert into shop_invoice values (1, 1)"); err != nil {
				return err
			}
			return t.CompleteTx(ctx, tx)
		})
	}
}

func fields(_ context.Context, t *task) error {
	return t.SetResult(map[string]any{
		"id": t.ID, "name": t.Name, "queue": t.Queue, "payload": t.Payload, "metadata": t.Metadata, "resource_keys": t.ResourceKeys,
		"priority": t.Priority, "attempt": t.Attempt, "max_attempts": t.MaxAttempts, "lease_number": t.LeaseNumber, "fence": t.Fence,
		"created_at": t.CreatedAt.UnixMilli(), "scheduled_at": t.ScheduledAt.UnixMilli(),
	})
}

func count(ctx context.Context, t *task) error {
	var n int
	if progress := t.Progress(); progress != nil {
		if err := json.Unmarshal(progress, &n); err != nil {
			return err
		}
	}
	if err := t.SetProgress(ctx, n+1); err != nil {
		return err
	}
	if n+1 != 2 {
		return errors.New("again")
	}
	return t.SetResult(n + 1)
}

func hang(_ context.Context, t *task) error {
	fmt.Println("started", t.Args)
	time.Sleep(time.Hour)
	return nil
}
