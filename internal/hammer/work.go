package hammer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func (r *run) anyKey() string { return fmt.Sprint("key ", r.intN(r.options.Keys)) }

func (r *run) intN(n int) int {
	if r.options.Random != nil {
		return r.options.Random.IntN(n)
	}
	return rand.IntN(n)
}

// declared is a task type whose active key the server derives from the payload. produceBatches includes tasks of this type, so that it also
// tests requests in which the client sends no key.
var declared = pgqueue.Define("hammer.declared", pgqueue.TaskOptions[string]{UniquePayload: true})

// produceBatches enqueues one batch per round, with a request for each key. Odd-numbered sessions reverse the order of the keys, to provoke
// deadlocks. The rounds cycle through different kinds of batch. Some use only active keys, some add window keys or use them instead of
// active keys, and some include tasks of the type hammer.declared. After each batch, produceBatches enqueues single tasks that have both an
// active key and a window key.
func (r *run) produceBatches(ctx context.Context, session int, l *ledger) {
	for round := range r.options.Rounds {
		if ctx.Err() != nil {
			return
		}
		requests, keys := r.batch(session, round)
		l.batches++
		r.batches.Add(1)
		l.calls += len(requests)
		outcomes, err := r.client.EnqueueMany(context.WithoutCancel(ctx), requests, pgqueue.BatchOptions{ContinueOnConflict: true})
		if err != nil {
			r.fail(fmt.Errorf("session %d, round %d: %w", session, round, err))
		} else if len(outcomes) != len(requests) {
			r.violation("session %d, round %d: %d items have %d outcomes", session, round, len(requests), len(outcomes))
		} else {
			for i, o := range outcomes {
				r.outcome(o, keys[i], l)
			}
		}
		for n := 0; n < r.options.Keys; n += 2 {
			key := fmt.Sprint("key ", n)
			l.calls++
			receipt, err := r.client.Enqueue(context.WithoutCancel(ctx), pgqueue.Request{
				TaskName: "hammer", ActiveKey: key, Payload: quote(key),
				WindowKey: r.windowOf(key), Window: time.Hour,
			})
			r.outcome(pgqueue.Outcome{Receipt: receipt, Err: err}, key, l)
		}
	}
}

// windowOf returns the window key that is currently paired with an active key. The single enqueues send both keys, while some batch
// requests send the window key alone. The window key changes after every four batches, counted over all sessions, so that several sessions
// race to be the first to use it.
func (r *run) windowOf(key string) string { return fmt.Sprint(key, " window ", r.batches.Load()/4) }

func (r *run) outcome(o pgqueue.Outcome, key string, l *ledger) {
	switch {
	case errors.Is(o.Err, pgqueue.ErrCompositionConflict), errors.Is(o.Err, pgqueue.ErrConflict):
		// These conflicts are expected. The window key can belong to a different task than the active key does: to an earlier holder of the
		// active key, or to a task that was enqueued with the window key alone.
		l.rejected++
	case o.Err != nil:
		r.fail(fmt.Errorf("key %s: %w", key, o.Err))
	case o.TaskID == uuid.Nil:
		r.violation("key %s: the outcome has no id: %+v", key, o)
	default:
		l.note(o.TaskID, key, o.Created())
	}
}

func (r *run) batch(session, round int) (requests []pgqueue.Request, keys []string) {
	order := make([]int, r.options.Keys)
	for i := range order {
		order[i] = i
	}
	if session%2 == 1 {
		slices.Reverse(order)
	}
	for _, n := range order {
		key := fmt.Sprint("key ", n)
		request := pgqueue.Request{TaskName: "hammer", ActiveKey: key, Payload: quote(key)}
		switch kind := (session/2 + round) % 4; {
		case kind == 1 && n%2 == 0:
			request.WindowKey, request.Window = fmt.Sprint(key, " in round ", round), time.Hour
		case kind%2 == 1 && n%2 == 1:
			// Send a window key without an active key, to test the lock order. windowOf pairs this window key with an even-numbered active
			// key, which another request of this batch sends. Concurrent single enqueues (see produceBatches) send both keys in one
			// request. They therefore need the same two locks as the batch, and would deadlock with it if they took the locks in a
			// different order.
			key = r.windowOf(fmt.Sprint("key ", (r.options.Keys-1-n)/2*2))
			request = pgqueue.Request{TaskName: "hammer", WindowKey: key, Window: time.Hour, Payload: quote(key)}
		case kind == 2 && n%2 == 0:
			key += " declared"
			request = pgqueue.Request{TaskName: declared.Name(), Payload: quote(key)}
		}
		requests, keys = append(requests, request), append(keys, key)
	}
	return requests, keys
}

// work claims tasks and randomly completes or discards each, to test both ways of releasing a key. The second context, over, ends when the
// producers are done. After that, work returns as soon as a claim finds no task. Worker number 0 also prunes.
func (r *run) work(ctx, over context.Context, number int) {
	lease, err := gen.OpenLease(ctx, r.pool, gen.OpenLeaseParams{Worker: fmt.Sprint("hammer ", number), Length: length(leaseLength), Namespace: &r.namespace})
	if err != nil {
		r.fail(err)
		return
	}
	limit := 2
	for i := 0; ctx.Err() == nil; i++ {
		draining := over.Err() != nil
		claimed, err := gen.Claim(ctx, r.pool, gen.ClaimParams{LeaseID: lease, MaxTasks: &limit, Namespace: &r.namespace})
		if err != nil {
			r.fail(err)
			return
		}
		for _, task := range claimed {
			r.hold(task)
		}
		for _, task := range claimed {
			if err := r.settle(ctx, task); err != nil {
				r.fail(err)
			}
		}
		if number == 0 && i%50 == 0 {
			if err := r.prune(ctx); err != nil {
				r.fail(err)
			}
		}
		if len(claimed) == 0 && draining {
			break
		}
	}
	if _, err := gen.CloseLease(context.WithoutCancel(ctx), r.pool, gen.CloseLeaseParams{LeaseID: lease, Namespace: &r.namespace}); err != nil {
		r.fail(err)
	}
}

func quote(key string) json.RawMessage {
	text, err := json.Marshal(key)
	if err != nil {
		panic(err) // strings always marshal
	}
	return text
}

// hold records that a worker is running the task, and reports a violation if a task with the same key is already running.
func (r *run) hold(task gen.ClaimedTask) {
	key := string(task.Payload)
	if other, held := r.held.Swap(key, task.ID); held {
		r.violation("key %s: task %s runs, and task %s of the same key was claimed", key, other, task.ID)
	}
}

func (r *run) settle(ctx context.Context, task gen.ClaimedTask) error {
	r.held.CompareAndDelete(string(task.Payload), task.ID)
	var result gen.WriteResult
	var err error
	switch r.intN(3) {
	case 0, 1:
		result, err = gen.Complete(ctx, r.pool, gen.CompleteParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Namespace: &r.namespace})
	default:
		yes := true
		var failure gen.Failure
		failure, err = gen.Fail(ctx, r.pool, gen.FailParams{TaskID: task.ID, LeaseNumber: task.LeaseNumber, Error: "hammer", Discard: &yes, Namespace: &r.namespace})
		result = failure.Result
	}
	if err == nil && result != gen.WriteResultOK {
		r.violation("task %s was taken from its worker", task.ID)
	}
	r.mu.Lock()
	r.summary.Settled++
	r.mu.Unlock()
	return err
}

// prune deletes all settled tasks and the rows of keys that are not in use, which keeps the invariant checks fast.
func (r *run) prune(ctx context.Context) error {
	for {
		pruned, err := gen.Prune(ctx, r.pool, gen.PruneParams{Retention: length(0), FailedRetention: length(0), Namespace: &r.namespace})
		if err != nil || pruned.Tasks == 0 {
			return err
		}
	}
}

func length(d time.Duration) *time.Duration { return &d }
