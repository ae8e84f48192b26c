package worker_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/internal/sqldb"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func TestL40_TaskLogger(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, limit := range []int{0, 300} {
		e := NewEnv(t, RealClock)
		ctx, client := t.Context(), e.Client(t)
		var log SyncBuffer
		config := pgqueue.WorkerConfig{LogTailBytes: limit}
		LogTo(t, &log)(&config)
		w, charge := pgqueue.NewWorker(client, config), pgqueue.Define("charge", pgqueue.TaskOptions[int]{})
		pgqueue.Handle(w, charge, func(_ context.Context, task *pgqueue.Task[int]) error {
			task.Logger().Info("charging the card", "cents", task.Args)
			switch task.LeaseNumber {
			case 1:
				RunCallers(20, func(int) { task.Logger().Debug("waiting") })
				task.Logger().WithGroup("bank").Warn("<declined>", "code", "\x00\xff")
			case 2:
				task.Logger().Info(strings.Repeat("€", 1000))
			case 3:
				return pgqueue.Snooze(0)
			default:
				return nil
			}
			return pgqueue.RetryAfter(0, errors.New("no"))
		})
		receipt, err := charge.Enqueue(ctx, client, 990)
		NoError(t, err)
		NoError(t, w.RunUntilEmpty(ctx))
		WantInOutput(t, log.String(), fmt.Sprintf("task=%s name=charge attempt=2 cents=990", receipt.TaskID))
		logs, err := client.AttemptLogs(ctx, receipt.TaskID)
		if err != nil || len(logs) != min(limit, 2) {
			t.Fatalf("with a limit of %d, the logs are %v, %v", limit, logs, err)
		} else if limit == 0 {
			continue
		}
		for _, text := range logs {
			if !strings.HasPrefix(text, "…\ntime=") || len(strings.Trim(text, "…\n\ufffd")) > limit || strings.Contains(text, "charging") {
				t.Errorf("the tail is %q", text)
			}
		}
		page := "/tasks/" + receipt.TaskID.String()
		e.UI(t, pgqueueui.Options{}).Get(t, page, http.StatusOK, "waiting", "&lt;declined&gt; bank.code", "€€€")
		e.Prune(t, e.Pool)
		if logs, err = client.AttemptLogs(ctx, receipt.TaskID); err != nil || len(logs) > 0 {
			t.Errorf("the pruned task has the logs %v, %v", logs, err)
		}
	}
}

func TestL40_LogIsStoredOnlyWithItsFailure(t *testing.T) {
	t.Parallel()
	e := NewEnv(t)
	id := e.WantDue(t, e.Create(t, e.Active("k")))[0].ID
	fail := func(number int, logs string) error {
		query := "select pgqueue.fail_many(array[$1::uuid], array[$2::integer], '{e}', namespace => $3, logs => " + logs + ")"
		return ErrorOf(e.Pool.Exec(t.Context(), query, id, number, e.NS))
	}
	WantInvalidArgument(t, fail(1, "'{1,2}'"), "one length")
	WantInvalidArgument(t, fail(1, "array[to_jsonb(repeat('x', 1100000))]"), "log has")
	NoError(t, errors.Join(fail(2, "'{3}'"), fail(1, "'{4}'"), fail(1, "'{5}'")))
	if logs, err := e.Client(t).AttemptLogs(t.Context(), id); err != nil || len(logs) != 1 || logs[1] != "4" {
		t.Errorf("the logs are %v, %v", logs, err)
	}
}

func TestL40_CodecCoversLogsAndDatabaseSQL(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const secret = "tok_4242"
	h, ctx := NewClientEnv(t), t.Context()
	codec, err := pgqueue.NewAESCodec(pgqueue.AESKeys{Current: bytes.Repeat([]byte{1}, 32), Digest: bytes.Repeat([]byte{2}, 32)})
	NoError(t, err)
	db, config := sqldb.Open(t, h.DB, "pq"), pgqueue.Config{Codec: codec, Logger: NewLogger(t)}
	producer, err := pgqueue.NewSQLClient(ctx, db, config)
	NoError(t, err)
	charge := pgqueue.Define("charge", pgqueue.TaskOptions[string]{MaxAttempts: 1})
	receipt, err := charge.Enqueue(ctx, producer, secret)
	NoError(t, err)
	client, err := pgqueue.NewClient(ctx, h.DB.Pool(t), config)
	NoError(t, err)
	w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{LogTailBytes: 1000})
	pgqueue.Handle(w, charge, func(ctx context.Context, task *pgqueue.Task[string]) error {
		card, err := pgqueue.StepSQL(ctx, task, db, "card", func(context.Context, *sql.Tx) (string, error) { return task.Args, nil })
		task.Logger().Info("charging", "card", card)
		return errors.Join(err, errors.New("declined"))
	})
	NoError(t, w.RunUntilEmpty(ctx))
	stored := Value[string](t, h.Admin, `select concat(t.payload, s.result, l.log)
		from pgqueue.task t join pgqueue.step s using (namespace) join pgqueue.attempt_log l using (namespace) where namespace = 'default'`)
	if strings.Contains(stored, secret) {
		t.Errorf("the database has %s", stored)
	}
	for log, ui := range map[string]*pgqueueui.Handler{
		"card=" + secret:    pgqueueui.New(producer, pgqueueui.Options{}),
		"(hidden)":          pgqueueui.New(producer, pgqueueui.Options{HidePayloads: true}),
		"(encoded with key": pgqueueui.New(h.Client, pgqueueui.Options{}),
	} {
		page := httptest.NewRecorder()
		ui.ServeHTTP(page, httptest.NewRequestWithContext(ctx, http.MethodGet, "/tasks/"+receipt.TaskID.String(), nil))
		_, shown, _ := strings.Cut(page.Body.String(), "<summary>Log")
		shown, _, _ = strings.Cut(shown, "</details>")
		WantInOutput(t, shown, log)
	}
}
