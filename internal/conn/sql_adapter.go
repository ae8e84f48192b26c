package conn

import (
	"context"
	"database/sql"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/pgqueue/pgqueue/gen"
)

// SQL adapts a connection or transaction of database/sql to gen.DB.
type SQL struct {
	Conn interface {
		QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
		ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	}
}

// Query implements gen.DB.
func (s SQL) Query(ctx context.Context, query string, args ...any) (pgx.Rows, error) {
	rows, err := s.Conn.QueryContext(ctx, query, intervalArgs(args)...) //nolint:sqlclosecheck,rowserrcheck // the caller closes the rows and checks their error
	return sqlRows{rows: rows, err: err}, err
}

// Exec implements gen.DB.
func (s SQL) Exec(ctx context.Context, query string, args ...any) (pgconn.CommandTag, error) {
	_, err := s.Conn.ExecContext(ctx, query, intervalArgs(args)...)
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
			dest[i] = textScanner{pgtype.TextArrayOID, d}
		case *[]uuid.UUID:
			dest[i] = textScanner{pgtype.UUIDArrayOID, d}
		case *[]int:
			dest[i] = textScanner{pgtype.Int4ArrayOID, d}
		case pgtype.IntervalScanner:
			dest[i] = textScanner{pgtype.IntervalOID, d}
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

// textScanner scans a value that drivers return in PostgreSQL's text format, with pgx's decoder for the type oid.
type textScanner struct {
	oid    uint32
	target any
}

// typeMaps holds pgx's decoders, which are not safe for concurrent use.
var typeMaps = sync.Pool{New: func() any { return pgtype.NewMap() }}

func (s textScanner) Scan(source any) error {
	var text []byte
	if source != nil {
		text = fmt.Appendf(nil, "%s", source)
	}
	types := typeMaps.Get().(*pgtype.Map)
	defer typeMaps.Put(types)
	return types.Scan(s.oid, pgtype.TextFormatCode, text, s.target)
}
