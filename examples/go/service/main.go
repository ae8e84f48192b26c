// Command service takes orders over HTTP. Its worker writes an invoice for each order, and sends a reminder two weeks later. The service
// also serves the queue's web UI at /queue/.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	if ctx.Err() != nil {
		return // stopped while connecting
	}
	check(err)
	s := service{pool, client}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, writeInvoice, s.invoice)
	pgqueue.Handle(worker, sendReminder, remind)
	http.HandleFunc("POST /orders", s.placeOrder)
	http.Handle("GET /healthz", worker.HealthHandler())
	// In production, wrap the web UI's handler in your own authentication middleware.
	http.Handle("/queue/", http.StripPrefix("/queue", pgqueueui.New(client, pgqueueui.Options{})))
	go func() { check(http.ListenAndServe(cmp.Or(os.Getenv("ADDRESS"), "127.0.0.1:8080"), nil)) }()
	check(worker.Run(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type service struct {
	pool  *pgxpool.Pool
	queue *pgqueue.Client
}

// placeOrder stores an order and enqueues its invoice in one transaction, so that both are committed or neither is.
func (s service) placeOrder(w http.ResponseWriter, r *http.Request) {
	var order Order
	if err := json.NewDecoder(r.Body).Decode(&order); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	err := pgx.BeginFunc(r.Context(), s.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(r.Context(), "insert into shop_order (id) values ($1) on conflict do nothing", order.ID); err != nil {
			return err
		}
		_, err := writeInvoice.EnqueueTx(r.Context(), s.queue, tx, order)
		return err
	})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}
