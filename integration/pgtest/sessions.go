package pgtest

import (
	"errors"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

// parkedName is the application_name of a session that waits for its next client.
const parkedName = "pgtest parked"

// resetSession is DISCARD ALL without DISCARD PLANS.
const resetSession = `close all; set session authorization default; reset all; deallocate all; unlisten *;
	select pg_catalog.pg_advisory_unlock_all(); discard temp; discard sequences`

// loginSettings selects the ALTER DATABASE and ALTER ROLE settings that a new session would get.
const loginSettings = `select coalesce(pg_catalog.array_agg(s.setconfig::text order by s.setdatabase, s.setrole)::text, '')
	from pg_catalog.pg_db_role_setting s
	where s.setdatabase in (0, (select d.oid from pg_catalog.pg_database d where d.datname = pg_catalog.current_database()))
		and s.setrole in (0, pg_catalog.to_regrole(pg_catalog.quote_ident(session_user)))`

// session is a server session that can serve one client after another. A new session spends about 50 ms on its first task, loading the
// catalog and compiling functions, and about 3 ms on each later one.
type session struct {
	socket   net.Conn
	database *database
	startup  string // the parameters of its startup message, except the adjustable ones
	greeting []byte // the server's answer to that message, from AuthenticationOk to ReadyForQuery
}

// parked holds the sessions that have no client. They count against max_connections.
var parked = lru[session]{max: 80}

// park resets the session and keeps it for the next client. A session that cannot be reset, for example because a test has terminated it,
// is closed.
func (s *session) park() error {
	query := resetSession + "; set application_name = '" + parkedName + `';
		select pg_catalog.current_setting('application_name') where pg_catalog.current_setting('citus.version', true) is null`
	// Another answer means that the client has left results unread, or has set citus.version to reach the functions' branches for Citus.
	// RESET leaves such a setting empty instead of undefined, so the session would keep taking those branches.
	if name, err := s.ask(query); err != nil || name != parkedName {
		return s.socket.Close()
	}
	if evicted := parked.put(s); evicted != nil {
		return evicted.close()
	}
	return nil
}

// adjustable lists the startup parameters that tests vary most. A session need not have started with a client's values of these, because
// they are set when the client takes it. Fewer sessions then do all the work, and have compiled more of the functions.
var adjustable = []string{"application_name", "default_transaction_isolation", "lock_timeout", "statement_timeout"}

// takeAdjustable removes the adjustable parameters from a client's, and returns the statements that give them their values.
func (d *database) takeAdjustable(parameters map[string]string) (statements string) {
	for i, name := range adjustable {
		value, given := parameters[name]
		if !given {
			value = d.defaults[i]
		}
		delete(parameters, name)
		statements += "set " + name + " = '" + strings.ReplaceAll(value, "'", "''") + "'; "
	}
	return statements
}

// unpark returns a parked session that has the given startup parameters, after running the statements in settings, or nil.
func unpark(d *database, startup, settings string) (*session, error) {
	for {
		s := parked.take(func(s *session) bool { return s.database == d && s.startup == startup })
		if s == nil {
			return nil, nil
		}
		if found, err := s.ask(settings + loginSettings); err == nil && found == d.loginSettings {
			return s, nil
		}
		// A test has terminated the session, or has changed what a login sets.
		if err := s.socket.Close(); err != nil {
			return nil, err
		}
	}
}

// closeParked closes the parked sessions of a database.
func closeParked(d *database) (err error) {
	for {
		s := parked.take(func(s *session) bool { return s.database == d })
		if s == nil {
			return err
		}
		err = errors.Join(err, s.close())
	}
}

// close ends an idle session.
func (s *session) close() error {
	_, _ = s.socket.Write(terminate) // fails if a test has terminated the session already
	return s.socket.Close()
}

// ask runs statements and returns the first column of the last row.
func (s *session) ask(statements string) (last string, err error) {
	if err := s.socket.SetDeadline(time.Now().Add(WaitTimeout)); err != nil {
		return "", err
	}
	frontend := pgproto3.NewFrontend(s.socket, s.socket)
	frontend.Send(&pgproto3.Query{String: statements})
	if err := frontend.Flush(); err != nil {
		return "", err
	}
	for {
		message, err := frontend.Receive()
		if err != nil {
			return "", err
		}
		switch message := message.(type) {
		case *pgproto3.DataRow:
			if len(message.Values) > 0 {
				last = string(message.Values[0])
			}
		case *pgproto3.ErrorResponse:
			return "", errors.New(message.Message)
		case *pgproto3.ReadyForQuery:
			return last, s.socket.SetDeadline(time.Time{})
		}
	}
}
