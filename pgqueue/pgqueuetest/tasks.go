package pgqueuetest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/envelope"
	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// Outcome is the result of running a handler.
type Outcome struct {
	// Status is the task's status after this run: SUCCESSFUL, READY when it would run again, FAILED after the last attempt, or
	// DISCARDED.
	Status pgqueue.TaskStatus
	// Err is what the handler returned.
	Err error
	// Result and Progress are the last values passed to SetResult and SetProgress.
	Result, Progress json.RawMessage
	// Snoozed reports whether the handler returned Snooze, or was suspended by a sleep or wait.
	Snoozed bool
	// Delay is the delay that the handler passed to Snooze or RetryAfter, or the remaining time of its sleep or wait.
	Delay time.Duration
	// TaskID and Name identify the task.
	TaskID pgqueue.TaskID
	Name   string
	// Stack is set by DrainWith if the handler panicked or called runtime.Goexit.
	Stack string
}

// Run runs a handler once, without a worker or database. The arguments are round-tripped through JSON, and Guard
// and CompleteTx are no-ops. The task is on its first attempt; pass pgqueue.WithMaxAttempts(1) to make that its
// last. For several runs with steps and signals, use [NewTask].
func Run[T any](
	t testing.TB, taskType *pgqueue.TaskType[T], handler func(context.Context, *pgqueue.Task[T]) error, args T, options ...pgqueue.EnqueueOption,
) Outcome {
	t.Helper()
	return NewTask(t, taskType, handler, args, options...).Run()
}

// Drain runs a worker until no task is due. It can be called repeatedly. A handler's error or panic does not fail the test: to check the
// outcomes, or to run delayed tasks, use [DrainWith].
func Drain(t testing.TB, worker *pgqueue.Worker) {
	t.Helper()
	if err := worker.RunUntilEmpty(t.Context()); err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
}

// RequireEnqueued fails the test unless the "default" namespace has a task of this type, in any state. If args are given, each must
// equal the arguments of such a task. RequireEnqueued returns the newest task that matches the first. It does not count the matches.
//
// db is a pool or the transaction that enqueued the task. To check another namespace, use [InNamespace].
func RequireEnqueued[T any](t testing.TB, db pgqueue.DB, taskType *pgqueue.TaskType[T], args ...T) pgqueue.TaskInfo {
	t.Helper()
	var tasks []pgqueue.TaskInfo
	for _, one := range searches(args) {
		found, others := find(t, db, taskType, one)
		if found == nil {
			t.Fatalf("pgqueuetest: no task %s%s is enqueued%s", taskType.Name(), describeArgs(one), others)
		}
		tasks = append(tasks, *found)
	}
	return tasks[0]
}

// RequireNotEnqueued fails the test if [RequireEnqueued] would find a task for any of args or, without args, any task of this type.
//
// If the "default" namespace has no tasks at all, the application probably uses another namespace. In that case RequireNotEnqueued also
// checks all other namespaces, unless db was returned by [InNamespace].
func RequireNotEnqueued[T any](t testing.TB, db pgqueue.DB, taskType *pgqueue.TaskType[T], args ...T) {
	t.Helper()
	for _, one := range searches(args) {
		if found, _ := find(t, db, taskType, one); found != nil {
			t.Fatalf("pgqueuetest: task %s%s is enqueued: %s, %s", taskType.Name(), describeArgs(one), found.ID, found.Status)
		}
		for _, namespace := range namespacesInsteadOfDefault(t, db) {
			if found, _ := find(t, InNamespace(db, namespace), taskType, one); found != nil {
				t.Fatalf("pgqueuetest: task %s%s is enqueued in namespace %q: %s, %s; to check only one namespace, use InNamespace",
					taskType.Name(), describeArgs(one), namespace, found.ID, found.Status)
			}
		}
	}
}

// searches splits args into the arguments for each call of find.
func searches[T any](args []T) [][]T {
	if len(args) == 0 {
		return [][]T{nil}
	}
	return slices.Collect(slices.Chunk(args, 1))
}

// InNamespace wraps db so that [RequireEnqueued] and [RequireNotEnqueued] check the given namespace, such as client.Namespace().
func InNamespace(db pgqueue.DB, namespace string) pgqueue.DB {
	s := sourceOf(db)
	s.namespace = &namespace
	return s
}

// WithCodec wraps db so that [RequireEnqueued] and [RequireNotEnqueued] can compare the payloads that codec has encoded.
func WithCodec(db pgqueue.DB, codec pgqueue.Codec) pgqueue.DB {
	s := sourceOf(db)
	s.codec = codec
	return s
}

// source is a database with the options for reading its tasks.
type source struct {
	pgqueue.DB

	namespace *string
	codec     pgqueue.Codec
}

func sourceOf(db pgqueue.DB) source {
	if s, ok := db.(source); ok {
		return s
	}
	return source{DB: db}
}

// payload decodes a stored payload. If it is to be compared, a missing codec fails the test, because no arguments would ever match.
func (s source) payload(t testing.TB, stored json.RawMessage, compared bool) json.RawMessage {
	t.Helper()
	e, encoded := envelope.Parse(stored)
	if !encoded || s.codec == nil && !compared {
		return stored
	}
	if s.codec == nil {
		t.Fatalf("pgqueuetest: the payloads are encoded: to compare them, use WithCodec")
	}
	payload, err := e.Open(s.codec.Decode)
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	return payload
}

func namespacesInsteadOfDefault(t testing.TB, db pgqueue.DB) []string {
	t.Helper()
	if sourceOf(db).namespace != nil {
		return nil
	}
	page, err := gen.FindTasks(t.Context(), db, gen.FindTasksParams{MaxTasks: new(1)})
	var namespaces []string
	if err == nil && len(page.TaskIDs) == 0 {
		namespaces, err = gen.ListNamespaces(t.Context(), db)
	}
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	return namespaces
}

func describeArgs[T any](args []T) string {
	if len(args) == 0 {
		return ""
	}
	text, err := json.Marshal(args[0])
	if err != nil {
		return fmt.Sprintf(" with %+v", args[0])
	}
	return " with " + string(text)
}

// find returns the newest task of the type whose payload equals args[0], or with any payload if args is empty. If there is none, found is
// nil, and others describes the type's other tasks for the test's failure message.
func find[T any](t testing.TB, db pgqueue.DB, taskType *pgqueue.TaskType[T], args []T) (found *pgqueue.TaskInfo, others string) {
	t.Helper()
	name := taskType.Name()
	namespace := sourceOf(db).namespace
	var before *uuid.UUID
	var payloads []string
	for {
		page, err := gen.FindTasks(t.Context(), db, gen.FindTasksParams{TaskName: &name, Before: before, Namespace: namespace})
		if err != nil {
			t.Fatalf("pgqueuetest: %v", err)
		}
		for _, id := range page.TaskIDs {
			tasks, err := gen.GetTask(t.Context(), db, gen.GetTaskParams{TaskID: id, Namespace: namespace})
			if err != nil {
				t.Fatalf("pgqueuetest: %v", err)
			}
			for _, task := range tasks { // empty if the task has just been deleted
				task.Payload = sourceOf(db).payload(t, task.Payload, len(args) > 0)
				if len(args) == 0 || equalJSON(t, task.Payload, args[0]) {
					return &task, ""
				}
				payloads = append(payloads, string(task.Payload))
			}
		}
		if before = page.NextID; before == nil {
			break
		}
	}
	if len(payloads) == 0 {
		return nil, ""
	}
	const limit = 5
	return nil, fmt.Sprintf(", but %d with other arguments, such as %s", len(payloads), strings.Join(payloads[:min(limit, len(payloads))], ", "))
}

// equalJSON reports whether payload and args are equal as JSON values.
func equalJSON(t testing.TB, payload json.RawMessage, args any) bool {
	t.Helper()
	text, err := json.Marshal(args)
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	return bytes.Equal(normalized(t, payload), normalized(t, text))
}

func normalized(t testing.TB, text []byte) []byte {
	t.Helper()
	text, err := jsonb.Normalized(text)
	if err != nil {
		t.Fatalf("pgqueuetest: %v", err)
	}
	return text
}
