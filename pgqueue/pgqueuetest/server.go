package pgqueuetest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/testserver"
	"github.com/pgqueue/pgqueue/sql"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

const (
	codeNoDatabase  = "3D000"
	codeObjectInUse = "55006"
)

// operationTimeout limits starting or stopping the server, and creating or dropping a database. These operations take a second or less on
// an idle machine, but much longer on a busy one.
const operationTimeout = 5 * time.Minute

// current is the server of this test binary, set by Main.
var current *server

type server struct {
	options Options
	once    sync.Once
	err     error // the result of starting the server

	local    *devserver.Server // the temporary server; nil if ServerEnv names an existing server
	address  *url.URL
	admin    *pgxpool.Pool
	nodes    []*pgxpool.Pool // one for each of Options.Nodes
	prefix   string          // unique prefix of database names, since test binaries may share the server
	strategy string          // the STRATEGY clause of CREATE DATABASE, if supported
	created  atomic.Int64
	creating sync.Mutex
}

// Settings returns the PostgreSQL settings for tests, which you can also apply to your own test server. They trade durability for
// speed, shorten waits and make the server log readable from SQL. They disable JIT, which rarely pays off in tests, and avoid
// autovacuum, whose truncation locks can fail statements with a short lock_timeout.
func Settings() map[string]string {
	return map[string]string{
		"fsync":                     "off",
		"synchronous_commit":        "off",
		"full_page_writes":          "off",
		"max_connections":           "300",
		"max_prepared_transactions": "10",
		"deadlock_timeout":          "200ms",
		"autovacuum_naptime":        "1d",
		"jit":                       "off",
		"logging_collector":         "on",
		"log_rotation_size":         "0",
		"timezone":                  "GMT", // the only zone that needs no time zone file
	}
}

func (s *server) start() error {
	if s == nil {
		return errors.New("the package needs func TestMain(m *testing.M) { os.Exit(pgqueuetest.Main(m, pgqueuetest.Options{})) }")
	}
	s.once.Do(func() {
		// Do not use a test's context, because the server outlives the first test.
		ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
		defer cancel()
		s.err = s.initialize(ctx)
	})
	return s.err
}

func (s *server) initialize(ctx context.Context) error {
	given := os.Getenv(ServerEnv)
	if given == "" {
		var err error
		if s.local, err = devserver.StartTemporary(ctx, testserver.Options(Settings())); err != nil {
			return fmt.Errorf("the tests need a PostgreSQL server: %w", err)
		}
		given = s.local.URL
	}
	var err error
	s.address, err = url.Parse(given)
	if err != nil || !strings.HasPrefix(s.address.Scheme, "postgres") || s.address.Query().Has("dbname") {
		return fmt.Errorf("%s is not of the form postgres://user@host/database", ServerEnv) // omits the URL, which may contain a password
	}
	if s.admin, err = adminPool(ctx, given); err != nil {
		return fmt.Errorf("%s: %w", ServerEnv, err)
	}
	for _, node := range s.options.Nodes {
		pool, err := adminPool(ctx, node)
		if err != nil {
			return fmt.Errorf("node %w", err)
		}
		s.nodes = append(s.nodes, pool)
	}
	s.prefix = "pgqueue_test_" + strings.ToLower(rand.Text()[:8])
	return s.makeTemplate(ctx)
}

func adminPool(ctx context.Context, address string) (*pgxpool.Pool, error) {
	config, err := conn.ParseConfig(address)
	if err != nil {
		return nil, err
	}
	config.ConnConfig.RuntimeParams["application_name"] = "pgqueuetest"
	return pgxpool.NewWithConfig(ctx, config)
}

// pools returns the admin pools of the server and of all Citus nodes.
func (s *server) pools() []*pgxpool.Pool { return append([]*pgxpool.Pool{s.admin}, s.nodes...) }

// execOnAll runs a statement such as CREATE DATABASE on the server and on all Citus nodes. It retries while the database that the statement
// names is in use, for example by an exiting session or autovacuum.
func (s *server) execOnAll(ctx context.Context, statement string) error {
	for _, pool := range s.pools() {
		if err := retryWhileInUse(ctx, pool, statement); err != nil {
			return err
		}
	}
	return nil
}

// warnIfNotInstalled reports an Options.Migrate that has left out pgqueue. That is no error, because each test may install it.
func warnIfNotInstalled(ctx context.Context, conn *pgx.Conn) {
	if _, err := gen.SchemaVersion(ctx, conn); err != nil {
		slog.WarnContext(ctx, "pgqueuetest: Options.Migrate has not installed pgqueue: it must call sql.Migrate too", "error", err)
	}
}

func (s *server) template() string { return s.prefix + "_template" }

func (s *server) makeTemplate(ctx context.Context) error {
	// Copying the template with STRATEGY file_copy takes about 25% of the work of the default strategy, which writes the template's pages
	// to the WAL. PostgreSQL 14 has no STRATEGY option, and always copies the files.
	if err := s.admin.QueryRow(ctx, `
		select case when current_setting('server_version_num')::int >= 150000 then ' strategy file_copy' else '' end`).Scan(&s.strategy); err != nil {
		return fmt.Errorf("create the template database: %w", err)
	}
	origin := pgx.Identifier{cmp.Or(s.options.Template, "template0")}.Sanitize()
	if err := s.execOnAll(ctx, "create database "+s.template()+" template "+origin+s.strategy); err != nil {
		return fmt.Errorf("create the template database: %w", err)
	}
	config := s.admin.Config().ConnConfig // without the URL's pool settings, which the server would reject
	config.Database = s.template()
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	migrate := s.options.Migrate
	if migrate == nil {
		migrate = sql.Migrate
	}
	if err = migrate(ctx, conn); err == nil {
		warnIfNotInstalled(ctx, conn)
	}
	if err := errors.Join(err, conn.Close(ctx)); err != nil {
		return fmt.Errorf("migrate the template database: %w", err)
	}
	// Keep all sessions out of the template, because CREATE DATABASE cannot copy a database that a session is connected to.
	if err := s.execOnAll(ctx, "alter database "+s.template()+" allow_connections false"); err != nil {
		return err
	}
	return s.execOnAll(ctx, "select pg_terminate_backend(pid) from pg_catalog.pg_stat_activity where datname = '"+s.template()+"'")
}

func (s *server) url(database string) string {
	address := *s.address
	address.Path = "/" + database
	return address.String()
}

// create copies a template database, by default the migrated one, and returns the new database's name. Calls are serialized, because with
// few cores, concurrent copies are no faster.
func (s *server) create(ctx context.Context, template string) (string, error) {
	if template == "" {
		template = s.template()
	}
	s.creating.Lock()
	defer s.creating.Unlock()
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	name := fmt.Sprintf("%s_%d", s.prefix, s.created.Add(1))
	if err := s.execOnAll(ctx, "create database "+name+" template "+template+s.strategy); err != nil {
		return "", fmt.Errorf("copy %s: %w", template, err)
	}
	return name, nil
}

// retryWhileInUse retries a statement for as long as it fails with object_in_use.
func retryWhileInUse(ctx context.Context, pool *pgxpool.Pool, statement string) error {
	for {
		_, err := pool.Exec(ctx, statement)
		var failed *pgconn.PgError
		if !errors.As(err, &failed) || failed.Code != codeObjectInUse {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (s *server) drop(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	if len(s.nodes) > 0 {
		// Forbid connections first. Otherwise one failed drop can make all retries fail: Citus restarts the database's maintenance daemon
		// after the failure, and the next drop finds the database in use by that daemon, which is still trying to connect.
		err := s.execOnAll(ctx, "alter database "+name+" allow_connections false")
		if failed, ok := errors.AsType[*pgconn.PgError](err); err != nil && (!ok || failed.Code != codeNoDatabase) {
			return err
		}
	}
	return s.execOnAll(ctx, "drop database if exists "+name+" with (force)")
}

// export creates a migrated database, and stores its URL in the environment variable that Options.URLEnv names. It does nothing if that
// option is empty.
func (s *server) export() error {
	if s.options.URLEnv == "" {
		return nil
	}
	if err := s.start(); err != nil {
		return err
	}
	name, err := s.create(context.Background(), "")
	if err != nil {
		return err
	}
	return os.Setenv(s.options.URLEnv, s.url(name))
}

// stop removes the temporary server or, if ServerEnv names an existing server, drops the databases that this test binary created there. If
// the method start is running, stop waits for it. If start has not been called yet, later calls to it fail.
func (s *server) stop() error {
	s.once.Do(func() { s.err = errors.New("the tests are over") })
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	if s.local != nil {
		if s.admin != nil {
			defer s.admin.Close()
		}
		return s.local.Stop(ctx)
	}
	if s.admin == nil {
		return nil
	}
	defer func() {
		for _, pool := range s.pools() {
			pool.Close()
		}
	}()
	rows, err := s.admin.Query(ctx, "select datname::text from pg_catalog.pg_database where starts_with(datname, $1)", s.prefix)
	if err != nil {
		return err
	}
	names, failed := pgx.CollectRows(rows, pgx.RowTo[string])
	for _, name := range names {
		failed = errors.Join(failed, s.drop(name))
	}
	return failed
}
