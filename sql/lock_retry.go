package sql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// lockTimeout is how long a schema change waits for a lock. It also bounds how long other statements on the table queue behind that
	// wait. It exceeds the default deadlock_timeout (1s), because the server cancels a blocking autovacuum only after that much waiting.
	lockTimeout = "1500ms"

	initialBackoff, maxBackoff = time.Second, time.Minute

	lockNotAvailable, deadlockDetected = "55P03", "40P01"
)

// retryOnLockTimeout calls try, a schema change, until it no longer fails with a lock timeout or deadlock. After each such failure, it
// reports the blocking sessions to notify, or to slog if notify is nil. It then backs off, so that enqueues and workers can use the tables
// meanwhile. If it could identify the blocking sessions, the backoff ends as soon as they have released their locks.
func retryOnLockTimeout(ctx context.Context, conn *pgx.Conn, notify func(text string), try func() error) (err error) {
	notify = orLog(ctx, notify)
	blocked := ""
	defer func() {
		if err != nil && ctx.Err() != nil && blocked != "" {
			err = fmt.Errorf("%w: %s", err, blocked)
		}
	}()
	for backoff := initialBackoff; ; backoff = min(2*backoff, maxBackoff) {
		var server *pgconn.PgError
		if err := try(); !errors.As(err, &server) || server.Code != lockNotAvailable && server.Code != deadlockDetected {
			return err
		}
		sessions, err := blockingSessions(ctx, conn)
		if err != nil {
			return err
		}
		blocked = "the schema cannot be changed while the queue's tables are in use: " + cmp.Or(sessions, "the blocking session could not be identified")
		notify(blocked)
		for end, known := time.Now().Add(backoff), sessions != ""; time.Now().Before(end) && (sessions != "" || !known); {
			if sessions, err = blockingSessions(ctx, conn); err != nil {
				return err
			}
		}
	}
}

func orLog(ctx context.Context, notify func(text string)) func(text string) {
	if notify != nil {
		return notify
	}
	return func(text string) { slog.WarnContext(ctx, "pgqueue: "+text) }
}

// blockingSessions describes the transactions that hold locks on the queue's tables for at least 200 ms, or returns "" if there are none.
// The query itself takes 200 ms, so retryOnLockTimeout can call it in a loop without sleeping.
func blockingSessions(ctx context.Context, conn *pgx.Conn) (sessions string, err error) {
	query, err := script{}.render("in the way")
	if err != nil {
		return "", err
	}
	err = withMigrationTx(ctx, conn, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, "select coalesce(("+query+"), '')").Scan(&sessions)
	})
	if err != nil {
		return "", fmt.Errorf("find blocking sessions: %w", err)
	}
	return sessions, nil
}
