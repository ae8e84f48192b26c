package pgqueuetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql"
)

var migrations atomic.Int32

func TestMain(m *testing.M) {
	code := Main(m, Options{URLEnv: "PGQUEUETEST_URL", Migrate: func(ctx context.Context, conn *pgx.Conn) error {
		migrations.Add(1)
		_, err := conn.Exec(ctx, "create table thing (id int primary key)")
		return errors.Join(err, sql.Migrate(ctx, conn))
	}})
	if conn, err := pgx.Connect(context.Background(), os.Getenv("PGQUEUETEST_URL")); err == nil {
		fmt.Fprintln(os.Stderr, "the database of URLEnv outlives Main")
		conn.Close(context.Background())
		code = 1
	}
	os.Exit(code)
}

func value[T any](t testing.TB, pool *pgxpool.Pool, sql string, args ...any) T {
	t.Helper()
	rows, err := pool.Query(t.Context(), sql, args...)
	if err != nil {
		t.Fatal(err)
	}
	found, err := pgx.CollectExactlyOneRow(rows, pgx.RowTo[T])
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return found
}

func connect(t testing.TB, url string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

func TestDatabasesAreSeparate(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	t.Run("databases", func(t *testing.T) {
		for i := range 8 {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				pool := New(t)
				value[int](t, pool, "insert into thing values (1) returning id")
				if version, err := sql.Version(); err != nil || value[int](t, pool, "select pgqueue.schema_version()") != version {
					t.Errorf("not the schema of this program, %v", err)
				}
			})
		}
	})
	if n := migrations.Load(); n != 1 {
		t.Errorf("migrated %d times", n)
	}
}

func TestDatabaseIsDropped(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	var name string
	t.Run("inner", func(t *testing.T) {
		conn, err := pgx.Connect(t.Context(), URL(t))
		if err != nil {
			t.Fatal(err)
		}
		name = conn.Config().Database // the test deliberately leaves the session open
	})
	if n := value[int](t, New(t), "select count(*) from pg_database where datname = $1", name); name == "" || n != 0 {
		t.Errorf("the database %q is still there", name)
	}
}

func TestEmptyURL(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	if n := value[int](t, connect(t, EmptyURL(t)), "select count(*) from pg_namespace where nspname = 'pgqueue'"); n != 0 {
		t.Error("the schema is there")
	}
}

func TestURLEnv(t *testing.T) {
	t.Parallel()
	value[int](t, connect(t, os.Getenv("PGQUEUETEST_URL")), "select count(*) from thing")
}

func TestSettings(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	pool := New(t)
	if current.local == nil {
		t.Skip("the server's settings are not ours")
	}
	for name, want := range Settings() {
		if got := value[string](t, pool, "select current_setting($1)", name); got != want {
			t.Errorf("%s is %q, not %q", name, got, want)
		}
	}
}

func TestServerGivenByURL(t *testing.T) {
	slow.Test(t)
	t.Setenv(ServerEnv, URL(t))
	s := &server{}
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
	name, err := s.create(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	value[int](t, connect(t, s.url(name)), "select pgqueue.schema_version()")
	if err := s.stop(); err != nil {
		t.Fatal(err)
	}
	if n := value[int](t, New(t), "select count(*) from pg_database where starts_with(datname, $1)", s.prefix); s.prefix == "" || n != 0 {
		t.Errorf("%d databases are left on the server", n)
	}
}

func TestTemplate(t *testing.T) {
	slow.Test(t)
	t.Setenv(ServerEnv, EmptyURL(t))
	conn, err := pgx.Connect(t.Context(), URL(t))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Exec(t.Context(), "insert into thing values (7)"); errors.Join(err, conn.Close(t.Context())) != nil {
		t.Fatal(err)
	}
	s := &server{options: Options{Template: conn.Config().Database}}
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
	name, err := s.create(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	if id := value[int](t, connect(t, s.url(name)), "select id from thing"); id != 7 {
		t.Errorf("the copy has the row %d, want 7", id)
	}
	if err := s.stop(); err != nil {
		t.Fatal(err)
	}
}

func TestFailures(t *testing.T) {
	slow.Test(t)
	wants := func(s *server, words ...string) {
		t.Helper()
		err := s.start()
		for _, word := range words {
			if err == nil || !strings.Contains(err.Error(), word) || strings.Contains(err.Error(), "secret") {
				t.Errorf("the error is %v, want a word on %s, and no secret", err, word)
			}
		}
		if s != nil {
			if err := s.stop(); err != nil {
				t.Error(err)
			}
		}
	}
	wants(nil, "func TestMain")
	wants(&server{options: Options{Migrate: func(context.Context, *pgx.Conn) error { return errors.New("cannot migrate") }}}, "cannot migrate")

	t.Setenv(ServerEnv, "host=nowhere password=secret")
	wants(&server{}, "postgres://")
	t.Setenv(ServerEnv, "")
	t.Setenv("PGBIN", t.TempDir())
	wants(&server{}, ServerEnv, "apt install postgresql")

	over := &server{}
	if err := over.stop(); err != nil {
		t.Error(err)
	}
	wants(over, "over")
}
