package conn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/pgqueue/pgqueue/gen"
)

var errNeedsPgx = errors.New("pgqueue: a worker or maintainer opens connections of its own, so its client must come from NewClient, not NewSQLClient")

// OpenSQL is like [Open], for a pool of database/sql. The DB does not follow failovers, and cannot be routed or used for a worker.
func OpenSQL(ctx context.Context, pool *sql.DB) (*DB, error) {
	server, err := describeServer(func(query string, into ...any) error { return pool.QueryRowContext(ctx, query).Scan(into...) })
	return &DB{Server: server, sql: pool}, err
}

// doSQL is [DB.Do] for a DB from OpenSQL.
func (d *DB) doSQL(ctx context.Context, purpose Purpose, f func(gen.DB) error) error {
	if purpose != Statement || !d.readCommitted {
		return withContextError(ctx, TransactSQL(ctx, d.sql, sql.TxOptions{Isolation: sql.LevelReadCommitted}, f))
	}
	// The pool's own methods would repeat a statement after lib/pq has lost its connection, although the statement may have committed.
	conn, err := d.sql.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close() //nolint:errcheck // it fails only if the connection has already been discarded
	return withContextError(ctx, f(SQL{conn}))
}

// withContextError makes the error of a cancelled call match its context's, as it does with pgx. lib/pq returns only the server's.
func withContextError(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil || errors.Is(err, ctx.Err()) {
		return err
	}
	return fmt.Errorf("%w: %w", ctx.Err(), err)
}

// TransactSQL runs f in a transaction, and commits it if f returns nil. f gets an [SQL] whose Conn is the *sql.Tx.
func TransactSQL(ctx context.Context, pool *sql.DB, options sql.TxOptions, f func(gen.DB) error) error {
	tx, err := pool.BeginTx(ctx, &options)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // it fails after the commit, or if the connection is lost, which also rolls back
	if err := f(SQL{tx}); err != nil {
		return err
	}
	return tx.Commit()
}
