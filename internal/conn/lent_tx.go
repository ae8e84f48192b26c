package conn

// This file keeps what a handler leaves of a transaction away from the next user of the connection. A pgx.Tx rejects calls after its end,
// and the pool closes a connection that has unread results, so lentTx watches for the rest.

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/lent"
)

var errStillInUse = errors.New("pgqueue: another goroutine is still using the transaction")

// loan is the state that a transaction shares with its nested transactions.
type loan struct {
	conn    *pgx.Conn
	tx      pgx.Tx
	calls   atomic.Int32          // in progress
	exposed atomic.Int32          // how often the handler has obtained conn
	tainted atomic.Bool           // the session has changed, or calls have overlapped
	refusal atomic.Pointer[error] // set when the handler has ended the transaction, or tried to
	ended   atomic.Bool
}

// Lend runs f in a transaction that f cannot end, and then closes the connection unless another task can safely use it.
func Lend(ctx context.Context, pooled *pgxpool.Conn, options pgx.TxOptions, f func(pgx.Tx) error) error {
	l := &loan{conn: pooled.Conn()}
	tx, err := l.conn.BeginTx(ctx, options)
	if err != nil {
		return err
	}
	l.tx = tx
	defer lent.Watch(l.conn, &l.exposed)()
	defer func() {
		inUse := l.calls.Load() > 0
		if !inUse {
			_ = tx.Rollback(ctx) // It fails after the commit. After any other failure, pgx closes the connection.
		}
		l.ended.Store(true)
		if inUse || l.calls.Load() > 0 {
			aborter(pooled.Hijack().PgConn())() // Close can make the goroutine that is in the call panic.
		} else if l.tainted.Load() || l.exposed.Load() != 0 {
			_ = l.conn.Close(ctx) // The socket is closed even after an error, which must not make a committed step fail.
		}
	}()
	failure := f(lentTx{tx, l})
	inUse := l.calls.Load() > 0
	if !inUse {
		l.call(ctx, "")()
	}
	switch refusal := l.refusal.Load(); {
	case refusal == &ErrTxEscaped:
		return afterUnseenEnd(failure)
	case refusal != nil:
		return withFailure(*refusal, failure)
	case failure != nil:
		return failure
	case inUse:
		return errStillInUse
	}
	return tx.Commit(ctx)
}

// call notes the start of a call that runs sql, and returns the function that notes its end.
func (l *loan) call(ctx context.Context, sql string) (end func()) {
	if l.calls.Add(1) > 1 {
		l.tainted.Store(true)
	} else if !l.ended.Load() && l.exposed.Load() != 0 && l.conn.PgConn().TxStatus() == 'I' {
		l.refuse(ctx, &ErrTxEscaped)
	}
	l.inspect(ctx, sql)
	return func() { l.calls.Add(-1) }
}

// inspect looks at a statement before it is sent.
func (l *loan) inspect(ctx context.Context, sql string) {
	if changesSession(sql) {
		l.tainted.Store(true)
	}
	if endsTransaction(sql) {
		l.refuse(ctx, &ErrTxEnded)
	}
}

// refuse rolls the transaction back, so that pgx rejects the current call and all later ones.
func (l *loan) refuse(ctx context.Context, reason *error) {
	if !l.ended.Load() && l.refusal.CompareAndSwap(nil, reason) {
		_ = l.tx.Rollback(ctx) // After a failure, pgx closes the connection.
	}
}

// expose hands out the connection itself, which can be neither watched nor revoked.
func (l *loan) expose() *pgx.Conn {
	l.exposed.Add(1)
	if l.ended.Load() {
		return closedConn(l.conn.Config())
	}
	return l.conn
}

// lentTx is the transaction that a handler gets.
type lentTx struct {
	pgx.Tx
	*loan
}

func (t lentTx) Conn() *pgx.Conn { return t.expose() }

func (t lentTx) Commit(ctx context.Context) error   { return t.finish(ctx, t.Tx.Commit) }
func (t lentTx) Rollback(ctx context.Context) error { return t.finish(ctx, t.Tx.Rollback) }

// finish ends a nested transaction, and refuses to end the outermost.
func (t lentTx) finish(ctx context.Context, end func(context.Context) error) error {
	defer t.call(ctx, "")()
	if t.Tx != t.tx || t.ended.Load() {
		return end(ctx)
	}
	t.refuse(ctx, &ErrTxEnded)
	return ErrTxEnded
}

func (t lentTx) Begin(ctx context.Context) (pgx.Tx, error) {
	defer t.call(ctx, "")()
	nested, err := t.Tx.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return lentTx{nested, t.loan}, nil
}

func (t lentTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	defer t.call(ctx, sql)()
	return t.Tx.Exec(ctx, sql, args...)
}

func (t lentTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	defer t.call(ctx, sql)()
	rows, err := t.Tx.Query(ctx, sql, args...)
	return lentRows{rows, t.loan}, err
}

func (t lentTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	defer t.call(ctx, sql)()
	return t.Tx.QueryRow(ctx, sql, args...)
}

func (t lentTx) Prepare(ctx context.Context, name, sql string) (*pgconn.StatementDescription, error) {
	defer t.call(ctx, sql)()
	return t.Tx.Prepare(ctx, name, sql)
}

func (t lentTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error) {
	defer t.call(ctx, "")()
	return t.Tx.CopyFrom(ctx, table, columns, source)
}

func (t lentTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	defer t.call(ctx, "")()
	for _, query := range batch.QueuedQueries {
		t.inspect(ctx, query.SQL)
	}
	return lentResults{t.Tx.SendBatch(ctx, batch), t.loan}
}

type lentResults struct {
	pgx.BatchResults

	loan *loan
}

func (r lentResults) Query() (pgx.Rows, error) {
	rows, err := r.BatchResults.Query()
	return lentRows{rows, r.loan}, err
}

type lentRows struct {
	pgx.Rows

	loan *loan
}

func (r lentRows) Conn() *pgx.Conn { return r.loan.expose() }
