package pgqueue_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type IndexDocument struct {
	ID     int    `json:"id"`
	Reason string `json:"reason"`
}

// A document that changes many times in a row is indexed once. Only the first task's arguments are kept, so the handler reads the
// document's latest state by its ID.
func ExampleDefine_uniqueWhileActive() {
	ctx := context.Background()
	_, client := connect()
	indexDocument := pgqueue.Define("index_document", pgqueue.TaskOptions[IndexDocument]{
		Queue:             "search",
		UniqueWhileActive: func(a IndexDocument) string { return fmt.Sprintf("doc:%d", a.ID) },
	})

	for _, reason := range []string{"new title", "new text"} {
		receipt, err := indexDocument.Enqueue(ctx, client, IndexDocument{ID: 17, Reason: reason})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(receipt.Disposition)
	}
	// Output:
	// CREATED
	// REUSED
}

type Charge struct {
	RequestID string `json:"-"`
	Cents     int    `json:"cents"`
}

// A client that repeats its request within a day gets the same task. A different request with the same key is an error.
func ExampleDefine_uniqueRequest() {
	ctx := context.Background()
	_, client := connect()
	charge := pgqueue.Define("charge", pgqueue.TaskOptions[Charge]{
		Queue:         "payments",
		UniqueRequest: func(a Charge) string { return a.RequestID },
		Window:        24 * time.Hour,
	})

	for _, cents := range []int{990, 990, 100} {
		receipt, err := charge.Enqueue(ctx, client, Charge{RequestID: "7f3a", Cents: cents})
		switch {
		case errors.Is(err, pgqueue.ErrConflict):
			fmt.Println("refused")
		case err != nil:
			log.Fatal(err)
		default:
			fmt.Println(receipt.Disposition)
		}
	}
	// Output:
	// CREATED
	// REUSED
	// refused
}

// The order and its task are committed together, or not at all.
func ExampleTaskType_EnqueueTx() {
	ctx := context.Background()
	pool, client := connect()
	_, err := pool.Exec(ctx, "create table orders (id bigint primary key)")
	if err != nil {
		log.Fatal(err)
	}

	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "insert into orders values (43)"); err != nil {
			return err
		}
		receipt, err := sendInvoice.EnqueueTx(ctx, client, tx, SendInvoice{OrderID: 43}, pgqueue.WithQueue("later"))
		fmt.Println(receipt.Disposition)
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: CREATED
}

// EnqueueMany enqueues all requests in one database call and one transaction. With ContinueOnConflict, a rejected request has its error in
// Outcome.Err and does not affect the others.
func ExampleClient_EnqueueMany() {
	ctx := context.Background()
	_, client := connect()

	outcomes, err := client.EnqueueMany(ctx, []pgqueue.Request{
		{TaskName: "resize", Queue: "images", Payload: json.RawMessage(`{"image": 1}`), ActiveKey: "image:1"},
		{TaskName: "resize", Queue: "images", Payload: json.RawMessage(`{"image": 1}`), ActiveKey: "image:1"},
		{TaskName: "resize", Queue: "images", Payload: json.RawMessage(`{"image": 2}`), ActiveKey: "image\n2"},
	}, pgqueue.BatchOptions{ContinueOnConflict: true})
	if err != nil {
		log.Fatal(err)
	}
	for _, o := range outcomes {
		fmt.Println(o.Disposition, errors.Is(o.Err, pgqueue.ErrInvalidKey))
	}
	// Output:
	// CREATED false
	// REUSED false
	//  true
}

// Use errors.Is to find the kind of an error, and *Error for its details.
func ExampleError() {
	ctx := context.Background()
	_, client := connect()

	request := pgqueue.Request{TaskName: "charge", Queue: "payments", WindowKey: "8c1d", Window: time.Hour, Payload: json.RawMessage(`1`)}
	first, err := client.Enqueue(ctx, request)
	if err != nil {
		log.Fatal(err)
	}
	request.Payload = json.RawMessage(`2`)
	_, err = client.Enqueue(ctx, request)

	var rejected *pgqueue.Error
	switch {
	case errors.Is(err, pgqueue.ErrRace):
		fmt.Println("run the transaction again")
	case errors.As(err, &rejected):
		fmt.Println(rejected.Code, *rejected.TaskID == first.TaskID)
	}
	// Output: PQ001 true
}
