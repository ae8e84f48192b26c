package pgqueue

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
)

// This file releases the locks that a frozen worker holds in its handlers' transactions. A timeout cannot do that, because a healthy
// handler may keep a transaction open for as long as its worker has a lease. Instead, each such transaction takes an advisory lock that
// identifies the lease. When the lease is lost, the sessions that hold this advisory lock are terminated. See the SQL function
// pgqueue.list_abandoned_sessions.

// lockKey returns the advisory lock key that marks the lease's transactions: the last 8 bytes of the lease ID.
func (l *lease) lockKey() int64 { return int64(binary.BigEndian.Uint64(l.id[8:])) }

// lockQuery returns a statement that takes the lease's advisory lock.
func (l *lease) lockQuery() string {
	return fmt.Sprintf("select pg_catalog.pg_try_advisory_xact_lock_shared('%d'::bigint)", l.lockKey()) //sql:connection
}

// bind wraps tx so that each call also takes the lease's advisory lock, which marks the transaction as belonging to the lease.
func (l *lease) bind(tx gen.DB) gen.DB {
	return filtered{tx, "pg_catalog.pg_try_advisory_xact_lock_shared($%d::bigint) is not null", l.lockKey()}
}

// beforeCommit wraps tx for the last statement before COMMIT. The wrapper sets idle_in_transaction_session_timeout, so the server ends the
// session if the COMMIT does not arrive within one lease length. Ending the session releases the transaction's lock on the task's row.
//
// The timeout is needed when this connection is cut off while the worker's other connections still work. The worker then keeps renewing its
// lease, so endAbandoned does not terminate the session.
func (w *Worker) beforeCommit(tx gen.DB) gen.DB {
	limit := fmt.Sprint(min(w.config.Lease.Milliseconds(), math.MaxInt32))
	return filtered{tx, "pg_catalog.set_config('idle_in_transaction_session_timeout', $%d::text, true) is not null", limit}
}

// endAbandoned terminates the sessions whose open transaction belongs to a lost lease, and reports whether there were any. The SQL function
// reap_lost also tries to terminate them, but it runs as the schema's owner, which may lack the privilege. endAbandoned uses the worker's
// own database role instead. It logs errors rather than returning them.
func (m *maintenance) endAbandoned(ctx context.Context) (ended bool) {
	const waitMilliseconds = 500
	// On Citus, m.db may be routed to another node, while handlers open their transactions on the coordinator, so check both servers.
	// Unrouted returns nil if m.db is not routed.
	for _, server := range []*conn.DB{m.db, m.db.Unrouted()} {
		if server == nil {
			continue
		}
		pids, err := callFor(ctx, server, conn.Worker, func(db gen.DB) ([]int, error) {
			db = filtered{db, "pg_catalog.pg_terminate_backend(r, $%d::bigint)", waitMilliseconds}
			return gen.ListAbandonedSessions(ctx, db, gen.ListAbandonedSessionsParams{Namespace: &m.namespace})
		})
		switch {
		case len(pids) > 0:
			m.log.Warn("terminated the open transactions of a worker that has lost its lease", "pids", pids)
			ended = true
		case err != nil && !conn.Unreachable(err): // the worker's other calls already log an outage
			m.outages.warn("terminate the open transactions of a lost worker", err)
		}
	}
	return ended
}

// filtered wraps a DB, and appends a WHERE condition to each statement that package gen sends. The condition is used for its side effect,
// such as taking a lock, which would otherwise need a separate statement and round trip.
//
// The field condition is a format string, in which %d is replaced by the number of the query parameter that holds arg. The condition can
// use the alias r to refer to the result of the SQL function that the statement calls.
type filtered struct {
	db        gen.DB
	condition string
	arg       any
}

func (f filtered) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return f.db.Query(ctx, f.extend(sql, args), append(args, f.arg)...)
}

func (f filtered) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return f.db.Exec(ctx, f.extend(sql, args), append(args, f.arg)...)
}

func (f filtered) extend(sql string, args []any) string {
	keyword := " where "
	if strings.Contains(sql, keyword) {
		keyword = " and "
	}
	return sql + keyword + fmt.Sprintf(f.condition, len(args)+1)
}
