package sql

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/testserver"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

func TestMain(m *testing.M) {
	if _, err := devserver.FindPrograms(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err) // Report missing PostgreSQL programs once, not in each test.
		os.Exit(1)
	}
	code := m.Run()
	if err := errors.Join(local.stop(), os.RemoveAll(historyDir)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// local is a PostgreSQL server that the tests share. It runs from the binaries installed on this machine, because the tests need a pg_dump
// of the same version as the server, or a writable extension directory.
var local localServer

type localServer struct {
	once      sync.Once
	err       error
	dir       string
	programs  devserver.Programs
	extension string // the directory from which the server loads extensions
	server    *devserver.Server
	databases atomic.Int64

	templateOnce sync.Once
	templateErr  error
	template     string // the name of the database that newMigratedDatabase copies
}

func (l *localServer) stop() error {
	var err error
	if l.server != nil {
		err = l.server.Stop(context.Background())
	}
	return errors.Join(err, os.RemoveAll(l.dir))
}

func (l *localServer) use(t testing.TB) *localServer {
	t.Helper()
	l.once.Do(func() { l.err = l.start(context.WithoutCancel(t.Context())) })
	if l.err != nil {
		t.Fatalf("the test needs PostgreSQL's programs on this machine: %v", l.err)
	}
	return l
}

func (l *localServer) start(ctx context.Context) error {
	installed, err := devserver.FindPrograms(ctx)
	if err != nil {
		return err
	}
	if l.dir, err = os.MkdirTemp("", "pgqueue-sql-"); err != nil {
		return err
	}
	if err := os.Chmod(l.dir, 0o755); err != nil { // The server may run as another OS user, who needs access.
		return err
	}
	if err := l.relocate(ctx, installed); err != nil {
		return fmt.Errorf("copy the installation of PostgreSQL: %w", err)
	}
	settings := map[string]string{
		"max_prepared_transactions": "5",
		// The remaining settings let tests use logical replication between databases of this server.
		"wal_level": "logical", "max_wal_senders": "40", "max_replication_slots": "40", "max_worker_processes": "40",
		"max_logical_replication_workers": "32", "wal_retrieve_retry_interval": "50ms", "wal_writer_delay": "10ms",
	}
	// conda-forge's builds use their original directories even after relocate. From PostgreSQL 18, a setting overrides that.
	share := filepath.Dir(l.extension)
	sample, err := os.ReadFile(filepath.Join(share, "postgresql.conf.sample"))
	if err != nil {
		return err
	}
	if strings.Contains(string(sample), "extension_control_path") {
		settings["extension_control_path"] = share
	}
	options := testserver.Options(settings)
	options.Programs = l.programs
	l.server, err = devserver.StartTemporary(ctx, options)
	return err
}

// relocate mirrors the PostgreSQL installation under l.dir, so that tests get an extension directory that they can write to. Most files are
// symlinks, but the postgres binary is a real copy. The server finds its directories relative to the real path of its binary, so a symlink
// would lead it back to the original installation.
func (l *localServer) relocate(ctx context.Context, installed devserver.Programs) error {
	dirs := map[string]string{}
	for _, name := range []string{"bindir", "sharedir", "pkglibdir"} {
		out, err := exec.CommandContext(ctx, installed.Path("pg_config"), "--"+name).Output()
		if err != nil {
			return fmt.Errorf("pg_config: %w", err)
		}
		dirs[name] = strings.TrimSpace(string(out))
	}
	top := dirs["bindir"]
	for !strings.HasPrefix(dirs["sharedir"], top+"/") || !strings.HasPrefix(dirs["pkglibdir"], top+"/") {
		top = filepath.Dir(top)
	}
	copyOf := func(dir string) string { return filepath.Join(l.dir, strings.TrimPrefix(dir, top)) }
	bin, share := copyOf(dirs["bindir"]), copyOf(dirs["sharedir"])
	l.programs, l.extension = devserver.Programs{Dir: bin}, filepath.Join(share, "extension")
	return errors.Join(
		linkAll(dirs["bindir"], bin, "postgres"),
		copyFile(filepath.Join(dirs["bindir"], "postgres"), filepath.Join(bin, "postgres")),
		linkAll(dirs["sharedir"], share, "extension"),
		linkAll(filepath.Join(dirs["sharedir"], "extension"), l.extension, ""),
		linkAll(dirs["pkglibdir"], copyOf(dirs["pkglibdir"]), ""),
	)
}

// linkAll creates the directory "to", and fills it with a symlink to each entry of the directory "from". The parameter "except" names one
// entry to skip.
func linkAll(from, to, except string) error {
	entries, err := os.ReadDir(from)
	if err := errors.Join(err, os.MkdirAll(to, 0o755)); err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.Name() == except {
			continue
		}
		if err := os.Symlink(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}

// testDB is a test's database and the role to connect as.
type testDB struct {
	*localServer
	name, role string
}

// newDatabase creates an empty database that is owned by "owner", a role without superuser privileges. The returned testDB connects as that
// role.
func newDatabase(t testing.TB) testDB {
	t.Helper()
	return copyDatabase(t, "template0")
}

// newMigratedDatabase is like newDatabase, but the database has the current schema. It copies a template, which is faster than running the
// migrations.
func newMigratedDatabase(t testing.TB) testDB {
	t.Helper()
	local.templateOnce.Do(func() {
		s := newDatabase(t)
		conn := s.connect(t)
		// Close the connection now, because PostgreSQL cannot copy a database that is in use.
		local.template, local.templateErr = s.name, errors.Join(Migrate(t.Context(), conn), conn.Close(t.Context()))
	})
	if local.templateErr != nil {
		t.Fatalf("migrate the template database: %v", local.templateErr)
	}
	return copyDatabase(t, local.template)
}

func copyDatabase(t testing.TB, template string) testDB {
	t.Helper()
	l := local.use(t)
	s := testDB{localServer: l, name: fmt.Sprintf("test_%d", l.databases.Add(1)), role: "owner"}
	admin := testDB{localServer: l, name: "postgres", role: "postgres"}.connect(t)
	execute(t, admin, `do $$ begin create role owner login; exception when duplicate_object or unique_violation then null; end $$`)
	execute(t, admin, "create database "+s.name+" owner owner template "+template)
	return s
}

func (s testDB) as(role string) testDB {
	s.role = role
	return s
}

func (s testDB) url(t testing.TB) string {
	t.Helper()
	u, err := url.Parse(s.server.URL)
	if err != nil {
		t.Fatal(err)
	}
	u.Path = "/" + s.name
	query := u.Query()
	query.Set("user", s.role)
	u.RawQuery = query.Encode()
	return u.String()
}

func (s testDB) connect(t testing.TB) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), s.url(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.WithoutCancel(t.Context())) })
	return conn
}

// run runs a PostgreSQL client program, such as psql or pg_dump, against the database.
func (s testDB) run(t testing.TB, stdin, program string, args ...string) (stdout, stderr string, err error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), s.programs.Path(program), append(args, "-d", s.url(t))...)
	var out, errs strings.Builder
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errs
	err = cmd.Run()
	return out.String(), errs.String(), err
}

// psql runs a script that must succeed without output.
func (s testDB) psql(t testing.TB, script string, args ...string) {
	t.Helper()
	stdout, stderr, err := s.run(t, script, "psql", append([]string{"-Xq", "-v", "ON_ERROR_STOP=1"}, args...)...)
	if err != nil || stdout+stderr != "" {
		t.Fatalf("psql: %v\n%s%s", err, stdout, stderr)
	}
}

// dump returns the output of pg_dump, without comments and lines that differ between runs.
func (s testDB) dump(t testing.TB, args ...string) string {
	t.Helper()
	stdout, stderr, err := s.run(t, "", "pg_dump", args...)
	if err != nil || stderr != "" {
		t.Fatalf("pg_dump: %v\n%s", err, stderr)
	}
	var b strings.Builder
	for line := range strings.Lines(stdout) {
		if line != "\n" && !strings.HasPrefix(line, "--") && !strings.HasPrefix(line, `\restrict`) && !strings.HasPrefix(line, `\unrestrict`) {
			b.WriteString(line)
		}
	}
	return b.String()
}

func execute(t testing.TB, conn *pgx.Conn, sql string) {
	t.Helper()
	if _, err := conn.Exec(t.Context(), sql); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

func value[T any](t testing.TB, conn *pgx.Conn, sql string) (v T) {
	t.Helper()
	if err := conn.QueryRow(t.Context(), sql).Scan(&v); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return v
}
