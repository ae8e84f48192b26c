package worker_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// This file tests what a transactional step can leave behind, and transactions that end in a rollback although the step returns nil.

const (
	failingStatement = "select 1 / 0"
	manyRows         = "select generate_series(1, 1000)"
)

type stepHandler = func(ctx context.Context, task *pgqueue.Task[int]) error

// stepRunner runs each function that it is given as the handler of a task with one attempt.
type stepRunner struct {
	*ClientEnv

	kind     *pgqueue.TaskType[int]
	handlers chan stepHandler
}

// newStepRunner starts a worker whose client has a pool of that many connections, and a slot for each.
func newStepRunner(t *testing.T, h *ClientEnv, connections int, options ...pgtest.ConnOption) stepRunner {
	t.Helper()
	env := *h
	pool := h.DB.DirectPool(t, append(options, pgtest.MaxConns(int32(connections)))...)
	var err error
	env.Client, err = pgqueue.NewClient(t.Context(), pool, pgqueue.Config{Logger: NewLogger(t)})
	NoError(t, err)
	r := stepRunner{&env, pgqueue.Define("step", pgqueue.TaskOptions[int]{MaxAttempts: 1}), make(chan stepHandler, 1)}
	w := env.NewWorker(func(c *pgqueue.WorkerConfig) { c.Concurrency = connections })
	pgqueue.Handle(w, r.kind, func(ctx context.Context, task *pgqueue.Task[int]) error {
		return (<-r.handlers)(ctx, task)
	})
	StartWorker(t, w)
	return r
}

func (r stepRunner) start(t *testing.T, f stepHandler) pgqueue.TaskID {
	t.Helper()
	r.handlers <- f
	receipt, err := r.kind.Enqueue(t.Context(), r.Client, 0)
	NoError(t, err)
	return receipt.TaskID
}

// run checks the task's final status, and that its step is saved only if it has succeeded.
func (r stepRunner) run(t *testing.T, want pgqueue.TaskStatus, f stepHandler) {
	t.Helper()
	task := r.AwaitTask(t, r.start(t, f), "ended", func(task *pgqueue.TaskInfo) bool { return task.FinishedAt != nil })
	steps, err := r.Steps(t.Context(), task.ID)
	NoError(t, err)
	if task.Status != want || want != pgqueue.Successful && len(steps) > 0 {
		t.Errorf("the task is %s with %d steps, want %s", task.Status, len(steps), want)
	}
}

func inStepTx(f func(ctx context.Context, tx pgx.Tx) error) stepHandler {
	return func(ctx context.Context, task *pgqueue.Task[int]) error {
		return ErrorOf(pgqueue.StepTx(ctx, task, "s", func(ctx context.Context, tx pgx.Tx) (bool, error) { return true, f(ctx, tx) }))
	}
}

func inStepSQL(db *sql.DB, f func(ctx context.Context, tx *sql.Tx) error) stepHandler {
	return func(ctx context.Context, task *pgqueue.Task[int]) error {
		return ErrorOf(pgqueue.StepSQL(ctx, task, db, "s", func(ctx context.Context, tx *sql.Tx) (bool, error) { return true, f(ctx, tx) }))
	}
}

// L42: a step keeps something of its transaction, and uses it during the step of the next task, in a pool of one connection.
func TestL42_LeftoversOfStepTx(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newStepRunner(t, NewClientEnv(t, pgtest.Private()), 1)
	r.Exec(t, "create table public.copied (n int)")
	type late = func() error
	ctx := t.Context()
	fail := func(db pgqueue.DB) late { return func() error { return ErrorOf(db.Exec(ctx, failingStatement)) } }
	for _, c := range []struct {
		name   string
		keep   func(tx pgx.Tx) (late, error)
		status pgqueue.TaskStatus
		reused bool
		want   string // in the error of the late use
	}{
		{"Tx", func(tx pgx.Tx) (late, error) { return fail(tx), nil }, pgqueue.Successful, true, "tx is closed"},
		{"nested Tx", func(tx pgx.Tx) (late, error) {
			nested, err := tx.Begin(ctx)
			return func() error { return nested.Rollback(ctx) }, err
		}, pgqueue.Successful, true, "tx is closed"},
		{"CopyFrom", func(tx pgx.Tx) (late, error) {
			return func() error {
				return ErrorOf(tx.CopyFrom(ctx, pgx.Identifier{"none"}, []string{"n"}, pgx.CopyFromRows(nil)))
			}, nil
		}, pgqueue.Successful, true, "tx is closed"},
		{"LargeObjects", func(tx pgx.Tx) (late, error) {
			objects := tx.LargeObjects()
			return func() error { return objects.Unlink(ctx, 1) }, nil
		}, pgqueue.Successful, true, "tx is closed"},
		{"Conn", func(tx pgx.Tx) (late, error) {
			return fail(tx.Conn()), tx.Conn().Ping(ctx)
		}, pgqueue.Successful, false, "conn closed"},
		{"Conn of a kept Tx", func(tx pgx.Tx) (late, error) {
			return func() error { return fail(tx.Conn())() }, nil
		}, pgqueue.Successful, true, "conn closed"},
		{"PgConn", func(tx pgx.Tx) (late, error) {
			conn := tx.Conn().PgConn()
			return func() error { return conn.Exec(ctx, failingStatement).Close() }, nil
		}, pgqueue.Successful, false, "conn closed"},
		{"Conn of Rows", func(tx pgx.Tx) (late, error) {
			rows, err := tx.Query(ctx, manyRows)
			rows.Close()
			return fail(rows.Conn()), err
		}, pgqueue.Successful, false, "conn closed"},
		{"Conn of a batch's Rows", func(tx pgx.Tx) (late, error) {
			results := tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: manyRows}}})
			rows, err := results.Query()
			rows.Close()
			return fail(rows.Conn()), errors.Join(err, results.Close())
		}, pgqueue.Successful, false, "conn closed"},
		{"unread Rows", func(tx pgx.Tx) (late, error) {
			rows, err := tx.Query(ctx, manyRows)
			return func() error {
				rows.Close()
				return rows.Err()
			}, err
		}, pgqueue.Failed, false, "conn busy"},
		{"unread BatchResults", func(tx pgx.Tx) (late, error) {
			return tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: manyRows}}}).Close, nil
		}, pgqueue.Failed, false, "closed"},
		{"pipeline", func(tx pgx.Tx) (late, error) {
			pipeline := tx.Conn().PgConn().StartPipeline(ctx)
			pipeline.SendQueryParams(failingStatement, nil, nil, nil, nil)
			return pipeline.Sync, nil
		}, pgqueue.Failed, false, "closed"},
		{"goroutine in a call", func(tx pgx.Tx) (late, error) {
			resume, done := make(chan struct{}), make(chan error)
			go func() {
				done <- ErrorOf(tx.CopyFrom(context.Background(), pgx.Identifier{"public", "copied"}, []string{"n"}, pgx.CopyFromFunc(func() ([]any, error) {
					<-resume
					return nil, nil
				})))
			}()
			// Ask the server, because pgx calls the function above before it has taken the connection.
			r.AwaitRow(t, "select from pg_catalog.pg_stat_activity where datname = current_database() and query like 'copy %'")
			return func() error {
				close(resume)
				return <-done
			}, nil
		}, pgqueue.Failed, false, "closed"},
		{"cursor WITH HOLD", func(tx pgx.Tx) (late, error) {
			return fail(tx), ErrorOf(tx.Exec(ctx, "declare kept cursor with hold for "+manyRows))
		}, pgqueue.Successful, false, "tx is closed"},
		{"prepared SET", func(tx pgx.Tx) (late, error) {
			return fail(tx), errors.Join(ErrorOf(tx.Prepare(ctx, "tenant", "set app.tenant = 'a'")), ErrorOf(tx.Exec(ctx, "tenant")))
		}, pgqueue.Successful, false, "tx is closed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var use late
			var first, second int
			r.run(t, c.status, inStepTx(func(ctx context.Context, tx pgx.Tx) (err error) {
				if err = tx.QueryRow(ctx, "select pg_backend_pid()").Scan(&first); err == nil {
					use, err = c.keep(tx)
				}
				return err
			}))
			r.run(t, pgqueue.Successful, inStepTx(func(ctx context.Context, tx pgx.Tx) error {
				if err := use(); !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("the late use returns %v, want %q", err, c.want)
				}
				return tx.QueryRow(ctx, "select pg_backend_pid()").Scan(&second)
			}))
			if reused := first == second; reused != c.reused {
				t.Errorf("the connection was reused: %v", reused)
			}
		})
	}
}

// L42: database/sql ends a transaction's statements and rows with it.
func TestL42_LeftoversOfStepSQL(t *testing.T) {
	t.Parallel()
	forSQLDrivers(t, func(t *testing.T, h *ClientEnv, db *sql.DB) {
		db.SetMaxOpenConns(1)
		r := newStepRunner(t, h, 1)
		var kept *sql.Tx
		var statement *sql.Stmt
		var rows *sql.Rows
		r.run(t, pgqueue.Failed, inStepSQL(db, func(ctx context.Context, tx *sql.Tx) (err error) {
			rows, err = tx.QueryContext(ctx, manyRows) //nolint:sqlclosecheck,rowserrcheck // the leftover
			return err
		}))
		r.run(t, pgqueue.Successful, inStepSQL(db, func(ctx context.Context, tx *sql.Tx) (err error) {
			kept = tx
			statement, err = tx.PrepareContext(ctx, failingStatement) //nolint:sqlclosecheck // the leftover
			return err
		}))
		r.run(t, pgqueue.Successful, inStepSQL(db, func(ctx context.Context, _ *sql.Tx) error {
			WantInOutput(t, fmt.Sprint(ErrorOf(kept.ExecContext(ctx, failingStatement))), sql.ErrTxDone.Error())
			WantInOutput(t, fmt.Sprint(ErrorOf(statement.ExecContext(ctx))), "statement is closed")
			if rows.Next() || rows.Err() == nil {
				t.Error("the rows can still be read")
			}
			return nil
		}))
	})
}

// L42: ordinary steps reuse their connections, also if they enqueue and call Guard, and through the application's own wrapper.
func TestL42_OrdinaryStepsShareConnections(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	r := newStepRunner(t, NewClientEnv(t, pgtest.Private()), 4)
	var mu sync.Mutex
	sessions := map[int]bool{}
	var ids []pgqueue.TaskID
	for range 100 {
		ids = append(ids, r.start(t, func(ctx context.Context, task *pgqueue.Task[int]) error {
			return inStepTx(func(ctx context.Context, tx pgx.Tx) error {
				rows, _ := tx.Query(ctx, "select pg_backend_pid()")
				pid, err := pgx.CollectOneRow(rows, pgx.RowTo[int])
				mu.Lock()
				sessions[pid] = true
				mu.Unlock()
				wrapped := struct{ pgx.Tx }{tx}
				_, enqueued := gen.Enqueue(ctx, wrapped, gen.EnqueueParams{TaskName: "next"})
				return errors.Join(err, enqueued, task.Guard(ctx, tx), task.Guard(ctx, wrapped))
			})(ctx, task)
		}))
	}
	for _, id := range ids {
		r.AwaitStatus(t, id, pgqueue.Successful)
	}
	if len(sessions) > 4 {
		t.Errorf("100 steps used %d connections", len(sessions))
	}
}

// L43: a step whose transaction has failed is not saved, although its function returns nil.
func TestL43_RolledBackStepIsNotSaved(t *testing.T) {
	t.Parallel()
	forSQLDrivers(t, func(t *testing.T, h *ClientEnv, db *sql.DB) {
		r := newStepRunner(t, h, 1)
		for script, want := range map[string]pgqueue.TaskStatus{
			failingStatement: pgqueue.Failed,
			"savepoint a | " + failingStatement + " | rollback to a": pgqueue.Successful,
		} {
			t.Run(script, func(t *testing.T) {
				ignoringErrors := func(ctx context.Context, tx pgqueue.DB) error {
					for statement := range strings.SplitSeq(script, "|") {
						if _, err := tx.Exec(ctx, statement); err != nil {
							t.Log(err)
						}
					}
					return nil
				}
				r.run(t, want, inStepTx(func(ctx context.Context, tx pgx.Tx) error { return ignoringErrors(ctx, tx) }))
				r.run(t, want, inStepSQL(db, func(ctx context.Context, tx *sql.Tx) error { return ignoringErrors(ctx, pgqueue.SQLTx(tx)) }))
			})
		}
	})
}

// failBeforeCommit is a tracer that makes a statement fail between the saving of a step and the commit, as a handler's goroutine could.
// It does so on the connection that has run armingStatement.
type failBeforeCommit struct{ armed *atomic.Pointer[pgx.Conn] }

const armingStatement = "select 'arm'"

func (f failBeforeCommit) TraceQueryStart(ctx context.Context, conn *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	if data.SQL == armingStatement {
		f.armed.Store(conn)
	} else if strings.HasSuffix(data.SQL, "commit") && f.armed.CompareAndSwap(conn, nil) {
		_ = conn.PgConn().Exec(ctx, failingStatement).Close() // it must fail
	}
	return ctx
}

func (failBeforeCommit) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// L43: a COMMIT with the command tag ROLLBACK fails the attempt.
func TestL43_CommitThatRollsBack(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h, tracer := NewClientEnv(t), failBeforeCommit{new(atomic.Pointer[pgx.Conn])}
	traced := pgtest.Configure(func(c *pgxpool.Config) { c.ConnConfig.Tracer = tracer })
	r := newStepRunner(t, h, 1, traced)
	db := stdlib.OpenDBFromPool(h.DB.Pool(t, traced))
	t.Cleanup(func() { NoError(t, db.Close()) })
	r.run(t, pgqueue.Failed, inStepTx(func(ctx context.Context, tx pgx.Tx) error { return ErrorOf(tx.Exec(ctx, armingStatement)) }))
	r.run(t, pgqueue.Failed, inStepSQL(db, func(ctx context.Context, tx *sql.Tx) error {
		return ErrorOf(tx.ExecContext(ctx, armingStatement))
	}))
}
