package pgqueue

import (
	"fmt"
	"io"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// The enqueues of a failed batch are resent only if the error proves that nothing was committed. A FATAL error or a broken connection does
// not prove that, because the session may have ended after the commit but before the response.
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
