package conn

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// deliveryTimeout is how long checkDelivery waits for its test notification to arrive.
const deliveryTimeout = 2 * time.Second

// The warning that notifications do not arrive consists of these parts, with the cause between them if it is known.
const (
	deliveryProblem = "notifications do not arrive, so new tasks wait for the next poll: "
	deliveryRemedy  = "set ListenConfig (--listen-url) to a direct connection to this database, or NoListen (--no-listen)"
)

var errSharedSession = errors.New("the connection shares its server session")

// checkDelivery tests whether notifications arrive on conn, and logs a warning if they do not. Each listener completes this test only once.
// checkDelivery returns errSharedSession if conn goes through a transaction pooler, because a LISTEN would then remain active in a server
// session that other clients use.
func (l *listener) checkDelivery(ctx context.Context, conn *pgx.Conn) error {
	if l.checked {
		return nil
	}
	if l.pools.route.tracker.pooled(conn.PgConn()) {
		err := checkSession(ctx, conn, l.withTimeout, func(ctx context.Context, f func(*pgx.Conn) error) error {
			return l.pools.route.tracker.withConn(ctx, l.config, f)
		})
		if errors.Is(err, errSharedSession) {
			l.outage.Log.Warn(deliveryProblem + "LISTEN does not work through a transaction pooler; " + deliveryRemedy)
		}
		if err != nil {
			return err
		}
	}
	arrived, err := l.notifySelf(ctx, conn)
	if err != nil {
		return err
	}
	if l.checked, l.delivers = true, arrived; !arrived {
		l.outage.Log.Warn(deliveryProblem + deliveryRemedy)
	}
	return nil
}

// DetectPooler reports whether conn goes through a pooler, and whether that shares conn's session with other clients, as a transaction
// pooler does. These are the tests that a worker runs before it listens. withOther must call f with a second connection to the same address.
func DetectPooler(ctx context.Context, conn *pgx.Conn, withOther func(ctx context.Context, f func(*pgx.Conn) error) error,
) (pooled, shared bool, err error) {
	s, err := newTracker(nil).identify(ctx, conn.PgConn())
	if err != nil || !s.pooled {
		return false, false, err
	}
	withTimeout := func(ctx context.Context) (context.Context, context.CancelFunc) {
		return context.WithTimeout(ctx, connectTimeout)
	}
	if err = checkSession(ctx, conn, withTimeout, withOther); errors.Is(err, errSharedSession) {
		return true, true, nil
	}
	return true, false, err
}

// checkSession returns errSharedSession if conn goes through a transaction pooler rather than a session pooler. To detect that without
// running LISTEN, it stores a random token in a session setting on conn. It then reads the setting from conn and from a second connection.
// If the second connection sees the token, or conn does not, the pooler shares sessions between connections.
func checkSession(ctx context.Context, conn *pgx.Conn, withTimeout func(context.Context) (context.Context, context.CancelFunc),
	withOther func(context.Context, func(*pgx.Conn) error) error,
) error {
	const read = "select pg_catalog.current_setting('pgqueue.listener', true)" //sql:connection
	limited, cancel := withTimeout(ctx)
	defer cancel()
	token := rand.Text()
	// With a constant name, PgDog would repeat the setting in every session that conn gets, and so look like a session pooler.
	write := "select pg_catalog.set_config(name, '" + token + "', false) from (values ('pgqueue.listener')) setting (name)" //sql:connection
	if _, err := queryRow(limited, conn.PgConn(), write); err != nil {
		return err
	}
	expect := func(ctx context.Context, c *pgx.Conn, wantToken bool) error {
		row, err := queryRow(ctx, c.PgConn(), read)
		if err == nil && (string(row[0]) == token) != wantToken {
			return errSharedSession
		}
		return err
	}
	err := withOther(limited, func(other *pgx.Conn) (err error) {
		for round := 0; round < 5 && err == nil; round++ {
			// conn reads twice. If the connections only alternated, a pooler that rotates two sessions would give each the same one every time.
			err = errors.Join(expect(limited, other, false), expect(limited, conn, true), expect(limited, conn, true))
		}
		return err
	})
	if err == nil || errors.Is(err, errSharedSession) {
		return err
	}
	// The check with a second connection failed, perhaps because a session pooler had no free session. Fall back to checking only that conn
	// still sees its token.
	limited, cancel = withTimeout(ctx)
	defer cancel()
	return expect(limited, conn, true)
}

// exec runs LISTEN or UNLISTEN. If that is refused twice in a row, it logs a warning and the listener stops listening permanently.
//
// PgDog refuses with FATAL 58000, which it also sends when it is busy. So that error counts although it is an outage, and one is not enough.
func (l *listener) exec(ctx context.Context, conn *pgx.Conn, command, channel string) error {
	_, err := conn.Exec(ctx, command+" "+pgx.Identifier{channel}.Sanitize())
	if err == nil || Unavailable(err) && !hasCode(err, "58") {
		l.refusals = 0
	} else if l.refusals++; l.refusals > 1 {
		l.shared = true
		l.outage.Log.Warn(deliveryProblem+"LISTEN is refused; "+deliveryRemedy, "error", err)
	}
	return err
}

// notifySelf sends a test notification from the workers' pool, and reports whether it reaches conn. If the notification cannot be sent,
// notifySelf returns true, because that failure is no evidence of a problem with conn.
func (l *listener) notifySelf(ctx context.Context, conn *pgx.Conn) (arrived bool, err error) {
	ctx, cancel := l.withTimeout(ctx)
	defer cancel()
	channel := "pgqueue_check_" + strings.ToLower(rand.Text())
	if err := l.exec(ctx, conn, "listen", channel); err != nil { //sql:connection
		return false, err
	}
	_, notifyErr := l.pools.poolFor(Worker).Exec(ctx, "notify "+channel) //sql:connection
	if notifyErr != nil {
		return true, nil
	}
	// The server sends pending notifications before it finishes a statement, so the notification should have arrived when Ping returns.
	// Without the Ping, the wait below could time out merely because the server or this process is busy.
	if err := conn.Ping(ctx); err != nil {
		return false, err
	}
	waiting, stop := context.WithTimeout(ctx, deliveryTimeout)
	defer stop()
	_, err = conn.WaitForNotification(waiting)
	if err != nil && (waiting.Err() == nil || ctx.Err() != nil) {
		return false, err
	}
	return err == nil, nil
}
