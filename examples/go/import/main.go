// Command import inserts the orders listed in a CSV file, using one task for every 1,000 lines. When all of these tasks have succeeded, a
// final task adds up how many orders they inserted.
//
// Usage: import FILE, with DATABASE_URL in the environment. The file's first column holds the order IDs.
package main

import (
	"bytes"
	"context"
	"encoding/csv"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const linesPerTask = 1000

// readParts reads the file's order IDs and splits them into parts of linesPerTask. It fails if a line does not start with an ID, so an
// invalid file enqueues nothing.
func readParts(path string) (parts []Part, err error) {
	file, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	lines, err := csv.NewReader(bytes.NewReader(file)).ReadAll()
	if err != nil {
		return nil, err
	}
	ids := make([]int64, len(lines))
	for i, line := range lines {
		if ids[i], err = strconv.ParseInt(line[0], 10, 64); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	for some := range slices.Chunk(ids, linesPerTask) {
		parts = append(parts, Part{some})
	}
	return parts, nil
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: import FILE")
	}
	parts, err := readParts(os.Args[1])
	check(err)
	ctx, stop := context.WithCancel(context.Background())
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{})
	check(err)
	group, err := client.EnqueueGroup(ctx, addUp.Request(os.Args[1]), importPart.Requests(parts), pgqueue.GroupOptions{NeedsSuccess: true})
	check(err)
	go func() {
		defer stop()
		report, err := pgqueue.Await[string](ctx, client, group.TaskID)
		check(err)
		fmt.Println(report)
	}()
	check(newWorker(client, pool).Run(ctx))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
