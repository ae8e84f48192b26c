package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	sustainedCallers = 64
	sustainedPending = 1000 // limit on pending tasks, so that any table growth is due to finished tasks
)

// sustainedWindows is the number of equal parts of the run for which W11 reports the rate and the size of the tables.
const sustainedWindows = 10

// W11: whether table size and throughput level off in a long-running service, which enqueues and runs tasks in one process. The retention
// is short, and only the service's own worker prunes.
func workload11() workload {
	return workload{"W11", "a service that goes on and on", func(e *env) []group {
		if e.sustained == 0 {
			return nil
		}
		return []group{{
			Name: fmt.Sprintf("%d tasks, kept for %s after their end", e.sustained, e.retention), rounds: 1,
			Variants: []variant{{Name: pgqueueName, run: func(ctx context.Context, _ int) (sample, error) { return e.sustainService(ctx) }}},
		}}
	}}
}

func (e *env) sustainService(ctx context.Context) (s sample, err error) {
	i, err := e.instance(ctx, pgqueueSystem(), " W11")
	if err != nil {
		return s, err
	}
	pool, q, err := i.connect(ctx, workerConnections)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	if err := q.(*pgqueueQueue).client.SetRetention(ctx, pgqueue.RetentionOptions{Retention: &e.retention}); err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}

	working, stop := context.WithCancel(ctx)
	defer stop()
	pending := make(chan struct{}, sustainedPending)
	tenths := make(chan time.Time, sustainedWindows)
	var enqueued, handled atomic.Int64
	errs := make([]error, sustainedCallers+1)
	var running sync.WaitGroup
	running.Go(func() {
		errs[sustainedCallers] = q.work(working, workConfig{concurrency: workerConcurrency, handle: func() {
			<-pending
			if n := int(handled.Add(1)); n%(e.sustained/sustainedWindows) == 0 {
				tenths <- time.Now()
			}
		}})
	})
	for c := range sustainedCallers {
		running.Go(func() {
			for n := int(enqueued.Add(1)); n <= e.sustained && working.Err() == nil; n = int(enqueued.Add(1)) {
				pending <- struct{}{}
				if _, errs[c] = q.enqueue(working, n); errs[c] != nil {
					stop()
					return
				}
			}
		})
	}
	for before := start.at; len(s.Windows) < sustainedWindows; {
		select {
		case <-working.Done():
			running.Wait()
			return s, errors.Join(errs...)
		case at := <-tenths:
			s.Windows = append(s.Windows, float64(e.sustained/sustainedWindows)/at.Sub(before).Seconds())
			before = at
		}
		var size float64
		if err := pool.QueryRow(ctx, `select sum(pg_total_relation_size(oid)) / 1e6 from pg_class
			where relnamespace = 'pgqueue'::regnamespace and relkind = 'r'`).Scan(&size); err != nil {
			return s, err
		}
		s.Megabytes = append(s.Megabytes, size)
	}
	stop()
	running.Wait()
	measured, err := e.since(ctx, start, e.sustained, time.Since(start.at))
	measured.Windows, measured.Megabytes = s.Windows, s.Megabytes
	return measured, errors.Join(append(errs, err)...)
}
