package worker_test

import (
	"errors"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestF4_ZeroDelayMakesDue(t *testing.T) {
	t.Parallel()
	e, ctx := NewEnv(t), t.Context()
	c := e.Client(t)
	e.Declare(t, gen.DeclareTaskParams{TaskName: "declared", ActiveKeySelector: new("$"), OnDuplicate: new("LATEST")})
	for _, job := range []*pgqueue.TaskType[string]{
		pgqueue.Define("latest", pgqueue.TaskOptions[string]{UniquePayload: true, Latest: true}),
		pgqueue.Define("declared", pgqueue.TaskOptions[string]{}),
	} {
		for way, send := range map[string]func(pgqueue.Request) error{
			"single": func(r pgqueue.Request) error { return ErrorOf(c.Enqueue(ctx, r)) },
			"batch": func(r pgqueue.Request) error {
				return ErrorOf(c.EnqueueMany(ctx, []pgqueue.Request{r}, pgqueue.BatchOptions{}))
			},
			"item": func(r pgqueue.Request) error { return ErrorOf(c.OpenGroup(ctx, r)) },
		} {
			first, err := job.Enqueue(ctx, c, way, pgqueue.WithDelay(time.Hour))
			NoError(t, err)
			for _, step := range []struct {
				options []pgqueue.EnqueueOption
				due     bool
			}{
				{nil, false},
				{[]pgqueue.EnqueueOption{pgqueue.WithDelay(0)}, true},
				{[]pgqueue.EnqueueOption{pgqueue.WithDelay(0), pgqueue.WithRunAfter(first.RunAfter)}, false},
				{[]pgqueue.EnqueueOption{pgqueue.WithDelay(-time.Second)}, true},
			} {
				NoError(t, send(job.Request(way, step.options...)))
				if due := Value[bool](t, e.Pool, "select run_after <= pgqueue._now() from pgqueue.task_view where id = $1", first.TaskID); due != step.due {
					t.Errorf("%s, %s, %d options: due is %v", job.Name(), way, len(step.options), due)
				}
			}
		}
	}
}

// Released clients sent no delay in place of zero, and may make either of the two requests.
func TestW5_ZeroDelayKeepsWindowsMatching(t *testing.T) {
	t.Parallel()
	e, ctx := NewEnv(t), t.Context()
	c := e.Client(t)
	e.Declare(t, gen.DeclareTaskParams{TaskName: "declared", WindowKeySelector: new("$.key"), WindowLength: new(time.Hour)})
	type event struct {
		Key string `json:"key"`
		N   int
	}
	key := func(v event) string { return v.Key }
	none, zero := func(*pgqueue.Request) {}, pgqueue.WithDelay(0)
	for _, job := range []*pgqueue.TaskType[event]{
		pgqueue.Define("plain", pgqueue.TaskOptions[event]{UniqueRequest: key, Window: time.Hour}),
		pgqueue.Define("latest", pgqueue.TaskOptions[event]{UniqueRequest: key, Window: time.Hour, UniqueWhileActive: key, Latest: true}),
		pgqueue.Define("declared", pgqueue.TaskOptions[event]{}),
	} {
		for k, order := range map[string][2]pgqueue.EnqueueOption{"a": {none, zero}, "b": {zero, none}} {
			first, err := job.Enqueue(ctx, c, event{k, 1}, order[0])
			NoError(t, err)
			if second, err := job.Enqueue(ctx, c, event{k, 1}, order[1]); err != nil || second.TaskID != first.TaskID {
				t.Errorf("%s, %s: got %+v, %v", job.Name(), k, second, err)
			}
			for _, other := range []pgqueue.Request{job.Request(event{k, 2}, order[1]), job.Request(event{k, 1}, pgqueue.WithDelay(time.Second))} {
				if _, err := c.Enqueue(ctx, other); !errors.Is(err, pgqueue.ErrConflict) {
					t.Errorf("%s, %s: got %v for a different request", job.Name(), k, err)
				}
			}
		}
	}
}

func TestManualRunHasATime(t *testing.T) {
	t.Parallel()
	e, clock := NewClockEnv(t)
	clock.Stop(t, Noon)
	c := e.Client(t)
	for _, delay := range []time.Duration{0, time.Minute} {
		r := pgqueue.Request{TaskName: "t", Delay: delay}
		NoError(t, ErrorOf(c.Schedule(t.Context(), r.Schedule(pgqueue.ScheduleOptions{Name: "s", Cron: "@daily"}))))
		receipt, err := c.RunScheduleNow(t.Context(), "s")
		NoError(t, err)
		if at := e.Task(t, receipt.TaskID).ScheduledAt; at == nil || !at.Equal(Noon.Add(delay)) {
			t.Errorf("with a delay of %s, scheduled_at is %v", delay, at)
		}
	}
}

// If each request moved the task behind the backlog, a key that is enqueued often would never run.
func TestF4_ZeroDelayKeepsADueTaskInPlace(t *testing.T) {
	t.Parallel()
	e, ctx := NewEnv(t), t.Context()
	c := e.Client(t)
	job := pgqueue.Define("latest", pgqueue.TaskOptions[int]{UniquePayload: true, Latest: true})
	first, err := job.Enqueue(ctx, c, 1, pgqueue.WithRunAfter(time.Unix(1, 0)))
	NoError(t, err)
	again := job.Request(1, pgqueue.WithDelay(0))
	for way, send := range map[string]func() error{
		"single": func() error { return ErrorOf(c.Enqueue(ctx, again)) },
		"batch":  func() error { return ErrorOf(c.EnqueueMany(ctx, []pgqueue.Request{again}, pgqueue.BatchOptions{})) },
	} {
		NoError(t, send())
		if due := Value[time.Time](t, e.Pool, "select run_after from pgqueue.task_view where id = $1", first.TaskID); !due.Equal(first.RunAfter) {
			t.Errorf("%s: the task's start moved from %v to %v", way, first.RunAfter, due)
		}
	}
}
