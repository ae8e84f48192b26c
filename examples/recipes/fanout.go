package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Report struct {
	Name   string `json:"name"`
	Months []int  `json:"months"`
}

var (
	buildReport = pgqueue.Define("build_report", pgqueue.TaskOptions[Report]{})
	sumMonth    = pgqueue.Define("sum_month", pgqueue.TaskOptions[int]{})
)

func report(ctx context.Context, task *pgqueue.Task[Report]) error {
	children, err := pgqueue.SpawnChildren[int](ctx, task, "months", sumMonth.Requests(task.Args.Months)...)
	if err != nil {
		return err
	}
	months, err := children.AwaitAll(ctx, time.Hour)
	if errors.Is(err, pgqueue.ErrUnsuccessful) || errors.Is(err, pgqueue.ErrChildTimeout) {
		return pgqueue.Discard(err) // retrying the parent would not run the child again
	} else if err != nil {
		return err // if the wait is not over, this error suspends the task
	}
	total := 0
	for _, month := range months {
		total += month.Result
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "insert into reports values ($1, $2)", task.Args.Name, total); err != nil {
			return err
		}
		return task.CompleteTx(ctx, tx)
	})
}

func setUpReports(_ context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, buildReport, report)
	pgqueue.Handle(worker, sumMonth, func(ctx context.Context, task *pgqueue.Task[int]) error {
		var sum int
		if err := pool.QueryRow(ctx, "select coalesce(sum(amount), 0) from sales where month = $1", task.Args).Scan(&sum); err != nil {
			return err
		}
		return task.SetResult(sum)
	})
	return nil
}

func requestReport(ctx context.Context) error {
	_, err := buildReport.Enqueue(ctx, client, Report{Name: "Q1", Months: []int{1, 2, 3}})
	return err
}
