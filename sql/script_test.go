package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/tern/v2/migrate"

	"github.com/pgqueue/pgqueue/internal/slow"
)

// must returns a function that unwraps the results of a call such as Script(), as in must(t)(Script()). That function returns the text, or
// fails the test if err is not nil.
func must(t testing.TB) func(text string, err error) string {
	t.Helper()
	return func(text string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
}

// wantSameDump fails the test if two database dumps differ, and reports the lines that occur in only one of them.
func wantSameDump(t testing.TB, what, got, want string) {
	t.Helper()
	if got == want {
		return
	}
	lines := func(text string) map[string]bool {
		all := map[string]bool{}
		for line := range strings.Lines(text) {
			all[line] = true
		}
		return all
	}
	var b strings.Builder
	have, wanted := lines(got), lines(want)
	for line := range strings.Lines(got) {
		if !wanted[line] {
			b.WriteString("+ " + line)
		}
	}
	for line := range strings.Lines(want) {
		if !have[line] {
			b.WriteString("- " + line)
		}
	}
	t.Errorf("%s: the dumps differ:\n%.3000s", what, b.String())
}

// Every installation method, run as an ordinary role, gives the same database dump.
func TestInstallMethodsGiveTheSameSchema(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	migrated := newMigratedDatabase(t)
	want := migrated.dump(t)
	if n := strings.Count(want, "CREATE FUNCTION"); n < 90 {
		t.Fatalf("the dump has %d functions:\n%.2000s", n, want)
	}
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	script := must(t)(Script())
	for name, install := range map[string]func(t *testing.T, s testDB){
		"psql -1": func(t *testing.T, s testDB) { s.psql(t, script, "-1") },
		"psql":    func(t *testing.T, s testDB) { s.psql(t, script) },
		"in a schema that was made for the role": func(t *testing.T, s testDB) {
			execute(t, s.connect(t), "create schema pgqueue")
			s.psql(t, script)
		},
		"tern": func(t *testing.T, s testDB) {
			execute(t, s.connect(t), "create schema pgqueue")
			s.mustTern(t, loaded)
		},
		"psql after tern status": func(t *testing.T, s testDB) {
			conn := s.connect(t)
			execute(t, conn, "create schema pgqueue")
			if _, err := migrate.NewMigrator(t.Context(), conn, VersionTable); err != nil {
				t.Fatal(err)
			}
			s.psql(t, script)
		},
		"tern from the first version": func(t *testing.T, s testDB) {
			mustMigrate(t, s.connect(t), loaded[:1])
			s.mustTern(t, loaded)
		},
		"upgrade from the first version": func(t *testing.T, s testDB) {
			if err := migrateTo(t.Context(), s.connect(t), loaded[:1], nil); err != nil {
				t.Fatal(err)
			}
			s.psql(t, must(t)(UpgradeScript(1)))
		},
		"extension": func(t *testing.T, s testDB) {
			s.writeExtensionFiles(t, loaded, nil)
			conn := s.connect(t)
			execute(t, conn, "create extension pgqueue")
			detachFromExtension(t, conn)
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "psql" {
				slow.Long(t)
			}
			t.Parallel()
			s := newDatabase(t)
			install(t, s)
			wantSameDump(t, name, s.dump(t), want)
		})
	}
}

// If a script's preconditions are not met, it raises a single error that states the problem and how to fix it.
func TestScriptsCheckPreconditions(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	installed := func(then string) func(*testing.T, testDB) {
		return func(t *testing.T, s testDB) {
			s.psql(t, must(t)(Script()))
			execute(t, s.connect(t), then)
		}
	}
	current := fmt.Sprintf("has pgqueue version %d", len(mustLoad(t)))
	install, upgrade := must(t)(Script()), must(t)(UpgradeScript(2))
	for name, test := range map[string]struct {
		before func(*testing.T, testDB)
		script string
		want   []string
	}{
		"installed":           {installed(""), install, []string{current + " already", "nothing to do"}},
		"function missing":    {installed("drop function pgqueue.prune, pgqueue.get_task"), install, []string{"half installed: it has no function get_task, prune", "drop schema pgqueue cascade"}},
		"version row gone":    {installed("delete from pgqueue.schema_migration"), install, []string{current + " already", "nothing to do"}},
		"version table gone":  {installed("drop table pgqueue.schema_migration"), install, []string{"half installed: it has no version", "drop schema pgqueue cascade"}},
		"older":               {func(t *testing.T, s testDB) { mustMigrate(t, s.connect(t), mustLoad(t)[:2]) }, install, []string{"has pgqueue version 2", "pgqueue sql --from 2"}},
		"newer":               {installed("update pgqueue.schema_migration set version = 77"), install, []string{"has pgqueue version 77, which is newer", "Leave it as it is"}},
		"unrelated schema":    {func(t *testing.T, s testDB) { execute(t, s.connect(t), "create schema pgqueue create table mine ()") }, install, []string{"has no version"}},
		"other role's schema": {func(t *testing.T, s testDB) { execute(t, s.as("postgres").connect(t), "create schema pgqueue") }, install, []string{"belongs to role postgres", "role owner", "set role"}},
		"old server":          {nil, strings.Replace(install, "140000", "990000", 1), []string{"the server is PostgreSQL", "needs 14 or newer"}},
		"upgrade of nothing":  {nil, upgrade, []string{"no pgqueue that could be upgraded", "pgqueue sql"}},
		"upgrade of the same": {installed(""), upgrade, []string{current, "nothing to do"}},
		"upgrade of another":  {installed("update pgqueue.schema_migration set version = 77"), upgrade, []string{"has pgqueue version 77; this file upgrades version 2", "newer"}},
		"upgrade by another role": {func(t *testing.T, s testDB) {
			mustMigrate(t, s.as("postgres").connect(t), mustLoad(t)[:2])
			execute(t, s.as("postgres").connect(t), "grant usage on schema pgqueue to owner; grant select on pgqueue.schema_migration to owner")
		}, upgrade, []string{"belongs to role postgres", "set role"}},
		"another installation": {func(t *testing.T, s testDB) {
			execute(t, s.connect(t), "select pg_advisory_lock(hashtextextended('pgqueue.migrate', 0))")
		}, install, []string{"at this moment", "Try again"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newDatabase(t)
			if test.before != nil {
				test.before(t, s)
			}
			_, stderr, err := s.run(t, test.script, "psql", "-Xq", "-v", "ON_ERROR_STOP=1")
			if err == nil || strings.Count(stderr, "ERROR:") != 1 {
				t.Errorf("psql: %v\n%s", err, stderr)
			}
			for _, want := range test.want {
				if !strings.Contains(stderr, want) {
					t.Errorf("psql says\n%s\nwant %q", stderr, want)
				}
			}
		})
	}
}

// A failure midway leaves nothing half installed, even if psql runs without -1 and continues after an error.
func TestScriptFailsAsAWhole(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	execute(t, s.as("postgres").connect(t), `
		create schema if not exists public;
		create function public.full() returns event_trigger language plpgsql as 'begin raise exception ''disk full''; end';
		create event trigger "full" on ddl_command_end when tag in ('CREATE VIEW') execute function public.full()`)
	before := s.dump(t)
	for _, args := range [][]string{{"-Xq"}, {"-Xq", "-1"}, {"-Xq", "-1", "-v", "ON_ERROR_STOP=1"}} {
		_, stderr, _ := s.run(t, must(t)(Script()), "psql", args...)
		if strings.Count(stderr, "ERROR:") != 1 || !strings.Contains(stderr, "ERROR:  disk full") {
			t.Errorf("psql %s says\n%s", args, stderr)
		}
		wantSameDump(t, strings.Join(args, " "), s.dump(t), before)
	}
}

// A script leaves the settings of the surrounding transaction unchanged.
func TestScriptsKeepSettings(t *testing.T) {
	slow.Long(t)
	s := newDatabase(t)
	const showSettings = "\n;select current_setting('search_path'), current_setting('lock_timeout');\n"
	uninstall := must(t)(UninstallScript())
	stdout, stderr, err := s.run(t, "set search_path = 'Mine', public; set lock_timeout = '7s';"+must(t)(Script())+showSettings+uninstall+showSettings, "psql", "-XqAt", "-1")
	if want := strings.Repeat("\"Mine\", public|7s\n", 2); err != nil || stdout != want {
		t.Errorf("the settings are %q, want %q: %v\n%s", stdout, want, err, stderr)
	}
}

func TestUpgradeScriptRejectsInvalidVersion(t *testing.T) {
	newest, err := Version()
	if err != nil {
		t.Fatal(err)
	}
	for from, want := range map[int]string{0: "the first is 1", -3: "the first is 1", newest: "nothing to upgrade", newest + 1: "newer than this binary's"} {
		if _, err := UpgradeScript(from); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("from %d: %v, want %q", from, err, want)
		}
	}
}
