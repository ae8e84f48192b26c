package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql"
)

// The checks in this file need facts that only the client has, such as its clock, so the SQL function pgqueue.diagnose cannot run them.

const serverTime = "select extract(epoch from pg_catalog.clock_timestamp())::float8" //sql:connection

const isExtension = "select exists (select from pg_catalog.pg_extension e where e.extname = 'pgqueue')" //sql:connection

// disablePreparedStatements disables named prepared statements. Behind a transaction pooler, they would remain in a server session that
// other clients use.
func disablePreparedStatements(config *pgx.ConnConfig) {
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
}

// session is one measurement of a connection: its round-trip time and clock offset.
type session struct {
	took time.Duration
	// clockOffset is how far the server's clock is ahead of the local clock. Its error is at most half the round-trip time, took.
	clockOffset time.Duration
}

func sampleSession(ctx context.Context, conn *pgx.Conn) (s session, err error) {
	var seconds float64
	start := time.Now()
	err = conn.QueryRow(ctx, serverTime).Scan(&seconds)
	s.took = time.Since(start)
	s.clockOffset = time.UnixMicro(int64(seconds * 1e6)).Sub(start.Add(s.took / 2))
	return s, err
}

// checkVersion compares the schema's version and functions with those of this binary.
func checkVersion(ctx context.Context, conn *pgx.Conn, version int) (pgqueue.Finding, error) {
	f := pgqueue.Finding{CheckName: "program", Severity: pgqueue.SeverityOK}
	own, err := sql.Version()
	if err != nil {
		return f, err
	}
	missing, err := sql.MissingFunctions(ctx, conn)
	if err != nil {
		return f, err
	}
	switch {
	case len(missing) > 0:
		f.Severity, f.Remedy = pgqueue.SeverityWarning, new("`pgqueue migrate`, as the schema's owner")
		f.Description = fmt.Sprintf("The schema is at version %d, but lacks these functions: %s.", version, strings.Join(missing, ", "))
	case version < own:
		remedy, err := upgradeRemedy(ctx, conn)
		if err != nil {
			return f, err
		}
		f.Severity, f.Remedy = pgqueue.SeverityWarning, &remedy
		f.Description = fmt.Sprintf("The schema is at version %d, but this binary requires version %d.", version, own)
	case version > own:
		f.Description = fmt.Sprintf("The schema is at version %d, newer than this binary's (%d).", version, own)
		oldest, err := gen.OldestClientVersion(ctx, conn)
		if err != nil {
			return f, err
		}
		if oldest > own {
			f.Severity, f.Remedy = pgqueue.SeverityWarning, new(fmt.Sprintf("Update pgqueue to 0.%d or newer", oldest))
		}
	default:
		f.Description = fmt.Sprintf("This binary and the database both use schema version %d.", version)
	}
	return f, nil
}

// upgradeRemedy says how to upgrade the schema, which depends on how it was installed. The older schema has no function that could tell.
func upgradeRemedy(ctx context.Context, conn *pgx.Conn) (string, error) {
	var extension bool
	if err := conn.QueryRow(ctx, isExtension).Scan(&extension); err != nil {
		return "", err
	}
	if extension {
		return "Install the new files of the extension on the server. Run `alter extension pgqueue update`, then `select pgqueue.renew_grants()`", nil
	}
	return "`pgqueue migrate`", nil
}

// checkConnection returns findings on the round-trip time, the server's clock offset and any pooler. It uses the fastest of several
// samples, because the error of the measured offset grows with the round-trip time.
func checkConnection(ctx context.Context, url string, conn *pgx.Conn) ([]pgqueue.Finding, error) {
	const samples = 5
	var fastest session
	for i := range samples {
		s, err := sampleSession(ctx, conn)
		if err != nil {
			return nil, err
		}
		if i == 0 || s.took < fastest.took {
			fastest = s
		}
	}
	route, err := checkPooler(ctx, url, conn)
	return []pgqueue.Finding{
		{CheckName: "connection", Severity: pgqueue.SeverityOK, Description: fmt.Sprintf("%s; a round trip takes %s.", route, formatShortDuration(fastest.took))},
		{CheckName: "clock", Severity: pgqueue.SeverityOK, Description: clockDifference(fastest)},
	}, err
}

func clockDifference(s session) string {
	switch difference := s.clockOffset.Abs(); {
	case difference <= max(s.took, 10*time.Millisecond):
		return "The local and server clocks agree."
	case s.clockOffset < 0:
		return fmt.Sprintf("The server's clock is %s behind this machine's. The queue uses only the server's.", formatShortDuration(difference))
	default:
		return fmt.Sprintf("The server's clock is %s ahead of this machine's. The queue uses only the server's.", formatShortDuration(difference))
	}
}

// checkPooler returns a description of how db reaches the server: directly, through a session pooler or through a transaction pooler.
func checkPooler(ctx context.Context, url string, db *pgx.Conn) (string, error) {
	pooled, shared, err := conn.DetectPooler(ctx, db, func(ctx context.Context, f func(*pgx.Conn) error) error { return withConn(ctx, url, f) })
	switch {
	case shared:
		return "Through a transaction pooler (see docs/operate/pooler.md)", err
	case pooled:
		return "Through a session pooler", err
	}
	return "Direct", err
}

// formatShortDuration formats a duration in milliseconds, or in seconds from one second up.
func formatShortDuration(d time.Duration) string {
	if d >= time.Second {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond))
}
