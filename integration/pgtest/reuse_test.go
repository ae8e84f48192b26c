package pgtest

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// ownKind returns an option that only the calling test uses, so that its subtests get each other's database.
func ownKind(t *testing.T) Option {
	t.Helper()
	if os.Getenv(CitusURLEnv) != "" {
		t.Skip("databases are not reused on Citus")
	}
	return WithSetup("create sequence app.counter; create table app.seeded as select 1 as id -- " + t.Name() + time.Now().String() + "\n")
}

func execute(t *testing.T, conn *pgx.Conn, sql string) {
	t.Helper()
	if _, err := conn.Exec(t.Context(), sql); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

func TestDatabaseAndSessionAreReset(t *testing.T) {
	t.Parallel()
	kind := ownKind(t)
	var name string
	var pid uint32
	var leftOpen *pgx.Conn
	t.Run("first", func(t *testing.T) {
		db := New(t, kind)
		conn := db.Conn(t, RuntimeParam("application_name", "first"), RuntimeParam("lock_timeout", "7s"))
		name, pid = db.Name, conn.PgConn().PID()
		execute(t, conn, `insert into app.thing values (1); select nextval('app.counter'), pg_advisory_lock(1);
			set work_mem = '7MB'; listen news; prepare mine as select 1; set role pg_monitor`)
		var err error
		if leftOpen, err = pgx.Connect(t.Context(), db.URL()); err != nil {
			t.Fatal(err)
		}
		execute(t, leftOpen, "begin; insert into app.thing values (2)")
	})
	t.Run("second", func(t *testing.T) {
		db := New(t, kind)
		conn := db.Conn(t, RuntimeParam("application_name", "me"))
		if db.Name != name || conn.PgConn().PID() != pid || value[uint32](t, conn, "select pg_backend_pid()") != pid {
			t.Fatalf("got session %d of %s, want session %d of %s again", conn.PgConn().PID(), db.Name, pid, name)
		}
		for _, condition := range []string{
			"not exists (select from app.thing)",
			"(select count(*) from app.seeded) = 1",
			"nextval('app.counter') = 1",
			"not exists (select from pg_locks where locktype = 'advisory' and pid = pg_backend_pid())",
			"current_setting('work_mem') <> '7MB'",
			"current_setting('application_name') = 'me'",
			"not exists (select from pg_listening_channels())",
			"not exists (select from pg_prepared_statements where name = 'mine')",
			"current_setting('lock_timeout') = '0'",
			"current_user = session_user",
		} {
			if !value[bool](t, conn, "select "+condition) {
				t.Errorf("false: %s", condition)
			}
		}
		if _, err := leftOpen.Exec(t.Context(), "commit"); err == nil {
			t.Error("a session of the first test is still open")
		}
		if other := New(t, kind); other.Name == name {
			t.Error("the database was given out twice")
		}
	})
}

func TestChangedDatabaseIsDropped(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, change := range []string{
		"create function app.f() returns int return 1",
		"drop table app.seeded",
		"drop sequence app.counter",
		"alter table app.thing alter id set default 1",
		"grant select on app.thing to public",
		"update app.seeded set id = 2",
		"insert into app.thing values (1); analyze app.thing",
		"insert into app.thing select generate_series(1, 150000)",
		"do $$ begin execute format('alter database %I set work_mem = 777', current_database()); end $$",
		"do $$ begin execute format('alter database %I connection limit 50', current_database()); end $$",
	} {
		t.Run(change, func(t *testing.T) {
			kind := ownKind(t)
			var name string
			t.Run("change", func(t *testing.T) {
				db := New(t, kind)
				name = db.Name
				execute(t, db.Conn(t), change)
			})
			if value[bool](t, New(t).Conn(t), "select exists (select from pg_database where datname = $1)", name) {
				t.Error("the database was kept")
			}
		})
	}
}

// Each case ends a connection. The next connection must be a new session.
func TestSessionIsNotReused(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	orderly := func(t *testing.T, conn *pgx.Conn) {
		if err := conn.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		options []Option
		end     func(t *testing.T, db *DB, conn *pgx.Conn)
	}{
		"private": {[]Option{Private()}, func(t *testing.T, _ *DB, conn *pgx.Conn) { orderly(t, conn) }},
		"in a transaction": {nil, func(t *testing.T, _ *DB, conn *pgx.Conn) {
			execute(t, conn, "begin")
			orderly(t, conn)
		}},
		"socket closed": {nil, func(t *testing.T, _ *DB, conn *pgx.Conn) {
			if err := conn.PgConn().Conn().Close(); err != nil {
				t.Fatal(err)
			}
		}},
		"results unread": {nil, func(t *testing.T, _ *DB, conn *pgx.Conn) {
			conn.PgConn().Exec(t.Context(), "select 1")
			orderly(t, conn)
		}},
		"terminated while parked": {nil, func(t *testing.T, db *DB, conn *pgx.Conn) {
			other := db.Conn(t)
			orderly(t, conn)
			value[bool](t, other, "select pg_terminate_backend($1)", int(conn.PgConn().PID()))
		}},
		"pretended to be Citus": {nil, func(t *testing.T, _ *DB, conn *pgx.Conn) {
			execute(t, conn, "set citus.version = 'test'")
			orderly(t, conn)
		}},
		"login settings changed": {nil, func(t *testing.T, db *DB, conn *pgx.Conn) {
			execute(t, conn, "alter database "+db.Name+" set work_mem = 777")
			orderly(t, conn)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			db := New(t, c.options...)
			named := RuntimeParam("pgtest.own", "session") // which no other session has
			conn := db.Conn(t, named)
			c.end(t, db, conn)
			if value[uint32](t, db.Conn(t, named), "select pg_backend_pid()") == conn.PgConn().PID() {
				t.Error("the session was reused")
			}
		})
	}
}

// If a write takes long, as the first one can, pgx starts to read concurrently.
func TestReadWaitsForTheFirstWrite(t *testing.T) {
	t.Parallel()
	client, server := net.Pipe()
	conn := newClientConn(&database{}, func(context.Context, string, string) (net.Conn, error) { return client, nil }, "unix", "test")
	go func() {
		if _, err := conn.Write([]byte("?")); err != nil {
			t.Error(err)
		}
	}()
	go func() {
		if _, err := io.CopyN(server, server, 1); err != nil {
			t.Error(err)
		}
	}()
	if n, err := conn.Read(make([]byte, 1)); n != 1 || err != nil {
		t.Errorf("read %d bytes, %v", n, err)
	}
}

func TestPoolCannotOutliveItsTest(t *testing.T) {
	t.Parallel()
	var config *pgx.ConnConfig
	kind := ownKind(t)
	t.Run("owner", func(t *testing.T) { config = New(t, kind).Conn(t).Config() })
	if _, err := pgx.ConnectConfig(t.Context(), config); !errors.Is(err, errLoanEnded) {
		t.Errorf("connecting after the test: %v", err)
	}
}
