//go:build unix

package excerpts_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func fulfill(ctx context.Context, task *pgqueue.Task[Order]) error {
	chargeID, err := pgqueue.Step(ctx, task, "charge", func(ctx context.Context, key string) (string, error) {
		return payments.Charge(ctx, task.Args.ID, key) // key is the idempotency key
	})
	if err != nil {
		return err
	}
	payment, err := pgqueue.AwaitSignal[Payment](ctx, task, "paid", 24*time.Hour)
	if errors.Is(err, pgqueue.ErrSignalTimeout) {
		return pgqueue.Discard(err)
	} else if err != nil {
		return err // if the wait is not over, this error suspends the task
	}
	_, err = pgqueue.StepTx(ctx, task, "ship", func(ctx context.Context, tx pgx.Tx) (int64, error) {
		return insertShipment(ctx, tx, chargeID, payment)
	})
	return err
}

var (
	refundOrder  = pgqueue.Define("refund_order", pgqueue.TaskOptions[Order]{MaxAttempts: 25})
	fulfillOrder = pgqueue.Define("fulfill_order", pgqueue.TaskOptions[Order]{OnFailure: refundOrder})
)

func refund(ctx context.Context, task *pgqueue.Task[Order]) error {
	failure, err := task.Failure(ctx)
	if err != nil {
		return err
	}
	if failure.Saved("ship") {
		return nil // the worker died after the last step, which is a StepTx
	}
	// Cancels the charge with this key, also one that arrives later. Repeating the call is harmless.
	return payments.Void(ctx, failure.IdempotencyKey("charge"))
}

func publish(ctx context.Context, task *pgqueue.Task[Album]) error {
	children, err := pgqueue.SpawnChildren[string](ctx, task, "resize", resize.Requests(task.Args.Photos)...)
	if err != nil {
		return err
	}
	resized, err := children.AwaitAll(ctx, time.Hour)
	if errors.Is(err, pgqueue.ErrUnsuccessful) || errors.Is(err, pgqueue.ErrChildTimeout) {
		return pgqueue.Discard(err) // retrying the parent would not run the child again
	} else if err != nil {
		return err // if the wait is not over, this error suspends the task
	}
	var urls []string
	for _, child := range resized { // in the order of the requests
		urls = append(urls, child.Result) // what the child passed to SetResult
	}
	return task.SetResult(urls)
}

func TestStepsWithoutADatabase(t *testing.T) {
	task := pgqueuetest.NewTask(t, fulfillOrder, fulfill, Order{ID: 42})
	task.SaveStep("ship", 1) // skips a step; to run a StepTx, call task.UsePool(pool)
	if !task.Run().Snoozed {
		t.Fatal("the order does not wait for its payment")
	}
	task.Signal("paid", Payment{Amount: 100}) // or task.Advance(24 * time.Hour) for a timeout
	if done := task.Run(); done.Status != pgqueue.Successful {
		t.Errorf("%v after steps %q", done.Err, task.Steps())
	}
}

func TestStepInATransaction(t *testing.T) {
	inDatabase(t, func(_ context.Context, pool *pgxpool.Pool, _ *pgqueue.Client) error {
		task := pgqueuetest.NewTask(t, fulfillOrder, fulfill, Order{ID: 42})
		task.UsePool(pool)
		task.Signal("paid", Payment{Amount: 100})
		done := task.Run()
		wantRows(t, pool, "select amount from orders", "(100)")
		return done.Err
	})
}

func TestRefund(t *testing.T) {
	order := pgqueuetest.NewTask(t, fulfillOrder, fulfill, Order{ID: 42}, pgqueue.WithMaxAttempts(1))
	order.Crash("charge") // LOST: charged, but the step is not saved
	if done := pgqueuetest.NewFailureTask(order, refundOrder, refund).Run(); done.Status != pgqueue.Successful {
		t.Error(done.Err)
	}
	want(t, payments.charged, payments.voided)
}

func TestFailedChild(t *testing.T) {
	photos := []string{"a", "b"}
	task := pgqueuetest.NewTask(t, publishAlbum, publish, Album{Photos: photos})
	task.Run() // spawns the children and starts waiting
	children := task.Children("resize")
	children[0].Complete("small.jpg")
	children[1].Fail("not an image")
	if done := task.Run(); !errors.Is(done.Err, pgqueue.ErrUnsuccessful) {
		t.Errorf("%s: %v", done.Status, done.Err)
	}
}

func TestFallbackBeforeASleep(t *testing.T) {
	var calls []string
	step := func(name string, err error) func(context.Context, string) (bool, error) {
		return func(context.Context, string) (bool, error) {
			calls = append(calls, name)
			return true, err
		}
	}
	chargeCard, sendInvoice := step("card", ErrDeclined), step("invoice", nil)
	task := pgqueuetest.NewTask(t, fulfillOrder, func(ctx context.Context, task *pgqueue.Task[Order]) error {
		_, err := pgqueue.Step(ctx, task, "card", chargeCard)
		if errors.Is(err, ErrDeclined) {
			_, err = pgqueue.Step(ctx, task, "invoice", sendInvoice) // the card is not tried again
		}
		if err != nil {
			return err
		}
		if err := pgqueue.Sleep(ctx, task, "trial period", 14*24*time.Hour); err != nil {
			return err
		}
		return nil
	}, Order{})
	want(t, "true", task.Run().Snoozed)
	task.Advance(14 * 24 * time.Hour)
	must(t, task.Run().Err)
	want(t, "[card invoice]", calls)
}

func TestSignalInTheSecondRound(t *testing.T) {
	reminders := 0
	remind := func(context.Context, string) (int, error) {
		reminders++
		return reminders, nil
	}
	task := pgqueuetest.NewTask(t, fulfillOrder, func(ctx context.Context, task *pgqueue.Task[Order]) error {
		for round := range 3 {
			decision, by, err := pgqueue.AwaitAnySignal[string](ctx, task, fmt.Sprint("round ", round), 24*time.Hour, "approved", "rejected")
			if err == nil {
				return task.SetResult(decision + " by " + by)
			} else if !errors.Is(err, pgqueue.ErrSignalTimeout) {
				return err
			}
			if _, err := pgqueue.Step(ctx, task, fmt.Sprint("remind ", round), remind); err != nil {
				return err
			}
		}
		return pgqueue.Discard(errors.New("no decision"))
	}, Order{})
	task.Run()
	task.Advance(24 * time.Hour)
	task.Run()
	task.Signal("approved", "ada")
	done := task.Run()
	want(t, `"approved by ada" 1`, string(done.Result), reminders)
}

func TestBranches(t *testing.T) {
	pack := func(ctx context.Context, task *pgqueue.Task[Order]) error {
		return pgqueue.Sleep(ctx, task, "pack", time.Hour)
	}
	task := pgqueuetest.NewTask(t, fulfillOrder, func(ctx context.Context, task *pgqueue.Task[Order]) error {
		var branches sync.WaitGroup
		var paid, packed error
		branches.Go(func() { _, paid = pgqueue.AwaitSignal[Payment](ctx, task, "paid", 24*time.Hour) })
		branches.Go(func() { packed = pack(ctx, task) }) // with steps and sleeps of its own
		branches.Wait()
		if err := errors.Join(paid, packed); err != nil {
			return err
		}
		return nil
	}, Order{})
	task.Run()
	task.Signal("paid", Payment{})
	want(t, "true", task.Run().Snoozed)
	task.Advance(time.Hour)
	must(t, task.Run().Err)
}

// echoWorker returns a worker that stores each task's payload as its result.
func echoWorker(client *pgqueue.Client) *pgqueue.Worker {
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"default"}})
	pgqueue.HandleOther(worker, func(_ context.Context, task *pgqueue.Task[json.RawMessage]) error { return task.SetResult(task.Args) })
	return worker
}

func TestGroup(t *testing.T) {
	inDatabase(t, func(ctx context.Context, _ *pgxpool.Pool, client *pgqueue.Client) error {
		countSales, report := plain[int]("count_sales"), plain[string]("report")
		months := countSales.Requests([]int{1, 2})
		receipt, err := client.EnqueueGroup(ctx, report.Request("sales"), months, pgqueue.GroupOptions{NeedsSuccess: true})
		must(t, err)
		worker := echoWorker(client)
		pgqueue.Handle(worker, report, func(ctx context.Context, task *pgqueue.Task[string]) error {
			// In the report's handler: what the members passed to SetResult.
			totals, err := pgqueue.GroupResults[int](ctx, client, task.ID)
			return errors.Join(err, task.SetResult(totals))
		})
		pgqueuetest.Drain(t, worker)
		totals, err := pgqueue.Await[[]int](ctx, client, receipt.TaskID)
		want(t, "[1 2]", totals)
		return err
	})
}

func TestChain(t *testing.T) {
	inDatabase(t, func(ctx context.Context, pool *pgxpool.Pool, client *pgqueue.Client) error {
		reserve, pay, ship := plain[int]("reserve"), plain[int]("pay"), plain[int]("ship")
		const order, payment, parcel = 1, 2, 3
		chain := pgqueue.Chain(reserve.Request(order), pay.Request(payment), ship.Request(parcel))
		receipts, err := client.EnqueueGraph(ctx, chain, pgqueue.GraphOptions{})
		want(t, "3", len(receipts))
		wantRows(t, pool, "select name from pgqueue.task_view where waits_for is null", "(reserve)")
		return err
	})
}

func TestGraph(t *testing.T) {
	inDatabase(t, func(ctx context.Context, _ *pgxpool.Pool, client *pgqueue.Client) error {
		encode, publish, cleanUp := plain[int]("encode"), plain[string]("publish"), plain[string]("clean_up")
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- echoWorker(client).Run(ctx) }()
		var graph pgqueue.Graph
		small := graph.Add(encode.Request(480))
		large := graph.Add(encode.Request(1080))
		published := graph.Add(publish.Request("intro"), small, large)
		graph.Finally(cleanUp.Request("intro.mov"), published)

		receipts, err := client.EnqueueGraph(ctx, &graph, pgqueue.GraphOptions{})
		if err != nil {
			return err
		}
		url, err := pgqueue.Await[string](ctx, client, receipts[published.Index()].TaskID)
		want(t, "intro", url)
		stop()
		return errors.Join(err, <-ended)
	})
}
