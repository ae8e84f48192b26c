package sql

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// lockKey is the SQL expression for the key of the migration lock, an advisory lock. All migrators and SQL scripts use this key,
	// including those of earlier releases, so it must not change.
	lockKey = "pg_catalog.hashtextextended('pgqueue.migrate', 0)"

	lockPollInterval = 50 * time.Millisecond
	// pollsBeforeReport is the number of failed attempts to take the migration lock after which the migrator reports the session that holds
	// it. The delay keeps migrators that start together from reporting each other.
	pollsBeforeReport = 40
)

// poolerTimeout is how long pooledLock waits for a connection pooler to provide the second server connection that it needs.
var poolerTimeout = 30 * time.Second

var errPoolTooSmall = errors.New("migrating through a connection pooler needs two server connections, but the pool provided only one: " +
	"enlarge the pool, or connect directly")

// locker takes the migration lock and holds it across several transactions. try does not wait for the lock.
type locker interface {
	try(ctx context.Context) (locked bool, err error)
	unlock(ctx context.Context) error
}

// isPooled detects a connection pooler: the process ID that it sends to its clients on connecting differs from the backend's.
func isPooled(ctx context.Context, conn *pgx.Conn) (bool, error) {
	var pid uint32
	if err := conn.QueryRow(ctx, "select pg_catalog.pg_backend_pid()").Scan(&pid); err != nil {
		return false, fmt.Errorf("check the connection: %w", err)
	}
	return pid != conn.PgConn().PID(), nil
}

// lock waits for the advisory lock that excludes other migrators, and returns a function that releases it. It polls, because a statement
// that waits for the lock holds a snapshot. A "create index concurrently" by the lock's holder would wait for that snapshot, and the two
// would deadlock.
func lock(ctx context.Context, conn *pgx.Conn, pooled bool, notify func(text string)) (unlock func() error, err error) {
	var l locker = sessionLock{conn}
	if pooled {
		l = &pooledLock{work: conn}
	}
	for poll := 1; ; poll++ {
		locked, err := l.try(ctx)
		if err != nil {
			return nil, fmt.Errorf("lock out other migrators: %w", err)
		}
		if locked {
			return func() error { return l.unlock(context.WithoutCancel(ctx)) }, nil
		}
		if poll == pollsBeforeReport {
			if err := reportHolder(ctx, conn, notify); err != nil {
				return nil, err
			}
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for another migrator: %w", ctx.Err())
		case <-time.After(lockPollInterval):
		}
	}
}

func reportHolder(ctx context.Context, conn *pgx.Conn, notify func(text string)) error {
	var holder *string
	err := withMigrationTx(ctx, conn, func(tx pgx.Tx) error {
		return scanScript(ctx, tx, "lock holder", nil, &holder)
	})
	if err != nil {
		return fmt.Errorf("find the other migrator: %w", err)
	}
	if holder != nil {
		notify("waiting for the migration lock, which is held by " + *holder)
	}
	return nil
}

// sessionLock takes the migration lock as a session-level advisory lock on the connection that runs the migration.
type sessionLock struct{ conn *pgx.Conn }

func (l sessionLock) try(ctx context.Context) (locked bool, err error) {
	err = l.conn.QueryRow(ctx, "select pg_catalog.pg_try_advisory_lock("+lockKey+")").Scan(&locked)
	return locked, err
}

func (l sessionLock) unlock(ctx context.Context) error {
	if l.conn.IsClosed() {
		return nil // the server released the lock with the session
	}
	var held bool
	if err := l.conn.QueryRow(ctx, "select pg_catalog.pg_advisory_unlock("+lockKey+")").Scan(&held); err != nil {
		return fmt.Errorf("release the migration lock: %w", err)
	}
	if !held {
		return errors.New("release the migration lock: the connection has changed its server session; connect directly")
	}
	return nil
}

// pooledLock takes the migration lock when the migrator connects through a pooler. It holds a transaction-level lock in an open transaction
// on a second connection (holder), while the migration runs on the first (work). A session-level lock would stay behind on one of a
// transaction pooler's server connections. The open transaction has no snapshot while it is idle, so it delays neither vacuum nor index
// builds.
type pooledLock struct{ work, holder *pgx.Conn }

func (l *pooledLock) try(ctx context.Context) (locked bool, err error) {
	limited, cancel := context.WithTimeout(ctx, poolerTimeout)
	defer cancel()
	if l.holder, err = connectLike(limited, l.work); err == nil {
		if locked, err = l.take(limited); err != nil || !locked {
			err = errors.Join(err, l.unlock(context.WithoutCancel(ctx))) // disconnect: another migrator may need this server connection
		}
	}
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return false, errPoolTooSmall
	}
	return locked, err
}

// connectLike opens another connection with the settings of conn, in the way that conn was opened.
func connectLike(ctx context.Context, conn *pgx.Conn) (*pgx.Conn, error) {
	config := conn.Config()
	if config.Connect2Options != nil {
		return pgx.Connect2(ctx, config.ConnString(), *config.Connect2Options)
	}
	return pgx.ConnectConfig(ctx, config)
}

func (l *pooledLock) take(ctx context.Context) (locked bool, err error) {
	lift, err := liftTimeouts()
	if err != nil {
		return false, err
	}
	const stayOpen = "set local idle_in_transaction_session_timeout = 0"
	if err := execEach(ctx, l.holder, "begin isolation level read committed", transactionSettings, lift, stayOpen); err != nil {
		return false, err
	}
	// Use the simple protocol. The extended protocol would keep a portal open until the next statement, and the portal's snapshot would
	// delay vacuum and index builds.
	err = l.holder.QueryRow(ctx, "select pg_catalog.pg_try_advisory_xact_lock("+lockKey+")", pgx.QueryExecModeSimpleProtocol).Scan(&locked)
	if err != nil || !locked {
		return false, err
	}
	return true, l.work.Ping(ctx)
}

func (l *pooledLock) unlock(ctx context.Context) (err error) {
	if !l.holder.IsClosed() {
		_, err = l.holder.Exec(ctx, "rollback")
	}
	if err = errors.Join(err, l.holder.Close(ctx)); err != nil {
		return fmt.Errorf("release the migration lock: %w", err)
	}
	return nil
}
