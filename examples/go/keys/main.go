// Command keys reads test vectors from a file. For each, it prints the deduplication key that the database derives from the vector's task
// and payload. The examples in the other languages print the same keys.
//
// Usage: keys integration/testdata/unique_key_vectors.json, with DATABASE_URL in the environment.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
)

type vector struct{ Name, Task, Payload, Queue, Namespace string }

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: keys VECTORS")
	}
	text, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	var file struct{ Vectors []vector }
	if err := json.Unmarshal(text, &file); err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	for _, v := range file.Vectors {
		key, err := derive(ctx, conn, v, json.RawMessage(v.Payload))
		if err != nil {
			log.Fatal(err)
		}
		// Decoding into a variable of type any turns numbers into float64: 1.0 becomes 1, and 12345678901234567890 loses digits. A payload
		// that changes in this way gets a different key. To preserve numbers, use your own types, json.Number or json.RawMessage.
		var value any
		if err := json.Unmarshal([]byte(v.Payload), &value); err != nil {
			log.Fatal(err)
		}
		other, err := derive(ctx, conn, v, value)
		if err != nil {
			log.Fatal(err)
		}
		note := ""
		if other != key {
			note = "\tanother key as a Go any"
		}
		fmt.Printf("%s\t%s%s\n", key, v.Name, note)
	}
}

func derive(ctx context.Context, conn *pgx.Conn, v vector, payload any) (key string, err error) {
	text, err := json.Marshal(payload)
	if err != nil {
		return "", err
	}
	err = conn.QueryRow(ctx, "select pgqueue.unique_key($1, $2, $3, $4)", v.Task, text, v.Queue, v.Namespace).Scan(&key)
	return key, err
}
