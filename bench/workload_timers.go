package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const timerDelay = 200 * time.Millisecond

// delayedQueue is a pgqueue queue whose enqueuePlain delays each task by timerDelay.
type delayedQueue struct{ *pgqueueQueue }

func (q delayedQueue) enqueuePlain(ctx context.Context, number int) error {
	_, err := plainOrder.Enqueue(ctx, q.client, newOrder(number), pgqueue.WithDelay(timerDelay))
	return err
}

// timersWorkload measures how late an idle worker starts a delayed task.
func timersWorkload() workload {
	delayed := pgqueueSystem()
	delayed.name = "pgqueue, delayed"
	delayed.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		return delayedQueue{q}, err
	}
	return workload{"timers", func(e *env) []group {
		run := func(ctx context.Context, _ int) (sample, error) {
			s, err := e.latency(ctx, delayed, func(time.Duration) time.Duration { return 50 * time.Millisecond })
			for name := range s.Extra {
				s.Extra[name] -= timerDelay.Seconds() * 1000
			}
			return s, err
		}
		return []group{{Name: "tasks with a delay of 200 ms", rounds: 1, Variants: []variant{{Name: pgqueueName, run: run}}}}
	}}
}
