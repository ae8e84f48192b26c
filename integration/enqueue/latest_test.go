package integration_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (e *env) latest(key, payload string) request {
	r := e.active(key)
	r.OnDuplicate, r.Payload = ptr("LATEST"), json.RawMessage(payload)
	return r
}

func wantReplaced(t testing.TB, r gen.Receipt, id uuid.UUID) {
	t.Helper()
	if r.Disposition != gen.DispositionReplaced || r.TaskID == nil || *r.TaskID != id || r.Status != gen.TaskStatusReady {
		t.Fatalf("got %s, want REPLACED of %s", show(r), id)
	}
}

func (e *env) wake(t testing.TB) {
	t.Helper()
	exec(t, e.pool, "update pgqueue.chore set due_at = '-infinity' where namespace = $1", e.ns)
	if _, err := gen.WakeStep(t.Context(), e.pool, gen.WakeStepParams{Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
}

// stopMethods has a function for each way in which a running task can stop running. Some of these ways normally lead to a retry. For those,
// the last parameter, "again", is the status to expect: READY, or DISCARDED if a newer task with the same key supersedes this one.
var stopMethods = map[string]func(t testing.TB, e *env, task gen.ClaimedTask, again gen.TaskStatus){
	"complete": func(t testing.TB, e *env, task gen.ClaimedTask, _ gen.TaskStatus) { e.complete(t, e.pool, task) },
	"fail":     func(t testing.TB, e *env, task gen.ClaimedTask, again gen.TaskStatus) { e.fail(t, e.pool, task, again) },
	"fail for good": func(t testing.TB, e *env, task gen.ClaimedTask, _ gen.TaskStatus) {
		exec(t, e.pool, "update pgqueue.task set max_attempts = attempt where namespace = $1 and id = $2", e.ns, task.ID)
		e.fail(t, e.pool, task, gen.TaskStatusFailed)
	},
	"lose its worker": func(t testing.TB, e *env, _ gen.ClaimedTask, again gen.TaskStatus) {
		e.expireLeases(t)
		if reaped := e.reap(t, e.pool); reaped.Requeued+reaped.Discarded != 1 || (reaped.Requeued == 1) != (again == gen.TaskStatusReady) {
			t.Fatalf("reaped %s, want one %s", show(reaped), again)
		}
	},
	"snooze": func(t testing.TB, e *env, task gen.ClaimedTask, _ gen.TaskStatus) {
		if _, err := gen.Snooze(t.Context(), e.pool, gen.SnoozeParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &e.ns}); err != nil {
			t.Fatal(err)
		}
	},
}

// F1, F2, F3, O30, O32: an enqueue with on_duplicate LATEST replaces the payload of a READY holder. If the holder is running, the enqueue
// creates a second task, the follower. Further LATEST enqueues replace the follower's payload. The follower starts once the running task
// has stopped, and the stopped task is not retried.
func TestF2_OneRunsOneWaits(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for name, stop := range stopMethods {
		t.Run(name, func(t *testing.T) {
			e := e.newNamespace()
			first := wantCreated(t, e.enqueue(t, e.latest("k", "1")))
			wantReplaced(t, e.enqueue(t, e.latest("k", "2")), first)
			running := e.claim(t, e.pool, e.lease(t, time.Hour), first)
			follower := wantCreated(t, e.enqueue(t, e.latest("k", "3")))
			wantReplaced(t, e.enqueue(t, e.latest("k", "4")), follower)
			wantReused(t, e.enqueue(t, e.active("k")), follower, gen.DuplicateMatchActive)
			if got := e.waitsFor(t, follower); got != "task "+first.String() {
				t.Errorf("the next task waits for %q", got)
			}
			e.wake(t)
			e.checkNamespace(t)
			stop(t, e, running, gen.TaskStatusDiscarded)
			e.endBackoff(t, follower)
			next := e.claim(t, e.pool, e.lease(t, time.Hour), follower)
			if string(running.Payload) != "2" || string(next.Payload) != "4" {
				t.Errorf("payloads %s and %s ran, want 2 and 4", running.Payload, next.Payload)
			}
			if status := e.task(t, first).Status; status == gen.TaskStatusReady {
				t.Errorf("the first task is still %s", status)
			}
			e.checkNamespace(t)
			e.complete(t, e.pool, next)
			if holder := e.keyHolder(t); holder != uuid.Nil {
				t.Errorf("the key still points to %s", holder)
			}
		})
	}
}

// F2: a LATEST enqueue creates a follower, a task that waits for the key's running holder. If the follower is discarded, the running task
// holds the key again.
func TestF2_DiscardedFollower(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	first := e.create(t, e.active("k"))
	running := e.claim(t, e.pool, e.lease(t, time.Hour), first)
	follower := wantCreated(t, e.enqueue(t, e.latest("k", "2")))
	e.discard(t, e.pool, follower)
	wantReused(t, e.enqueue(t, e.active("k")), first, gen.DuplicateMatchActive)
	e.retry(t, e.pool, follower)
	e.wake(t)
	if got := e.waitsFor(t, follower); got != "task "+first.String() {
		t.Errorf("once it is retried it waits for %q", got)
	}
	e.complete(t, e.pool, running)
	e.wake(t)
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), follower))
	checkInvariants(t, e.pool)
}

// F4, O33: a LATEST enqueue without a delay keeps the due time of the task that it updates. A LATEST enqueue with a delay postpones the
// task, but to no later than delay_at_most after the enqueue that created the task.
func TestF4_Debounce(t *testing.T) {
	t.Parallel()
	e, clock := newClockEnv(t)
	clock.stop(t, noon)
	debounced := func(delay, maxDelay time.Duration) request {
		r := e.latest("k", "1")
		r.Delay, r.DelayAtMost = &delay, &maxDelay
		return r
	}
	id := wantCreated(t, e.enqueue(t, debounced(10*time.Second, 25*time.Second)))
	for _, step := range []struct {
		r    request
		want time.Duration
	}{
		{e.latest("k", "2"), 10 * time.Second},
		{debounced(10*time.Second, 25*time.Second), 18 * time.Second},
		{e.latest("k", "3"), 18 * time.Second},
		{debounced(10*time.Second, 25*time.Second), 25 * time.Second},
	} {
		clock.forward(t, 4*time.Second)
		r := e.enqueue(t, step.r)
		wantReplaced(t, r, id)
		if got := r.RunAfter.Sub(noon); got != step.want {
			t.Errorf("the task starts after %s, want %s", got, step.want)
		}
	}
}

// F5: an uncommitted LATEST enqueue does not block the running holder's outcome, the renewal of its lease, or reap_lost.
func TestF5_OpenTransaction(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := newEnv(t)
	for name, stop := range stopMethods {
		t.Run(name, func(t *testing.T) {
			e := e.newNamespace()
			first := e.create(t, e.active("k"))
			lease := e.lease(t, time.Hour)
			running := e.claim(t, e.pool, lease, first)
			tx, err := e.session(t, readCommitted).Begin(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			follower := wantCreated(t, enqueue(t, tx, e.latest("k", "2")))
			exec(t, e.pool, "select pgqueue.renew_lease($1, namespace => $2)", lease, e.ns)
			stop(t, e, running, gen.TaskStatusReady)
			e.wake(t)
			if err := tx.Commit(t.Context()); err != nil {
				t.Fatal(err)
			}
			e.wake(t)
			e.endBackoff(t, follower)
			e.claim(t, e.pool, e.lease(t, time.Hour), follower)
			e.checkNamespace(t)
		})
	}
}

// F6: repeating a LATEST request within its window does not replace the task's payload. A declared task type can make LATEST the default
// for its enqueues. A batch behaves like the same enqueues made one after another.
func TestF6_WindowsDeclarationsAndBatches(t *testing.T) {
	t.Parallel()
	e := newEnv(t)
	windowed := e.latest("k", "1")
	windowed.WindowKey, windowed.WindowLength = ptr("w"), ptr(time.Hour)
	first := wantCreated(t, e.enqueue(t, windowed))
	wantReplaced(t, e.enqueue(t, e.latest("k", "2")), first)
	wantReused(t, e.enqueue(t, windowed), first, gen.DuplicateMatchBoth)
	running := e.claim(t, e.pool, e.lease(t, time.Hour), first)
	other := e.latest("k", "3")
	other.WindowKey, other.WindowLength = ptr("v"), ptr(time.Hour)
	follower := wantCreated(t, e.enqueue(t, other))
	wantReused(t, e.enqueue(t, other), follower, gen.DuplicateMatchBoth)
	wantReused(t, e.enqueue(t, windowed), first, gen.DuplicateMatchWindow)
	e.complete(t, e.pool, running)
	if payload := string(e.claim(t, e.pool, e.lease(t, time.Hour), follower).Payload); payload != "3" {
		t.Errorf("payload %s runs, want 3", payload)
	}

	if err := gen.DeclareTask(t.Context(), e.pool, gen.DeclareTaskParams{TaskName: "index", OnDuplicate: ptr("LATEST"), Namespace: &e.ns}); err != nil {
		t.Fatal(err)
	}
	typed := request{TaskName: "index", ActiveKey: ptr("k"), Namespace: &e.ns}
	indexing := wantCreated(t, e.enqueue(t, typed))
	wantReplaced(t, e.enqueue(t, typed), indexing)

	receipts, err := gen.EnqueueArrays(t.Context(), e.pool, gen.EnqueueArraysParams{
		TaskNames: []string{"t", "t", "t"}, ActiveKeys: []*string{ptr("b"), ptr("b"), ptr("b")}, OnDuplicates: []*string{nil, ptr("LATEST"), nil},
		Payloads: json.RawMessage("[1, 2, 3]"), Namespace: &e.ns,
	})
	if err != nil {
		t.Fatal(err)
	}
	id := wantCreated(t, receipts[0])
	wantReplaced(t, receipts[1], id)
	wantReused(t, receipts[2], id, gen.DuplicateMatchActive)
	if payload := string(e.task(t, id).Payload); payload != "2" {
		t.Errorf("the task has payload %s, want 2", payload)
	}
	checkInvariants(t, e.pool)
}

// F1, F3: callers keep sending LATEST enqueues for the same keys while workers fail tasks and close their leases. No two tasks of a key run
// concurrently, a caller's older payload never runs after a newer one, and the last payload runs last.
// Any value of the -long flag above 1 selects more keys, callers and workers. With -long 16, the test takes about a minute.
func TestF1_LastPayloadRunsLast(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	keys, callers, workers, busy := 8, 16, 6, 10*time.Millisecond
	if *long > 1 {
		keys, callers, workers, busy = 30, 64, 40, 100*time.Millisecond
	}
	e := newEnv(t)
	type change struct{ Caller, Number int }
	key := func(n int) string { return fmt.Sprint("k", n) }
	send := func(ctx context.Context, k int, c change) error {
		payload, err := json.Marshal(c)
		if err != nil {
			return err
		}
		r := e.latest(key(k), string(payload))
		r.Backoff = ptr(time.Millisecond)
		_, err = gen.EnqueueUnique(ctx, e.pool, r)
		return err
	}

	var mu sync.Mutex
	running, last, seen := map[string]uuid.UUID{}, map[string]change{}, map[string]map[int]int{}
	ran := 0
	begin := func(task gen.ClaimedTask) error {
		var c change
		if err := json.Unmarshal(task.Payload, &c); err != nil {
			return err
		}
		k := value[string](t, e.pool, "select active_key from pgqueue.task where namespace = $1 and id = $2", e.ns, task.ID)
		mu.Lock()
		defer mu.Unlock()
		ran++
		if other := running[k]; other != uuid.Nil {
			t.Errorf("%s and %s run at once", other, task.ID)
		}
		if seen[k] == nil {
			seen[k] = map[int]int{}
		}
		if c.Number < seen[k][c.Caller] {
			t.Errorf("%s: change %d of caller %d runs after %d", k, c.Number, c.Caller, seen[k][c.Caller])
		}
		running[k], last[k], seen[k][c.Caller] = task.ID, c, c.Number
		return nil
	}
	end := func(task gen.ClaimedTask) {
		mu.Lock()
		defer mu.Unlock()
		for k, id := range running {
			if id == task.ID {
				delete(running, k)
			}
		}
	}
	work := func(ctx context.Context) error {
		lease, err := gen.OpenLease(ctx, e.pool, gen.OpenLeaseParams{Worker: "w", Length: ptr(time.Hour), Namespace: &e.ns})
		if err != nil {
			return err
		}
		for ctx.Err() == nil {
			claimed, err := gen.Claim(ctx, e.pool, gen.ClaimParams{LeaseID: lease, Namespace: &e.ns})
			if err != nil {
				return err
			}
			for _, task := range claimed {
				if err := begin(task); err != nil {
					return err
				}
				time.Sleep(busy)
				end(task)
				switch chance := rand.IntN(20); {
				case chance == 0: // simulate a worker that exits without reporting an outcome
					_, err = gen.CloseLease(ctx, e.pool, gen.CloseLeaseParams{LeaseID: lease, Namespace: &e.ns})
					if err == nil {
						lease, err = gen.OpenLease(ctx, e.pool, gen.OpenLeaseParams{Worker: "w", Length: ptr(time.Hour), Namespace: &e.ns})
					}
				case chance < 4:
					_, err = gen.Fail(ctx, e.pool, gen.FailParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Error: "boom", Namespace: &e.ns})
				default:
					_, err = gen.Complete(ctx, e.pool, gen.CompleteParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &e.ns})
				}
				if err != nil {
					return err
				}
			}
		}
		return nil
	}

	working, stop := context.WithTimeout(t.Context(), waitTimeout*time.Duration(*long))
	defer stop()
	var all sync.WaitGroup
	run := func(f func(ctx context.Context) error) {
		all.Go(func() {
			if err := f(working); err != nil && working.Err() == nil {
				t.Error(err)
				stop()
			}
		})
	}
	for range workers {
		run(work)
	}
	run(func(ctx context.Context) error {
		for ctx.Err() == nil {
			if _, err := gen.WakeStep(ctx, e.pool, gen.WakeStepParams{Namespace: &e.ns}); err != nil {
				return err
			}
			if more := value[int](t, e.pool, `select count(*) from (select from pgqueue.task where namespace = $1 and (claimable or status = 'RUNNING')
				group by active_key having count(*) > 1) k`, e.ns); more > 0 {
				t.Errorf("%d keys have more than one task that runs or may start", more)
			}
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	})
	changes := slow.Size(25, 100) * *long
	var changing sync.WaitGroup
	for caller := range callers {
		changing.Go(func() {
			for n := range changes {
				if err := send(working, rand.IntN(keys), change{caller, n}); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	changing.Wait()
	for k := range keys {
		if err := send(working, k, change{-1, 1}); err != nil {
			t.Error(err)
		}
	}
	for value[bool](t, e.pool, "select exists (select from pgqueue.task where namespace = $1 and status in ('READY', 'RUNNING'))", e.ns) && working.Err() == nil {
		time.Sleep(20 * time.Millisecond)
	}
	if errors.Is(working.Err(), context.DeadlineExceeded) {
		t.Error("tasks are left")
	}
	stop()
	all.Wait()
	for k := range keys {
		if got := last[key(k)]; got.Caller != -1 {
			t.Errorf("%s: %+v ran last", key(k), got)
		}
	}
	t.Logf("%d changes, %d runs", callers*changes, ran)
	checkInvariants(t, e.pool)
}

// A Go task type can set Latest.
func TestF6_FromGo(t *testing.T) {
	t.Parallel()
	h := newClientEnv(t)
	index := pgqueue.Define("index", pgqueue.TaskOptions[job]{UniqueWhileActive: func(job) string { return "k" }, Latest: true})
	first, err := index.Enqueue(t.Context(), h.Client, job{1})
	if err != nil {
		t.Fatal(err)
	}
	second, err := index.Enqueue(t.Context(), h.Client, job{2}, pgqueue.WithDelay(time.Minute), pgqueue.WithDelayAtMost(time.Hour))
	if err != nil || second.Disposition != pgqueue.Replaced || second.TaskID != first.TaskID || !second.RunAfter.After(first.RunAfter) {
		t.Errorf("%+v, %v", second, err)
	}
	if err := h.Register(t.Context(), index); err != nil {
		t.Fatal(err)
	}
	h.awaitRow(t, "select on_duplicate from pgqueue.task_type where on_duplicate = 'LATEST'", new(string))
}
