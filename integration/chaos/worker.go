package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	// workerEnv holds the workerSpec as JSON. If it is set, this binary runs as a worker process.
	workerEnv     = "PGQUEUE_CHAOS_WORKER"
	journalSuffix = ".journal"

	leaseLength    = 3 * time.Second
	reapInterval   = 300 * time.Millisecond
	concurrency    = 16
	tick           = 50 * time.Millisecond
	stallThreshold = 400 * time.Millisecond
)

type workerSpec struct {
	URL, Name, Journal string
	// Orders makes the worker also handle the order and refund tasks of orders.go. The test must first register orderType with
	// Client.Register.
	Orders bool
}

// work is a task's payload. It identifies the request that created the task, and tells the handler how to behave.
type work struct {
	// Window and Active are the task's window key and active key. Request is the request's serial number. Try is the number of times that
	// the producer has already sent this request, which tells apart the tasks that resending may create. Try stays 0 if there is a window
	// key, because the resent request must then be identical.
	Window  string `json:"w,omitempty"`
	Active  string `json:"a,omitempty"`
	Request int    `json:"r,omitempty"`
	Try     int    `json:"t,omitempty"`
	// Changed makes the payload differ from that of the first request with this window key, so that the enqueue is rejected as a conflict.
	Changed bool `json:"x,omitempty"`

	Milliseconds int  `json:"ms,omitempty"`
	Failures     int  `json:"fail,omitempty"`
	Snooze       bool `json:"snooze,omitempty"`
	// Deaf makes the handler ignore its context, so that it still reports an outcome after its worker has lost the lease.
	Deaf bool `json:"deaf,omitempty"`
}

type outcomeNote struct {
	Worker string `json:"worker"`
	Lease  int    `json:"lease"`
}

var errPlanned = errors.New("the payload says that this attempt fails")

// workerMain runs a worker process. It stops on SIGTERM, or when its stdin closes, which means that the suite has exited.
func workerMain(spec string, input io.Reader) error {
	var s workerSpec
	if err := json.Unmarshal([]byte(spec), &s); err != nil {
		return err
	}
	signal.Ignore(os.Interrupt) // the suite stops its workers itself, also after Ctrl-C
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, input)
		os.Exit(1)
	}()
	j, err := openJournal(s.Journal)
	if err != nil {
		return err
	}
	go watchStalls(ctx, j)
	pool, err := connect(s.URL, s.Name, 5)
	if err != nil {
		return err
	}
	defer pool.Close()
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	for ctx.Err() == nil {
		err := runWorker(ctx, pool, s, j, log)
		if err == nil {
			return nil
		}
		// The server can be down at any time, including while a worker starts, so retry.
		log.Warn("worker did not begin, or did not end well", "error", err)
		sleep(ctx, 100*time.Millisecond)
	}
	return nil
}

func runWorker(ctx context.Context, pool *pgxpool.Pool, s workerSpec, j *journal, log *slog.Logger) error {
	connecting, cancel := context.WithTimeout(ctx, leaseLength)
	defer cancel()
	client, err := pgqueue.NewClient(connecting, pool, pgqueue.Config{Logger: log})
	if err != nil {
		return err
	}
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{
		Name: s.Name, Concurrency: concurrency, Lease: leaseLength, ReapInterval: reapInterval, PollInterval: 500 * time.Millisecond,
		DrainTimeout: 3 * time.Second,
	})
	pgqueue.Handle(w, jobType, func(ctx context.Context, t *pgqueue.Task[work]) error { return handle(ctx, t, s.Name, j) })
	pgqueue.Handle(w, steppedType, func(ctx context.Context, t *pgqueue.Task[int]) error { return handleSteps(ctx, t, j) })
	if s.Orders {
		pgqueue.Handle(w, orderType, shop{pool}.fulfill)
		pgqueue.Handle(w, refundType, shop{pool}.refund)
	}
	pgqueue.Handle(w, sequencedType, func(ctx context.Context, t *pgqueue.Task[int]) error { return handleSequenced(ctx, t, pool) })
	return w.Run(ctx)
}

var jobType = pgqueue.Define("chaos", pgqueue.TaskOptions[work]{})

func handle(ctx context.Context, t *pgqueue.Task[work], name string, j *journal) error {
	if err := j.begin(t.ID, t.LeaseNumber); err != nil {
		return err
	}
	how, err := do(ctx, t)
	if err == nil {
		err = t.SetResult(outcomeNote{name, t.LeaseNumber})
	}
	return errors.Join(err, j.end(t.ID, t.LeaseNumber, how))
}

func do(ctx context.Context, t *pgqueue.Task[work]) (string, error) {
	if t.Args.Deaf {
		time.Sleep(time.Duration(t.Args.Milliseconds) * time.Millisecond)
	} else if !sleep(ctx, time.Duration(t.Args.Milliseconds)*time.Millisecond) {
		return endedInterrupted, context.Cause(ctx)
	}
	switch {
	case t.Attempt <= t.Args.Failures:
		return endedFail, errPlanned
	case t.Args.Snooze && t.LeaseNumber == 1:
		return endedSnooze, pgqueue.Snooze(100 * time.Millisecond)
	}
	return endedOK, nil
}

// watchStalls records in the journal the periods in which this process was not scheduled. Like an injected fault, such a stall can make the
// worker's lease expire.
func watchStalls(ctx context.Context, j *journal) {
	for last := time.Now(); sleep(ctx, tick); {
		now := time.Now()
		if now.Sub(last) > stallThreshold {
			if err := j.stalled(last, now); err != nil {
				fmt.Fprintln(os.Stderr, err)
			}
		}
		last = now
	}
}

// connect creates a pool without connecting. It sets application_name to name, from which orchestrator.terminate learns which worker or
// producer a backend belongs to.
func connect(url, name string, connections int32) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.MaxConns = connections
	config.ConnConfig.RuntimeParams["application_name"] = name
	config.ConnConfig.ConnectTimeout = 2 * time.Second
	return pgxpool.NewWithConfig(context.Background(), config)
}

// sleep waits for d or until ctx ends, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
