package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// edit is a test case that changes a fixture by replacing the string "from" with the string "to". want is a substring of the
// incompatibility that must then be reported, or "" if the change is compatible.
type edit struct{ name, from, to, want string }

func testEdits(t *testing.T, fixture string, read func(*testing.T, string) surface, edits []edit) {
	t.Helper()
	released := read(t, fixture)
	for _, e := range edits {
		t.Run(e.name, func(t *testing.T) {
			if !strings.Contains(fixture, e.from) {
				t.Fatalf("the fixture has no %q", e.from)
			}
			got := strings.Join(breaks(released, read(t, strings.ReplaceAll(fixture, e.from, e.to))), "\n")
			if !strings.Contains(got, e.want) || e.want == "" && got != "" {
				t.Errorf("breaks are %q, want %q", got, e.want)
			}
		})
	}
}

const goFixture = `package tool

import "encoding/json"

func Exported(int) {}

var routes = []string{"GET /tasks/{id}"}

type row struct {
	Count int "json:\"count,omitempty\""
	Items []struct{ ID string "json:\"id\"" } "json:\"items\""
}

func emit(v any) { json.Marshal(v) }

func newListCommand() { emit(row{}) }

func newShowCommand() {
	out := map[string]any{"row": &row{}}
	out["token"] = ""
	emit(out)
}
`

// goReader returns a function that reads the interface of one source file, as the package at path in the module.
func goReader(path string) func(*testing.T, string) surface {
	return func(t *testing.T, source string) surface {
		dir := t.TempDir()
		for name, text := range map[string]string{"go.mod": "module " + module + "/" + path + "\ngo 1.26\n", "tool.go": source} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		loaded, err := load(dir)
		if err != nil {
			t.Fatal(err)
		}
		return surface{importable(loaded), append(jsonFacts(loaded), routeFacts(loaded)...)}
	}
}

func TestComparableParams(t *testing.T) {
	testEdits(t, "package gen; type FailParams struct{ ID int }", goReader("gen"), []edit{
		{"new slice", "ID int", "ID int; Log []byte", "FailParams: old is comparable, new is not"},
		{"new pointer to a slice", "ID int", "ID int; Log *[]byte", ""},
	})
}

func TestGoSource(t *testing.T) {
	testEdits(t, goFixture, goReader("cmd/tool"), []edit{
		{"new function", "func emit", "func New() {}\nfunc emit", ""},
		{"new field", "Count int", "More bool\nCount int64", ""},
		{"new route, renamed wildcard", `{id}"`, `{task}", "GET /more"`, ""},
		{"changed signature", "Exported(int)", "Exported(string)", "Exported: changed"},
		{"removed package", "package tool", "package main", "package removed"},
		{"changed method of a route", "GET", "POST", "GET /tasks/{}"},
		{"renamed nested field", `\"id\"`, `\"uuid\"`, "show prints .row.items[].id as string"},
		{"changed field type", "Count int", "Count string", "list prints .count as number"},
		{"renamed map key", `"token"`, `"secret"`, "show prints .token"},
		{"field left in another command", "emit(row{})", "", "list prints .count"},
	})
}

const sqlFixture = `
create schema pgqueue;
create type pgqueue.state as enum ('A', 'B');
create type pgqueue.receipt as (id int, name text);
create view pgqueue.counts as select 1 as ready;
create function pgqueue.f(a int, b text = null, c text = null) returns pgqueue.receipt language plpgsql as 'begin end';
create function pgqueue._internal() returns int return 1;
`

func TestSQL(t *testing.T) {
	if os.Getenv("PGQUEUE_TEST_PSQL") == "" {
		t.Skip("needs the temporary server of .ci/compat")
	}
	databases := 0
	read := func(t *testing.T, schema string) surface {
		databases++
		facts, err := sqlFacts(fmt.Sprint("fixture_", databases), schema)
		if err != nil {
			t.Fatal(err)
		}
		return surface{facts: facts}
	}
	testEdits(t, sqlFixture, read, []edit{
		{"appended argument", "c text = null", "c text = null, d int = null", ""},
		{"argument made optional", "a int", "a int = null", ""},
		{"new function, internal one removed", "_internal", "g", ""},
		{"new enum value", "'B'", "'B', 'C'", ""},
		{"inserted argument", "c text", "d text = null, c text", "f() argument 3 is c"},
		{"renamed argument", "b text", "x text", "f() takes b text"},
		{"changed argument type", "a int", "a uuid", "f() takes a integer"},
		{"argument made required", "b text = null", "b text", "f() can be called with 1 arguments"},
		{"overload", "_internal()", "f(a int)", "f() is not overloaded"},
		{"changed result", "returns pgqueue.receipt", "returns int", "f() returns pgqueue.receipt"},
		{"appended result column", "name text", "name text, more int", "receipt has exactly the columns id, name"},
		{"changed view column", "1 as ready", "true as ready", "counts has the column ready integer"},
		{"removed enum value", ", 'B'", "", "state has the value B"},
	})
}

func TestAcceptedDifferences(t *testing.T) {
	got := problems([]string{"known", "new"}, []string{"known", "fixed"})
	if want := []string{"new", "remove from tools/compat/accepted: fixed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
