package pgqueue

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// Await waits for a task to finish and returns the value that its handler passed to SetResult. id may come from a deduplicated enqueue, so
// callers that enqueue with the same key can all wait for the same task. Cancelling ctx stops the wait, not the task.
//
// It returns [ErrUnsuccessful] with the task's last error if the task did not succeed, and [ErrUnknownTask] if the task was pruned. Awaited
// tasks therefore need a retention above 0.
//
// Do not call Await in a handler. The waiting handler would occupy one of the worker's concurrency slots, which the awaited task may need
// in order to run. Use [SpawnChildren] instead.
func Await[R any](ctx context.Context, c *Client, id TaskID) (result R, err error) {
	warnInHandler(ctx)
	settled, err := c.awaiter.await(ctx, id)
	if err != nil {
		return result, err
	}
	if settled.Status != Successful {
		return result, fmt.Errorf("pgqueue: %w: %s is %s: %s", ErrUnsuccessful, id, settled.Status, value(settled.Error))
	}
	if settled.Result != nil {
		if err := c.codec.unmarshalStored(settled.Result, &result); err != nil {
			return result, fmt.Errorf("pgqueue: decode the result of task %s: %w", id, err)
		}
	}
	return result, nil
}

// Await waits for a task to finish, whatever its outcome. Use the [Await] function to decode the result.
//
// The client polls for all awaited tasks in one query, about 20 times a second, and holds no connection between
// polls. If its pool rules out batching (see [Config.NoCoalescing]), it polls for each call in turn, with that call's context.
// In a handler it logs a warning, once per task type: use [SpawnChildren] there.
func (c *Client) Await(ctx context.Context, id TaskID) (*SettledTask, error) {
	warnInHandler(ctx)
	shared, err := c.awaiter.await(ctx, id)
	if err != nil {
		return nil, err
	}
	settled := *shared
	c.codec.reveal(&settled.Result)
	return &settled, nil
}

// runKey is the context key under which a handler's context stores its *run.
type runKey struct{}

func warnInHandler(ctx context.Context) {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || r.phase.Load() != phaseRunning {
		return
	}
	if r.worker.client.firstWarning(r.Name, "await", "") {
		r.worker.log.Warn("Await in a handler holds a slot, so the worker stops if all its handlers wait: use SpawnChildren and AwaitAll",
			"task", r.ID, "name", r.Name)
	}
}

// awaitInterval is the time between the starts of two polls.
const awaitInterval = 55 * time.Millisecond

type awaited struct {
	settled *SettledTask
	err     error
}

// waiter is a call of Await.
type waiter struct {
	ctx    context.Context
	id     TaskID
	result chan awaited
}

// awaiter polls the tasks that callers of a client's Await method are waiting for, with one query at a time. Its goroutine runs only while
// a caller is waiting.
type awaiter struct {
	client  *Client
	shared  bool // one query serves all callers; see callersCanShare
	mu      sync.Mutex
	waiting map[*waiter]bool
	running bool
}

func (a *awaiter) await(ctx context.Context, id TaskID) (*SettledTask, error) {
	w := &waiter{ctx: ctx, id: id, result: make(chan awaited, 1)}
	a.mu.Lock()
	a.waiting[w] = true
	if !a.running {
		a.running = true
		go a.run(context.WithoutCancel(ctx))
	}
	a.mu.Unlock()
	select {
	case found := <-w.result:
		return found.settled, found.err
	case <-ctx.Done():
		a.remove(w)
		return nil, ctx.Err()
	}
}

func (a *awaiter) remove(w *waiter) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiting, w)
}

func (a *awaiter) run(ctx context.Context) {
	due := time.NewTicker(awaitInterval)
	defer due.Stop()
	for waiters := a.waiters(); waiters != nil; waiters = a.waiters() {
		if a.shared {
			a.poll(ctx, waiters...)
		} else {
			for _, w := range waiters {
				a.poll(w.ctx, w)
			}
		}
		<-due.C
	}
}

// waiters returns the calls to poll for. If there are none, it returns nil and marks the awaiter as stopped, so that the next call that
// awaits a task starts the polling goroutine again.
func (a *awaiter) waiters() []*waiter {
	a.mu.Lock()
	defer a.mu.Unlock()
	waiters := slices.Collect(maps.Keys(a.waiting))
	a.running = waiters != nil
	return waiters
}

func (a *awaiter) poll(ctx context.Context, waiters ...*waiter) {
	byTask := map[TaskID][]*waiter{}
	for _, w := range waiters {
		byTask[w.id] = append(byTask[w.id], w)
	}
	limited, cancel := context.WithTimeout(ctx, maintenanceTimeout)
	defer cancel()
	all, err := call(limited, a.client, func(db gen.DB) ([]SettledTask, error) {
		return gen.ListSettled(limited, db, gen.ListSettledParams{TaskIDs: slices.Collect(maps.Keys(byTask)), Namespace: &a.client.namespace})
	})
	switch {
	case err == nil:
		for i := range all {
			id, found := a.client.awaitResult(&all[i])
			a.deliver(byTask[id], found)
		}
	case ctx.Err() == nil && !conn.Unavailable(err): // report other errors; during an outage, keep polling until the callers' contexts end
		a.deliver(waiters, awaited{err: err})
	}
}

func (c *Client) awaitResult(t *SettledTask) (TaskID, awaited) {
	if t.Status == "" {
		return t.TaskID, awaited{err: &Error{Code: codeUnknownTask, err: ErrUnknownTask, Message: fmt.Sprintf(
			"unknown task: there is no task %s in namespace %q; if it existed, its retention has passed (a retention of 0 deletes a task and its result on completion), "+
				"or a lagging replica answered",
			t.TaskID, c.namespace)}}
	}
	return t.TaskID, awaited{settled: t}
}

func (a *awaiter) deliver(waiters []*waiter, found awaited) {
	for _, w := range waiters {
		a.remove(w)
		w.result <- found
	}
}
