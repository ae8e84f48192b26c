package sql

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/tern/v2/migrate"

	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/sql/internal/source"
)

// addPrimaryKey is the statement that tern's package runs before any migration, and that the README's version of the CLI does not run.
const addPrimaryKey = `
      do $$
      begin
        if not exists (
          select 1 from pg_constraint
          where conrelid = '` + VersionTable + `'::regclass
          and contype = 'p'
        ) then
          alter table ` + VersionTable + ` add primary key (version);
        end if;
      end
      $$;
    `

// runTern emulates running "tern migrate" in a directory with the files from TernFiles. The real command is tested by the executable
// examples in docs/operate/migration-tools.md.
func runTern(ctx context.Context, conn *pgx.Conn, loaded []migration) error {
	files, err := ternFiles(loaded)
	if err != nil {
		return err
	}
	folder := fstest.MapFS{}
	for name, text := range files {
		folder[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if _, err := conn.Prepare(ctx, addPrimaryKey, "select"); err != nil { // replaces the statement, as in withTern
		return err
	}
	m, err := migrate.NewMigrator(ctx, conn, VersionTable)
	if err != nil {
		return err
	}
	if err := m.LoadMigrations(folder); err != nil {
		return err
	}
	return m.Migrate(ctx)
}

// tern runs tern on a connection of its own, and returns the server's warnings.
func (s testDB) tern(t testing.TB, loaded []migration) (warnings string, err error) {
	t.Helper()
	config, err := pgx.ParseConfig(s.url(t))
	if err != nil {
		t.Fatal(err)
	}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { warnings += n.Message + "\n" }
	conn, err := pgx.ConnectConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(runTern(t.Context(), conn, loaded), conn.Close(t.Context()))
	return warnings, err
}

func (s testDB) mustTern(t testing.TB, loaded []migration) (warnings string) {
	t.Helper()
	warnings, err := s.tern(t, loaded)
	if err != nil {
		t.Fatal(err)
	}
	return warnings
}

// By default tern commits after each migration, but pgqueue works only with the newest schema. The files for tern must therefore commit all
// pending migrations or none.
func TestTernCommitsAllMigrationsOrNone(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	mustMigrate(t, s.connect(t), mustLoad(t)[:4])
	before := s.dump(t)
	broken := mustLoad(t)
	broken[len(broken)-1].text += "perform 1 / 0;"
	if _, err := s.tern(t, broken); err == nil || !strings.Contains(err.Error(), "division by zero") {
		t.Errorf("got %v, want the last migration's error", err)
	}
	wantSameDump(t, "after the failure", s.dump(t), before)

	loaded := mustLoad(t)
	loaded[len(loaded)-1].text += "comment on schema pgqueue is '{{ not a template }}';"
	s.mustTern(t, loaded)
	conn := s.connect(t)
	wantResult(t, conn, "select version from "+VersionTable, fmt.Sprint(len(loaded)))
	wantResult(t, conn, "select obj_description('pgqueue'::regnamespace)", "{{ not a template }}")
}

func TestTernRejectsWhatMigrateRejects(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for change, want := range map[string]struct{ role, message, detail string }{
		"drop table pgqueue.chore":                        {"owner", "matches no release", "Undo any manual changes"},
		"update pgqueue.schema_migration set version = 0": {"owner", "has pgqueue version 4, but tern read version 0", "pgqueue migrate"},
		"select": {"postgres", "belongs to role owner", "set role"},
		"select pg_advisory_lock(" + lockKey + ")": {"owner", "at this moment", "Try again"},
	} {
		s := newDatabase(t)
		conn := s.connect(t)
		mustMigrate(t, conn, mustLoad(t)[:4])
		execute(t, conn, change)
		before := s.dump(t)
		_, err := s.as(want.role).tern(t, mustLoad(t))
		var failed *pgconn.PgError
		if !errors.As(err, &failed) || !strings.Contains(failed.Message, want.message) || !strings.Contains(failed.Detail, want.detail) {
			t.Errorf("%s: got %v, want %+v", change, err, want)
		}
		wantSameDump(t, change, s.dump(t), before)
	}
}

func TestMigrateNamesTheFailingLine(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newDatabase(t).connect(t)
	for _, line := range []string{"create index on pgqueue.missing (c);", "create tabel a ();", "do $$ begin\nperform 1 / 0; end $$;"} {
		loaded := []migration{{name: "001_mine.sql", text: migrationPrelude + "-- A comment.\ncreate table pgqueue.a ();\n" + line}}
		want := "at line 3 of 001_mine.sql: " + strings.Split(line, "\n")[0]
		if err := migrateTo(t.Context(), conn, loaded, nil); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	wantResult(t, conn, "select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()", "0")
	wantResult(t, conn, "select count(*) from pg_prepared_statements where name !~ '^stmtcache_'", "0")
}

func TestMigrateNamesTheFailingFunctionFile(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	conn := newDatabase(t).connect(t)
	const header = "create or replace function pgqueue._now()\nreturns void language plpgsql as $$\n"
	const valid, unclosed = header + "begin end $$;\n", "now.sql: a quote, comment or parenthesis is not closed"
	for name, test := range map[string]struct{ file, rest, want string }{
		"body":             {header + "begin\n\tretrun;\nend $$;\n", "", "now.sql: create or replace function pgqueue._now()"},
		"first line":       {"- A comment.\n" + valid, "", "now.sql: - A comment."},
		"create":           {"creat function f();\n", "", "now.sql: creat function f();"},
		"last line":        {valid + "comment on nothing;\n", "", "now.sql: comment on nothing;"},
		"last semicolon":   {header + "begin end $$\n", "", "now.sql: the last statement has no semicolon"},
		"last quote":       {valid + "comment on function pgqueue._now is 'Now.;\n", "", unclosed},
		"last dollar":      {header + "begin end;\n", "", unclosed},
		"last parenthesis": {valid + "comment on function pgqueue._now( is 'Now.';\n", "", unclosed},
		"install.sql":      {valid, "do $$\nbegin perform 1 / 0; end $$;\n", "install.sql: do $$"},
	} {
		const neighbor = "create or replace function pgqueue.f() returns text language sql as $$ select 'é' $$;\n"
		const include = `{{ template "before.sql" . }}` + "\n" + `{{ template "now.sql" . }}` + "\n" + `{{ template "after.sql" . }}` + "\n"
		files := fstest.MapFS{
			"install.sql": {Data: []byte(include + test.rest)},
			"before.sql":  {Data: []byte(neighbor)},
			"now.sql":     {Data: []byte(test.file)},
			"after.sql":   {Data: []byte(neighbor)},
		}
		text := neighbor + "\n" + test.file + "\n" + neighbor + "\n" + test.rest
		loaded := []migration{{
			name: "001_mine.sql", text: migrationPrelude + "-- A comment.\n" + text, functions: text, functionFiles: files,
		}}
		if err := migrateTo(t.Context(), conn, loaded, nil); err == nil || !strings.HasSuffix(err.Error(), "\nin functions/"+test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}

// An error's position leads to the right file only if the parts are exactly the installed SQL, and CheckEnd accepts all valid ones.
func TestPartsAreTheInstalledFunctions(t *testing.T) {
	loaded := mustLoad(t)
	newest := loaded[len(loaded)-1]
	parts, err := source.Render(newest.functionFiles)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, p := range parts {
		text.WriteString(p.SQL)
		if err := p.CheckEnd(); err != nil {
			t.Error(err)
		}
	}
	if text.String() != newest.functions {
		t.Error("the parts differ from what tern renders")
	}
}

// "tern migrate -m sql" reads no tern.conf there.
func TestTernOnTheSourcesNamesTheCommand(t *testing.T) {
	if err := new(migrate.Migrator).LoadMigrations(os.DirFS(".")); err == nil || !strings.Contains(err.Error(), "pgqueue sql --tern DIR") {
		t.Errorf("got %v, want an error that names the command", err)
	}
}

// The tern CLI evaluates its configuration as a template, with the functions that code packages have, before it connects.
func TestTernInTheSourcesNamesTheCommand(t *testing.T) {
	config, err := os.ReadFile("tern.conf")
	if err != nil {
		t.Fatal(err)
	}
	code, err := migrate.LoadCodePackage(fstest.MapFS{"install.sql": {Data: config}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := code.Eval(nil); err == nil || !strings.Contains(err.Error(), "pgqueue sql --tern DIR") {
		t.Errorf("got %v, want an error that names the command", err)
	}
}
