package pgqueuetest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/observe"
	"github.com/pgqueue/pgqueue/internal/waits"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// DrainOptions control DrainWith.
type DrainOptions struct {
	// Delayed also runs tasks that are due later: delayed, debounced, snoozed, sleeping and retried ones. DrainWith then works in rounds.
	// Each round finds all such tasks in the worker's queues and task types, makes them due in the order of their original due times, and
	// runs the worker again. The clock does not move, so schedules, window keys, expiry and rate limits are unaffected.
	Delayed bool
	// MaxRounds fails the test if delayed tasks still run after this many rounds, as when a handler always snoozes. Defaults to 100.
	MaxRounds int
	// AllowPanics keeps a handler's panic from failing the test.
	// The panic is returned as an outcome instead.
	AllowPanics bool
	// TimeOutSignals makes waits for signals time out, and implies Delayed. Otherwise those tasks keep waiting.
	TimeOutSignals bool
	// TimeOutChildren makes waits for children time out once nothing else is left to run, and implies Delayed.
	// A task with several open waits has them all timed out together.
	TimeOutChildren bool
}

// Outcomes has one entry per attempt, in the order in which the worker stored the attempts' outcomes.
type Outcomes []Outcome

// Count returns how many attempts left their task with this status. Retries and snoozes count as Ready.
func (outcomes Outcomes) Count(status pgqueue.TaskStatus) (n int) {
	for _, o := range outcomes {
		if o.Status == status {
			n++
		}
	}
	return n
}

// DrainWith runs a worker until no task is due, and returns the outcome of each attempt. A handler's panic fails the test.
func DrainWith(t testing.TB, worker *pgqueue.Worker, options DrainOptions) Outcomes {
	t.Helper()
	if options.MaxRounds < 0 {
		t.Fatalf("pgqueuetest: MaxRounds is %d, it must not be negative", options.MaxRounds)
	}
	var r recorder
	for round := 0; ; round++ {
		before := len(r.outcomes)
		if err := worker.RunUntilEmpty(observe.With(t.Context(), &r)); err != nil {
			t.Fatalf("pgqueuetest: %v", err)
		}
		ran := r.outcomes[before:]
		for _, o := range ran {
			if o.Stack != "" && !options.AllowPanics {
				t.Fatalf("pgqueuetest: task %s (%s): %v\n%s", o.Name, o.TaskID, o.Err, o.Stack)
			}
		}
		if !options.Delayed && !options.TimeOutSignals && !options.TimeOutChildren || round > 0 && len(ran) == 0 {
			return r.outcomes
		}
		if limit := cmp.Or(options.MaxRounds, 100); round > limit {
			t.Fatalf("pgqueuetest: task %s still runs after %d rounds of delayed tasks", ran[0].Name, limit)
		}
		if err := makeDue(t.Context(), r.worker, options); err != nil {
			t.Fatalf("pgqueuetest: %v", err)
		}
	}
}

type recorder struct {
	worker   observe.Worker
	mu       sync.Mutex
	outcomes Outcomes
}

func (r *recorder) Started(w observe.Worker) { r.worker = w }

func (r *recorder) Ended(a observe.Attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outcomes = append(r.outcomes, Outcome{
		TaskID: a.Task.ID, Name: a.Task.Name, Status: a.Status, Err: a.Err, Result: a.Result, Progress: a.Progress,
		Snoozed: a.Snoozed, Delay: a.Delay, Stack: a.Stack,
	})
}

// makeDue finds the delayed tasks in the worker's queues and task types, and makes them due in the order of their original due times. With
// options.TimeOutSignals, it also times out waits for signals. With options.TimeOutChildren, it times out waits for children if it found no
// other task to make due.
func makeDue(ctx context.Context, w observe.Worker, options DrainOptions) error {
	var tasks []gen.TaskSummary
	find := gen.FindTasksParams{Statuses: []string{string(pgqueue.Ready)}, Namespace: &w.Namespace}
	for more := true; more; more = find.Before != nil {
		page, err := gen.FindTasks(ctx, w.DB, find)
		if err != nil {
			return err
		}
		found, err := gen.ListTasks(ctx, w.DB, gen.ListTasksParams{TaskIDs: page.TaskIDs, Namespace: &w.Namespace})
		if err != nil {
			return err
		}
		tasks, find.Before = append(tasks, found...), page.NextID
	}
	slices.Reverse(tasks) // oldest first
	slices.SortStableFunc(tasks, func(a, b gen.TaskSummary) int { return a.RunAfter.Compare(b.RunAfter) })
	for _, task := range reschedulable(tasks, w, options) {
		var err error
		// A sleeping task may also be waiting for a signal. RunNow ends only the sleep, whereas Reschedule would time out that wait too.
		if waits.Parse(task.WaitsFor).Kind == waits.Sleep {
			_, err = gen.RunNow(ctx, w.DB, gen.RunNowParams{TaskIDs: []pgqueue.TaskID{task.ID}, Namespace: &w.Namespace})
		} else {
			_, err = gen.Reschedule(ctx, w.DB, gen.RescheduleParams{TaskID: task.ID, Delay: new(time.Duration), Namespace: &w.Namespace})
		}
		if server, ok := errors.AsType[*pgconn.PgError](err); ok && server.Code == "PQ009" {
			continue // invalid state: the task has expired since the worker last ran, and the worker's next run discards it
		} else if err != nil {
			return err
		}
	}
	return nil
}

func reschedulable(tasks []gen.TaskSummary, w observe.Worker, options DrainOptions) (timed []gen.TaskSummary) {
	var parents []gen.TaskSummary
	for _, task := range tasks {
		served := slices.Contains(w.Queues, task.Queue) || slices.Contains(w.Queues, "*")
		handled := w.TaskNames == nil || slices.Contains(w.TaskNames, task.Name)
		switch kind := waits.Parse(task.WaitsFor).Kind; {
		case !served || !handled:
		case kind == waits.None || kind == waits.Sleep || kind == waits.Signal && options.TimeOutSignals:
			timed = append(timed, task)
		case kind == waits.Children && options.TimeOutChildren:
			parents = append(parents, task)
		}
	}
	if timed == nil {
		return parents
	}
	return timed
}
