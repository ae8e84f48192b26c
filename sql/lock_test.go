//go:build unix

package sql

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/pgqueue/pgqueue/internal/slow"
)

const advisoryLocks = "select count(*) from pg_locks l join pg_database d on d.oid = l.database where l.locktype = 'advisory' and d.datname = current_database()"

func TestMigrateNamesTheHolderOfItsLock(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	conn, holder := s.connect(t), s.connect(t)
	const take = "select pg_advisory_lock(" + lockKey + ")"
	execute(t, holder, take)
	var output string
	err := migrateTo(t.Context(), conn, mustLoad(t), func(text string) {
		output += text
		execute(t, holder, "select pg_advisory_unlock_all()")
	})
	if want := fmt.Sprintf("pg_terminate_backend(%d)", holder.PgConn().PID()); err != nil || !strings.Contains(output, want) {
		t.Errorf("got %v and %q, want a message with %q", err, output, want)
	}

	execute(t, holder, take)
	if err := migrateTo(t.Context(), conn, mustLoad(t), func(text string) { t.Fatalf("with nothing to do: %s", text) }); err != nil {
		t.Error(err)
	}
}

// owner returns the name of the account that owns a file.
func owner(t testing.TB, path string) string {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	account, err := user.LookupId(fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid))
	if err != nil {
		t.Fatal(err)
	}
	return account.Username
}

// pooler starts PgBouncer in transaction mode, and returns a function that connects through it. Each transaction gets the server
// connection that has been idle the longest.
func (s testDB) pooler(t *testing.T, size int) func() *pgx.Conn {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/pgbouncer"); err != nil {
			t.Skip("needs pgbouncer")
		}
	}
	config, err := pgx.ParseConfig(s.url(t))
	if err != nil {
		t.Fatal(err)
	}
	dir, ini := filepath.Join(s.dir, s.name), filepath.Join(s.dir, s.name+".ini")
	settings := fmt.Sprintf("[databases]\n* = host=%s port=%d user=%s\n[pgbouncer]\nunix_socket_dir = %s\nlisten_port = 6432\nauth_type = any\n"+
		"pool_mode = transaction\nserver_round_robin = 1\nlog_connections = 0\nlog_disconnections = 0\ndefault_pool_size = %d\n", config.Host, config.Port, config.User, dir, size)
	if err := errors.Join(os.Mkdir(dir, 0o700), os.Chmod(dir, 0o777), os.WriteFile(ini, []byte(settings), 0o644)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, ini)
	if os.Geteuid() == 0 { // PgBouncer does not run as root. Run it as the owner of the server's socket directory, so that it can connect.
		cmd.Args = append(cmd.Args, "-u", owner(t, config.Host))
	}
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // canceling t.Context() kills PgBouncer before the cleanup runs
	return func() (conn *pgx.Conn) {
		await(t, "pgbouncer", nil, func() bool {
			conn, err = pgx.Connect(t.Context(), fmt.Sprintf("host=%s port=6432 dbname=%s user=any default_query_exec_mode=exec", dir, s.name))
			return err == nil
		})
		t.Cleanup(func() { conn.Close(context.WithoutCancel(t.Context())) })
		return conn
	}
}

func TestMigrateThroughATransactionPooler(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s, direct := newDatabase(t), newDatabase(t)
	connect := s.pooler(t, 2)
	for _, loaded := range [][]migration{mustLoad(t), disruptiveRelease(t)} {
		var migrators errgroup.Group
		for range 3 {
			conn := connect()
			migrators.Go(func() error { return migrateTo(t.Context(), conn, loaded, func(string) {}) })
		}
		if err := migrators.Wait(); err != nil {
			t.Fatal(err)
		}
		wantResult(t, s.connect(t), advisoryLocks, "0")
		mustMigrate(t, direct.connect(t), loaded)
		wantSameDump(t, "through the pooler", s.dump(t), direct.dump(t))
	}
}

// Through a pooler the migrator opens a second connection, and pgx panics if it does so from the configuration of Connect2.
func TestMigrateThroughAPoolerWithConnect2(t *testing.T) {
	slow.Long(t)
	conn, err := pgx.Connect2(t.Context(), newDatabase(t).pooler(t, 2)().Config().ConnString(), pgx.ConnectOptions2{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(Migrate(t.Context(), conn), conn.Close(t.Context())); err != nil {
		t.Error(err)
	}
}

func TestMigrateRejectsAPoolOfOne(t *testing.T) {
	slow.Long(t)
	defer func(old time.Duration) { poolerTimeout = old }(poolerTimeout)
	poolerTimeout = 500 * time.Millisecond
	s := newDatabase(t)
	if err := Migrate(t.Context(), s.pooler(t, 1)()); !errors.Is(err, errPoolTooSmall) {
		t.Errorf("got %v, want %v", err, errPoolTooSmall)
	}
	conn := s.connect(t)
	await(t, "the lock's release", nil, func() bool { return value[int](t, conn, advisoryLocks) == 0 })
	wantResult(t, conn, "select to_regnamespace('pgqueue')", "null")
}
