package main

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"
)

func TestStats(t *testing.T) {
	if m := median([]float64{9, 1, 5}); m != 5 {
		t.Errorf("median of three: %v", m)
	}
	if m := median([]float64{4, 1, 2, 9}); m != 3 {
		t.Errorf("median of four: %v", m)
	}
	if p := percentile([]float64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, 50); p != 5 {
		t.Errorf("50th percentile: %v", p)
	}
	if p := percentile([]float64{1, 2, 3}, 99); p != 3 {
		t.Errorf("99th percentile: %v", p)
	}
	// Each slice has one sample per round, and ratio divides the rates round by round. Here the rates vary widely between rounds, but every
	// quotient is 0.5.
	slow, fast := []sample{{Rate: 10}, {Rate: 1}, {Rate: 30}}, []sample{{Rate: 20}, {Rate: 2}, {Rate: 60}}
	if r := ratio(slow, fast, rate); r != 0.5 {
		t.Errorf("ratio: %v", r)
	}
	if r := ratio(slow, nil, rate); !math.IsNaN(r) {
		t.Errorf("ratio to nothing: %v", r)
	}
	for value, want := range map[float64]string{0: "0", 999: "999", 1000: "1,000", 1234567.4: "1,234,567", -1500: "-1,500"} {
		if got := number(value, 0); got != want {
			t.Errorf("number(%v) = %s", value, got)
		}
	}
}

func TestChoose(t *testing.T) {
	chosen, err := choose("Drain, enqueue,drain")
	if err != nil || len(chosen) != 2 || chosen[0].name != "enqueue" || chosen[1].name != "drain" {
		t.Errorf("%v, %v", chosen, err)
	}
	if _, err := choose("enqueue,steady"); err == nil || !strings.Contains(err.Error(), `"steady"; choose from enqueue, duplicates, `) {
		t.Errorf("an unknown name: %v", err)
	}
}

func TestSelection(t *testing.T) {
	o, err := parse([]string{"--cells", "8 conn", "--systems", "^river$"})
	if err != nil {
		t.Fatal(err)
	}
	variants := []variant{{Name: pgqueueName}, {Name: riverName}, {Name: riverTunedName}}
	kept := o.filter([]group{{Name: "1 connection", Variants: variants}, {Name: "8 connections", Variants: variants}, {Name: "8 connections", Variants: variants[:1]}})
	if len(kept) != 1 || kept[0].Name != "8 connections" || len(kept[0].Variants) != 1 || kept[0].Variants[0].Name != riverName {
		t.Errorf("kept %+v", kept)
	}
}

// testEnv starts a server for one test.
func testEnv(t *testing.T) *env {
	e, err := newEnv(t.Context(), options{quick: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return e
}

// TestAdapters runs a small amount of every operation that the workloads need on every system.
func TestAdapters(t *testing.T) {
	ctx, e := t.Context(), testEnv(t)
	for _, s := range e.available(systems()) {
		t.Run(s.name, func(t *testing.T) {
			i, err := e.instance(ctx, s, "")
			if err != nil {
				t.Fatal(err)
			}
			pool, q, err := i.connect(ctx, workerConnections)
			if err != nil {
				t.Fatal(err)
			}
			defer pool.Close()
			if s.name != bareInsertSystem().name {
				checkUnique(ctx, t, q)
			}
			if err := i.empty(ctx); err != nil {
				t.Fatal(err)
			}
			checkCount(ctx, t, q, 0, 0)
			if err := q.load(ctx, loadBatch); err != nil {
				t.Fatal(err)
			}
			checkCount(ctx, t, q, loadBatch, 0)
			drainQueue(ctx, t, q, loadBatch)
			checkCount(ctx, t, q, 0, loadBatch)
		})
	}
}

func checkUnique(ctx context.Context, t *testing.T, q queue) {
	for _, want := range []bool{true, false} {
		if created, err := q.enqueue(ctx, 1); err != nil || created != want {
			t.Fatalf("enqueue: created %v, %v", created, err)
		}
	}
	if created, err := q.enqueueMany(ctx, []int{1, 2, 3}); err != nil || created != 2 {
		t.Fatalf("enqueueMany: created %d, %v", created, err)
	}
	checkCount(ctx, t, q, 3, 0)
}

func checkCount(ctx context.Context, t *testing.T, q queue, pending, settled int) {
	t.Helper()
	found, err := q.count(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if found.settled == noHistory {
		settled = noHistory
	}
	if want := (counts{pending, settled}); found != want {
		t.Fatalf("counts %+v, not %+v", found, want)
	}
}

func drainQueue(ctx context.Context, t *testing.T, q queue, tasks int) {
	working, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	handled := make(chan struct{}, tasks+workerConcurrency)
	ended := make(chan error, 1)
	go func() {
		ended <- q.work(working, workConfig{concurrency: workerConcurrency, handle: func() { handled <- struct{}{} }})
	}()
	for range tasks {
		select {
		case <-handled:
		case err := <-ended:
			t.Fatalf("the worker ended: %v", err)
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

func TestWorkloadsAreDistinct(t *testing.T) {
	seen := make(map[string]bool)
	for _, w := range workloads() {
		if seen[w.name] {
			t.Errorf("%s is listed twice", w.name)
		}
		seen[w.name] = true
	}
}
