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

// DB is one test's database. It is dropped when the test ends, and its sessions are terminated.
type DB struct {
	Name    string
	address *url.URL
}

// Option configures a database.
type Option struct{ isolation string }

// WithIsolation sets default_transaction_isolation for all sessions on the database. It overrides PGQUEUE_TEST_ISOLATION.
func WithIsolation(level string) Option { return Option{isolation: level} }

// New creates a database for one test, as a copy of the template that Options.Migrate has prepared.
func New(t testing.TB, options ...Option) *DB {
	t.Helper()
	return configureDB(t, pgqueuetest.URL(t), options)
}

// Empty creates an empty database, for tests of the migrations themselves.
func Empty(t testing.TB) *DB {
	t.Helper()
	return configureDB(t, pgqueuetest.EmptyURL(t), nil)
}

func configureDB(t testing.TB, address string, options []Option) *DB {
	t.Helper()
	watch(t)
	db := &DB{address: parse(t, address)}
	db.Name = db.address.Path[1:]
	level := os.Getenv(IsolationEnv)
	for _, option := range options {
		level = option.isolation
	}
	if level != "" {
		conn, err := pgx.Connect(t.Context(), address)
		if err != nil {
			t.Fatalf("pgtest: %v", err)
		}
		_, err = conn.Exec(t.Context(), fmt.Sprintf("alter database %s set default_transaction_isolation = '%s'", db.Name, level))
		if err := errors.Join(err, conn.Close(t.Context())); err != nil {
			t.Fatalf("pgtest: isolation %s: %v", level, err)
		}
	}
	return db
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
func (db *DB) Conn(t testing.TB, options ...ConnOption) *pgx.Conn {
	t.Helper()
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
