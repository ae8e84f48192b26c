package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// driverEnv is the environment variable that has a driver's name. If it is set, this binary runs as that driver.
const driverEnv = "PGQUEUE_BENCH_DRIVER"

// job is the payload of the workload interfaces, in every language.
type job struct {
	Number int    `json:"number" river:"unique"`
	Millis int64  `json:"ms"`
	Note   string `json:"note"`
}

func (job) Kind() string  { return taskName }
func (j job) key() string { return fmt.Sprintf("order:%d", j.Number) }

// jobNote returns the note that makes a job as large as an order.
func jobNote() string { return orderNote + "0123456789abcdefghijklmno" }

// actions are what a driver can do, by the Action of a request. Each returns the reply's Done.
type actions map[string]func(ctx context.Context, c *driverCall) (int, error)

// driverCall is a request that a driver is working on. drivers/protocol.py and drivers/node.mjs have its counterparts.
type driverCall struct {
	request

	replies *json.Encoder
	usedCPU func() (time.Duration, error)
	memory  int64 // see reply
	onLast  func()

	mu           sync.Mutex
	began, ended time.Time
	cpu          time.Duration
	handled      int
	err          error
}

// driverMain is the main function of the drivers that are written in Go.
func driverMain(ctx context.Context, name string, in io.Reader, out io.Writer) error {
	pool, err := openPool(ctx, os.Getenv("DATABASE_URL"), workerConnections)
	if err != nil {
		return err
	}
	defer pool.Close()
	open := map[string]func(context.Context, *pgxpool.Pool) (actions, error){
		viaSQL: sqlActions, viaGo: goActions, riverTunedName: riverActions, viaCLI: cliActions, viaUI: uiActions,
	}[name]
	if open == nil {
		return fmt.Errorf("there is no driver %q", name)
	}
	can, err := open(ctx, pool)
	if err != nil {
		return err
	}
	can["ready"] = func(context.Context, *driverCall) (int, error) { return 0, nil }
	for requests := json.NewDecoder(in); requests.More(); {
		c := &driverCall{replies: json.NewEncoder(out), usedCPU: clientCPU, onLast: func() {}}
		if name == viaCLI {
			c.usedCPU = childrenCPU
		}
		if err := requests.Decode(&c.request); err != nil {
			return err
		}
		if err := c.answer(ctx, can[c.Action]); err != nil {
			return fmt.Errorf("%s, %s: %w", name, c.Action, err)
		}
	}
	return nil
}

func (c *driverCall) answer(ctx context.Context, action func(context.Context, *driverCall) (int, error)) error {
	c.begin()
	done, err := action(ctx, c)
	if c.ended.IsZero() {
		c.ended = time.Now()
	}
	cpu, cpuErr := c.usedCPU()
	if err := errors.Join(err, c.err, cpuErr); err != nil {
		return err
	}
	return c.replies.Encode(reply{Done: done, Seconds: c.ended.Sub(c.began).Seconds(), CPU: (cpu - c.cpu).Seconds(), Memory: c.memory})
}

func (c *driverCall) begin() {
	c.began = time.Now()
	c.cpu, c.err = c.usedCPU()
}

// untilLast returns a context that ends when the last handler begins.
func (c *driverCall) untilLast(ctx context.Context) context.Context {
	ctx, c.onLast = context.WithCancel(ctx)
	return ctx
}

// handle is the body of a worker's handlers.
func (c *driverCall) handle(j job) error {
	c.mu.Lock()
	c.handled++
	switch c.handled {
	case c.Warm:
		c.begin()
		c.err = errors.Join(c.err, c.replies.Encode(reply{Warmed: true}))
	case c.Warm + c.Count:
		c.ended = time.Now()
		c.onLast()
	}
	c.mu.Unlock()
	time.Sleep(time.Duration(j.Millis) * time.Millisecond)
	if c.Fail {
		return errors.New("failed on purpose")
	}
	return nil
}

// enqueue passes the request's jobs to send in batches of the given size, and adds up how many tasks that has created.
func (c *driverCall) enqueue(size int, send func(jobs []job) (created int, err error)) (int, error) {
	jobs := make([]job, c.Count)
	for i := range jobs {
		jobs[i] = job{Number: c.First + i, Note: c.Note}
		if c.Millis != nil {
			jobs[i].Millis = c.Millis[i]
		}
	}
	return inChunks(jobs, size, send)
}

// inChunks calls f with each chunk of items, and adds up its results.
func inChunks[T any](items []T, size int, f func([]T) (int, error)) (total int, err error) {
	for chunk := range slices.Chunk(items, size) {
		n, err := f(chunk)
		if err != nil {
			return total, err
		}
		total += n
	}
	return total, nil
}

// repeating returns an action that makes the same request several times, and checks each answer.
func repeating(read func(ctx context.Context, c *driverCall) (string, error)) func(context.Context, *driverCall) (int, error) {
	return func(ctx context.Context, c *driverCall) (int, error) {
		expected, err := regexp.Compile(c.Expect)
		for done := 0; err == nil; done++ {
			if done == c.Count {
				return done, nil
			}
			var answer string
			if answer, err = read(ctx, c); err == nil && !expected.MatchString(answer) {
				err = fmt.Errorf("the answer does not match %s: %.500s", c.Expect, answer)
			}
		}
		return 0, err
	}
}

func mapped[T, U any](items []T, f func(T) U) []U {
	results := make([]U, len(items))
	for i, item := range items {
		results[i] = f(item)
	}
	return results
}

func countIf[T any](items []T, f func(T) bool) (n int) {
	for _, item := range items {
		if f(item) {
			n++
		}
	}
	return n
}
