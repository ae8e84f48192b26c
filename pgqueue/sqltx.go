package pgqueue

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// DB is the caller's transaction or connection, such as a pgx.Tx or the result of [SQLTx]. A pool also has its methods, but each call
// on a pool would commit by itself, so the methods that take a DB return [ErrInvalidArgument] for one.
type DB = gen.DB

// checkTx returns an error if tx is a pool.
func checkTx(tx DB) error {
	if isPool(tx) {
		return invalidArgument("a pool was passed in place of a transaction, so no rollback would undo the call: pass the transaction")
	}
	return nil
}

// isPool goes by methods, to recognize the types that embed a pool too, such as those of sqlx and Bun.
func isPool(db any) bool {
	switch db := db.(type) {
	case conn.SQL:
		return isPool(db.Conn)
	case interface{ Commit() error }, interface{ Commit(context.Context) error }:
		return false
	case interface{ Stat() *pgxpool.Stat }, interface{ Stats() sql.DBStats }, interface{ GetDBConn() (*sql.DB, error) }: // the last is GORM's
		return true
	}
	return false
}

// SQLConn is implemented by *sql.Tx and by the transactions of libraries built on database/sql: a GORM
// statement's ConnPool, the Tx of sqlx and ent, and the Tx field of a Bun transaction.
type SQLConn interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// SQLTx adapts a database/sql transaction to [DB]:
//
//	receipt, err := sendInvoice.EnqueueTx(ctx, client, pgqueue.SQLTx(tx), SendInvoice{OrderID: 42})
//
// Database errors are converted to this package's typed errors (see [Error]) if the driver is pgx's stdlib, lib/pq or Bun's pgdriver.
func SQLTx(tx SQLConn) DB { return conn.SQL{Conn: tx} }

// NewSQLClient is like [NewClient], for an application that uses database/sql with pgx's driver or lib/pq. The client opens no connections
// of its own, so finding a new primary after a failover is up to the driver. It has every method, but a [Worker], a [Maintainer] and a
// [Router] need a client from NewClient. It does not batch concurrent calls, because it cannot tell whether the driver takes a role from
// the caller's context; see [Config.NoCoalescing].
func NewSQLClient(ctx context.Context, db *sql.DB, config Config) (*Client, error) {
	if db == nil {
		return nil, errors.New("pgqueue: NewSQLClient: the database is nil; make one with sql.Open")
	}
	if config.Router != nil {
		return nil, invalidArgument("Config.Router needs a pgx pool: use NewClient")
	}
	return newClient(ctx, nil, config, func() (*conn.DB, error) { return conn.OpenSQL(ctx, db) })
}

// StepSQL is like [StepTx], for code that uses database/sql, such as GORM or sqlc's. The transaction comes from db, which must connect to
// the queue's database, with a role that has the privileges of pgqueue.grant_worker.
// Session settings that f changes stay on the connection: use SET LOCAL, or reset them.
//
// tx cannot refuse a ROLLBACK in f's own SQL, after which writes commit by themselves. That discards the task.
func StepSQL[T, R any](
	ctx context.Context, task *Task[T], db *sql.DB, name string, f func(ctx context.Context, tx *sql.Tx) (R, error),
) (R, error) {
	if db == nil { // a test may have saved the step, which then needs no database
		return step[R](ctx, task.steps(), gen.StepKindStep, name, func() (_ json.RawMessage, failure, err error) {
			return nil, invalidArgument("step %q: the database is nil", clip([]byte(name))), nil
		})
	}
	return stepInTx(ctx, task.steps(), name, db, func(tx gen.DB) (R, error) { return f(ctx, tx.(conn.SQL).Conn.(*sql.Tx)) })
}
