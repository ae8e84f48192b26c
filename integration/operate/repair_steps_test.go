package operate_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

func TestQ17_Q18_SignalsAndSteps(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	repairCases(t, map[string]func(*testing.T, repairEnv){
		"a forced timeout": func(t *testing.T, q repairEnv) {
			paid, packed := q.awaiting(t, "paid"), q.awaiting(t, "packed")
			sleeping := q.WantDue(t, q.One(t, `"payload": 1`))[0]
			q.Call(t, "sleep", sleeping, "'paid', '1 hour'")
			q.wantTimeOut(t, "", "running", sleeping.ID)
			q.Call(t, "snooze", sleeping, "'1 hour'")
			q.wantTimeOut(t, "paid", "CHANGED, not waiting, not waiting, unknown", paid, packed, sleeping.ID, uuid.New())
			q.wantTimeOut(t, "", "UNCHANGED, CHANGED, not waiting", paid, packed, sleeping.ID)
			q.signal(t, paid, "paid", true, pgqueue.SignalTooLate)
			q.wantWait(t, q.WantDue(t, paid, packed)[0], "paid", "TIMED_OUT")
			q.wantAudit(t, "time_out_signals 1", "time_out_signals 1")
		},
		"filters": func(t *testing.T, q repairEnv) {
			paid, packed := q.awaiting(t, "paid"), q.awaiting(t, "packed")
			either := q.WantDue(t, q.One(t, `"sequence_key": "customer:1"`))[0]
			q.Call(t, "await_any_signal", either, "'round', '{cancelled,paid}', '1 day'")
			q.Call(t, "snooze", either, "'1 day'")
			other := q.One(t, `"sequence_key": "customer:2"`)
			q.wantFound(t, pgqueue.TaskFilter{AwaitedSignal: "paid"}, paid, either.ID)
			q.wantFound(t, pgqueue.TaskFilter{AwaitedSignal: "*"}, paid, packed, either.ID)
			q.wantFound(t, pgqueue.TaskFilter{AwaitedSignal: "round"})
			q.wantFound(t, pgqueue.TaskFilter{SequenceKey: "customer:2"}, other)
			q.wantFound(t, pgqueue.TaskFilter{SequenceKey: "customer:*"}, either.ID, other)
			q.signal(t, either.ID, "cancelled", nil, pgqueue.SignalSent)
			q.wantFound(t, pgqueue.TaskFilter{AwaitedSignal: "paid"}, paid)
			q.Clock.Forward(t, time.Hour)
			q.wantFound(t, pgqueue.TaskFilter{AwaitedSignal: "*"})
		},
		"a wrong value is replaced without repeating a step": func(t *testing.T, q repairEnv) {
			id := q.awaiting(t, "paid")
			q.signal(t, id, "paid", "yes", pgqueue.SignalSent)
			task := q.WantDue(t, id)[0]
			q.wantWait(t, task, "paid", `DONE "yes"`)
			q.Fail(t, q.Pool, task, gen.TaskStatusFailed)
			q.ArchiveAll(t)
			wantChanged(t, true)(q.c.ReplaceSignal(t.Context(), id, "paid", true))
			wantChanged(t, false)(q.c.ReplaceSignal(t.Context(), id, "paid", true))
			q.CheckNamespace(t)
			q.Retry(t, q.Pool, id)
			q.wantWait(t, q.WantDue(t, id)[0], "paid", "DONE true")
			q.wantSteps(t, id, `charge DONE "ch_1", paid DONE true`)
			q.wantAudit(t, "replace_signal 1", "retry 1")
		},
		"a replacement wakes the task": func(t *testing.T, q repairEnv) {
			id := q.awaiting(t, "paid")
			wantChanged(t, true)(q.c.ReplaceSignal(t.Context(), id, "paid", 1))
			q.wantWait(t, q.WantDue(t, id)[0], "paid", "DONE 1")
		},
		"a deleted signal or timeout can be sent again": func(t *testing.T, q repairEnv) {
			id := q.awaiting(t, "paid")
			q.signal(t, id, "paid", 1, pgqueue.SignalSent)
			wantChanged(t, true)(q.c.DeleteSignal(t.Context(), id, "paid"))
			wantChanged(t, false)(q.c.DeleteSignal(t.Context(), id, "paid"))
			q.Clock.Forward(t, time.Hour)
			task := q.WantDue(t, id)[0]
			q.wantWait(t, task, "paid", "TIMED_OUT") // deleting the signal did not reset the wait's deadline
			q.Fail(t, q.Pool, task, gen.TaskStatusFailed)
			wantChanged(t, true)(q.c.DeleteSignal(t.Context(), id, "paid"))
			q.Retry(t, q.Pool, id)
			q.wantWait(t, q.WantDue(t, id)[0], "paid", "WAITING")
			q.signal(t, id, "paid", 2, pgqueue.SignalSent)
		},
		"a passed deadline counts as a timeout before a run records it": func(t *testing.T, q repairEnv) {
			deleted, replaced, unread := q.awaiting(t, "paid"), q.awaiting(t, "paid"), q.awaiting(t, "paid")
			q.signal(t, unread, "paid", 1, pgqueue.SignalSent)
			wantChanged(t, false)(q.c.DeleteSignal(t.Context(), deleted, "paid"))
			q.Clock.Forward(t, time.Hour)
			for _, id := range []uuid.UUID{deleted, unread} {
				wantChanged(t, true)(q.c.DeleteSignal(t.Context(), id, "paid"))
				wantChanged(t, false)(q.c.DeleteSignal(t.Context(), id, "paid"))
				q.signal(t, id, "paid", 2, pgqueue.SignalSent)
			}
			wantChanged(t, true)(q.c.ReplaceSignal(t.Context(), replaced, "paid", 2))
			for _, task := range q.WantDue(t, unread, deleted, replaced) {
				q.wantWait(t, task, "paid", "DONE 2")
			}
		},
		"steps": func(t *testing.T, q repairEnv) {
			id := q.awaiting(t, "paid")
			q.signal(t, id, "pay", 1, pgqueue.SignalSent)
			wantChanged(t, true)(q.c.DeleteStep(t.Context(), id, "pay"))
			wantChanged(t, true)(q.c.DeleteStep(t.Context(), id, "charge"))
			wantChanged(t, false)(q.c.DeleteStep(t.Context(), id, "charge"))
			q.wantSteps(t, id, "paid WAITING")
			q.WantDue(t)
			wantChanged(t, true)(q.c.DeleteStep(t.Context(), id, "paid"))
			task := q.WantDue(t, id)[0] // deleting the step that the task waited at makes it due, because no signal could wake it now
			q.Call(t, "spawn_children", task, `'fan', '[{"task_name": "child"}]'`)
			if _, err := q.c.DeleteStep(t.Context(), id, "charge"); !errors.Is(err, pgqueue.ErrInvalidState) {
				t.Errorf("of a running task: %v", err)
			}
			q.Call(t, "snooze", task, "'1 hour'")
			if _, err := q.c.DeleteStep(t.Context(), id, "fan"); !errors.Is(err, pgqueue.ErrInvalidState) {
				t.Errorf("with children: %v", err)
			}
			if _, err := q.c.DeleteStep(t.Context(), uuid.New(), "fan"); !errors.Is(err, pgqueue.ErrUnknownTask) {
				t.Errorf("of an unknown task: %v", err)
			}
		},
		"a sender learns why its signal had no effect": func(t *testing.T, q repairEnv) {
			id := q.awaiting(t, "paid")
			var notices []string
			config := q.Pool.Config().ConnConfig
			config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices = append(notices, n.Message) }
			sender, err := pgx.ConnectConfig(t.Context(), config)
			NoError(t, err)
			defer func() { NoError(t, sender.Close(t.Context())) }()
			for _, send := range []struct {
				name    string
				value   int
				notice  string
				differs bool
				awaited []string
			}{
				{"pay", 1, `still waits for ["paid"]`, false, []string{"paid"}},
				{"paid", 1, "", false, nil},
				{"paid", 1, "", false, nil},
				{"paid", 2, "with another value, which stays", true, nil},
			} {
				notices = nil
				q.run(t, sender, "select pgqueue.send_signal($2::text, to_jsonb($3::integer), $4::uuid, namespace => $1::text)", send.name, send.value, id)
				if got := strings.Join(notices, "\n"); !strings.HasSuffix(got, send.notice) || (got == "") != (send.notice == "") {
					t.Errorf("%+v has the notices %q", send, notices)
				}
				got, err := q.c.ExplainSignal(t.Context(), id, send.name, send.value)
				if err != nil || got.Differs != send.differs || !slices.Equal(got.Awaited, send.awaited) {
					t.Errorf("%+v is explained as %+v, %v", send, got, err)
				}
			}
		},
	})
}
