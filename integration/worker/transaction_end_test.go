package worker_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"

	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

const writeInStep = "select pgqueue.enqueue('written', queue => 'unserved')"

// execAll runs statements as a careless handler would.
func execAll(ctx context.Context, t *testing.T, db pgqueue.DB, statements ...string) error {
	t.Helper()
	for _, statement := range statements {
		if _, err := db.Exec(ctx, statement); err != nil {
			t.Log(err)
		}
	}
	return nil
}

// E2, L43: a step that ends its transaction fails the attempt with nothing written. Where writes may have escaped, it is not repeated.
func TestE2_StepEndsItsTransaction(t *testing.T) {
	t.Parallel()
	forSQLDrivers(t, func(t *testing.T, h *ClientEnv, db *sql.DB) {
		withPgx := func(end func(context.Context, pgx.Tx) error) stepHandler {
			return inStepTx(func(ctx context.Context, tx pgx.Tx) error {
				return errors.Join(ErrorOf(tx.Exec(ctx, writeInStep)), end(ctx, tx))
			})
		}
		withSQL := func(end func(context.Context, *sql.Tx) error) stepHandler {
			return inStepSQL(db, func(ctx context.Context, tx *sql.Tx) error {
				return errors.Join(ErrorOf(tx.ExecContext(ctx, writeInStep)), end(ctx, tx))
			})
		}
		script := func(statements ...string) stepHandler {
			return withPgx(func(ctx context.Context, tx pgx.Tx) error { return execAll(ctx, t, tx, statements...) })
		}
		commit := withPgx(func(ctx context.Context, tx pgx.Tx) error { return tx.Commit(ctx) })
		commitSQL := withSQL(func(_ context.Context, tx *sql.Tx) error { return tx.Commit() })
		r := newStepRunner(t, h, 1)
		for _, c := range []struct {
			name    string
			handler stepHandler
			want    pgqueue.TaskStatus
			rows    int
		}{
			{"Commit", commit, pgqueue.Failed, 0},
			{"caught", func(ctx context.Context, task *pgqueue.Task[int]) error { t.Log(commit(ctx, task)); return nil }, pgqueue.Failed, 0},
			{"Rollback", withPgx(func(ctx context.Context, tx pgx.Tx) error { return tx.Rollback(ctx) }), pgqueue.Failed, 0},
			{"COMMIT", script("commit", writeInStep), pgqueue.Failed, 0},
			{"ROLLBACK", script("rollback", writeInStep), pgqueue.Failed, 0},
			{"one message", script("rollback; " + writeInStep), pgqueue.Failed, 0},
			{"batch", withPgx(func(ctx context.Context, tx pgx.Tx) error {
				return tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: "abort"}, {SQL: writeInStep}}}).Close()
			}), pgqueue.Failed, 0},
			{"commit through Conn", withPgx(func(ctx context.Context, tx pgx.Tx) error {
				return pgx.BeginFunc(ctx, tx.Conn(), func(pgx.Tx) error { return nil })
			}), pgqueue.Failed, 0},
			{"rollback through Conn", withPgx(func(ctx context.Context, tx pgx.Tx) error {
				return execAll(ctx, t, tx.Conn(), "rollback", writeInStep)
			}), pgqueue.Discarded, 1},
			{"savepoints", withPgx(func(ctx context.Context, tx pgx.Tx) error {
				t.Log(pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return ErrorOf(tx.Exec(ctx, writeInStep+", 1 / 0")) }))
				return pgx.BeginFunc(ctx, tx, func(tx pgx.Tx) error { return ErrorOf(tx.Exec(ctx, writeInStep)) })
			}), pgqueue.Successful, 2},
			{"sql Commit", commitSQL, pgqueue.Failed, 0},
			{"sql Rollback", withSQL(func(_ context.Context, tx *sql.Tx) error { return tx.Rollback() }), pgqueue.Failed, 0},
			{"sql COMMIT", withSQL(func(ctx context.Context, tx *sql.Tx) error { return ErrorOf(tx.ExecContext(ctx, "commit")) }), pgqueue.Failed, 0},
			{"sql ROLLBACK", withSQL(func(ctx context.Context, tx *sql.Tx) error {
				return execAll(ctx, t, pgqueue.SQLTx(tx), "rollback", writeInStep)
			}), pgqueue.Discarded, 1},
			{"another transaction", withSQL(func(context.Context, *sql.Tx) error { return sql.ErrTxDone }), pgqueue.Failed, 0},
			{"cancelled", func(ctx context.Context, task *pgqueue.Task[int]) error {
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				return withSQL(func(context.Context, *sql.Tx) error { cancel(); return sql.ErrTxDone })(ctx, task)
			}, pgqueue.Failed, 0},
		} {
			t.Run(c.name, func(t *testing.T) {
				before := countWritten(t, h)
				r.run(t, c.want, c.handler)
				if rows := countWritten(t, h) - before; rows != c.rows {
					t.Errorf("%d rows, want %d", rows, c.rows)
				}
			})
		}

		before := countWritten(t, h)
		for _, handler := range []stepHandler{commit, commitSQL, script("rollback", writeInStep)} {
			unit := pgqueuetest.NewTask(t, r.kind, handler, 0)
			unit.UsePool(h.Admin)
			if err := unit.Run().Err; err == nil || countWritten(t, h) != before {
				t.Errorf("a unit test gets %v and %d rows", err, countWritten(t, h)-before)
			}
		}
	})
}

func countWritten(t *testing.T, h *ClientEnv) int {
	t.Helper()
	return Value[int](t, h.Admin, "select count(*) from pgqueue.task where name = 'written'")
}
