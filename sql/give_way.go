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
	// lockTimeout is how long a change of the schema waits for a lock, and with it every call that comes to the same table meanwhile. It is
	// longer than the server's deadlock_timeout, after which the server ends an autovacuum that is in the way.
	lockTimeout = "1500ms"

	firstRest, longestRest = time.Second, time.Minute

	lockNotAvailable, deadlockDetected = "55P03", "40P01"
)

// giveWay tries to change the schema until nobody keeps it from the locks that this takes. After each try in vain the queue has a rest, which ends
// early when those who were in the way are gone. notify is told who they are; nil logs it.
func giveWay(ctx context.Context, conn *pgx.Conn, notify func(text string), try func() error) (err error) {
	notify = orLog(ctx, notify)
	blocked := ""
	defer func() {
		if err != nil && ctx.Err() != nil && blocked != "" {
			err = fmt.Errorf("%w: %s", err, blocked)
		}
	}()
	for rest := firstRest; ; rest = min(2*rest, longestRest) {
		var server *pgconn.PgError
		if err := try(); !errors.As(err, &server) || server.Code != lockNotAvailable && server.Code != deadlockDetected {
			return err
		}
		who, err := inTheWay(ctx, conn)
		if err != nil {
			return err
		}
		blocked = "the schema cannot be changed while the queue's tables are in use: " + cmp.Or(who, "the blocking session could not be identified")
		notify(blocked)
		for end, known := time.Now().Add(rest), who != ""; time.Now().Before(end) && (who != "" || !known); {
			if who, err = inTheWay(ctx, conn); err != nil {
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

// inTheWay takes a moment. It returns "" when nobody is.
func inTheWay(ctx context.Context, conn *pgx.Conn) (who string, err error) {
	query, err := script{}.render("in the way")
	if err != nil {
		return "", err
	}
	err = pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, pinned); err != nil {
			return err
		}
		return tx.QueryRow(ctx, "select coalesce(("+query+"), '')").Scan(&who)
	})
	if err != nil {
		return "", fmt.Errorf("find blocking sessions: %w", err)
	}
	return who, nil
}
