// Package shrink repeats a batch with fewer tasks if it exceeds the session's statement_timeout.
package shrink

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// DefaultSize is the number of tasks in a batch until one times out.
const DefaultSize = 1000

// Run calls batch with *size. After each statement timeout, it lowers *size and calls batch again, until one task has timed out alone.
func Run(size *int, batch func(size int) error) error {
	for {
		err := batch(*size)
		if *size <= 1 || !timedOut(err) {
			return err
		}
		*size = max(*size/10, 1)
	}
}

// timedOut reads the message, because a cancellation by an operator has the same SQLSTATE.
func timedOut(err error) bool {
	var server *pgconn.PgError
	return errors.As(err, &server) && server.Code == "57014" && strings.Contains(server.Message, "statement timeout")
}
