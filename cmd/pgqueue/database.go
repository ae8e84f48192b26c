package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

const (
	databaseEnv = "DATABASE_URL"
	// requireDatabaseEnv names an environment variable that, if set, makes a missing database URL an error instead of starting the
	// development server. The container image sets it.
	requireDatabaseEnv = "PGQUEUE_REQUIRE_DATABASE"
)

// givenURL returns the database URL from the flag or else the environment, or "" if neither has one.
func (a *app) givenURL() string { return cmp.Or(a.databaseURL, os.Getenv(databaseEnv)) }

// withURL runs f with the database's URL. If none is configured, it uses the CLI's local development server (see package devserver) and
// keeps it running until f returns. If migrateServer is true, it first installs or upgrades the schema on that server. It never migrates a
// configured database.
func (a *app) withURL(ctx context.Context, migrateServer bool, f func(url string) error) (err error) {
	if url := a.givenURL(); url != "" {
		return f(url)
	}
	if os.Getenv(withheldEnv) != "" {
		return usagef("commands run by pgqueue work do not inherit its database: start the worker with --env %s, or pass --database-url", databaseEnv)
	}
	if os.Getenv(requireDatabaseEnv) != "" {
		return usagef("no database: set %s or pass --database-url", databaseEnv)
	}
	server, err := devserver.Open(ctx, devserver.Options{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	a.note("no --database-url and no DATABASE_URL: using the development server in " + server.DataDir)
	if migrateServer {
		if err := migrate(ctx, server.URL); err != nil {
			return err
		}
	}
	return f(server.URL)
}

// note writes an informational message to stderr, where it does not mix with the command's output.
func (a *app) note(text string) {
	if !a.json {
		text = "pgqueue: " + printable(text)
		if width := terminalWidth(a.errOut); width > 0 {
			text = indent(wrap(text, width-2, 0), 2)
		}
		fmt.Fprintln(a.errOut, text)
		return
	}
	line, err := json.Marshal(map[string]string{"note": text})
	if err != nil {
		panic(err) // strings always marshal
	}
	fmt.Fprintln(a.errOut, string(line))
}

// withClient runs f with a client for the configured database or, if there is none, for the development server (see withURL).
func (a *app) withClient(ctx context.Context, f func(c *pgqueue.Client) error) error {
	return a.withURL(ctx, true, func(url string) error {
		config, err := conn.ParseURL(url)
		if err != nil {
			return err
		}
		pgqueue.ConfigureFailover(config)
		config.MaxConns = max(config.MaxConns, int32(a.concurrency))
		pool, err := pgxpool.NewWithConfig(ctx, config)
		if err != nil {
			return err
		}
		defer pool.Close()
		a.pool = pool
		log := slog.New(withoutGrantAdvice{a.log.Handler()})
		client, err := pgqueue.NewClient(ctx, pool, pgqueue.Config{Namespace: a.namespace, Logger: log, Release: a.release})
		if err != nil {
			return err
		}
		return f(client)
	})
}

// withConn runs f on a new connection, after applying changes to the connection's configuration. Unlike withClient, it does not need the
// schema to be installed.
func withConn(ctx context.Context, url string, f func(conn *pgx.Conn) error, changes ...func(*pgx.ConnConfig)) (err error) {
	db, err := conn.Connect(ctx, url, changes...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close(context.WithoutCancel(ctx))) }()
	return f(db)
}

func migrate(ctx context.Context, url string) error {
	return withConn(ctx, url, func(conn *pgx.Conn) error { return sql.Migrate(ctx, conn) })
}
