// Command overload measures how a fleet of Go workers behaves while busy queries slow down its server. It starts a
// PostgreSQL server on one core and runs on the others, so it needs Linux, taskset and two idle cores.
//
//	go -C bench run ./overload
//
// It fails if a lease is lost or replaced, a task runs again, or the rate is not back in time.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"time"

	"golang.org/x/sync/errgroup"
)

type options struct {
	workers, slots, queries                         int
	task, warmUp, before, during, after, backWithin time.Duration
	verbose                                         bool
}

func main() {
	var o options
	flag.IntVar(&o.workers, "workers", 64, "workers, each with its own pool")
	flag.IntVar(&o.slots, "slots", 2, "slots of each worker")
	flag.IntVar(&o.queries, "queries", 40, "busy queries")
	flag.DurationVar(&o.task, "task", 6*time.Second, "mean length of a task, which varies by 60%")
	flag.DurationVar(&o.warmUp, "warm-up", 20*time.Second, "time from the last worker's start to the measurement")
	flag.DurationVar(&o.before, "before", 15*time.Second, "time to measure before the queries")
	flag.DurationVar(&o.during, "during", 40*time.Second, "time for which the queries run; a lease lasts 30s")
	flag.DurationVar(&o.after, "after", 40*time.Second, "time to measure after the queries")
	flag.DurationVar(&o.backWithin, "back-within", 10*time.Second, "time in which the rate must be back")
	flag.BoolVar(&o.verbose, "v", false, "print the workers' warnings, and the counts of each second")
	flag.Parse()
	log.SetFlags(log.Ltime)
	if err := run(o); err != nil {
		log.Fatal(err)
	}
}

func run(o options) (err error) {
	if min(o.workers, o.slots) < 1 || o.queries < 0 || o.task <= 0 {
		return errors.New("-workers, -slots and -task must be positive, and -queries must not be negative")
	} else if min(o.before, o.during, o.after) < rateWindow*time.Second {
		return fmt.Errorf("-before, -during and -after must be at least %ds", rateWindow)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	s, err := startServer(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Stop(context.Background())) }()
	if err := s.prepare(ctx, o); err != nil {
		return err
	}
	f := &fleet{options: o, url: s.TCPURL}
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error {
		defer stop()
		if err := f.start(ctx, running); err != nil {
			return err
		}
		r, err := measure(ctx, s, f)
		if err != nil {
			return err
		}
		return r.report(o)
	})
	return running.Wait()
}

func measure(ctx context.Context, s *server, f *fleet) (r result, err error) {
	f.sample(ctx, "warm-up", f.warmUp)
	r.before = f.sample(ctx, "before", f.before)
	wait := s.keepBusy(ctx, f.during)
	r.during = f.sample(ctx, "during", f.during)
	r.after = f.sample(ctx, "after", f.after)
	if err := wait(); err != nil {
		return r, fmt.Errorf("busy query: %w", err)
	}
	r.again, r.interrupted = f.again.Load(), f.interrupted.Load()
	const ended = "select count(*) - least(count(*) filter (where expires_at > now()), $1) from pgqueue.lease"
	err = s.admin.QueryRow(ctx, ended, f.workers).Scan(&r.leases)
	return r, err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
