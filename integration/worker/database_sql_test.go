package worker_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/internal/sqldb"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

func forSQLDrivers(t *testing.T, test func(t *testing.T, h *ClientEnv, db *sql.DB)) {
	for _, driver := range sqldb.Drivers {
		t.Run(driver, func(t *testing.T) {
			slow.Test(t)
			if driver != "pq" {
				slow.Long(t)
			}
			t.Parallel()
			h := NewClientEnv(t)
			test(t, h, sqldb.Open(t, h.DB, driver))
		})
	}
}

func TestSQLClient(t *testing.T) {
	t.Parallel()
	forSQLDrivers(t, func(t *testing.T, h *ClientEnv, db *sql.DB) {
		ctx := t.Context()
		db.SetMaxOpenConns(2)
		client, err := pgqueue.NewSQLClient(ctx, db, pgqueue.Config{})
		NoError(t, err)
		order := pgqueue.Define("order", pgqueue.TaskOptions[int]{UniqueWhileActive: func(n int) string { return fmt.Sprint(n) }, Timeout: time.Hour})
		NoError(t, client.Register(ctx, order))
		var created atomic.Int32
		RunCallers(20, func(n int) {
			if receipt, err := order.Enqueue(ctx, client, n%10, pgqueue.WithResourceKeys(`a "b"`)); err != nil {
				t.Error(err)
			} else if receipt.Created() {
				created.Add(1)
			}
		})
		if created.Load() != 10 {
			t.Errorf("%d tasks for 10 keys", created.Load())
		}
		if _, err := client.Enqueue(ctx, pgqueue.Request{TaskName: "order"}); !errors.Is(err, pgqueue.ErrKeyRequired) {
			t.Errorf("without a key: %v", err)
		}
		if _, err := client.EnqueueGroup(ctx, order.Request(20), []pgqueue.Request{{TaskName: "order"}}, pgqueue.GroupOptions{}); err == nil {
			t.Error("a group with an invalid member is accepted")
		}
		group, err := client.EnqueueGroup(ctx, order.Request(20), order.Requests([]int{21, 22}), pgqueue.GroupOptions{})
		if err != nil || !group.Created() {
			t.Fatalf("after the group was rolled back: %+v, %v", group, err)
		}
		NoError(t, client.Schedules(ctx, "shop", order.Schedule(pgqueue.ScheduleOptions{Name: "s", Every: 36 * time.Hour}, 30)))
		NoError(t, ErrorOf(client.Signal(ctx, pgqueue.Signal{Name: "paid", TaskID: group.TaskID})))
		NoError(t, client.PauseQueue(pgqueue.WithAudit(ctx, pgqueue.Audit{Actor: "ada"}), "other"))

		handle := func(_ context.Context, task *pgqueue.Task[int]) error { return task.SetResult(task.Args) }
		refused, w := pgqueue.NewWorker(client, pgqueue.WorkerConfig{}), h.NewWorker()
		pgqueue.Handle(refused, order, handle)
		WantInOutput(t, fmt.Sprint(refused.Run(ctx)), "must come from NewClient")
		pgqueue.Handle(w, order, handle)
		NoError(t, w.RunUntilEmpty(ctx))
		if result, err := pgqueue.Await[int](ctx, client, group.TaskID); err != nil || result != 20 {
			t.Errorf("the result is %d, %v", result, err)
		}
		for path, text := range map[string]string{"/tasks/" + group.TaskID.String(): "2 of 2", "/audit": "ada", "/schedules": "shop", "/tasks": "order"} {
			page := httptest.NewRecorder()
			pgqueueui.New(client, pgqueueui.Options{}).ServeHTTP(page, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			WantInOutput(t, page.Body.String(), text)
		}

		blocker := h.DB.Conn(t)
		Exec(t, blocker, "begin; select pgqueue.enqueue('order', '40', active_key => '40')")
		limited, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
		if _, err := order.EnqueueMany(limited, client, []int{40}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a call that times out returns %v", err)
		}
		Exec(t, blocker, "commit")
	})
}

// Each try of the step enqueues a task, which stands for the application's write. Only the last try's may remain.
func TestE2_StepSQL(t *testing.T) {
	t.Parallel()
	forSQLDrivers(t, func(t *testing.T, h *ClientEnv, db *sql.DB) {
		faults := []string{
			"select 1/0",
			"do $$ begin raise serialization_failure; end $$",
			"panic",
			"reclaim",
			"select pg_terminate_backend(pg_backend_pid())",
			"select",
		}
		id, w := h.EnqueueJob(t, 1), h.NewWorker(func(c *pgqueue.WorkerConfig) { c.Concurrency = 1 })
		var tries, saved atomic.Int32
		pgqueue.Handle(w, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) (err error) {
			defer func() {
				if p := recover(); p != nil || err != nil {
					err = pgqueue.RetryAfter(0, err)
				}
			}()
			written, err := pgqueue.StepSQL(ctx, task, db, "refund", func(ctx context.Context, tx *sql.Tx) (written string, err error) {
				if _, err := tx.ExecContext(ctx, "set transaction isolation level repeatable read"); err != nil {
					return "", err
				}
				if err := tx.QueryRowContext(ctx, "select task_id from pgqueue.enqueue('written')").Scan(&written); err != nil {
					return "", err
				}
				switch fault := faults[tries.Add(1)-1]; fault {
				case "panic":
					panic("broken")
				case "reclaim":
					_, err = h.Admin.Exec(ctx, "select pgqueue.snooze($1, $2, '0')", task.ID, task.LeaseNumber)
				default:
					_, err = tx.ExecContext(ctx, fault)
				}
				return written, err
			})
			if err == nil && saved.Add(1) == 1 {
				return errors.New("a failure after the step")
			}
			return errors.Join(err, task.SetResult(written))
		})
		StartWorker(t, w)
		result := string(h.AwaitStatus(t, id, pgqueue.Successful).Result)
		written := Value[string](t, h.Admin, "select string_agg(to_jsonb(id)::text, ' ') from pgqueue.task where name = 'written'")
		if written != result || int(tries.Load()) != len(faults) || db.Stats().InUse != 0 {
			t.Errorf("%d tries wrote %s, returned %s and hold %d connections", tries.Load(), written, result, db.Stats().InUse)
		}

		unit := pgqueuetest.NewTask(t, PlainJob, func(ctx context.Context, task *pgqueue.Task[Job]) error {
			return ErrorOf(pgqueue.StepSQL(ctx, task, db, "refund", func(ctx context.Context, tx *sql.Tx) (bool, error) {
				return true, ErrorOf(tx.ExecContext(ctx, "select pgqueue.enqueue('in a unit test', namespace => 'unit')"))
			}))
		}, Job{})
		unit.Crash("refund")
		NoError(t, unit.Run().Err)
		if n := Value[int](t, h.Admin, "select count(*) from pgqueue.task where namespace = 'unit'"); n != 1 {
			t.Errorf("a simulated crash leaves %d writes", n)
		}
	})
}
