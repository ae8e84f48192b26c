package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// edit is a test case that changes a fixture by replacing the string "from" with the string "to". want lists the names that then need an
// upgrade step, with a comma between losses, or is "" if the change is compatible.
type edit struct{ name, from, to, want string }

func testEdits(t *testing.T, fixture string, read func(*testing.T, string) surface, edits []edit) {
	t.Helper()
	released := read(t, fixture)
	for _, e := range edits {
		t.Run(e.name, func(t *testing.T) {
			if !strings.Contains(fixture, e.from) {
				t.Fatalf("the fixture has no %q", e.from)
			}
			var names []string
			for _, loss := range losses(released, read(t, strings.ReplaceAll(fixture, e.from, e.to))) {
				names = append(names, strings.Join(loss.names, " "))
			}
			slices.Sort(names)
			if got := strings.Join(slices.Compact(names), ", "); got != e.want {
				t.Errorf("lost %q, want %q", got, e.want)
			}
		})
	}
}

const goFixture = `package tool

import "encoding/json"

func Exported(int) {}

type Options struct{ Limit int }

func (*Options) Check() {}

type Task[T any] struct{}

func (*Task[T]) Run() {}

type row struct {
	Count int "json:\"count,omitempty\""
	Items []struct{ ID string "json:\"id\"" } "json:\"items\""
}

func emit(v any) { json.Marshal(v) }

func newListCommand() { emit(row{}) }

func newShowOneCommand() {
	out := map[string]any{"row": &row{}}
	out["token"] = ""
	emit(out)
}
`

// readModule reads the interface of a module with the given source files.
func readModule(t *testing.T, files map[string]string) surface {
	dir := t.TempDir()
	tree := fstest.MapFS{"go.mod": {Data: []byte("module " + module + "\ngo 1.27\n")}}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	loaded, err := load(dir)
	if err != nil {
		t.Fatal(err)
	}
	return surface{importable(loaded), jsonFacts(loaded)}
}

func TestGoSource(t *testing.T) {
	read := func(t *testing.T, source string) surface {
		return readModule(t, map[string]string{"cmd/tool/tool.go": source})
	}
	testEdits(t, goFixture, read, []edit{
		{"new function", "func emit", "func New() {}\nfunc emit", ""},
		{"new field", "Count int", "More bool\nCount int64", ""},
		{"struct that stops being comparable", "Limit int", "Limit int; Log []byte", ""},
		{"changed signature", "Exported(int)", "Exported(string)", "tool Exported"},
		{"removed field", "Limit int", "", "tool Options Limit"},
		{"removed method", "Check()", "check()", "tool Options Check"},
		{"removed method of a generic type", "Run()", "run()", "tool Task Run"},
		{"removed package", "package tool", "package main", "cmd/tool"},
		{"renamed nested field", `\"id\"`, `\"uuid\"`, "list id, show-one id"},
		{"changed field type", "Count int", "Count string", "list count, show-one count"},
		{"renamed map key", `"token"`, `"secret"`, "show-one token"},
		{"field left in another command", "emit(row{})", "", "list count, list id, list items"},
	})
}

func TestJSONOfInternalPackage(t *testing.T) {
	read := func(t *testing.T, source string) surface {
		return readModule(t, map[string]string{
			"cmd/tool/tool.go":          `package main; import "` + module + `/internal/report"; func newHammerCommand() { report.Print() }; func main() {}`,
			"internal/report/report.go": source,
		})
	}
	testEdits(t, `package report; import "encoding/json"; func Print() { json.Marshal(map[string]int{"calls": 1}) }`, read, []edit{
		{"renamed field", "calls", "count", "hammer calls"},
	})
}

const sqlFixture = `
create schema pgqueue;
create type pgqueue.state as enum ('A', 'B');
create type pgqueue.receipt as (id int, name text);
create view pgqueue.counts as select 1 as ready;
create function pgqueue.f(a int, b text = null, c text = null) returns pgqueue.receipt language plpgsql as 'begin end';
create function pgqueue.list() returns table (x int, y int) language plpgsql as 'begin end';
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
		{"new and moved result columns", "id int, name text", "more int, name text, id int", ""},
		{"new and moved table columns", "x int, y int", "y int, z int, x int", ""},
		{"new view column", "1 as ready", "2 as running, 1 as ready", ""},
		{"removed function", "pgqueue.f(", "pgqueue._f(", "f"},
		{"inserted argument, which moves two", "b text", "d text = null, b text", "f b"},
		{"removed argument, which moves two", "a int, ", "", "f a"},
		{"removed last argument", ", c text = null", "", "f c"},
		{"renamed argument", "b text", "x text", "f b"},
		{"changed argument type", "a int", "a uuid", "f a"},
		{"argument made required", "b text = null", "b text", "f b"},
		{"overload", "_internal()", "f(a int)", "f"},
		{"changed result", "returns pgqueue.receipt", "returns int", "f"},
		{"removed result column", ", name text", "", "receipt name"},
		{"renamed table column", "y int", "z int", "list y"},
		{"changed view column", "1 as ready", "true as ready", "counts ready"},
		{"removed view", "pgqueue.counts", "pgqueue._counts", "counts"},
		{"removed enum value", ", 'B'", "", "state B"},
	})
}
