package conn

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	startedColumn   = "select extract(epoch from pg_catalog.pg_postmaster_start_time())" //sql:connection
	writableColumn  = "not (pg_catalog.pg_is_in_recovery() or pg_catalog.current_setting('default_transaction_read_only')::boolean)"
	privilegeColumn = "pg_catalog.has_function_privilege('pg_catalog.pg_control_system()', 'execute')"
	sessionQuery    = startedColumn + ", " + writableColumn + ", pg_catalog.pg_backend_pid(), " + privilegeColumn
	clusterQuery    = "select system_identifier from pg_catalog.pg_control_system()" //sql:connection
)

// session describes the server session behind a connection.
type session struct {
	server string // the postmaster's start time, which identifies the server
	// cluster is the server's system_identifier, or empty if the role may not read it. A primary and its standbys have the same identifier,
	// whereas each Citus node has its own.
	cluster   string
	address   string
	writable  bool
	pooled    bool // the connection goes through a pooler
	checkedAt time.Time

	abort   func() // closes the connection's socket; safe to call while the connection is in use
	aborted bool
}

// replaces reports whether old's connection must be closed, given that s is a session on a new primary. If old uses the same pooler as s,
// old's connection stays usable, because the pooler itself reconnects to the new primary.
func (s session) replaces(old session) bool {
	return s.server != old.server && s.cluster == old.cluster && (!old.pooled || s.address != old.address)
}

// tracker detects that another server has become the primary, and closes the connections to the previous one. It is safe for concurrent
// use.
//
// A missing response alone is never treated as a failover, because a slow query looks the same. The tracker assumes a failover only when a
// connection reaches a writable server that it has not seen before. A restarted server also looks new, which is harmless, because the
// restart has already ended the old connections.
type tracker struct {
	onFailover func()
	meter      lagMeter // of the current primary

	mu        sync.Mutex
	primaries map[string]string // maps session.server to session.cluster for each writable server seen so far
	sessions  map[*pgconn.PgConn]session
	reached   map[host]time.Time
}

// newTracker returns a tracker that calls onFailover after each change of primary.
func newTracker(onFailover func()) *tracker {
	return &tracker{onFailover: onFailover, primaries: map[string]string{}, sessions: map[*pgconn.PgConn]session{}, reached: map[host]time.Time{}}
}

// track registers conn, so that the tracker closes it when another server becomes the primary. It reports whether the tracker has already
// closed conn for that reason. It queries the server only the first time it sees a connection.
func (t *tracker) track(ctx context.Context, conn *pgconn.PgConn) (aborted bool, err error) {
	t.mu.Lock()
	s, known := t.sessions[conn]
	t.mu.Unlock()
	if !known {
		_, err = t.check(ctx, conn)
	}
	return s.aborted, err
}

// check registers conn as track does, but always queries the server. It reports whether the server accepts writes.
func (t *tracker) check(ctx context.Context, conn *pgconn.PgConn) (writable bool, err error) {
	s, err := t.identify(ctx, conn)
	if err != nil {
		return false, fmt.Errorf("identify the server: %w", err)
	}
	if t.record(conn, s) {
		t.meter.reset()
		t.onFailover()
	}
	return s.writable, nil
}

// pooled reports whether a tracked connection goes through a pooler.
func (t *tracker) pooled(conn *pgconn.PgConn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sessions[conn].pooled
}

// sinceCheck returns how long ago the tracker last queried the server on conn. For a pool's connection, that was when it was opened.
func (t *tracker) sinceCheck(conn *pgconn.PgConn) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.sessions[conn].checkedAt)
}

func (t *tracker) identify(ctx context.Context, conn *pgconn.PgConn) (session, error) {
	sentAt := time.Now()
	t.meter.begin()
	row, err := queryRow(ctx, conn, sessionQuery)
	t.meter.endPing(time.Since(sentAt), err == nil && string(row[1]) == "t")
	if err != nil {
		return session{}, err
	}
	s := session{
		server: string(row[0]), writable: string(row[1]) == "t", pooled: string(row[2]) != strconv.FormatUint(uint64(conn.PID()), 10),
		address: remoteAddress(conn), abort: aborter(conn),
	}
	t.mu.Lock()
	s.cluster = t.primaries[s.server]
	t.mu.Unlock()
	if s.cluster == "" && string(row[3]) == "t" {
		if row, err = queryRow(ctx, conn, clusterQuery); err != nil {
			return session{}, err
		}
		s.cluster = string(row[0])
	}
	return s, nil
}

func (t *tracker) record(conn *pgconn.PgConn, s session) (moved bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.sessions, func(c *pgconn.PgConn, _ session) bool { return closed(c) })
	s.checkedAt = time.Now()
	t.sessions[conn] = s
	if _, seen := t.primaries[s.server]; seen || !s.writable {
		return false
	}
	t.primaries[s.server] = s.cluster
	for c, old := range t.sessions {
		if s.replaces(old) {
			old.abort()
			old.aborted, moved = true, true
			t.sessions[c] = old
		}
	}
	return moved || len(t.primaries) > 1
}

// queryRow runs a query that must return one row, and returns its columns as text. It uses the simple protocol, which works behind every
// pooler.
func queryRow(ctx context.Context, conn *pgconn.PgConn, query string) ([][]byte, error) {
	results, err := conn.Exec(ctx, query).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(results) != 1 || len(results[0].Rows) != 1 {
		return nil, fmt.Errorf("%q did not return one row", query)
	}
	return results[0].Rows[0], nil
}

func aborter(conn *pgconn.PgConn) func() {
	socket := conn.Conn()
	if encrypted, ok := socket.(*tls.Conn); ok {
		socket = encrypted.NetConn() // bypass TLS, because closing a TLS connection writes to the peer, which can block
	}
	stopDialing, _ := conn.CustomData()[stopDialingKey].(context.CancelFunc)
	return func() {
		if stopDialing != nil {
			stopDialing()
		}
		_ = socket.Close() // it may be closed already
	}
}

func remoteAddress(conn *pgconn.PgConn) string { return fmt.Sprint(conn.Conn().RemoteAddr()) }

func closed(conn *pgconn.PgConn) bool {
	select {
	case <-conn.CleanupDone():
		return true
	default:
		return false
	}
}
