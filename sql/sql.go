// Package sql embeds and installs the queue's schema: numbered tern migrations, the last of which installs the
// PL/pgSQL functions. It is separate from package pgqueue so that clients need not link the migrator.
package sql

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/tern/v2/migrate"

	"github.com/pgqueue/pgqueue/functions"
)

//go:embed *.sql
var migrations embed.FS

const (
	// VersionTable is the table that records the latest applied migration.
	VersionTable = "pgqueue.schema_migration"

	// functionsPlaceholder is the placeholder that marks where a migration installs the functions.
	functionsPlaceholder = "{{ .functions }}"

	minimumServer = 140000
	// migrationPrelude is prepended to every migration, so that the migration neither depends on the caller's search path nor waits long
	// for a lock. The prelude has no line break, so that line numbers in errors match the migration's file.
	migrationPrelude = "set local search_path = pg_catalog, pg_temp; set local lock_timeout = '" + lockTimeout + "'; "
)

// ErrSchemaTooNew is returned if the database was migrated by a newer, incompatible release.
var ErrSchemaTooNew = errors.New("PQ010 schema too new")

type migration struct {
	name   string
	source string
	text   string // the rendered SQL that is executed
	// functions is the SQL that creates all functions. It is set only for the newest migration, which installs them.
	functions     string
	functionFiles fs.FS // the templates from which functions was rendered
	after         []afterStep
}

// load reads the embedded migrations and returns them in order, with their SQL ready to run. Only the newest migration installs the SQL
// functions, even if older ones have the placeholder, because the current functions need the newest tables.
func load() ([]migration, error) {
	text, err := renderFunctions()
	if err != nil {
		return nil, fmt.Errorf("load functions: %w", err)
	}
	names, err := migrationNames()
	if err != nil {
		return nil, err
	}
	loaded := make([]migration, len(names))
	for i, name := range names {
		if !strings.HasPrefix(name, fmt.Sprintf("%03d_", i+1)) {
			return nil, fmt.Errorf("migration %s: its number should be %03d", name, i+1)
		}
		source, err := migrations.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read migration: %w", err)
		}
		loaded[i] = migration{name: name, source: string(source), text: migrationPrelude + strings.ReplaceAll(string(source), functionsPlaceholder, "")}
	}
	newest := &loaded[len(loaded)-1]
	before, after, _ := strings.Cut(newest.source, functionsPlaceholder)
	newest.functions, newest.text = text, migrationPrelude+before+"\n"+text+after
	newest.functionFiles = functions.Files
	return loaded, loadAfterSteps(afterFiles, loaded)
}

// renderFunctions returns the SQL that creates all functions. The result is cached, because rendering it parses hundreds of templates.
var renderFunctions = sync.OnceValues(func() (string, error) {
	code, err := migrate.LoadCodePackage(functions.Files)
	if err != nil {
		return "", err
	}
	return code.Eval(nil)
})

// migrationNames returns the file names of the embedded migrations, in order.
func migrationNames() ([]string, error) {
	names, err := fs.Glob(migrations, "*.sql")
	if err != nil {
		return nil, fmt.Errorf("list migrations: %w", err)
	}
	return names, nil
}

// Version returns the number of the latest embedded migration.
func Version() (int, error) {
	names, err := migrationNames()
	return len(names), err
}

// Migrate installs the schema or upgrades it to [Version]. It is idempotent and safe to run concurrently. A newer schema is left unchanged,
// and ErrSchemaTooNew is returned if that schema is incompatible. If a schema of that version lacks functions, its owner installs them
// again. Other roles only get a message. If pgqueue is installed as an extension, Migrate cannot upgrade it, and fails if it is older.
//
// Migrate requires PostgreSQL 14 or newer and UTF8 encoding. The settings of conn are left unchanged. If conn goes through a connection
// pooler, Migrate opens a second connection with the same configuration while it changes the schema.
//
// Migrate lifts the timeouts that conn inherits from its role, database or server, except for index builds through a pooler. A
// statement_timeout or transaction_timeout from the connection's options or from SET applies. Use ctx to limit the whole migration.
//
// The queue can stay in use. If a long transaction blocks the migration, Migrate backs off so that enqueues and workers are not held up. It
// logs the blocking session with slog and retries until ctx is done.
func Migrate(ctx context.Context, conn *pgx.Conn) error { return MigrateNotify(ctx, conn, nil) }

// MigrateNotify is like Migrate, but passes its messages to notify. The messages report blocking sessions, settings that the upgrade has
// changed, your own database objects that the upgrade affects, unfinished steps, and problems with logical replication.
func MigrateNotify(ctx context.Context, conn *pgx.Conn, notify func(text string)) error {
	_, _, err := MigrateVersions(ctx, conn, notify)
	return err
}

// MigrateVersions is like MigrateNotify, but also returns the schema's version before and after. Unlike [InstalledVersion], it waits for
// a concurrent upgrade regardless of the role's timeouts.
func MigrateVersions(ctx context.Context, conn *pgx.Conn, notify func(text string)) (before, after int, err error) {
	loaded, err := load()
	if err != nil {
		return 0, 0, err
	}
	return migrateVersions(ctx, conn, loaded, notify)
}

// server holds the server properties that decide whether a migration can run.
type server struct {
	number            int
	version, encoding string
	standby           bool
	extension         bool // pgqueue is installed as an extension
}

func checkServer(ctx context.Context, conn *pgx.Conn) (s server, err error) {
	err = conn.QueryRow(ctx, `select pg_catalog.current_setting('server_version_num')::pg_catalog.int4, pg_catalog.current_setting('server_version'),
		pg_catalog.current_setting('server_encoding'), pg_catalog.pg_is_in_recovery(),
		exists (select from pg_catalog.pg_extension e where e.extname operator(pg_catalog.=) 'pgqueue')`).
		Scan(&s.number, &s.version, &s.encoding, &s.standby, &s.extension)
	if err != nil {
		return s, fmt.Errorf("check the server: %w", err)
	}
	return s, s.check()
}

func (s server) check() error {
	switch {
	case s.number < minimumServer:
		return fmt.Errorf("the server is PostgreSQL %s; pgqueue needs 14 or newer", s.version)
	case s.encoding != "UTF8":
		return fmt.Errorf("the database's encoding is %s; pgqueue needs UTF8", s.encoding)
	case s.standby:
		return errors.New("the server is a standby in recovery; migrate its primary")
	}
	return nil
}

// createSchema creates the schema pgqueue if it is missing. It avoids "create schema if not exists", which needs the CREATE privilege on
// the database even if the schema exists. The schema's owner may lack that privilege. If the schema exists but has no version table yet,
// createSchema checks that the current role owns the schema.
func createSchema(ctx context.Context, conn *pgx.Conn) error {
	var exists, noVersionTable bool
	err := conn.QueryRow(ctx, `select pg_catalog.to_regnamespace('pgqueue') is not null, pg_catalog.to_regclass($1) is null`, VersionTable).Scan(&exists, &noVersionTable)
	switch {
	case err != nil:
		return fmt.Errorf("look for schema pgqueue: %w", err)
	case !exists:
		if _, err := conn.Exec(ctx, "create schema pgqueue"); err != nil {
			return fmt.Errorf("create schema pgqueue: %w", err)
		}
	case noVersionTable:
		return checkOwner(ctx, conn)
	}
	return nil
}

// checkOwner returns an error unless the current role owns the schema pgqueue. If another role migrated, it would own the new functions.
// The existing functions run with the privileges of the schema's owner (SECURITY DEFINER), who would not be allowed to call the new ones.
func checkOwner(ctx context.Context, conn *pgx.Conn) error {
	var owner, user string
	err := conn.QueryRow(ctx, `select pg_catalog.pg_get_userbyid(n.nspowner)::pg_catalog.text, current_user::pg_catalog.text
		from pg_catalog.pg_namespace n where n.nspname operator(pg_catalog.=) 'pgqueue'`).Scan(&owner, &user)
	if err != nil {
		return fmt.Errorf("read the owner of schema pgqueue: %w", err)
	}
	if owner != user {
		return fmt.Errorf("schema pgqueue belongs to role %q, but this would create objects owned by role %q: migrate as the owner of the schema", owner, user)
	}
	return nil
}
