package pgqueue

import (
	"context"
	"database/sql"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/pgqueue/pgqueue/gen"
)

// DB is the caller's transaction or connection, such as a pgx.Tx or the result of [SQLTx].
type DB = gen.DB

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
func SQLTx(tx SQLConn) DB { return sqlTx{tx} }

type sqlTx struct{ tx SQLConn }

func (s sqlTx) Query(ctx context.Context, query string, args ...any) (pgx.Rows, error) {
	rows, err := s.tx.QueryContext(ctx, query, intervalArgs(args)...) //nolint:sqlclosecheck,rowserrcheck // the caller closes the rows and checks their error
	return sqlRows{rows: rows, err: err}, err
}

func (s sqlTx) Exec(ctx context.Context, query string, args ...any) (pgconn.CommandTag, error) {
	_, err := s.tx.ExecContext(ctx, query, intervalArgs(args)...)
	return pgconn.CommandTag{}, err
}

// intervalArgs replaces durations with interval text, because database/sql would send a time.Duration as an integer.
func intervalArgs(args []any) []any {
	for i, arg := range args {
		if length, ok := arg.(time.Duration); ok {
			args[i] = gen.Interval(length)
		}
	}
	return args
}

// sqlRows adapts database/sql rows to pgx.Rows. It implements only the methods that package gen calls.
type sqlRows struct {
	pgx.Rows // nil; embedded only to satisfy the interface

	rows *sql.Rows
	err  error // the query's error
}

func (r sqlRows) Next() bool { return r.err == nil && r.rows.Next() }

func (r sqlRows) Scan(dest ...any) error {
	for i, d := range dest {
		switch d := d.(type) {
		case *[16]byte:
			dest[i] = (*uuid.UUID)(d)
		case *[]string:
			dest[i] = pgtype.NewMap().SQLScanner(d)
		case *[]uuid.UUID:
			dest[i] = (*uuidArray)(d)
		}
	}
	return r.rows.Scan(dest...)
}

func (r sqlRows) Close() {
	if r.err == nil {
		_ = r.rows.Close() // callers check Err instead
	}
}

func (r sqlRows) Err() error {
	if r.err != nil {
		return r.err
	}
	return r.rows.Err()
}

type uuidArray []uuid.UUID

// Scan parses an array in PostgreSQL's text format.
func (a *uuidArray) Scan(src any) error {
	var texts []string
	if err := pgtype.NewMap().SQLScanner(&texts).Scan(src); err != nil {
		return err
	}
	*a = make(uuidArray, len(texts))
	for i, text := range texts {
		if err := (*a)[i].UnmarshalText([]byte(text)); err != nil {
			return err
		}
	}
	return nil
}
