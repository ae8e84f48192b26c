package worker_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func releaseClient(t *testing.T, e *Env, release int64) (*pgqueue.Client, *SyncBuffer) {
	t.Helper()
	log := &SyncBuffer{}
	c, err := pgqueue.NewClient(t.Context(), e.Pool, pgqueue.Config{Namespace: e.NS, Release: release, Logger: slog.New(slog.NewTextHandler(log, nil))})
	NoError(t, err)
	return c, log
}

func TestD8_ClientPassesItsRelease(t *testing.T) {
	t.Parallel()
	e, ctx := NewEnv(t), t.Context()
	job := pgqueue.Define("job", pgqueue.TaskOptions[int]{})
	daily := func(name string) pgqueue.Schedule {
		return job.Schedule(pgqueue.ScheduleOptions{Name: name, Cron: "@daily"}, 1)
	}
	for _, release := range []int64{2, 1} {
		c, log := releaseClient(t, e, release)
		conn := e.Session(t, ReadCommitted)
		results := []error{
			c.Register(ctx, job), c.Schedules(ctx, "app", daily("a")), ErrorOf(c.Schedule(ctx, daily("b"))),
			ErrorOf(c.ScheduleTx(ctx, conn, daily("c"))), c.EndSchedule(ctx, "d"), c.DeclareScope(ctx, pgqueue.ScopeOptions{Key: "k"}),
			c.SetFairnessWeight(ctx, "k", 2), c.ResetFairnessWeight(ctx, "l"), c.Schedules(ctx, "empty"),
			c.SetRetention(ctx, pgqueue.RetentionOptions{}), c.SetRetention(ctx, pgqueue.RetentionOptions{Queue: new("q")}),
			c.SetRetention(ctx, pgqueue.RetentionOptions{TaskName: new("job")}),
		}
		for _, err := range results {
			NoError(t, err)
		}
		want := map[int64]int{1: len(results)}[release]
		if strings.Count(log.String(), "because release 2 has declared it") != want || strings.Count(log.String(), "\n") != want {
			t.Errorf("release %d should log %d ignored declarations:\n%s", release, want, log)
		}
	}
	WantInvalid(t, ErrorOf(pgqueue.NewClient(ctx, e.Pool, pgqueue.Config{Release: -1})), "Release is -1")
}

func TestD8_OldWorkerStartsWithoutItsFailureTask(t *testing.T) {
	t.Parallel()
	e := NewEnv(t, RealClock)
	newer, _ := releaseClient(t, e, 2)
	older, _ := releaseClient(t, e, 1)
	job := pgqueue.Define("job", pgqueue.TaskOptions[int]{OnFailure: pgqueue.Define("undo", pgqueue.TaskOptions[int]{})})
	NoError(t, newer.Register(t.Context(), pgqueue.Define("job", pgqueue.TaskOptions[int]{OnFailure: pgqueue.NoFailureTask})))
	NoError(t, older.Register(t.Context(), job))
	w := pgqueue.NewWorker(older, pgqueue.WorkerConfig{})
	pgqueue.Handle(w, job, func(context.Context, *pgqueue.Task[int]) error { return nil })
	NoError(t, w.RunUntilEmpty(t.Context()))
}

func TestD11_WorkerNoticesOtherDeclarations(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e, ctx := NewEnv(t, RealClock), t.Context()
	key := func(int) string { return "k" }
	job := pgqueue.Define("job", pgqueue.TaskOptions[int]{})
	unchanged := pgqueue.Define("unchanged", pgqueue.TaskOptions[int]{
		Queue: "q", Priority: 1, MaxAttempts: 2, Backoff: time.Second, MaxBackoff: 48 * time.Hour, Timeout: time.Minute, Lease: time.Hour,
		ExpiresAfter: time.Hour, UniquePayload: true, UniqueRequest: key, Window: 72 * time.Hour, WindowKeyOnly: true, Latest: true,
		OnFailure: job, OnFailureDiscarded: true, SequenceKey: key, ContinueSequence: true,
	})
	kept := job.Schedule(pgqueue.ScheduleOptions{Name: "kept", Cron: "@every 48h"}, 1)
	declare := func(c *pgqueue.Client) {
		NoError(t, c.Register(ctx, job, unchanged))
		NoError(t, c.Schedules(ctx, "app", kept, job.Schedule(pgqueue.ScheduleOptions{Name: "new", Cron: "@yearly"}, 1)))
	}
	c, log := releaseClient(t, e, 0)
	declare(c)
	w := pgqueue.NewWorker(c, pgqueue.WorkerConfig{Name: "current", ReapInterval: 100 * time.Millisecond})
	pgqueue.Handle(w, job, func(context.Context, *pgqueue.Task[int]) error { return nil })
	StartWorker(t, w)

	other := e.Client(t)
	Exec(t, e.Pool, "select pgqueue.declare_task('unchanged', resource_keys => '{r}', known_settings => '{}', namespace => $1::text)", e.NS)
	NoError(t, other.Register(ctx, pgqueue.Define("job", pgqueue.TaskOptions[int]{Queue: "images", UniqueWhileActive: key})))
	log.Await(t, "differs in active_key, queue (set without a release number)", 1)
	NoError(t, other.Schedules(ctx, "app", kept))
	log.Await(t, `schedule \"new\" is not stored`, 1)
	WantInOutput(t, Show(Problems(t, e.Pool, gen.DiagnoseParams{Namespace: &e.NS})), "not those of worker", "active_key, queue")

	declare(other)
	log.Await(t, "match this program's again", 1)
	if problems := Problems(t, e.Pool, gen.DiagnoseParams{Namespace: &e.NS}); len(problems) > 0 || strings.Count(log.String(), "difference=") != 2 {
		t.Errorf("want no findings and two warnings, got %s and\n%s", Show(problems), log)
	}
}

func TestQ4_WorkerReportsItsBatches(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	Exec(t, e.Pool, "select pgqueue.enqueue('index', namespace => $1::text) from generate_series(1, 4)", e.NS)
	w := pgqueue.NewWorker(e.Client(t), pgqueue.WorkerConfig{})
	pgqueue.HandleBatch(w, pgqueue.Define("index", pgqueue.TaskOptions[int]{}), pgqueue.BatchConfig{Size: 5, Wait: time.Hour},
		func(context.Context, *pgqueue.Batch[int]) error { return nil })
	stop := StartWorker(t, w)
	slots := func() int {
		return Value[int](t, e.Pool, "select pgqueue.count_startable(slots => true, namespace => $1::text)", e.NS)
	}
	Eventually(t, func() bool { return slots() == 0 }, func() string { return "a partial batch asks for workers" })
	stop()
	Exec(t, e.Pool, "select pgqueue.enqueue('index', namespace => $1::text)", e.NS)
	if got := slots(); got != 1 {
		t.Errorf("without workers, a full batch needs %d slots", got)
	}
}
