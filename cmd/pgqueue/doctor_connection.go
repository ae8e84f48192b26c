package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql"
)

// What follows is what only a client can see.

const sessionState = "select pg_catalog.pg_backend_pid(), extract(epoch from pg_catalog.clock_timestamp())::float8" //sql:connection

// throughPoolers makes a connection leave nothing on the server that another client of a transaction pooler would stumble over.
func throughPoolers(config *pgx.ConnConfig) { config.DefaultQueryExecMode = pgx.QueryExecModeExec }

// session is one look at the other end of a connection.
type session struct {
	process uint32
	took    time.Duration
	// ahead is how far the server's clock is before ours, give or take half of took.
	ahead time.Duration
}

func lookAtSession(ctx context.Context, conn *pgx.Conn) (s session, err error) {
	var seconds float64
	begun := time.Now()
	err = conn.QueryRow(ctx, sessionState).Scan(&s.process, &seconds)
	s.took = time.Since(begun)
	s.ahead = time.UnixMicro(int64(seconds * 1e6)).Sub(begun.Add(s.took / 2))
	return s, err
}

func checkVersion(version int) (pgqueue.Finding, error) {
	f := pgqueue.Finding{CheckName: "program", Severity: pgqueue.SeverityOK}
	own, err := sql.Version()
	if err != nil {
		return f, err
	}
	switch {
	case version < own:
		remedy := "`pgqueue migrate`"
		f.Severity, f.Remedy = pgqueue.SeverityWarning, &remedy
		f.Description = fmt.Sprintf("The schema is at version %d, but this binary requires version %d.", version, own)
	case version > own:
		f.Description = fmt.Sprintf("The schema is at version %d, newer than this binary's (%d).", version, own)
	default:
		f.Description = fmt.Sprintf("This binary and the database both use schema version %d.", version)
	}
	return f, nil
}

// checkConnection tells how far away the server is, in time and in what stands between.
func checkConnection(ctx context.Context, url string, conn *pgx.Conn) ([]pgqueue.Finding, error) {
	const looks = 5
	var nearest session
	for i := range looks {
		s, err := lookAtSession(ctx, conn)
		if err != nil {
			return nil, err
		}
		if i == 0 || s.took < nearest.took {
			nearest = s
		}
	}
	between, err := checkPooler(ctx, url, conn)
	return []pgqueue.Finding{
		{CheckName: "connection", Severity: pgqueue.SeverityOK, Description: fmt.Sprintf("%s; a round trip takes %s.", between, short(nearest.took))},
		{CheckName: "clock", Severity: pgqueue.SeverityOK, Description: clockDifference(nearest)},
	}, err
}

func clockDifference(s session) string {
	switch difference := s.ahead.Abs(); {
	case difference <= max(s.took, 10*time.Millisecond):
		return "The local and server clocks agree."
	case s.ahead < 0:
		return fmt.Sprintf("The server's clock is %s behind this machine's. The queue uses only the server's.", short(difference))
	default:
		return fmt.Sprintf("The server's clock is %s ahead of this machine's. The queue uses only the server's.", short(difference))
	}
}

// checkPooler sees a pooler by its process id, which is not that of the server's process. Behind a transaction pooler a second
// connection gets the server's process of the first, which is idle.
func checkPooler(ctx context.Context, url string, conn *pgx.Conn) (string, error) {
	first, err := lookAtSession(ctx, conn)
	if err != nil || first.process == conn.PgConn().PID() {
		return "Direct", err
	}
	between := "Through a session pooler"
	err = withConn(ctx, url, func(other *pgx.Conn) error {
		second, err := lookAtSession(ctx, other)
		if err == nil && second.process == first.process {
			between = "Through a transaction pooler (see docs/pooler.md)"
		}
		return err
	}, throughPoolers)
	return between, err
}

// short writes a time span in milliseconds, or in seconds when it is long.
func short(d time.Duration) string {
	if d >= time.Second {
		return fmt.Sprintf("%.1f s", d.Seconds())
	}
	return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond))
}
