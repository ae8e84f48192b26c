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

// A handler's transaction can stay open for as long as its worker has a lease, so no timeout can protect other sessions from a frozen
// worker's locks. Instead the transaction takes an advisory lock that identifies its lease, and is terminated when that lease is lost; see
// pgqueue.list_abandoned_sessions.

// lockKey returns the advisory lock key that marks the lease's transactions: the last 8 bytes of the lease ID.
func (l *lease) lockKey() int64 { return int64(binary.BigEndian.Uint64(l.id[8:])) }

// beginQuery returns a BEGIN statement that also takes the lease's advisory lock.
func (l *lease) beginQuery() string {
	return fmt.Sprintf("begin; select pg_catalog.pg_try_advisory_xact_lock_shared('%d'::bigint)", l.lockKey()) //sql:connection
}

// bind wraps tx so that each call also takes the lease's advisory lock, which marks the transaction as belonging to the lease.
func (l *lease) bind(tx gen.DB) gen.DB {
	return filtered{tx, "pg_catalog.pg_try_advisory_xact_lock_shared($%d::bigint) is not null", l.lockKey()}
}

// beforeCommit wraps tx for the last call of a transaction. It sets an idle timeout, so the server ends the session if the COMMIT does not
// follow within one lease length. That unlocks the task even if only this connection is cut off and the worker keeps its lease.
func (w *Worker) beforeCommit(tx gen.DB) gen.DB {
	limit := fmt.Sprint(min(w.config.Lease.Milliseconds(), math.MaxInt32))
	return filtered{tx, "pg_catalog.set_config('idle_in_transaction_session_timeout', $%d::text, true) is not null", limit}
}

// endAbandoned terminates the sessions whose open transaction belongs to a lost lease, and reports whether there were any. reap_lost tries
// the same as the schema's owner, which may lack the privilege, so this uses the worker's own role. A failure is logged.
func (w *Worker) endAbandoned(ctx context.Context) (ended bool) {
	const waitMilliseconds = 500
	for _, server := range []*conn.DB{w.db, w.db.Unrouted()} { // on Citus, handlers' transactions are on the coordinator
		if server == nil {
			continue
		}
		pids, err := callFor(ctx, server, conn.Worker, func(db gen.DB) ([]int, error) {
			db = filtered{db, "pg_catalog.pg_terminate_backend(r, $%d::bigint)", waitMilliseconds}
			return gen.ListAbandonedSessions(ctx, db, gen.ListAbandonedSessionsParams{Namespace: &w.client.namespace})
		})
		switch {
		case len(pids) > 0:
			w.log.Warn("terminated the open transactions of a worker that has lost its lease", "pids", pids)
			ended = true
		case err != nil && !conn.Unavailable(err): // the worker's other calls already log an outage
			w.warn("terminate the open transactions of a lost worker", err)
		}
	}
	return ended
}

// filtered wraps a DB, and appends a WHERE condition to each statement that package gen sends. The condition is there for its side effect,
// which would otherwise need a statement and a round trip of its own. In condition, r is the called function's result and %d is the
// parameter number of arg.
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
