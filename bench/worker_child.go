package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"
)

// workerEnv is the name of an environment variable that holds a workerSpec as JSON. If it is set, this binary runs as a worker process.
const workerEnv = "PGQUEUE_BENCH_WORKER"

// workerConnections is the size of each worker's pool.
const workerConnections = 20

type workerSpec struct {
	System      string        `json:"system"`
	URL         string        `json:"url"`
	Concurrency int           `json:"concurrency"`
	Warm        int           `json:"warm"`         // how many tasks to run as a warm-up, before the process reports that it is ready
	Mark        int           `json:"mark"`         // send a mark event at the start of the first task and of every Mark-th task
	SampleEvery int           `json:"sample_every"` // if not 0, send a sample event at the start of each task whose payload number is a multiple of this
	Retention   time.Duration `json:"retention"`
	Length      time.Duration `json:"length"` // planned duration of the measurement, if known; extends the process's timeout
}

// event is a message from the worker process, sent as one line of JSON.
type event struct {
	Event   string        `json:"event"`            // ready, mark, sample, end
	Number  int           `json:"number,omitempty"` // in a sample event, the number in the task's payload
	Tasks   int           `json:"tasks,omitempty"`
	At      int64         `json:"at,omitempty"` // Unix time in nanoseconds
	CPU     time.Duration `json:"cpu,omitempty"`
	NodeCPU time.Duration `json:"node_cpu,omitempty"` // CPU time of the Node.js subprocess, if any; includes its startup, which distorts short runs
	Memory  int64         `json:"memory,omitempty"`
	Peak    int64         `json:"peak,omitempty"`
}

const (
	eventReady  = "ready"
	eventMark   = "mark"
	eventSample = "sample"
	eventEnd    = "end"
)

// workerMain is the main function of a worker process, whose workerSpec is in text. It runs the warm-up tasks, reports that it is ready,
// and waits for a line on stdin. It then works until the next line or EOF, so it also stops if its parent dies. Finally it reports the
// resources that it used.
func workerMain(ctx context.Context, text string, in io.Reader, out io.Writer) error {
	var spec workerSpec
	if err := json.Unmarshal([]byte(text), &spec); err != nil {
		return fmt.Errorf("%s: %w", workerEnv, err)
	}
	s, err := systemNamed(spec.System)
	if err != nil {
		return err
	}
	pool, err := openPool(ctx, spec.URL, workerConnections)
	if err != nil {
		return err
	}
	defer pool.Close()
	q, err := s.open(ctx, pool)
	if err != nil {
		return err
	}
	if err := warmWorker(ctx, q, spec); err != nil {
		return fmt.Errorf("warm up: %w", err)
	}

	lines := bufio.NewScanner(in)
	events := json.NewEncoder(out)
	if err := events.Encode(event{Event: eventReady}); err != nil {
		return err
	}
	if !lines.Scan() {
		return errors.New("the parent is gone")
	}
	before, err := clientCPU()
	if err != nil {
		return err
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		lines.Scan()
		stop()
	}()
	handled, err := workAndReport(working, q, spec, events)
	if err != nil {
		return err
	}
	after, err := clientCPU()
	if err != nil {
		return err
	}
	node, err := childrenCPU()
	if err != nil {
		return err
	}
	now, peak, err := memory()
	if err != nil {
		return err
	}
	return events.Encode(event{Event: eventEnd, Tasks: handled, CPU: after - before, NodeCPU: node, Memory: now, Peak: peak})
}

// workAndReport runs tasks until ctx ends, and returns how many it ran. It reports task starts to the parent process, as spec.Mark and
// spec.SampleEvery request. A separate goroutine writes these events, so that handlers do not wait for the pipe to the parent.
func workAndReport(ctx context.Context, q queue, spec workerSpec, events *json.Encoder) (int, error) {
	var handled atomic.Int64
	marks := make(chan event, 1000)
	marked := make(chan error, 1)
	go func() {
		var failed error
		for m := range marks {
			failed = errors.Join(failed, events.Encode(m))
		}
		marked <- failed
	}()
	config := workConfig{concurrency: spec.Concurrency, retention: spec.Retention, handle: func() {
		n := int(handled.Add(1))
		if n == 1 || n%spec.Mark == 0 {
			marks <- event{Event: eventMark, Tasks: n, At: time.Now().UnixNano()}
		}
	}}
	if spec.SampleEvery > 0 {
		config.sampleEvery = spec.SampleEvery
		config.sample = func(number int) { marks <- event{Event: eventSample, Number: number, At: time.Now().UnixNano()} }
	}
	err := q.work(ctx, config)
	close(marks)
	err = errors.Join(err, <-marked)
	return int(handled.Load()), err
}

func warmWorker(ctx context.Context, q queue, spec workerSpec) error {
	if spec.Warm == 0 {
		return nil
	}
	working, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	var handled atomic.Int64
	err := q.work(working, workConfig{concurrency: spec.Concurrency, handle: func() {
		if int(handled.Add(1)) == spec.Warm {
			stop()
		}
	}})
	if n := int(handled.Load()); err == nil && n < spec.Warm {
		return fmt.Errorf("%d tasks were handled of at least %d", n, spec.Warm)
	}
	return err
}
