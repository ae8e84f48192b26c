package sql

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/tern/v2/migrate"

	"github.com/pgqueue/pgqueue/functions"
)

func TestServerCheck(t *testing.T) {
	for name, test := range map[string]struct {
		server server
		want   string // "" for a supported server
	}{
		"oldest":       {server{number: 140000, version: "14.0", encoding: "UTF8"}, ""},
		"newer":        {server{number: 190001, version: "19.1", encoding: "UTF8"}, ""},
		"too old":      {server{number: 130014, version: "13.14", encoding: "UTF8"}, "the server is PostgreSQL 13.14; pgqueue needs 14 or newer"},
		"ancient":      {server{number: 90624, version: "9.6.24", encoding: "UTF8"}, "the server is PostgreSQL 9.6.24; pgqueue needs 14 or newer"},
		"other text":   {server{number: 170000, version: "17.0", encoding: "LATIN1"}, "the database's encoding is LATIN1; pgqueue needs UTF8"},
		"any bytes":    {server{number: 170000, version: "17.0", encoding: "SQL_ASCII"}, "the database's encoding is SQL_ASCII; pgqueue needs UTF8"},
		"in a standby": {server{number: 170000, version: "17.0", encoding: "UTF8", standby: true}, "the server is a standby in recovery; migrate its primary"},
	} {
		t.Run(name, func(t *testing.T) {
			got := ""
			if err := test.server.check(); err != nil {
				got = err.Error()
			}
			if got != test.want {
				t.Errorf("the answer is %q, want %q", got, test.want)
			}
		})
	}
}

// An error in a migration is reported with its line number in the source file.
func TestExplain(t *testing.T) {
	text := migrationPrelude + "-- head\ncreate table a ();\ncreate index on b (c);\n"
	p := plan{loaded: []migration{{name: "003_more.sql", text: text}}}
	text = "-- what an upgrade runs first\n" + text
	failed := migrate.MigrationPgError{
		MigrationName: "003_more.sql", Sql: text,
		PgError: &pgconn.PgError{Code: "42P01", Message: `relation "b" does not exist`, Position: int32(strings.Index(text, "b (c)") + 1)},
	}
	err := p.explain(failed)
	if want := "at line 3 of 003_more.sql: create index on b (c);"; !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %q, want it to say %q", err, want)
	}
	if server := new(pgconn.PgError); !errors.As(err, &server) {
		t.Errorf("the server's error is lost in %v", err)
	}
	failed.Position = 0
	if err := p.explain(failed); !strings.Contains(err.Error(), "003_more.sql") || strings.Contains(err.Error(), "at line") {
		t.Errorf("the error is %q, want it to name the migration and no line", err)
	}
	if err := p.explain(nil); err != nil {
		t.Errorf("no error became %v", err)
	}
}

func TestOnlyTheNewestMigrationInstallsFunctions(t *testing.T) {
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	installing := len(loaded) - 1
	for _, m := range loaded {
		if !strings.HasPrefix(m.text, migrationPrelude) {
			t.Errorf("%s runs without the pinned path", m.name)
		}
		if strings.Contains(m.text, "{{") {
			t.Errorf("%s has a template that nothing fills", m.name)
		}
	}
	for i, m := range loaded {
		if installs := strings.Contains(m.text, "function pgqueue.enqueue("); installs != (i == installing) || installs != (m.functions != "") {
			t.Errorf("%s installs functions: %v", m.name, installs)
		}
	}
}

// Each SQL file in a folder of functions/ creates exactly one function and is named after it. install.sql includes each such file exactly
// once.
func TestFunctionFiles(t *testing.T) {
	install, err := fs.ReadFile(functions.Files, "install.sql")
	if err != nil {
		t.Fatal(err)
	}
	creates := regexp.MustCompile(`(?m)^create or replace (?:function|procedure) pgqueue\.(\w+)\(`)
	names, err := functionNames()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := namesIn("CREATE FUNCTION pgqueue.unusual()\n"); err == nil {
		t.Error("a definition of another form is left out of the barrier without an error")
	}
	count := 0
	err = fs.WalkDir(functions.Files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path.Dir(name) == "." {
			return err
		}
		count++
		if !slices.Contains(strings.Split(names, ","), strings.TrimSuffix(path.Base(name), ".sql")) {
			t.Errorf("the upgrade barrier does not know %s", name)
		}
		text, err := fs.ReadFile(functions.Files, name)
		if err != nil {
			return err
		}
		base := strings.TrimSuffix(path.Base(name), ".sql")
		if found := creates.FindAllStringSubmatch(string(text), -1); len(found) != 1 || found[0][1] != base {
			t.Errorf("%s creates %q, want only %s", name, found, base)
		}
		if n := strings.Count(string(install), `{{ template "`+name+`" . }}`); n != 1 {
			t.Errorf("install.sql has %s %d times", name, n)
		}
		return nil
	})
	if err != nil || count < 50 {
		t.Errorf("%d files, %v", count, err)
	}
}
