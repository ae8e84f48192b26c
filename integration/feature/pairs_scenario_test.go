package feature_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// The orders of the scenario. They use the features under test, and wait behind a backlog that keeps the worker busy. Each must be done
// exactly once, and the invariants must hold.
const (
	plainOrder    = iota
	flakyOrder    // fails once
	followedOrder // with LATEST, gets a follower while it runs
	brokenOrder   // fails until an operator retries it
	staleOrder    // with an expiry, expires before it can start
	lastOrder
	followerOrder // the follower of followedOrder
)

const backlogSize = 20

// pairOrder is the payload of all the scenario's tasks. An order's keys come from Key, which differs from N only in the follower.
type pairOrder struct{ N, Key, Version int }

type orderTask = pgqueue.Task[pairOrder]

// A feature says how the orders use it, and what it promises. Every function is optional.
type feature struct {
	name     string
	prepare  func(s *orderScenario)                                  // before the type is declared and the worker starts
	request  func(r *pgqueue.Request, o pairOrder)                   // for each request of an order
	enqueued func(s *orderScenario)                                  // when the orders are in the paused queue
	resumed  func(s *orderScenario)                                  // when the queue runs
	handle   func(context.Context, *orderScenario, *orderTask) error // in each run of an order, before its own work
	failed   func(s *orderScenario)                                  // before the operator retries brokenOrder
	check    func(s *orderScenario)                                  // when no task is pending

	configure func(c *pgqueue.WorkerConfig)
}

type orderScenario struct {
	*ClientEnv
	t        *testing.T
	features []feature
	worker   *pgqueue.Worker
	orders   *pgqueue.TaskType[pairOrder]
	ids      []pgqueue.TaskID

	// Features change these when they prepare.
	options pgqueue.TaskOptions[pairOrder]
	serve   func()
	submit  func(r pgqueue.Request, n int) (pgqueue.Receipt, error)
	want    []int // the orders that must be done
	report  pgqueue.TaskID
	sql     *sql.DB

	mutex  sync.Mutex
	events map[string][]int
}

func runOrders(t *testing.T, features []feature) {
	s := newOrderScenario(t, features)
	s.each(func(f feature) func(*orderScenario) { return f.prepare })
	s.orders = pgqueue.Define("order", s.options)
	NoError(t, s.Register(t.Context(), s.orders))
	s.serve()
	backlog := s.recordedType("backlog")
	NoError(t, s.PauseQueue(t.Context(), "default"))
	stop := StartWorker(t, s.worker)

	NoError(t, ErrorOf(backlog.EnqueueMany(t.Context(), s.Client, make([]pairOrder, backlogSize))))
	for n := range lastOrder + 1 {
		receipt, err := s.submit(s.request(pairOrder{N: n, Key: n}), n)
		if err != nil || !receipt.Created() {
			t.Fatalf("order %d: %+v, %v", n, receipt, err)
		}
		s.ids = append(s.ids, receipt.TaskID)
	}
	s.each(func(f feature) func(*orderScenario) { return f.enqueued })
	NoError(t, s.ResumeQueue(t.Context(), "default"))
	s.each(func(f feature) func(*orderScenario) { return f.resumed })

	s.AwaitStatus(t, s.ids[brokenOrder], pgqueue.Failed)
	s.each(func(f feature) func(*orderScenario) { return f.failed })
	s.record("repaired", brokenOrder)
	NoError(t, ErrorOf(s.RetryWith(t.Context(), s.ids[brokenOrder], pgqueue.RetryOptions{IgnoreFailureTask: true})))

	s.awaitNone("status in ('READY', 'RUNNING')")
	s.wantEvents("done", s.want...)
	s.wantEvents("failed", flakyOrder, brokenOrder, brokenOrder)
	s.wantEvents("backlog", make([]int, backlogSize)...)
	s.each(func(f feature) func(*orderScenario) { return f.check })
	stop()
	CheckInvariants(t, s.Admin)
}

func newOrderScenario(t *testing.T, features []feature) *orderScenario {
	s := &orderScenario{
		ClientEnv: NewClientEnv(t), t: t, features: features, events: map[string][]int{},
		options: pgqueue.TaskOptions[pairOrder]{MaxAttempts: 2, Backoff: time.Millisecond},
		want:    []int{plainOrder, flakyOrder, followedOrder, brokenOrder, staleOrder, lastOrder},
	}
	s.worker = s.NewWorker(s.configure)
	s.serve = func() { pgqueue.Handle(s.worker, s.orders, s.handle) }
	s.submit = func(r pgqueue.Request, _ int) (pgqueue.Receipt, error) { return s.Enqueue(t.Context(), r) }
	return s
}

func (s *orderScenario) configure(c *pgqueue.WorkerConfig) {
	c.ReapInterval = time.Minute
	for _, f := range s.features {
		if f.configure != nil {
			f.configure(c)
		}
	}
}

// each runs one phase of every feature.
func (s *orderScenario) each(phase func(feature) func(*orderScenario)) {
	for _, f := range s.features {
		if run := phase(f); run != nil {
			run(s)
		}
	}
}

func (s *orderScenario) uses(names ...string) bool {
	return slices.ContainsFunc(s.features, func(f feature) bool { return slices.Contains(names, f.name) })
}

func (s *orderScenario) request(o pairOrder) pgqueue.Request {
	r := s.orders.Request(o)
	for _, f := range s.features {
		if f.request != nil {
			f.request(&r, o)
		}
	}
	return r
}

func (s *orderScenario) handle(ctx context.Context, task *orderTask) error {
	n := task.Args.N
	s.record("started", n)
	for _, f := range s.features {
		if f.handle == nil {
			continue
		}
		if err := f.handle(ctx, s, task); err != nil {
			if !pgqueue.IsSnooze(err) {
				s.t.Errorf("%s, order %d: %v", f.name, n, err)
			}
			return err
		}
	}
	if n == flakyOrder && task.Attempt == 1 || n == brokenOrder && s.seen("repaired") == nil {
		s.record("failed", n)
		return errors.New("out of stock")
	}
	s.record("done", n)
	return task.SetResult(n)
}

// recordedType adds a task type to the worker. Its handler records an event with the type's name, and returns the order's number.
func (s *orderScenario) recordedType(name string) *pgqueue.TaskType[pairOrder] {
	taskType := pgqueue.Define(name, pgqueue.TaskOptions[pairOrder]{})
	pgqueue.Handle(s.worker, taskType, func(_ context.Context, task *orderTask) error {
		s.record(name, task.Args.N)
		return task.SetResult(task.Args.N)
	})
	return taskType
}

func (s *orderScenario) record(event string, n int) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.events[event] = append(s.events[event], n)
}

// seen returns the orders for which an event has happened, oldest event first.
func (s *orderScenario) seen(event string) []int {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return slices.Clone(s.events[event])
}

// wantEvents checks for which orders an event has happened, in any order. want must be sorted.
func (s *orderScenario) wantEvents(event string, want ...int) {
	s.t.Helper()
	if got := slices.Sorted(slices.Values(s.seen(event))); !slices.Equal(got, want) {
		s.t.Errorf("%s: orders %v, want %v", event, got, want)
	}
}

// wantDuplicate enqueues an order again, and checks that the receipt names its first task.
func (s *orderScenario) wantDuplicate(r pgqueue.Request, n int, want pgqueue.Disposition) {
	s.t.Helper()
	if got, err := s.Enqueue(s.t.Context(), r); err != nil || got.Disposition != want || got.TaskID != s.ids[n] {
		s.t.Errorf("order %d again: %+v, %v; want %s %s", n, got, err, want, s.ids[n])
	}
}

// awaitNone waits until no task meets an SQL condition.
func (s *orderScenario) awaitNone(condition string) {
	s.t.Helper()
	var left []string
	Eventually(s.t, func() bool {
		left = Value[[]string](s.t, s.Admin,
			"select array_agg(concat_ws(' ', name, payload, status, waits_for)) from pgqueue.task where namespace = 'default' and "+condition)
		return left == nil
	}, func() string { return fmt.Sprintf("tasks with %s remain: %q", condition, left) })
}

// atMostRunning returns an error if more orders than limit are RUNNING.
func (s *orderScenario) atMostRunning(ctx context.Context, limit int) error {
	var running int
	const query = "select count(*) from pgqueue.task_live where namespace = 'default' and name = 'order' and status = 'RUNNING'"
	if err := s.Admin.QueryRow(ctx, query).Scan(&running); err != nil {
		return err
	}
	if running > limit {
		return fmt.Errorf("%d orders are running, want at most %d", running, limit)
	}
	return nil
}
