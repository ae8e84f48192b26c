package pgqueue_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Quote struct {
	City string `json:"city"`
}

// UniquePayload allows at most one pending quote task per city, so requests for the same city share that task.
var quote = pgqueue.Define("quote", pgqueue.TaskOptions[Quote]{Queue: "quotes", UniquePayload: true})

// handleQuote responds with the task's result. Requests that arrive while a task for the city is waiting or running share its result.
func handleQuote(client *pgqueue.Client) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 30*time.Second)
		defer cancel()
		receipt, err := quote.Enqueue(ctx, client, Quote{City: r.FormValue("city")})
		if err != nil {
			http.Error(w, "try again", http.StatusServiceUnavailable)
			return
		}
		price, err := pgqueue.Await[int](ctx, client, receipt.TaskID)
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			http.Error(w, "this takes longer than usual", http.StatusGatewayTimeout)
		case err != nil:
			http.Error(w, "there is no quote", http.StatusBadGateway)
		default:
			if err := json.NewEncoder(w).Encode(price); err != nil {
				log.Print(err)
			}
		}
	}
}

// A thousand identical HTTP requests arrive concurrently. They share one task, and each of them receives its result.
func ExampleAwait() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	pool, _ := connect()
	const requests = 1000
	var enqueued sync.WaitGroup
	enqueued.Add(requests)
	count := func(next pgqueue.EnqueueFunc) pgqueue.EnqueueFunc {
		return func(ctx context.Context, requests []pgqueue.Request) ([]pgqueue.Outcome, error) {
			defer enqueued.Done()
			return next(ctx, requests)
		}
	}
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Middleware: []pgqueue.Middleware{{Enqueue: count}}})
	if err != nil {
		log.Fatal(err)
	}

	var working, asking sync.WaitGroup
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Queues: []string{"quotes"}})
	pgqueue.Handle(worker, quote, func(_ context.Context, t *pgqueue.Task[Quote]) error {
		enqueued.Wait()
		fmt.Println("a quote for", t.Args.City)
		return t.SetResult(42)
	})
	working.Go(func() {
		if err := worker.Run(ctx); err != nil {
			log.Print(err)
		}
	})

	server := httptest.NewServer(handleQuote(client))
	defer server.Close()
	var answers atomic.Int32
	for range requests {
		asking.Go(func() {
			response, err := http.Get(server.URL + "?city=Berlin")
			if err != nil {
				log.Print(err)
				return
			}
			defer response.Body.Close()
			var price int
			if err := json.NewDecoder(response.Body).Decode(&price); err == nil && price == 42 {
				answers.Add(1)
			}
		})
	}
	asking.Wait()
	stop()
	working.Wait()
	fmt.Println(answers.Load(), "answers")
	// Output:
	// a quote for Berlin
	// 1000 answers
}
