package feature_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	osexec "os/exec"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

func TestP3_EveryPathIsEncoded(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := NewClientEnv(t)
	sent := &argumentLog{}
	pool := h.DB.Pool(t, pgtest.Configure(func(c *pgxpool.Config) { c.ConnConfig.Tracer = sent }))
	runSecretWorkflow(t, pool, h.Listen)
	wantNoSecret(t, "the arguments", sent.String())
	CheckInvariants(t, h.Admin)
}

type argumentLog struct{ SyncBuffer }

func (l *argumentLog) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	_, _ = fmt.Fprintln(l, data.SQL, data.Args)
	return ctx
}

func (*argumentLog) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestP3_DumpAndStatementLog(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	server, conn := StartOwnServer(t, map[string]string{"logging_collector": "on"})
	config, err := pgxpool.ParseConfig(server.URL)
	NoError(t, err)
	config.ConnConfig.RuntimeParams["log_statement"] = "all"
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	NoError(t, err)
	defer pool.Close()
	runSecretWorkflow(t, pool, nil)

	Exec(t, pool, "select 'end of the workflow'")
	var log string
	Eventually(t, func() bool {
		log = Value[string](t, conn, "select string_agg(pg_read_file('log/' || name), '') from pg_ls_logdir()")
		return strings.Contains(log, "end of the workflow")
	}, func() string { return "the log is incomplete" })
	WantInOutput(t, log, "pgqueue.complete_many", "pgqueue.save_step_error")
	wantNoSecret(t, "the statement log", log)

	programs, err := devserver.FindPrograms(t.Context())
	NoError(t, err)
	dump, err := osexec.CommandContext(t.Context(), programs.Path("pg_dump"), "--data-only", server.URL).Output()
	NoError(t, err)
	wantNoSecret(t, "the dump", string(dump))
}

func wantNoSecret(t *testing.T, where, text string) {
	t.Helper()
	if !strings.Contains(text, codecKeyID(t, 1)) {
		t.Errorf("there is no envelope in %s", where)
	}
	for line := range strings.Lines(text) {
		if strings.Contains(line, cardSecret) {
			t.Errorf("the secret is in %s: %s", where, line)
		}
	}
}

// secretWorkflow passes cardSecret as every kind of value, and checks that each reader gets it back.
type secretWorkflow struct {
	*pgqueue.Client

	t    *testing.T
	pool *pgxpool.Pool
}

var (
	secretArgs   = cardCharge{cardSecret, 1}
	secretRefund = pgqueue.Define("refund", pgqueue.TaskOptions[cardCharge]{MaxAttempts: 1})
	secretOrder  = pgqueue.Define("order", pgqueue.TaskOptions[cardCharge]{MaxAttempts: 1, UniquePayload: true, OnFailure: secretRefund})
	secretBatch  = pgqueue.Define("batch", pgqueue.TaskOptions[cardCharge]{MaxAttempts: 1})
	secretTime   = pgqueue.Define("time", pgqueue.TaskOptions[struct{ Card time.Time }]{MaxAttempts: 1})
)

func runSecretWorkflow(t *testing.T, pool *pgxpool.Pool, listen *pgx.ConnConfig) {
	ctx := t.Context()
	client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Codec: codecOf(t, 1), Release: 1, Logger: NewLogger(t)})
	NoError(t, err)
	s := secretWorkflow{client, t, pool}
	NoError(t, s.Register(ctx, secretOrder))
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{Concurrency: 2, ListenConfig: listen})
	pgqueue.Handle(w, chargeCard, returnCard)
	pgqueue.Handle(w, secretOrder, s.order)
	pgqueue.Handle(w, secretRefund, s.refund)
	pgqueue.HandleBatch(w, secretBatch, pgqueue.BatchConfig{}, s.batch)
	pgqueue.Handle(w, secretTime, func(context.Context, *pgqueue.Task[struct{ Card time.Time }]) error { return nil })

	s.enqueueEverywhere()
	s.repair()
	order := s.id(secretOrder.Enqueue(ctx, client, secretArgs))
	group := s.id(s.EnqueueGroup(ctx, chargeCard.Request(secretArgs), []pgqueue.Request{secretBatch.Request(secretArgs)}, pgqueue.GroupOptions{}))
	s.id(s.Enqueue(ctx, pgqueue.Request{TaskName: "time", MaxAttempts: 1, Payload: chargeCard.Request(secretArgs).Payload})) // its error would quote the card
	pgqueuetest.Drain(t, w)
	NoError(t, ErrorOf(s.Signal(ctx, pgqueue.Signal{TaskID: order, Name: "paid", Value: cardSecret + "?"})))
	NoError(t, ErrorOf(s.ExplainSignal(ctx, order, "paid", cardSecret)))
	NoError(t, ErrorOf(s.ReplaceSignal(ctx, order, "paid", cardSecret)))
	pgqueuetest.Drain(t, w)

	wantSame(t, "the unsuccessful", Value[string](t, pool,
		"select string_agg(name || ' ' || status, ', ' order by name) from pgqueue.task_view where status <> 'SUCCESSFUL'"), "order FAILED, time FAILED")
	for _, id := range Value[[]pgqueue.TaskID](t, pool, "select array_agg(id) from pgqueue.task_view where status = 'SUCCESSFUL'") {
		result, err := s.Result(ctx, id)
		NoError(t, err)
		s.has(result.Result, nil)
	}
	s.has(pgqueue.Await[string](ctx, client, group))
	s.has(pgqueue.GroupResults[string](ctx, client, group))
	s.has(s.Await(ctx, group))
	s.has(s.GroupResults(ctx, group))
	s.has(s.Task(ctx, order))
	s.has(s.Steps(ctx, order))
	wantErrorText(t, ErrorOf(s.FindTasks(ctx, pgqueue.TaskFilter{Payload: cardSecret}, 1, nil)), "cannot search")
}

func (s secretWorkflow) id(receipt pgqueue.Receipt, err error) pgqueue.TaskID {
	s.t.Helper()
	NoError(s.t, err)
	return receipt.TaskID
}

func (s secretWorkflow) has(value any, err error) {
	s.t.Helper()
	text, bad := json.Marshal(value)
	if err != nil || bad != nil || !strings.Contains(string(text), cardSecret+`"`) {
		s.t.Errorf("got %s, %v, %v; want the secret", text, err, bad)
	}
}

func (s secretWorkflow) enqueueEverywhere() {
	t, ctx, r := s.t, s.t.Context(), chargeCard.Request(secretArgs)
	RunCallers(12, func(int) {
		if _, err := s.Enqueue(ctx, r); err != nil {
			t.Error(err)
		}
	})
	NoError(t, ErrorOf(s.EnqueueMany(ctx, []pgqueue.Request{r, r}, pgqueue.BatchOptions{})))
	NoError(t, ErrorOf(s.EnqueueGraph(ctx, pgqueue.Chain(r, r), pgqueue.GraphOptions{})))
	db := stdlib.OpenDBFromPool(s.pool)
	tx, err := db.BeginTx(ctx, nil)
	NoError(t, err)
	s.id(s.EnqueueTx(ctx, pgqueue.SQLTx(tx), r))
	NoError(t, errors.Join(tx.Commit(), db.Close()))
	NoError(t, ErrorOf(s.Schedule(ctx, r.Schedule(pgqueue.ScheduleOptions{Name: "one", Every: time.Hour}))))
	NoError(t, s.Schedules(ctx, "shop", r.Schedule(pgqueue.ScheduleOptions{Name: "owned", Every: time.Hour})))
	s.id(s.RunScheduleNow(ctx, "owned"))
}

func (s secretWorkflow) repair() {
	t, ctx := s.t, s.t.Context()
	id, patch := s.id(chargeCard.Enqueue(ctx, s.Client, cardCharge{})), json.RawMessage(`{"Card": "`+cardSecret+`"}`)
	for _, edit := range []pgqueue.PayloadEdit{{MergePatch: patch}, {Patch: patch}, {Payload: patch}} {
		options := pgqueue.CopyOptions{Payload: edit.Payload, Patch: edit.Patch, MergePatch: edit.MergePatch}
		NoError(t, ErrorOf(s.ExplainCopies(ctx, []pgqueue.TaskID{id}, &options)))
		NoError(t, ErrorOf(s.ExplainEdits(ctx, []pgqueue.TaskID{id}, edit)))
		s.id(s.CopyTask(ctx, id, options))
		NoError(t, ErrorOf(s.EditTask(ctx, id, edit)))
	}
}

func (s secretWorkflow) order(ctx context.Context, task *pgqueue.Task[cardCharge]) error {
	card := task.Args.Card
	if task.LeaseNumber > 1 {
		s.has(task.Progress(), nil)
	}
	s.has(card, task.SetProgress(ctx, card))
	_, declined := pgqueue.Step(ctx, task, "declined", func(context.Context, string) (int, error) { return 0, errors.New(card) })
	s.has(fmt.Sprint(declined), nil)
	s.has(pgqueue.Step(ctx, task, "charge", func(context.Context, string) (string, error) { return card, nil }))
	s.has(pgqueue.StepTx(ctx, task, "book", func(context.Context, pgx.Tx) (string, error) { return card, nil }))
	children, err := pgqueue.SpawnChildren[string](ctx, task, "children", chargeCard.Request(task.Args))
	if err != nil {
		return err
	}
	results, err := children.AwaitAll(ctx, time.Hour)
	if err != nil {
		return err
	}
	s.has(results, nil)
	paid, err := pgqueue.AwaitSignal[string](ctx, task, "paid", time.Hour)
	if err != nil {
		return err
	}
	s.has(paid, nil)
	return ErrorOf(s.Enqueue(ctx, pgqueue.Request{TaskName: "charge", Payload: []byte(card)})) // not JSON, so the order fails
}

func (s secretWorkflow) refund(ctx context.Context, task *pgqueue.Task[cardCharge]) error {
	failure, err := task.Failure(ctx)
	if err != nil {
		return err
	}
	wantSame(s.t, "the order's error", strings.Contains(failure.Error, "not valid JSON"), true)
	s.has(failure.Progress, nil)
	for _, name := range []string{"charge", "paid"} {
		var card string
		s.has(&card, ErrorOf(failure.Step(name, &card)))
	}
	return errors.Join(returnCard(ctx, task), pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return task.CompleteTx(ctx, tx) }))
}

func (s secretWorkflow) batch(ctx context.Context, batch *pgqueue.Batch[cardCharge]) error {
	for _, task := range batch.Tasks {
		batch.Fail(task, returnCard(ctx, task))
	}
	return nil
}
