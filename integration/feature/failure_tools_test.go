package integration_test

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestH2_F9_Worker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, ctx := newClientEnv(t), t.Context()
	refund := pgqueue.Define("refund", pgqueue.TaskOptions[job]{Queue: "refunds"})
	order := pgqueue.Define("order", pgqueue.TaskOptions[job]{MaxAttempts: 1, Timeout: time.Hour, OnFailure: refund})
	sync := pgqueue.Define("sync", pgqueue.TaskOptions[job]{Latest: true, UniqueWhileActive: func(job) string { return "k" }})
	var log syncBuffer
	var key string
	var failure *pgqueue.Failure
	w := h.newWorker(logTo(t, &log))
	pgqueue.Handle(w, order, func(ctx context.Context, task *pgqueue.Task[job]) error {
		if _, err := task.Failure(ctx); !errors.Is(err, pgqueue.ErrInvalidState) {
			t.Errorf("Failure of an ordinary task: %v", err)
		}
		_, err := pgqueue.Step(ctx, task, "charge", func(_ context.Context, k string) (string, error) { key = k; return "ch_1", nil })
		return errors.Join(err, errors.New("out of stock"))
	})
	pgqueue.Handle(w, refund, func(ctx context.Context, task *pgqueue.Task[job]) (err error) {
		if task.Args.N != 42 {
			t.Errorf("the failure task has the arguments %v", task.Args)
		}
		failure, err = task.Failure(ctx)
		return err
	})
	pgqueue.Handle(w, sync, func(ctx context.Context, _ *pgqueue.Task[job]) error {
		_, err := sync.Enqueue(ctx, h.Client, job{})
		return pgqueue.RetryAfter(time.Hour, errors.Join(err, errors.New("HTTP 503")), "api:acme")
	})
	if err := w.RunUntilEmpty(ctx); err == nil || !strings.Contains(err.Error(), "Client.Register") {
		t.Fatalf("without Register: %v", err)
	}
	// Registering the same type without OnFailure, as an older version of the program would, keeps the declared failure task.
	if err := h.Register(ctx, order, pgqueue.Define("order", pgqueue.TaskOptions[job]{})); err != nil {
		t.Fatal(err)
	}
	placed, err := order.Enqueue(ctx, h.Client, job{42})
	_, syncErr := sync.Enqueue(ctx, h.Client, job{})
	if err := errors.Join(err, syncErr, w.RunUntilEmpty(ctx)); err != nil || failure == nil {
		t.Fatalf("failure %v, error %v", failure, err)
	}
	var charge string
	found, err := failure.Step("charge", &charge)
	if !found || err != nil || charge != "ch_1" || failure.Saved("ship") || failure.IdempotencyKey("charge") != key ||
		failure.TaskID != placed.TaskID || failure.Status != pgqueue.Failed || failure.Error != "out of stock" {
		t.Errorf("the failure is %+v with the charge %q, %v", failure, charge, err)
	}
	for _, want := range []string{`level=WARN msg="task failed, and is not retried`, "failed=2", "closed a resource key that it does not have"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q", want)
		}
	}
	if _, err := h.Retry(ctx, placed.TaskID); !errors.Is(err, pgqueue.ErrInvalidState) {
		t.Errorf("Retry after the refund: %v", err)
	}
	if _, err := h.RetryWith(ctx, placed.TaskID, pgqueue.RetryOptions{IgnoreFailureTask: true}); err != nil {
		t.Error(err)
	}
	if err := h.Register(ctx, pgqueue.Define("order", pgqueue.TaskOptions[job]{OnFailure: pgqueue.NoFailureTask})); err != nil {
		t.Fatal(err)
	}
	if n := value[int](t, h.admin, "select count(*) from pgqueue.list_failure_types()"); n != 0 {
		t.Error("NoFailureTask did not remove the failure task")
	}
}

// H4: once a task's failure task has run, the CLI and the web UI refuse to retry the original task, unless the user asks them to ignore the
// failure task.
func cliFailureTasks(t *testing.T, bin string) {
	slow.Long(t)
	s, e := newCLIEnv(t, bin)
	e.declareRefund(t, true)
	refunded, refund := e.failedOrder(t)
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), refund, "refunds"))
	waiting, pending := e.failedOrder(t)
	run := func(code int, args string, texts ...string) {
		t.Helper()
		p := s.start(t, "", strings.Fields(args)...)
		exit := p.wait(t)
		got := p.stdout.String() + p.stderr.String()
		for _, text := range texts {
			if exit != code || !strings.Contains(got, text) {
				t.Errorf("pgqueue %s: exit code %d and %s, want %d and %q", args, exit, got, code, text)
			}
		}
	}
	run(0, "task "+refunded.String(), "failure task  "+refund.String()+", SUCCESSFUL")
	run(0, "task "+refund.String(), "failure of    "+refunded.String())
	run(0, "cancel --status READY --dry-run", "includes 1 failure task")

	ui := e.ui(t, pgqueueui.Options{AllowWrite: true})
	ui.get(t, "/tasks/"+refunded.String(), http.StatusOK, "Failure task", `href="tasks/`+refund.String())
	ui.get(t, "/tasks/"+refund.String(), http.StatusOK, `<dt>Failure of</dt><dd>order <a href="tasks/`+refunded.String())
	ui.get(t, "/operate?do=discard&id="+pending.String(), http.StatusOK, "includes failure tasks (1)")
	ui.postAction(t, "retry", refunded, nil).wantText(t, "may have undone its work")

	run(1, "retry --status FAILED --yes", "1 RETRIED", "1 REFUSED", "only with --ignore-failure-task", "discards the failure task")
	e.wantStatus(t, refunded, gen.TaskStatusFailed)
	e.wantStatus(t, waiting, gen.TaskStatusReady)
	e.wantStatus(t, pending, gen.TaskStatusDiscarded)

	sweep := ui.send(t, http.MethodGet, "/sweeps?do=retry&status=FAILED", nil, nil).redirectPath(t)
	ui.getWhenLoaded(t, sweep, `name="ignore_failure_task" value="true"`)
	ui.send(t, http.MethodPost, sweep, url.Values{"ignore_failure_task": {"true"}}, nil)
	ui.getWhenLoaded(t, sweep, "1 changed")

	// The task "order" depends on the task "member". Discarding "member" also discards "order", whose failure task then runs. When both
	// tasks are retried, the CLI must report that the retry of "order" was rejected. It must not assume that retrying "member" made "order"
	// READY.
	ids := e.enqueueItems(t, `[{"task_name": "member"}, {"task_name": "order", "after": [1]}]`)
	e.discard(t, e.pool, ids[0])
	e.complete(t, e.pool, e.claim(t, e.pool, e.lease(t, time.Hour), e.failureTask(t, ids[1]), "refunds"))
	run(1, "retry "+ids[0].String()+" "+ids[1].String(), "may have undone its work")
	run(0, "retry --ignore-failure-task "+ids[1].String(), "RETRIED")
}
