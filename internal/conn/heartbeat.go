package conn

// A heartbeat must not wait behind other calls, nor for a new connection, which a slow server may not provide before the lease expires.
// So it borrows a listener's connection, which is open and idle. Notifications that arrive meanwhile are delivered afterwards.

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// maxLoanWait is how long a heartbeat waits for those of other leases before it uses another connection, unless the server is slow.
	maxLoanWait = 250 * time.Millisecond
	// maxLoan is how long a heartbeat may hold up notifications while the server answers other calls promptly.
	maxLoan = 5 * time.Second

	codeInsufficientPrivilege = "42501"
)

var errRejectedByHook = errors.New("a hook of the pool rejected the connection")

// ReserveForHeartbeats keeps a connection open for calls with the purpose Heartbeat, until ctx ends. If possible, that is the connection
// of Listen. It needs a DB from ForWorker.
func (d *DB) ReserveForHeartbeats(ctx context.Context, log *slog.Logger) {
	d.Listen(ctx, &Subscription{Log: log})
}

// heartbeat runs f on the connection for heartbeats or, if that is missing, busy or broken, on another without waiting for it.
func (w *workerPools) heartbeat(ctx context.Context, f func(*pgx.Conn) error) error {
	sharedWorkerPools.Lock()
	l := w.listeners[w.heartbeatListener]
	sharedWorkerPools.Unlock()
	overdue := maxLoan
	if deadline, ok := ctx.Deadline(); ok {
		overdue = min(overdue, time.Until(deadline)/4) // a short lease cannot wait that long
	}
	conn, lentFor := l.borrow(ctx, overdue)
	if conn != nil {
		start := time.Now()
		if broken, err := l.runBorrowed(ctx, conn, f); !broken || ctx.Err() != nil {
			return err
		}
		lentFor = time.Since(start) // the listener logs the error
	}
	pool := w.pool
	if lentFor >= overdue && w.route.meter().sinceLateReply() > lentFor {
		// No late reply explains why that connection is silent. The others may be dead too, and the lease
		// could expire while they are being checked.
		pool.Reset()
	} else if pool.Stat().IdleConns() == 0 && w.claims.Stat().IdleConns() > 0 {
		pool = w.claims
	}
	return w.usePool(ctx, pool, Heartbeat, f)
}

// runBorrowed runs f on a connection from borrow, and returns the connection. If that is broken, the listener replaces it.
func (l *listener) runBorrowed(ctx context.Context, conn *pgx.Conn, f func(*pgx.Conn) error) (broken bool, err error) {
	defer l.pools.route.watchForStall(ctx, func() bool { return false })()
	err = l.withAcquireHooks(ctx, conn, f)
	// A new connection may have other credentials, and so the privilege.
	if err != nil && (conn.IsClosed() || conn.PgConn().TxStatus() != 'I' || readOnly(err) || errors.Is(err, errRejectedByHook) ||
		sqlState(err) == codeInsufficientPrivilege) {
		l.returned <- err
		return true, err
	}
	l.returned <- nil
	return false, err
}

// withAcquireHooks runs f between the hooks that the pool would call, because they may choose the session's role.
func (l *listener) withAcquireHooks(ctx context.Context, conn *pgx.Conn, f func(*pgx.Conn) error) (err error) {
	usable := true
	if prepare := l.config.PrepareConn; prepare != nil {
		usable, err = prepare(ctx, conn)
	} else if before := l.config.BeforeAcquire; before != nil { //nolint:staticcheck // applications may still set it
		usable = before(ctx, conn)
	}
	if err != nil || !usable {
		return errors.Join(errRejectedByHook, err)
	}
	if err = f(conn); err == nil && l.config.AfterRelease != nil && !l.config.AfterRelease(conn) {
		return errRejectedByHook
	}
	return err
}

// borrow returns the listener's connection, which must be passed to runBorrowed. It returns nil if there is none, or it is busy for too
// long, at most for limit. lentFor is how long another heartbeat had had it at the start. l may be nil.
func (l *listener) borrow(ctx context.Context, limit time.Duration) (conn *pgx.Conn, lentFor time.Duration) {
	if l == nil || l.connected.Load() == nil {
		return nil, 0
	}
	if since := l.lentAt.Load(); since != nil {
		lentFor = time.Since(*since)
	}
	limit = min(limit, max(maxLoanWait, l.pools.route.meter().lag().Patience())) - lentFor
	l.change(func() { l.borrowers++ })
	defer l.change(func() { l.borrowers-- })
	select {
	case conn = <-l.offered:
	case <-(*l.connected.Load()).Done():
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return conn, lentFor
}

// lend offers conn to the borrowers until the context "offering" ends. If one takes it, lend waits for it and returns its error.
func (l *listener) lend(ctx, offering context.Context, conn *pgx.Conn) error {
	abort, meter := aborter(conn.PgConn()), l.pools.route.meter()
	select {
	case l.offered <- conn:
	case <-offering.Done():
		return ctx.Err()
	}
	l.lentAt.Store(new(time.Now()))
	defer l.lentAt.Store(nil)
	for hung := false; !hung; {
		select {
		case err := <-l.returned:
			return err
		case <-time.After(maxLoan):
			hung = meter.lag() == 0 && meter.silence() < maxLoan-stallTimeout
		case <-ctx.Done():
			hung = true
		}
	}
	abort()
	return errors.Join(context.DeadlineExceeded, <-l.returned)
}
