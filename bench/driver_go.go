package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivertype"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const (
	bulkChunk  = 500 // tasks per call of discard_many and export_tasks
	listLength = 50
)

// item is a job as enqueue_many and the CLI's import take it.
type item struct {
	TaskName    string `json:"task_name"`
	Payload     job    `json:"payload"`
	ActiveKey   string `json:"active_key"`
	MaxAttempts int    `json:"max_attempts,omitempty"`
}

func (c *driverCall) item(j job) item { return item{taskName, j, j.key(), c.maxAttempts()} }

// maxAttempts returns 0 for the default.
func (c *driverCall) maxAttempts() int {
	if c.Fail {
		return 1
	}
	return 0
}

// sqlActions call the SQL functions with prepared statements, on one connection.
func sqlActions(_ context.Context, pool *pgxpool.Pool) (actions, error) {
	column := func(ctx context.Context, query string, args ...any) ([]string, error) {
		rows, _ := pool.Query(ctx, query, args...) // CollectRows returns the error
		return pgx.CollectRows(rows, pgx.RowTo[string])
	}
	read := func(query string) func(context.Context, *driverCall) (int, error) {
		return repeating(func(ctx context.Context, _ *driverCall) (string, error) {
			rows, err := column(ctx, query)
			return fmt.Sprint(rows), err
		})
	}
	return actions{
		"enqueue": func(ctx context.Context, c *driverCall) (int, error) {
			return c.enqueue(c.Batch, func(jobs []job) (created int, err error) {
				var dispositions []string
				if c.Batch == 1 {
					dispositions, err = column(ctx, "select disposition::text from pgqueue.enqueue_unique($1, $2, active_key => $3)", taskName, jobs[0], jobs[0].key())
				} else {
					dispositions, err = column(ctx, "select disposition::text from pgqueue.enqueue_many($1)", mapped(jobs, c.item))
				}
				return countIf(dispositions, func(d string) bool { return d == "CREATED" }), err
			})
		},
		"work": func(ctx context.Context, c *driverCall) (int, error) { return c.workInSQL(ctx, pool) },
		"discard": func(ctx context.Context, c *driverCall) (int, error) {
			return inChunks(c.IDs, bulkChunk, func(ids []string) (int, error) {
				discarded, err := column(ctx, "select pgqueue.discard_many($1)", ids)
				return len(discarded), err
			})
		},
		"count": read("select s::text from pgqueue.queue_stats() s"),
		"list":  read("select t::text from pgqueue.find_tasks() p, pgqueue.list_tasks(p.task_ids) t"),
		"export": func(ctx context.Context, _ *driverCall) (done int, err error) {
			for before := (*string)(nil); ; {
				var ids []string
				if err := pool.QueryRow(ctx, "select * from pgqueue.find_tasks(max_tasks => $1, before => $2)", bulkChunk, before).Scan(&ids, &before); err != nil {
					return done, err
				}
				lines, err := column(ctx, "select request from pgqueue.export_tasks($1)", ids)
				if done += len(lines); err != nil || before == nil {
					return done, err
				}
			}
		},
	}, nil
}

// workInSQL claims a task for each slot, writes their outcomes with one call, and repeats that until no task is left.
func (c *driverCall) workInSQL(ctx context.Context, pool *pgxpool.Pool) (int, error) {
	var lease string
	if err := pool.QueryRow(ctx, "select pgqueue.open_lease('bench', '1 hour')").Scan(&lease); err != nil {
		return 0, err
	}
	for {
		var ids []string
		var id string
		var j job
		finish := completeAll
		rows, _ := pool.Query(ctx, "select id, payload from pgqueue.claim($1, max_tasks => $2)", lease, c.Slots) // ForEachRow returns the error
		_, err := pgx.ForEachRow(rows, []any{&id, &j}, func() error {
			if c.handle(j) != nil {
				finish = failAll
			}
			ids = append(ids, id)
			return nil
		})
		if err != nil || ids == nil {
			return c.handled, err
		}
		if _, err := pool.Exec(ctx, finish, ids); err != nil {
			return 0, err
		}
	}
}

func goActions(ctx context.Context, pool *pgxpool.Pool) (actions, error) {
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	task := pgqueue.Define(taskName, pgqueue.TaskOptions[job]{UniqueWhileActive: job.key})
	return actions{
		"enqueue": func(ctx context.Context, c *driverCall) (int, error) {
			var options []pgqueue.EnqueueOption
			if c.Fail {
				options = append(options, pgqueue.WithMaxAttempts(1))
			}
			return c.enqueue(c.Batch, func(jobs []job) (created int, err error) {
				receipts := make([]pgqueue.Receipt, 1)
				if c.Batch == 1 {
					receipts[0], err = task.Enqueue(ctx, client, jobs[0])
				} else {
					receipts, err = task.EnqueueMany(ctx, client, jobs, options...)
				}
				return countIf(receipts, func(r pgqueue.Receipt) bool { return r.Created() }), err
			})
		},
		"work": func(ctx context.Context, c *driverCall) (int, error) {
			pool.Reset()
			w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: c.Slots})
			pgqueue.Handle(w, task, func(_ context.Context, t *pgqueue.Task[job]) error { return c.handle(t.Args) })
			err := w.Run(c.untilLast(ctx))
			return c.handled, err
		},
		"wait": func(ctx context.Context, c *driverCall) (int, error) {
			ids, err := c.taskIDs()
			results := make([]*pgqueue.SettledTask, len(ids))
			var waits errgroup.Group
			for i, id := range ids {
				waits.Go(func() (err error) {
					results[i], err = client.Await(ctx, id)
					return err
				})
			}
			err = errors.Join(err, waits.Wait())
			return countIf(results, func(t *pgqueue.SettledTask) bool { return t != nil && string(t.Result) == `"done"` }), err
		},
		"cancel": func(ctx context.Context, c *driverCall) (int, error) {
			ids, err := c.taskIDs()
			if err != nil {
				return 0, err
			}
			return inChunks(ids, bulkChunk, func(ids []pgqueue.TaskID) (int, error) {
				discarded, err := client.DiscardMany(ctx, ids, true)
				return len(discarded), err
			})
		},
		"count": repeating(func(ctx context.Context, _ *driverCall) (string, error) {
			stats, err := client.Stats(ctx)
			return fmt.Sprint(stats), err
		}),
		"list": repeating(func(ctx context.Context, _ *driverCall) (string, error) {
			page, err := client.FindTasks(ctx, pgqueue.TaskFilter{}, listLength, nil)
			if err != nil {
				return "", err
			}
			tasks, err := client.ListTasks(ctx, page.TaskIDs)
			return fmt.Sprint(mapped(tasks, func(t pgqueue.TaskSummary) pgqueue.TaskID { return t.ID })), err
		}),
		"export": func(ctx context.Context, _ *driverCall) (done int, err error) {
			for page := (pgqueue.TaskPage{}); ; {
				if page, err = client.FindTasks(ctx, pgqueue.TaskFilter{}, bulkChunk, page.NextID); err != nil {
					return done, err
				}
				tasks, err := client.ExportTasks(ctx, page.TaskIDs)
				if done += len(tasks); err != nil || page.NextID == nil {
					return done, err
				}
			}
		},
	}, nil
}

func (c *driverCall) taskIDs() ([]pgqueue.TaskID, error) {
	ids := make([]pgqueue.TaskID, len(c.IDs))
	for i, id := range c.IDs {
		if err := ids[i].UnmarshalText([]byte(id)); err != nil {
			return nil, err
		}
	}
	return ids, nil
}

func riverActions(_ context.Context, pool *pgxpool.Pool) (actions, error) {
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{Logger: quietLogger(), FetchCooldown: riverMinCooldown})
	return actions{
		"enqueue": func(ctx context.Context, c *driverCall) (int, error) {
			options := &river.InsertOpts{UniqueOpts: riverUnique, MaxAttempts: c.maxAttempts()}
			return c.enqueue(c.Batch, func(jobs []job) (created int, err error) {
				results := make([]*rivertype.JobInsertResult, 1)
				if c.Batch == 1 {
					results[0], err = client.Insert(ctx, jobs[0], options)
				} else {
					results, err = client.InsertMany(ctx, mapped(jobs, func(j job) river.InsertManyParams { return river.InsertManyParams{Args: j, InsertOpts: options} }))
				}
				return countIf(results, func(r *rivertype.JobInsertResult) bool { return err == nil && !r.UniqueSkippedAsDuplicate }), err
			})
		},
		"work": func(ctx context.Context, c *driverCall) (int, error) {
			pool.Reset()
			err := runRiver(c.untilLast(ctx), pool, riverOptions{cooldown: riverMinCooldown}, workConfig{concurrency: c.Slots},
				func(_ context.Context, j *river.Job[job]) error { return c.handle(j.Args) })
			return c.handled, err
		},
	}, err
}
