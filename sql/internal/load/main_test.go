package main

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/pgqueue/pgqueue/functions"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

func TestMain(m *testing.M) { os.Exit(pgqueuetest.Main(m, pgqueuetest.Options{})) }

// copyFunctions returns a copy of functions/ that the test may edit.
func copyFunctions(t *testing.T) fstest.MapFS {
	t.Helper()
	files := fstest.MapFS{}
	err := fs.WalkDir(functions.Files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name] = &fstest.MapFile{}
			files[name].Data, err = functions.Files.ReadFile(name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestLoad(t *testing.T) {
	slow.Long(t)
	pool := pgqueuetest.New(t)
	const file = "base/common/_now.sql"
	const edited = "create or replace function pgqueue._now() returns timestamptz language sql as $$ select timestamptz '2001-02-03' $$"
	files := copyFunctions(t)
	loadWith := func(text string) (loaded bool, loadErr error) {
		files[file].Data = []byte(text)
		loadErr = load(t.Context(), pool.Config().ConnString(), files)
		if err := pool.QueryRow(t.Context(), "select pgqueue._now() = '2001-02-03'").Scan(&loaded); err != nil {
			t.Fatal(err)
		}
		return loaded, loadErr
	}
	for text, want := range map[string]string{
		"- A comment.\n" + edited + ";\n":   "- A comment.",
		edited + ";\ncomment on nothing;\n": "comment on nothing;",
		edited + "\n":                       "the last statement has no semicolon",
		edited + ";\nselect 1 / 0;\n":       "the line is unknown",
	} {
		if loaded, err := loadWith(text); loaded || err == nil || !strings.HasSuffix(err.Error(), "in functions/"+file+": "+want) {
			t.Errorf("loaded: %v, with the error %v; want no change, and an error that ends with %q", loaded, err, want)
		}
	}
	if loaded, err := loadWith(edited + `; select E'\'', $a$'$a$;`); !loaded || err != nil {
		t.Errorf("loaded: %v, with the error %v; want the edited function", loaded, err)
	}
}

func TestLoadExplainsChangedSignature(t *testing.T) {
	slow.Long(t)
	pool := pgqueuetest.New(t)
	const file = "base/common/_now.sql"
	if _, err := pool.Exec(t.Context(), "create function pgqueue._f(a int) returns int language sql as 'select 1'"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, signature, rest string
		explained             bool
	}{
		{"new argument", "(a int, b int default null) returns int", "comment on function pgqueue._f is '';", true},
		{"new argument without a COMMENT", "(a int, b int) returns int", "", true},
		{"renamed argument", "(b int) returns int", "", true},
		{"other result", "(a int) returns bigint", "", true},
		{"invalid definition", "(a int default null, b int) returns int", "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := copyFunctions(t)
			added := "create or replace function pgqueue._f" + c.signature + " language sql as 'select 2';" + c.rest
			files[file].Data = append(files[file].Data, added...)
			err := load(t.Context(), pool.Config().ConnString(), files)
			if err == nil || strings.Contains(err.Error(), "signature has changed") != c.explained {
				t.Errorf("got the error %v; want one, which blames the signature: %v", err, c.explained)
			}
			var bodies string
			if err := pool.QueryRow(t.Context(), "select string_agg(prosrc, ';') from pg_proc where proname = '_f'").Scan(&bodies); err != nil {
				t.Fatal(err)
			}
			if bodies != "select 1" {
				t.Fatalf("the failed load left the bodies %q", bodies)
			}
		})
	}
}
