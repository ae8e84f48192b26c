package conn

// A worker's connections copy the settings of the application's pool. This file undoes those that would keep them from working.

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"
	"github.com/jackc/pgx/v5/pgxpool"
)

// override applies changes to each connection's settings, after the application's BeforeConnect hook has made its own.
func override(config *pgxpool.Config, changes ...func(*pgx.ConnConfig)) {
	before := config.BeforeConnect
	config.BeforeConnect = func(ctx context.Context, c *pgx.ConnConfig) error {
		if before != nil {
			if err := before(ctx, c); err != nil {
				return err
			}
		}
		for _, change := range changes {
			change(c)
		}
		return nil
	}
}

// interruptAtOnce restores pgx's default reaction to the end of a context. A delay would extend every timeout and the shutdown.
func interruptAtOnce(c *pgx.ConnConfig) {
	c.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
		return &pgconn.DeadlineContextWatcherHandler{Conn: conn.Conn()}
	}
}

// bufferNotifications makes pgx keep notifications for WaitForNotification, which it does only if there is no callback.
func bufferNotifications(c *pgx.ConnConfig) { c.OnNotification = nil }
