package worker_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// backlog runs numbered tasks of 100 to 400 ms on workers of 10 slots, in simulated time.
type backlog struct {
	*ClientEnv
	t     *testing.T
	start time.Time

	mu                   sync.Mutex
	durations            []time.Duration
	stalled              bool // a handler that ends now stays until its context does, or for 3 seconds
	claims, claimed      int
	running, mostWaiting int
	starts               int
	started              map[int][]time.Duration
}

const backlogSlots = 10

// newBacklog enqueues tasks that have been due for a minute. item is an expression for further members of task i in enqueue_many.
func newBacklog(t *testing.T, h *ClientEnv, tasks int, item string) *backlog {
	t.Helper()
	b := &backlog{ClientEnv: h, t: t, start: time.Now(), started: map[int][]time.Duration{}}
	random := slow.Rand(t, 0)
	for range tasks {
		b.durations = append(b.durations, time.Duration(100+random.IntN(300))*time.Millisecond)
	}
	h.Exec(t, `select from pgqueue.enqueue_many((
		select jsonb_agg(jsonb_build_object('task_name', 'plain', 'payload', i, 'active_key', i::text,
			'run_after', pgqueue._now() - interval '1 minute' + i * interval '1 ms') || coalesce(`+cmp.Or(item, "null")+`, '{}'::jsonb))
		from generate_series(0, $1::integer - 1) i))`, tasks)
	return b
}

func (b *backlog) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *backlog) handle(ctx context.Context, task *pgqueue.Task[int]) error {
	var took time.Duration
	b.locked(func() {
		took = b.durations[task.Args%len(b.durations)]
		b.started[task.Args] = append(b.started[task.Args], time.Since(b.start))
		b.starts++
		b.running++
	})
	defer b.locked(func() { b.running-- })
	time.Sleep(took)
	var stalled bool
	if b.locked(func() { stalled = b.stalled }); stalled {
		select {
		case <-ctx.Done():
		case <-time.After(3 * time.Second):
		}
	}
	if errors.Is(context.Cause(ctx), pgqueue.ErrTimeout) {
		return ctx.Err()
	}
	return nil
}

func (b *backlog) newWorker(config pgqueue.WorkerConfig) *pgqueue.Worker {
	count := pgqueue.Middleware{Claimed: func(_ context.Context, _ string, tasks int, _ time.Duration, _ error) {
		b.locked(func() {
			b.claims, b.claimed = b.claims+min(tasks, 1), b.claimed+tasks
			b.mostWaiting = max(b.mostWaiting, b.claimed-b.starts+b.running-backlogSlots)
		})
	}}
	client, err := pgqueue.NewClient(b.t.Context(), b.DB.Pool(b.t), pgqueue.Config{Logger: NewLogger(b.t), Middleware: []pgqueue.Middleware{count}})
	NoError(b.t, err)
	config.Concurrency, config.NoListen = backlogSlots, true
	w := pgqueue.NewWorker(client, config)
	pgqueue.Handle(w, pgqueue.Define("plain", pgqueue.TaskOptions[int]{}), b.handle)
	pgqueue.Handle(w, pgqueue.Define("sequenced", pgqueue.TaskOptions[int]{SequenceKey: strconv.Itoa}), b.handle)
	return w
}

// awaitPrefetched returns the numbers of the prefetched tasks as soon as there are at least two.
func (b *backlog) awaitPrefetched() (numbers []int) {
	b.t.Helper()
	for waiting := 0; waiting < 2; b.locked(func() { waiting = b.claimed - b.starts }) {
		if time.Sleep(time.Millisecond); time.Since(b.start) > 3*time.Second {
			b.t.Fatal("the worker does not prefetch")
		}
	}
	time.Sleep(time.Microsecond) // the tasks that have a slot start
	numbers = Value[[]int](b.t, b.Admin, "select array_agg(payload::integer) from pgqueue.task where status = 'RUNNING'")
	b.locked(func() { numbers = slices.DeleteFunc(numbers, func(n int) bool { return b.started[n] != nil }) })
	if len(numbers) == 0 {
		b.t.Fatal("no task is prefetched")
	}
	return numbers
}

// stall makes the running handlers keep their slots during f.
func (b *backlog) stall(f func()) {
	b.locked(func() { b.stalled = true })
	f()
	b.locked(func() { b.stalled = false })
}

func (b *backlog) awaitDrained() {
	b.t.Helper()
	for Value[int](b.t, b.Admin, "select count(*) from pgqueue.task where status in ('READY', 'RUNNING')") > 0 {
		if time.Sleep(500 * time.Millisecond); time.Since(b.start) > time.Minute {
			b.t.Fatal("the backlog does not drain")
		}
	}
}

func (b *backlog) startsOf(number int) (times []time.Duration) {
	b.locked(func() { times = slices.Clone(b.started[number]) })
	return times
}

// wantEachOnce wants one start of each task that has succeeded, in its first attempt, and none of any other.
func (b *backlog) wantEachOnce(succeeded int) {
	b.t.Helper()
	b.awaitDrained()
	numbers := Value[[]int](b.t, b.Admin, "select array_agg(payload::integer) from pgqueue.task where status = 'SUCCESSFUL' and attempt = 1")
	b.locked(func() {
		if len(numbers) != succeeded || b.starts != succeeded || slices.ContainsFunc(numbers, func(n int) bool { return len(b.started[n]) != 1 }) {
			b.t.Errorf("%d tasks have succeeded after %d starts of %d tasks, want %d", len(numbers), b.starts, len(b.started), succeeded)
		}
	})
}

// L17: tasks of ordinary length share their claims if the backlog is steady, and only then.
func TestL17_SteadyBacklog(t *testing.T) {
	t.Parallel()
	everyTenth := func(item string) string { return "case when i % 10 = 0 then '" + item + "'::jsonb end" }
	for name, c := range map[string]struct {
		item       string
		config     pgqueue.WorkerConfig
		prepare    func(*backlog, *pgqueue.Worker)
		long       bool
		prefetched int // the most at a time
	}{
		"steady":           {prefetched: 5},
		"NoPrefetch":       {config: pgqueue.WorkerConfig{NoPrefetch: true}},
		"QueueConcurrency": {config: pgqueue.WorkerConfig{Queues: []string{"default", "video"}, QueueConcurrency: map[string]int{"video": 1}}},
		"new tasks":        {item: "jsonb_build_object('run_after', pgqueue._now() + (i - 25) * interval '24 ms')"},
		"a sequence":       {item: everyTenth(`{"task_name": "sequenced"}`)},
		"resource keys":    {item: everyTenth(`{"resource_keys": ["k"]}`), long: true},
		"last attempts":    {item: everyTenth(`{"max_attempts": 1}`), long: true},
		"a batch handler": {prepare: func(_ *backlog, w *pgqueue.Worker) {
			batched := pgqueue.Define("batched", pgqueue.TaskOptions[int]{})
			pgqueue.HandleBatch(w, batched, pgqueue.BatchConfig{Size: 2}, func(context.Context, *pgqueue.Batch[int]) error { return nil })
		}},
		"claims far apart": {prepare: func(b *backlog, _ *pgqueue.Worker) { b.durations = []time.Duration{330 * time.Millisecond} }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.long {
				slow.Long(t)
			}
			t.Parallel()
			InBubble(t, func(t *testing.T, h *ClientEnv) {
				const tasks = 120
				b := newBacklog(t, h, tasks, c.item)
				w := b.newWorker(c.config)
				if c.prepare != nil {
					c.prepare(b, w)
				}
				defer StartWorker(t, w)()
				b.wantEachOnce(tasks)
				b.locked(func() {
					if b.claimed != tasks || b.mostWaiting > c.prefetched || c.prefetched > 0 && (b.mostWaiting == 0 || b.claims > tasks*2/3) {
						t.Errorf("%d claims took %d tasks, and prefetched up to %d; want up to %d", b.claims, b.claimed, b.mostWaiting, c.prefetched)
					}
				})
			})
		})
	}
}

// L17: whatever happens to a prefetched task, no work is lost, dropped or repeated.
func TestL17_WhileTasksArePrefetched(t *testing.T) {
	t.Parallel()
	const tasks, ms = 100, time.Millisecond
	const short = 300 * ms // a lease with several heartbeats while a task is prefetched
	const theirIDs = "from pgqueue.task where payload::integer = any ($1)"
	supersede := func(b *backlog, prefetched []int) {
		b.Exec(b.t, `select pgqueue.enqueue('plain', to_jsonb(n + 1000), active_key => n::text, on_duplicate => 'LATEST')
			from unnest($1::integer[]) n`, prefetched)
	}
	for name, c := range map[string]struct {
		item  string
		lease time.Duration
		long  bool
		run   func(b *backlog, prefetched []int, stop func())
	}{
		"a cancellation": {lease: short, run: func(b *backlog, prefetched []int, _ func()) {
			for _, id := range Value[[]string](b.t, b.Admin, "select array_agg(id::text) "+theirIDs, prefetched) {
				b.Exec(b.t, "select pgqueue.cancel($1)", id)
			}
			b.stall(func() { time.Sleep(120 * ms) })
			b.wantEachOnce(tasks - len(prefetched))
		}},
		"a lost lease": {lease: short, run: func(b *backlog, prefetched []int, _ func()) {
			b.Exec(b.t, "select pgqueue.close_lease($1)", Value[string](b.t, b.Admin, "select id::text from pgqueue.lease"))
			b.stall(func() { time.Sleep(120 * ms) })
			b.awaitDrained()
			for _, n := range prefetched {
				if starts := b.startsOf(n); len(starts) != 1 {
					b.t.Errorf("task %d was started at %v", n, starts)
				}
			}
		}},
		"a pause": {long: true, run: func(b *backlog, _ []int, _ func()) {
			b.Exec(b.t, "select pgqueue.pause_queue('default')")
			time.Sleep(700 * ms)
			if n := Value[int](b.t, b.Admin, "select count(*) from pgqueue.task where status = 'RUNNING'"); n > 0 {
				b.t.Errorf("%d tasks are still running", n)
			}
			b.Exec(b.t, "select pgqueue.resume_queue('default')")
			b.wantEachOnce(tasks)
		}},
		"a timeout that only the wait would exceed": {item: `'{"timeout": "401 ms"}'`, long: true, run: func(b *backlog, _ []int, _ func()) {
			b.wantEachOnce(tasks)
		}},
		"LATEST, and the task starts": {long: true, run: func(b *backlog, prefetched []int, _ func()) {
			supersede(b, prefetched)
			b.wantEachOnce(tasks + len(prefetched))
		}},
		"LATEST, and the task is returned": {run: func(b *backlog, prefetched []int, _ func()) {
			supersede(b, prefetched)
			b.stall(func() { time.Sleep(time.Second) })
			b.wantEachOnce(tasks)
			for _, n := range prefetched {
				if len(b.startsOf(n+1000)) != 1 {
					b.t.Errorf("the newest payload of key %d has not run", n)
				}
			}
		}},
		"a shutdown": {run: func(b *backlog, prefetched []int, stop func()) {
			stop()
			if n := Value[int](b.t, b.Admin, "select count(*) "+theirIDs+" and status = 'READY' and attempt = 0", prefetched); n != len(prefetched) {
				b.t.Errorf("%d of %d prefetched tasks were returned with their attempts", n, len(prefetched))
			}
			defer StartWorker(b.t, b.newWorker(pgqueue.WorkerConfig{}))()
			b.wantEachOnce(tasks)
		}},
		"a worker that joins": {long: true, run: func(b *backlog, prefetched []int, _ func()) {
			b.stall(func() { time.Sleep(301 * ms) })
			defer StartWorker(b.t, b.newWorker(pgqueue.WorkerConfig{}))()
			time.Sleep(10 * ms)
			if i := slices.IndexFunc(prefetched, func(n int) bool { return b.startsOf(n) == nil }); i >= 0 {
				b.t.Errorf("task %d has not started", prefetched[i])
			}
			b.wantEachOnce(tasks)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if c.long {
				slow.Long(t)
			}
			t.Parallel()
			InBubble(t, func(t *testing.T, h *ClientEnv) {
				b := newBacklog(t, h, tasks, c.item)
				stop := StartWorker(t, b.newWorker(pgqueue.WorkerConfig{Lease: c.lease}))
				defer stop()
				c.run(b, b.awaitPrefetched(), stop)
			})
		})
	}
}

// X1, L17: a steady backlog that expires is not started afterwards.
func TestX1_SteadyBacklogExpires(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		const expiry = 8 * time.Second
		b := newBacklog(t, h, 400, fmt.Sprintf("jsonb_build_object('expires_at', pgqueue._now() + interval '%s')", expiry))
		defer StartWorker(t, b.newWorker(pgqueue.WorkerConfig{}))()
		b.awaitPrefetched()
		b.awaitDrained()
		b.wantEachOnce(Value[int](t, b.Admin, "select count(*) from pgqueue.task where status <> 'DISCARDED'"))
		for n := range 400 {
			if starts := b.startsOf(n); len(starts) > 0 && starts[0] > expiry || len(starts) == 0 && n < 250 {
				t.Errorf("task %d was started at %v", n, starts)
			}
		}
	})
}

// L17: an urgent task waits only for the tasks that are prefetched already, and those that follow it closely wait for none.
func TestL17_UrgentTaskBesideSteadyBacklog(t *testing.T) {
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		b := newBacklog(t, h, 130, "")
		defer StartWorker(t, b.newWorker(pgqueue.WorkerConfig{}))()
		b.awaitPrefetched()
		for urgent := 1000; urgent < 1004; urgent++ {
			var before, prefetched int
			b.locked(func() { before, prefetched = b.starts, b.claimed-b.starts })
			b.Exec(t, "select pgqueue.enqueue('plain', to_jsonb($1::integer), priority => 1)", urgent)
			sent := time.Since(b.start)
			time.Sleep(300 * time.Millisecond)
			starts, passed := b.startsOf(urgent), -before
			if len(starts) == 0 {
				t.Fatalf("urgent task %d has not started after 300 ms", urgent)
			}
			b.locked(func() {
				for _, other := range b.started {
					if other[0] < starts[0] {
						passed++
					}
				}
			})
			if passed > prefetched || urgent > 1001 && prefetched > 0 {
				t.Errorf("urgent task %d waited %s for %d others, with %d prefetched", urgent, starts[0]-sent, passed, prefetched)
			}
		}
	})
}

// L17: a drain has no steady backlog, because other drains would exit while it holds the last tasks.
func TestL17_DrainHasNoSteadyBacklog(t *testing.T) {
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		const tasks = 120
		b := newBacklog(t, h, tasks, "")
		NoError(t, b.newWorker(pgqueue.WorkerConfig{}).RunUntilEmpty(t.Context()))
		if b.wantEachOnce(tasks); b.mostWaiting > 0 {
			t.Errorf("the drain prefetched up to %d tasks", b.mostWaiting)
		}
	})
}

// L17: a worker keeps prefetching short tasks although one tenant's tasks cannot be prefetched.
func TestL17_PrefetchBesideLastAttempts(t *testing.T) {
	t.Parallel()
	InBubble(t, func(t *testing.T, h *ClientEnv) {
		const tasks, tenants = 600, 20
		b := newBacklog(t, h, tasks, "jsonb_build_object('fairness_key', (i % 20)::text, 'max_attempts', case when i % 20 = 0 then 1 else 5 end)")
		b.durations = []time.Duration{0}
		defer StartWorker(t, b.newWorker(pgqueue.WorkerConfig{}))()
		b.wantEachOnce(tasks)
		b.locked(func() {
			if most := tasks / tenants * 6 / 5; b.claims > most {
				t.Errorf("%d tasks took %d claims, want at most %d: about one for each rotation", tasks, b.claims, most)
			}
		})
	})
}
