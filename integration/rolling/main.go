// Command rolling is the application in the rolling upgrade test, which builds it against each release and the working tree. It runs as a
// producer or as a worker until its standard input closes, and prints one event per line.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/pgqueue"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: rolling produce|work URL")
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(role, url string) error {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, url) // pgx caches prepared statements, which must stay valid across the upgrade
	if err != nil {
		return err
	}
	defer pool.Close()
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Logger: logger})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
			log.Fatal(err)
		}
		stop()
	}()
	if role == "work" {
		return work(running, client)
	}
	producers, running := errgroup.WithContext(running)
	for name, enqueue := range features(ctx, pool, client) {
		producers.Go(func() error {
			for n := 0; running.Err() == nil; n++ {
				start := time.Now()
				if err := enqueue(n); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				fmt.Println("took", time.Since(start))
				time.Sleep(30 * time.Millisecond) // a rate that one worker can keep up with
			}
			return nil
		})
	}
	return producers.Wait()
}

func work(ctx context.Context, client *pgqueue.Client) error {
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 16, PollInterval: 100 * time.Millisecond})
	pgqueue.HandleOther(worker, func(_ context.Context, task *pgqueue.Task[json.RawMessage]) error {
		if task.Name == "flaky" && task.Attempt == 1 {
			return errors.New("planned failure")
		}
		fmt.Println("ran", task.ID)
		return nil
	})
	return worker.Run(ctx)
}

func report(receipt pgqueue.Receipt, err error) error {
	if err == nil && receipt.Created() {
		fmt.Println("created", receipt.TaskID)
	}
	return err
}

// features returns one function for each way to enqueue, by name. Each function is called repeatedly, and n counts its calls from 0.
func features(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) map[string]func(n int) error {
	one := func(r pgqueue.Request) error { return report(client.Enqueue(ctx, r)) }
	many := func(requests ...pgqueue.Request) error {
		outcomes, err := client.EnqueueMany(ctx, requests, pgqueue.BatchOptions{})
		for _, o := range outcomes {
			err = errors.Join(err, report(o.Receipt, o.Err))
		}
		return err
	}
	return map[string]func(n int) error{
		"retry": func(int) error { return one(pgqueue.Request{TaskName: "flaky", Backoff: time.Millisecond}) },
		"key":   func(n int) error { return one(pgqueue.Request{TaskName: "key", ActiveKey: fmt.Sprint(n % 3)}) },
		"window": func(n int) error {
			return one(pgqueue.Request{TaskName: "window", WindowKey: fmt.Sprint(n / 3), Window: time.Hour, Payload: fmt.Append(nil, n/3)})
		},
		"latest": func(n int) error {
			return one(pgqueue.Request{TaskName: "latest", ActiveKey: "k", Latest: true, Payload: fmt.Append(nil, n)})
		},
		"resource key": func(n int) error {
			return one(pgqueue.Request{TaskName: "limited", ResourceKeys: []string{fmt.Sprint("tenant:", n/4)}})
		},
		"batch": func(int) error {
			keyed := pgqueue.Request{TaskName: "batch", ActiveKey: uuid.NewString()}
			return many(keyed, keyed, pgqueue.Request{TaskName: "batch"})
		},
		"transaction": func(int) error {
			return pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead}, func(tx pgx.Tx) error {
				return report(client.EnqueueTx(ctx, tx, pgqueue.Request{TaskName: "transaction", ActiveKey: uuid.NewString()}))
			})
		},
		"group": func(int) error {
			group, err := client.OpenGroup(ctx, pgqueue.Request{TaskName: "summary"})
			if err := report(group, err); err != nil {
				return err
			}
			member := pgqueue.Request{TaskName: "member", GroupID: group.TaskID}
			return errors.Join(many(member, member), client.SealGroup(ctx, group.TaskID, pgqueue.GroupOptions{}))
		},
	}
}
