package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/bench/internal/tasktime"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Each task enqueues the next one of its chain, and each type has as many chains as the fleet has slots. So there is
// always a backlog, and a tenant sometimes reaches its capacity.
const chainsPerTenant, tenantCapacity = 8, 6

var (
	latest  = pgqueue.Define("latest", pgqueue.TaskOptions[int]{UniqueWhileActive: strconv.Itoa, Latest: true})
	limited = pgqueue.Define("limited", pgqueue.TaskOptions[int]{
		ResourceKeys: func(chain int) []string { return []string{fmt.Sprint("tenant:", chain/chainsPerTenant)} },
	})
)

// fleet runs the workers, and counts what they and their handlers do.
type fleet struct {
	options

	url                      string
	started                  sync.Map     // by task ID
	tasks, connections, jobs atomic.Int64 // since the last sample
	again, interrupted       atomic.Int64
	draws                    atomic.Int64
}

// start starts the workers one after another, because a simultaneous start is an overload of its own.
func (f *fleet) start(ctx context.Context, running *errgroup.Group) error {
	for i := range f.workers {
		client, err := f.connect(ctx)
		if err != nil {
			return err
		}
		for slot := range f.slots {
			for _, kind := range []*pgqueue.TaskType[int]{latest, limited} {
				if _, err := kind.Enqueue(ctx, client, i*f.slots+slot); err != nil {
					return err
				}
			}
		}
		w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: f.slots})
		f.handle(w, client, latest)
		f.handle(w, client, limited)
		running.Go(func() error { return w.Run(ctx) })
		if err := sleep(ctx, 300*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// connect returns a client with a pool of its own. A worker's connections copy that pool's dialer and tracer.
func (f *fleet) connect(ctx context.Context) (*pgqueue.Client, error) {
	config, err := pgxpool.ParseConfig(f.url)
	if err != nil {
		return nil, err
	}
	dial := config.ConnConfig.DialFunc
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		f.connections.Add(1)
		return dial(ctx, network, address)
	}
	config.ConnConfig.Tracer = f
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	level := slog.LevelError
	if f.verbose {
		level = slog.LevelWarn
	}
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	return pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: logger})
}

func (f *fleet) TraceQueryStart(ctx context.Context, _ *pgx.Conn, query pgx.TraceQueryStartData) context.Context {
	if strings.Contains(query.SQL, "pgqueue.run_job(") {
		f.jobs.Add(1)
	}
	return ctx
}

func (*fleet) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (f *fleet) handle(w *pgqueue.Worker, client *pgqueue.Client, kind *pgqueue.TaskType[int]) {
	pgqueue.Handle(w, kind, func(ctx context.Context, task *pgqueue.Task[int]) error {
		if _, again := f.started.LoadOrStore(task.ID, true); again {
			f.again.Add(1)
		}
		_, err := kind.Enqueue(ctx, client, task.Args)
		if err == nil {
			err = sleep(ctx, tasktime.Draw(f.task, int(f.draws.Add(1))))
		}
		if errors.Is(context.Cause(ctx), pgqueue.ErrLeaseLost) {
			f.interrupted.Add(1) // A LATEST task that has a follower would not run again.
		} else if err == nil {
			f.tasks.Add(1)
		}
		return err
	})
}

// sample returns the counts of each second for the time d, or until ctx ends.
func (f *fleet) sample(ctx context.Context, name string, d time.Duration) (p phase) {
	take := func() counts {
		return counts{float64(f.tasks.Swap(0)), float64(f.connections.Swap(0)), float64(f.jobs.Swap(0))}
	}
	take()
	start := time.Now()
	for at := time.Second; at <= d && sleep(ctx, time.Until(start.Add(at))) == nil; at += time.Second {
		p = append(p, take())
		if f.verbose {
			log.Printf("%s %v: %+v", name, at, p[len(p)-1])
		}
	}
	return p
}
