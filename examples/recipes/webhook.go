package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Delivery struct {
	ID     string `json:"id"` // the same in each redelivery
	Order  int    `json:"order"`
	Amount int    `json:"amount"`
}

var recordPayment = pgqueue.Define("record_payment", pgqueue.TaskOptions[Delivery]{
	UniqueRequest: func(d Delivery) string { return d.ID },
	Window:        72 * time.Hour, // at least as long as the sender retries
	WindowKeyOnly: true,           // a redelivery's payload may differ
})

// receiveWebhook is the HTTP handler. A real one verifies the sender's signature first.
func receiveWebhook(w http.ResponseWriter, r *http.Request) {
	var delivery Delivery
	if err := json.NewDecoder(r.Body).Decode(&delivery); err != nil || delivery.ID == "" {
		http.Error(w, "invalid delivery", http.StatusBadRequest)
		return
	}
	receipt, err := recordPayment.Enqueue(r.Context(), client, delivery)
	if err != nil {
		http.Error(w, "try again", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, receipt.Disposition) // 200 only after the task has committed
}

func setUpWebhook(_ context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, recordPayment, func(ctx context.Context, task *pgqueue.Task[Delivery]) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "insert into payments values ($1, $2)", task.Args.Order, task.Args.Amount); err != nil {
				return err
			}
			return task.CompleteTx(ctx, tx)
		})
	})
	return nil
}

// deliverWebhooks simulates a sender that delivers one event twice.
func deliverWebhooks(ctx context.Context) error {
	for range 2 {
		body := strings.NewReader(`{"id": "evt_1", "order": 42, "amount": 990}`)
		response := httptest.NewRecorder()
		receiveWebhook(response, httptest.NewRequestWithContext(ctx, http.MethodPost, "/webhook", body))
		fmt.Print(response.Code, " ", response.Body)
	}
	return nil
}
