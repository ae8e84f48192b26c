package pgtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

const waitStep = 2 * time.Millisecond

// Querier is a pool, a connection or a transaction.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// Backend is a snapshot of a server session's state.
type Backend struct {
	Exists    bool
	Blocked   bool     // waits for a lock that another session holds or is queued for
	BlockedBy []uint32 // process IDs of the blocking sessions
	State     string   // as in pg_stat_activity
}

// Idle reports whether the session is waiting for its client, inside or outside a transaction.
func (b Backend) Idle() bool { return strings.HasPrefix(b.State, "idle") }

// Look returns the state of the session with process ID pid, or a zero Backend if there is none. It first clears the statistics snapshot,
// because pg_stat_activity would otherwise not change within a transaction.
func Look(ctx context.Context, q Querier, pid uint32) (Backend, error) {
	rows, err := q.Query(ctx, "select pg_catalog.pg_stat_clear_snapshot()::text", pgx.QueryExecModeExec)
	if err != nil {
		return Backend{}, err
	}
	rows.Close()
	if err := rows.Err(); err != nil {
		return Backend{}, err
	}
	query := `select true, coalesce(a.wait_event_type = 'Lock' and b.pids <> '{}', false), b.pids::bigint[],
			coalesce(a.state, '')
		from pg_catalog.pg_stat_activity a, pg_catalog.pg_blocking_pids(a.pid) as b (pids)
		where a.pid = $1`
	if os.Getenv(CitusURLEnv) != "" {
		query = blockedOnNode
	}
	rows, err = q.Query(ctx, query, pgx.QueryExecModeExec, int32(pid))
	if err != nil {
		return Backend{}, err
	}
	var blockers []int64
	found, err := pgx.CollectExactlyOneRow(rows, func(row pgx.CollectableRow) (b Backend, err error) {
		return b, row.Scan(&b.Exists, &b.Blocked, &blockers, &b.State)
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return Backend{}, nil
	}
	for _, blocker := range blockers {
		found.BlockedBy = append(found.BlockedBy, uint32(blocker))
	}
	return found, err
}

// WaitBlocked waits until the session waits for a lock. After WaitTimeout, it fails the test and lists all sessions.
func WaitBlocked(t testing.TB, q Querier, pid uint32) {
	t.Helper()
	waitBlocked(t, q, pid, WaitTimeout)
}

func waitBlocked(t testing.TB, q Querier, pid uint32, limit time.Duration) {
	t.Helper()
	waitFor(t, q, pid, limit, "wait for a lock", func(b Backend) bool { return b.Blocked })
}

// WaitIdle waits until the session is idle, inside or outside a transaction. After WaitTimeout, it fails the test and lists all sessions.
func WaitIdle(t testing.TB, q Querier, pid uint32) {
	t.Helper()
	waitFor(t, q, pid, WaitTimeout, "become idle", Backend.Idle)
}

func waitFor(t testing.TB, q Querier, pid uint32, limit time.Duration, what string, reached func(Backend) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit+WaitTimeout) // extra time for the last poll, and for Activity to list the sessions after a failure
	defer cancel()
	for deadline := time.Now().Add(limit); ; time.Sleep(waitStep) {
		found, err := Look(ctx, q, pid)
		if err != nil {
			t.Fatalf("pgtest: wait for backend %d: %v", pid, err)
		}
		if reached(found) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("pgtest: backend %d did not %s\n%s", pid, what, Activity(ctx, q))
		}
	}
}

// Activity lists the other client sessions, for failure messages.
func Activity(ctx context.Context, q Querier) string {
	rows, err := q.Query(ctx, `select format('pid %s %s %s, %s, waits for %s, blocked by %s: %s', pid, datname, application_name,
			coalesce(state, '-'), coalesce(wait_event_type || '/' || wait_event, '-'),
			pg_catalog.pg_blocking_pids(pid)::text, regexp_replace(left(query, 300), '\s+', ' ', 'g'))
		from pg_catalog.pg_stat_activity
		where backend_type = 'client backend' and pid <> pg_catalog.pg_backend_pid()
			and application_name <> 'pgqueuetest'
		order by datname, pid`, pgx.QueryExecModeExec)
	if err != nil {
		return fmt.Sprintf("(activity: %v)", err)
	}
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Sprintf("(activity: %v)", err)
	}
	return "activity:\n  " + strings.Join(lines, "\n  ")
}
