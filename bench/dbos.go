package main

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/dbos-inc/dbos-transact-golang/dbos"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// dbosSystem returns a system that runs each task as a DBOS workflow. If queued is true, the workflows are enqueued in a DBOS queue.
// Otherwise they are started directly.
func dbosSystem(queued bool) stepSystem {
	s := system{
		name: "DBOS, without a queue", module: "github.com/dbos-inc/dbos-transact-golang",
		install: func(context.Context, *pgx.Conn) error { return nil }, // DBOS migrates when it starts
	}
	if queued {
		s.name = "DBOS, tuned queue"
	}
	start := func(ctx context.Context, pool *pgxpool.Pool) (stepRunner, func() error, error) {
		return startDBOS(ctx, pool, queued)
	}
	return stepSystem{s, start, "dbos.operation_outputs"}
}

func startDBOS(ctx context.Context, pool *pgxpool.Pool, queued bool) (stepRunner, func() error, error) {
	app, err := dbos.NewContext(ctx, dbos.Config{AppName: "bench", ApplicationVersion: "1", SystemDBPool: pool, Logger: quietLogger()})
	if err != nil {
		return nil, nil, err
	}
	var unhandled atomic.Int64
	workflow := func(ctx dbos.Context, _ order) (last int, err error) {
		defer unhandled.Add(-1)
		for n := 0; n < stepsPerTask && err == nil; n++ {
			last, err = dbos.RunAsStep(ctx, func(context.Context) (int, error) { return n, nil })
		}
		return last, err
	}
	dbos.RegisterWorkflow(app, workflow)
	var options []dbos.WorkflowOption
	if queued {
		q, err := dbos.RegisterQueue(app, "bench", dbos.WithWorkerConcurrency(workerConcurrency), dbos.WithQueueBasePollingInterval(10*time.Millisecond))
		if err != nil {
			return nil, nil, err
		}
		options = []dbos.WorkflowOption{dbos.WithQueue(q)}
	}
	run := func(ctx context.Context, n int) error {
		unhandled.Store(int64(n))
		err := startEach(n, func(number int) error {
			handle, err := dbos.RunWorkflow(app, workflow, newOrder(number), options...)
			if err == nil && !queued {
				_, err = handle.GetResult()
			}
			return err
		})
		if err != nil {
			return err
		}
		return untilComplete(ctx, pool, &unhandled, "select from dbos.workflow_status where status <> 'SUCCESS'")
	}
	return run, func() error { return dbos.Shutdown(app, time.Minute) }, dbos.Launch(app)
}
