// Package shrink repeats a batch with fewer tasks if it exceeds the session's statement_timeout.
package shrink

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/pgqueue/pgqueue/gen"
)

// DefaultSize is the number of tasks in a batch until one times out.
const DefaultSize = 1000

// Run calls batch with *size. After each statement timeout, it lowers *size and calls batch again, until one task has timed out alone.
//
// A cancellation by an operator has the same SQLSTATE, and the server may translate the message. So unless the message names the timeout,
// Run compares the batch's duration with the result of timeout.
func Run(ctx context.Context, size *int, timeout func(context.Context) (time.Duration, error), batch func(size int) error) error {
	for {
		began := time.Now()
		err := batch(*size)
		took := time.Since(began)
		server, ok := errors.AsType[*pgconn.PgError](err)
		if !ok || server.Code != "57014" || *size <= 1 || ctx.Err() != nil {
			return err
		}
		if !strings.Contains(server.Message, "statement timeout") {
			limit, readErr := timeout(ctx)
			if readErr != nil {
				return errors.Join(err, readErr)
			}
			if limit == 0 || took < limit {
				return err
			}
		}
		*size = max(*size/10, 1)
	}
}

// Timeout returns the statement_timeout of db, or 0 if it has none.
func Timeout(ctx context.Context, db gen.DB) (time.Duration, error) {
	const query = "select setting::bigint from pg_catalog.pg_settings where name = 'statement_timeout'" //sql:connection
	rows, err := db.Query(ctx, query)
	if err != nil {
		return 0, err
	}
	milliseconds, err := pgx.CollectOneRow(rows, pgx.RowTo[int64])
	return time.Duration(milliseconds) * time.Millisecond, err
}
