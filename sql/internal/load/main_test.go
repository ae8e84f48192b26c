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

func TestLoad(t *testing.T) {
	slow.Long(t)
	pool := pgqueuetest.New(t)
	const file = "base/common/_now.sql"
	const edited = "create or replace function pgqueue._now() returns timestamptz language sql as $$ select timestamptz '2001-02-03' $$"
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
