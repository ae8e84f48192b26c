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
)

var errRejectedByHook = errors.New("a hook of the pool rejected the connection")

// ReserveForHeartbeats keeps a connection open for calls with the purpose Heartbeat, until ctx ends. If possible, that is the connection
// of Listen. It needs a DB from ForWorker.
func (d *DB) ReserveForHeartbeats(ctx context.Context, log *slog.Logger) {
	d.Listen(ctx, &Subscription{Log: log})
}

// heartbeat runs f on the connection for heartbeats, and reports whether it could. If f fails, the connection is replaced.
func (w *workerPools) heartbeat(ctx context.Context, f func(*pgx.Conn) error) (ran bool, err error) {
	sharedWorkerPools.Lock()
	l := w.listeners[w.heartbeatListener]
	sharedWorkerPools.Unlock()
	if l == nil {
		return false, nil
	}
	conn := l.borrow(ctx)
	if conn == nil {
		return false, nil
	}
	defer w.route.watchForStall(ctx, func() bool { return false })()
	err = l.withAcquireHooks(ctx, conn, f)
	l.returned <- err
	return true, err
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

// borrow returns the listener's connection, or nil if it has none or is busy for too long. The borrower must send to l.returned.
func (l *listener) borrow(ctx context.Context) *pgx.Conn {
	connected := l.connected.Load()
	if connected == nil {
		return nil
	}
	limit := max(maxLoanWait, l.pools.route.meter().lag().Patience())
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/4) // a short lease cannot wait that long
	}
	if since := l.lentAt.Load(); since != nil {
		limit -= time.Since(*since)
	}
	l.change(func() { l.borrowers++ })
	defer l.change(func() { l.borrowers-- })
	select {
	case conn := <-l.offered:
		return conn
	case <-(*connected).Done():
	case <-time.After(limit):
	case <-ctx.Done():
	}
	return nil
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
