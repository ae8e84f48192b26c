package pgqueuetest_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

var (
	programs         = flag.Int("programs", slow.Size(10, 45), "generated handlers to run in memory")
	databasePrograms = flag.Int("database-programs", slow.Size(1, 3), "generated handlers to run with a worker")
)

var generated = pgqueue.Define("generated", pgqueue.TaskOptions[int]{MaxAttempts: 100})

func newWorld(program statement, f fault, slow bool) *world {
	return &world{
		program: program, fault: f, slow: slow, finish: func(string, []int) {},
		points: map[string]bool{}, effects: map[string]string{}, calls: map[string]int{}, healed: map[string]bool{},
	}
}

// runInMemory runs w.program without a database until its task is settled. It returns the last outcome and the simulated time for which the
// task was suspended.
func (w *world) runInMemory(t *testing.T) (last pgqueuetest.Outcome, elapsed time.Duration) {
	task := pgqueuetest.NewTask(t, generated, w.handle, 0)
	signalled := false
	w.send = func(signal string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		signalled = task.Signal(signal, signal) == pgqueue.SignalSent || signalled
	}
	w.finish = func(step string, args []int) {
		finished := w.finishInMemory(task, step, args)
		w.mu.Lock()
		defer w.mu.Unlock()
		signalled = signalled || finished
	}
	run := func() (o pgqueuetest.Outcome) {
		defer func() {
			if p := recover(); p != nil && p != any(errCrash) {
				panic(p)
			}
		}()
		o.Status = pgqueue.Ready
		return task.Run()
	}
	for range 500 {
		signalled = false
		if last = run(); last.Status != pgqueue.Ready {
			break
		}
		if last.Snoozed && !signalled {
			task.Advance(last.Delay)
			elapsed += last.Delay
		}
	}
	return last, elapsed
}

// summary describes the task's final outcome and the side effects of its steps. The description must be the same whether or not the handler
// was interrupted. After a crash, a step may perform its side effect a second time with the same idempotency key, so the description does
// not show that repetition. Any other repetition changes the description.
func (w *world) summary(last pgqueuetest.Outcome) string {
	effects := slices.Sorted(maps.Values(w.effects))
	for i, name := range effects {
		if allowed := map[bool]int{false: 1, true: 2}[w.crashed]; w.calls[name] > allowed {
			effects[i] += fmt.Sprintf(" (%d times)", w.calls[name])
		}
	}
	return fmt.Sprintf("%s, error %v, result %s, effects %q", last.Status, last.Err, last.Result, effects)
}

// variants runs a program without interruption, and returns the summary of that run as want. It also returns the variants that must produce
// the same summary: one in which waits take time, and one for each crash or sleep that can be injected into the program.
func variants(t *testing.T, program statement) (want string, worlds []*world) {
	straight := newWorld(program, fault{}, false)
	last, _ := straight.runInMemory(t)
	if last.Status != pgqueue.Successful {
		t.Fatalf("%s\n%s", program.text, straight.summary(last))
	}
	worlds = []*world{newWorld(program, fault{}, true)}
	for i, point := range slices.Sorted(maps.Keys(straight.points)) {
		worlds = append(worlds, newWorld(program, fault{point, true}, i%2 == 0))
		if !strings.HasPrefix(point, "inside") {
			worlds = append(worlds, newWorld(program, fault{point, false}, i%2 == 1))
		}
	}
	return straight.summary(last), worlds
}

func (w *world) check(t *testing.T, last pgqueuetest.Outcome, want string) {
	t.Helper()
	if got := w.summary(last); got != want {
		t.Fatalf("%s\nwith %+v, slow %t:\n got %s\nwant %s", w.program.text, w.fault, w.slow, got, want)
	}
}

// E8, E9, E10, E12, E14: a suspension or crash at any point changes neither a handler's effects nor its result. The test also checks the
// total waiting time, because waits in concurrent goroutines must overlap instead of adding up.
func TestGeneratedHandlers(t *testing.T) {
	t.Parallel()
	for seed := range *programs {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			want, worlds := variants(t, generate(slow.Rand(t, 2*seed), 2))
			for _, w := range worlds {
				last, elapsed := w.runInMemory(t)
				w.check(t, last, want)
				if w.fault == (fault{}) && elapsed != w.program.duration {
					t.Fatalf("%s\nwaited %s, want %s", w.program.text, elapsed, w.program.duration)
				}
			}
		})
	}
}

// Each randomly generated handler must have the same effects and result when a real worker runs it against a database as when it runs
// uninterrupted in memory.
func TestGeneratedHandlersWithWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	client, err := pgqueue.NewClient(t.Context(), pgqueuetest.New(t), pgqueue.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	var worlds []*world
	var wants []string
	for seed := range *databasePrograms {
		random := slow.Rand(t, 2*seed+1)
		want, more := variants(t, sequence(fallback(outages[seed%len(outages)], generate(random, 0)), parallel(generate(random, 0), generate(random, 1)),
			families[(3*seed+1)%len(families)]))
		worlds, wants = append(worlds, more...), append(wants, slices.Repeat([]string{want}, len(more))...)
	}
	ids := make([]pgqueue.TaskID, len(worlds))
	for i, w := range worlds {
		receipt, err := generated.Enqueue(t.Context(), client, i)
		if err != nil {
			t.Fatal(err)
		}
		ids[i] = receipt.TaskID
		w.send = func(signal string) {
			if _, err := client.Signal(t.Context(), pgqueue.Signal{TaskID: receipt.TaskID, Name: signal, Value: signal}); err != nil {
				t.Error(err)
			}
		}
	}
	worker := pgqueue.NewWorker(client, pgqueue.WorkerConfig{})
	pgqueue.Handle(worker, generated, func(ctx context.Context, task *pgqueue.Task[int]) error {
		return worlds[task.Args].handle(ctx, task)
	})
	pgqueue.Handle(worker, generatedChild, runChild)
	last := map[pgqueue.TaskID]pgqueuetest.Outcome{}
	for _, o := range pgqueuetest.DrainWith(t, worker, pgqueuetest.DrainOptions{TimeOutSignals: true, AllowPanics: true}) {
		last[o.TaskID] = o
	}
	for i, w := range worlds {
		w.check(t, last[ids[i]], wants[i])
	}
}
