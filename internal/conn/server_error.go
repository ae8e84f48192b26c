package conn

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	codeReadOnly           = "25006"
	codeTooManyConnections = "53300"
	codeLockTimeout        = "55P03"
)

// ServerError returns the fields of a PostgreSQL error from any driver, or nil for other errors.
func ServerError(err error) *pgconn.PgError {
	if err == nil {
		return nil
	}
	var (
		native *pgconn.PgError
		bun    interface{ Field(byte) string }
		pq     interface{ Get(byte) string }
		other  interface{ SQLState() string }
		field  func(byte) string // returns an error field by its code in the wire protocol
	)
	switch {
	case errors.As(err, &native):
		return native
	case errors.As(err, &bun):
		field = bun.Field
	case errors.As(err, &pq):
		field = pq.Get
	case errors.As(err, &other):
		return &pgconn.PgError{Code: other.SQLState(), Message: err.Error()}
	default:
		return nil
	}
	return &pgconn.PgError{
		Severity: field('S'), SeverityUnlocalized: field('V'),
		Code: field('C'), Message: field('M'), Detail: field('D'), Hint: field('H'), ConstraintName: field('n'), Routine: field('R'),
	}
}

// Unavailable reports whether err is an outage, as docs/clients/protocol.md defines it. An outage says nothing about the call, which may
// succeed if it is repeated.
func Unavailable(err error) bool {
	// The classes are insufficient resources, operator intervention and system errors.
	return Unreachable(err) || hasCode(err, "53", "57", "58", codeLockTimeout)
}

// Unreachable reports whether err is an outage in which the call had no working session on the primary. The other outages, such as a full
// disk or a lock timeout, are the reply of a session that is still usable.
func Unreachable(err error) bool {
	server := ServerError(err)
	if server == nil || server.Code == "" {
		return err != nil
	}
	severity := cmp.Or(server.SeverityUnlocalized, server.Severity) // some poolers and drivers have only the latter
	// Class 08 is connection exceptions, and 57P covers shutdown, crash and startup.
	return severity == "FATAL" || severity == "PANIC" || hasCode(err, "08", "57P", codeTooManyConnections, codeReadOnly)
}

// poolerFull matches the messages of PgBouncer and Supavisor, which have no SQLSTATE for their connection limits.
var poolerFull = regexp.MustCompile(`(?i)no more connections allowed|max client(s| connections) reached`)

// full reports whether the server or a pooler has refused a connection because it is at its limit.
func full(err error) bool {
	server := ServerError(err)
	return server != nil && (server.Code == codeTooManyConnections || poolerFull.MatchString(server.Message))
}

func readOnly(err error) bool { return sqlState(err) == codeReadOnly }

// hasCode reports whether the SQLSTATE of err begins with one of the prefixes.
func hasCode(err error, prefixes ...string) bool {
	code := sqlState(err)
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(code, prefix) })
}

func sqlState(err error) string {
	if server := ServerError(err); server != nil {
		return server.Code
	}
	return ""
}

// Denied reports whether the role lacks a privilege for the call that returned err.
func Denied(err error) bool {
	server := ServerError(err)
	return server != nil && server.Code == codeInsufficientPrivilege
}
