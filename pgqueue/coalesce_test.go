package pgqueue

import (
	"fmt"
	"io"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// A batch is resent only if it is certain that none of it was committed. A session can be terminated between its commit and the response.
func TestRolledBack(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		&pgconn.PgError{SeverityUnlocalized: "ERROR", Code: "P0001"}:                           true,
		fmt.Errorf("wrapped: %w", &pgconn.PgError{SeverityUnlocalized: "ERROR"}):               true,
		&Error{err: ErrInvalidArgument, server: &pgconn.PgError{SeverityUnlocalized: "ERROR"}}: true,
		&pgconn.PgError{SeverityUnlocalized: "FATAL", Code: "57P01"}:                           false,
		io.ErrUnexpectedEOF: false,
		nil:                 false,
	} {
		if got := rolledBack(err); got != want {
			t.Errorf("%v: %t", err, got)
		}
	}
}
