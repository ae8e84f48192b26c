package pgtest

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// DB is one test's database. When the test ends, its rows are removed and its connections are closed.
type DB struct {
	Name    string
	address *url.URL
	loan    *loan // nil if the database is private
}

// kind describes how a database differs from the template.
type kind struct {
	isolation string
	clock     string
	setup     string
	private   bool
	alone     bool
}

// Option configures a database.
type Option func(*kind)

// WithIsolation sets default_transaction_isolation for all sessions on the database. It overrides PGQUEUE_TEST_ISOLATION.
func WithIsolation(level string) Option { return func(k *kind) { k.isolation = level } }

// WithSetup runs statements in the database when it is created. Unlike a database whose schema a test changes, it can then serve other
// tests with the same setup.
func WithSetup(statements ...string) Option {
	return func(k *kind) { k.setup += strings.Join(statements, ";\n") + ";\n" }
}

// WithClock is like WithSetup, for the statements that replace the database's clock. It overrides an earlier WithClock.
func WithClock(statements string) Option { return func(k *kind) { k.clock = statements } }

// Private asks for a database that no other test has used, and in which every connection is a new session that ends when it is closed. Use
// it if the test counts sessions, or is about a session's first call of a function. Also use it if the test
// changes the catalog, for example with a grant or ANALYZE, or writes megabytes: a reused database would be dropped, with its warm sessions.
func Private() Option { return func(k *kind) { k.private = true } }

// New returns a database for one test, with the contents of the template that Options.Migrate has prepared. No other test uses it at the
// same time. Unless it is [Private] or on Citus, earlier tests may have used it and its sessions, which have been reset since.
func New(t testing.TB, options ...Option) *DB {
	t.Helper()
	k := kindOf(options)
	if k.private || os.Getenv(CitusURLEnv) != "" {
		return privateDB(t, pgqueuetest.URL(t), k)
	}
	return borrow(t, k)
}

// Empty creates an empty, private database, for tests of the migrations themselves.
func Empty(t testing.TB) *DB {
	t.Helper()
	return privateDB(t, pgqueuetest.EmptyURL(t), kindOf(nil))
}

func kindOf(options []Option) kind {
	k := kind{isolation: os.Getenv(IsolationEnv)}
	for _, option := range options {
		option(&k)
	}
	return k
}

func privateDB(t testing.TB, address string, k kind) *DB {
	t.Helper()
	if err := k.prepare(t.Context(), address); err != nil {
		t.Fatalf("pgtest: prepare the database: %v", err)
	}
	parsed := parse(t, address)
	if k.alone {
		markAlone(t, parsed.Path[1:])
	}
	return &DB{Name: parsed.Path[1:], address: parsed}
}

// prepare makes the new database at address one of this kind.
func (k kind) prepare(ctx context.Context, address string) error {
	setup := k.clock + k.setup
	if k.isolation == "" && setup == "" {
		return nil
	}
	conn, err := pgx.Connect(ctx, address)
	if err != nil {
		return err
	}
	if setup != "" {
		_, err = conn.Exec(ctx, setup)
	}
	if err == nil && k.isolation != "" {
		_, err = conn.Exec(ctx, fmt.Sprintf("alter database %s set default_transaction_isolation = '%s'", conn.Config().Database, k.isolation))
	}
	return errors.Join(err, conn.Close(ctx))
}

func parse(t testing.TB, address string) *url.URL {
	t.Helper()
	parsed, err := url.Parse(address)
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	return parsed
}

// URL returns the database's connection URL. parameters are name and value pairs to add to its query string.
func (db *DB) URL(parameters ...string) string { return withParameters(*db.address, parameters...) }

func withParameters(address url.URL, parameters ...string) string {
	// In a connection URL a plus sign is literal, but net/url would decode it as a space.
	address.RawQuery = strings.ReplaceAll(address.RawQuery, "+", "%2B")
	query := address.Query()
	for i := 0; i+1 < len(parameters); i += 2 {
		query.Set(parameters[i], parameters[i+1])
	}
	address.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	return address.String()
}

// ConnOption configures the connections of Pool and Conn.
type ConnOption func(*pgxpool.Config)

// MaxConns sets a pool's size.
func MaxConns(n int32) ConnOption { return func(c *pgxpool.Config) { c.MaxConns = n } }

// RuntimeParam sets a session setting at connection time, such as application_name.
func RuntimeParam(name, value string) ConnOption {
	return func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams[name] = value }
}

// ExecMode sets pgx's default_query_exec_mode. It overrides PGQUEUE_TEST_EXEC_MODE.
func ExecMode(mode pgx.QueryExecMode) ConnOption {
	return func(c *pgxpool.Config) { c.ConnConfig.DefaultQueryExecMode = mode }
}

// Configure returns an option that calls change, for settings that have no option of their own. DB.Conn ignores changes outside the field
// ConnConfig.
func Configure(change func(*pgxpool.Config)) ConnOption { return change }

// config returns the connection settings for the database. pooler is the URL of a pooler to connect through, or "" to connect directly. The
// search_path is empty, so that code that depends on it fails in the tests.
func (db *DB) config(t testing.TB, pooler string, options []ConnOption) *pgxpool.Config {
	t.Helper()
	var parameters []string
	if mode := os.Getenv(ExecModeEnv); mode != "" {
		parameters = []string{"default_query_exec_mode", mode}
	}
	address := *db.address
	if pooler != "" {
		address = *parse(t, pooler)
		address.Path = db.address.Path
	}
	config, err := pgxpool.ParseConfig(withParameters(address, parameters...))
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	config.ConnConfig.RuntimeParams["search_path"] = ""
	if pooler != "" {
		config.ConnConfig.DialFunc = withoutCancelRequests(config.ConnConfig.DialFunc)
	} else if db.loan != nil {
		config.ConnConfig.DialFunc = db.loan.dialer(config.ConnConfig.DialFunc)
	}
	for _, option := range options {
		option(config)
	}
	if pooler != "" {
		dropDefaults(t, config.ConnConfig.RuntimeParams)
	}
	return config
}

// Pool opens a pool that is closed when the test ends. It goes through the pooler if one is configured.
func (db *DB) Pool(t testing.TB, options ...ConnOption) *pgxpool.Pool {
	t.Helper()
	return db.open(t, os.Getenv(PoolerURLEnv), options)
}

// DirectPool is like Pool but bypasses the pooler, which logs every client in as the same role. Use it to log in as another role.
func (db *DB) DirectPool(t testing.TB, options ...ConnOption) *pgxpool.Pool {
	t.Helper()
	return db.open(t, "", options)
}

func (db *DB) open(t testing.TB, pooler string, options []ConnOption) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.NewWithConfig(t.Context(), db.config(t, pooler, options))
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	t.Cleanup(pool.Close)
	if err := pool.Ping(t.Context()); err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	return pool
}

// Conn opens a connection that is closed when the test ends. It bypasses the pooler, because callers rely on having one session.
// It is for a test's own statements, so it uses READ COMMITTED whatever the database's default, unless an option sets another level. At a
// stricter level, a statement would fail whenever a worker updated the same row concurrently.
func (db *DB) Conn(t testing.TB, options ...ConnOption) *pgx.Conn {
	t.Helper()
	options = append([]ConnOption{RuntimeParam("default_transaction_isolation", "read committed")}, options...)
	conn, err := pgx.ConnectConfig(t.Context(), db.config(t, "", options).ConnConfig)
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), WaitTimeout)
		defer cancel()
		if err := conn.Close(ctx); err != nil {
			t.Logf("pgtest: close connection: %v", err) // the test may have broken it on purpose
		}
	})
	return conn
}
