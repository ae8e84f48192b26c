package pgqueuetest

import (
	"context"
	"encoding/json"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/checkpoint"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Lose is like [Task.Run], but simulates a worker that dies after the handler has returned and before its outcome is stored. The
// handler's steps are saved. The outcome is as for [Task.Crash].
func (k *Task[T]) Lose() Outcome {
	k.t.Helper()
	attempt := k.next.Attempt
	return k.lostOutcome(k.run(k.memory), attempt)
}

// lostOutcome simulates a worker that died during the given attempt, before it could store the outcome o. It records and returns the
// outcome that the task gets instead: READY, or LOST if that was the last attempt. The attempt counts as used even if the handler snoozed.
func (k *Task[T]) lostOutcome(o Outcome, attempt int) Outcome {
	k.next.Attempt, k.expiry.expired = attempt+1, false
	k.last = Outcome{Status: pgqueue.Ready, Err: pgqueue.ErrLeaseLost, Progress: o.Progress, TaskID: o.TaskID, Name: o.Name}
	if attempt >= k.next.MaxAttempts {
		k.last.Status = pgqueue.Lost
	}
	return k.last
}

// NewFailureTask returns the failure task that the database would enqueue for the task given as the argument "failed"; see
// pgqueue.TaskOptions.OnFailure. It does not run the handler yet. The test fails unless the given task has taskType as its OnFailure type,
// and its last outcome would enqueue a failure task.
func NewFailureTask[T, F any](
	failed *Task[T], taskType *pgqueue.TaskType[F], handler func(context.Context, *pgqueue.Task[F]) error,
) *Task[F] {
	t, last := failed.t, failed.last
	t.Helper()
	switch declared := failed.declared; {
	case declared.OnFailure == nil || *declared.OnFailure != taskType.Name():
		t.Fatalf("pgqueuetest: %s is not the OnFailure of %s", taskType.Name(), failed.next.Name)
	case last.Status != pgqueue.Failed && last.Status != pgqueue.Lost && last.Status != pgqueue.Discarded:
		t.Fatalf("pgqueuetest: task %s has no failure task, its status is %q", failed.next.Name, last.Status)
	}
	state, err := failed.memory.Load(t.Context())
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	steps, err := json.Marshal(state.Steps)
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	task := newTask(t, taskType, handler, failureRequest(taskType, failed.next.Payload, failed.next.Metadata))
	task.memory.Pool = failed.memory.Pool
	task.failure = &gen.TaskFailure{
		FailedTaskID: last.TaskID, TaskName: last.Name, Queue: failed.next.Queue, Status: last.Status, Attempt: failed.next.Attempt - 1,
		FailedAt: time.Now(), Error: new(failed.finalError()), Progress: last.Progress, Steps: steps, Generation: state.Generation,
	}
	return task
}

// failureRequest builds the request for an OnFailure task. Like the database, it uses only the options of taskType that Client.Register
// stores. It does not call the Go functions in the type's options, such as those that compute keys.
func failureRequest(taskType pgqueue.Definition, payload, metadata json.RawMessage) pgqueue.Request {
	d := checkpoint.Declaration(taskType)
	r := pgqueue.Request{TaskName: d.TaskName, Payload: payload, Metadata: metadata, Priority: d.Priority}
	if d.Queue != nil {
		r.Queue = *d.Queue
	}
	if d.MaxAttempts != nil {
		r.MaxAttempts = *d.MaxAttempts
	}
	if d.Timeout != nil {
		r.Timeout = *d.Timeout
	}
	return r
}
