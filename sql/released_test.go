package sql

import (
	"crypto/sha256"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/pgqueue/pgqueue/internal/slow"
)

const releasedFile = "released.txt"

var update = flag.Bool("update", false, "note the migrations as released")

// TestReleased fails if a released migration has changed, or if functions/ has changed without a new migration. Existing databases do not
// run a migration twice, and only a migration installs the functions, so neither change would reach them.
func TestReleased(t *testing.T) {
	slow.Test(t)
	loaded, err := load()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(releasedFile)
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(releasedFile, []byte(appendReleased(string(text), loaded)), 0o644); err != nil {
			t.Fatal(err)
		}
		if shape(len(loaded)) == "" {
			line := fmt.Sprintf("%d %s\n", len(loaded), shapeOf(t, loaded))
			if err := os.WriteFile("shapes.txt", []byte(shapes+line), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		return
	}
	for _, version := range releases(string(text)) {
		if got := shapeOf(t, loaded[:min(version, len(loaded))]); got != shape(version) {
			t.Errorf("shapes.txt does not have the shape of version %d: %s", version, got)
		}
	}
	for _, problem := range releaseProblems(string(text), loaded) {
		t.Error(problem)
	}
}

func shapeOf(t *testing.T, loaded []migration) string {
	t.Helper()
	conn := newDatabase(t).connect(t)
	execute(t, conn, "create schema pgqueue;"+must(t)(script{}.render("version table")))
	for _, m := range loaded {
		execute(t, conn, m.text)
	}
	return value[string](t, conn, "select array_to_string(array("+must(t)(script{}.render("shape"))+"), ' ')")
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

func releaseLine(m migration) string {
	fields := []string{m.name, digest(m.source)}
	if m.functions != "" {
		fields = append(fields, digest(m.functions))
	}
	return strings.Join(fields, " ")
}

// appendReleased takes the text of released.txt and returns it with a line appended for each migration that it does not list yet, followed
// by a "release N" line. If no migration is new, it returns text unchanged.
func appendReleased(text string, loaded []migration) string {
	noted := len(releasedLines(text))
	if noted >= len(loaded) {
		return text
	}
	for _, m := range loaded[noted:] {
		text += releaseLine(m) + "\n"
	}
	return text + fmt.Sprintf("%s %d\n", releaseMark, len(loaded))
}

func releasedLines(text string) [][]string {
	var lines [][]string
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) > 0 && fields[0] != releaseMark && !strings.HasPrefix(line, "#") {
			lines = append(lines, fields)
		}
	}
	return lines
}

func releaseProblems(text string, loaded []migration) []string {
	var problems []string
	for i, line := range releasedLines(text) {
		switch {
		case i >= len(loaded):
			problems = append(problems, fmt.Sprintf("released migration %s is gone", line[0]))
		case len(line) < 2 || line[0] != loaded[i].name:
			problems = append(problems, fmt.Sprintf("released migration %s: its number has %s", line[0], loaded[i].name))
		case line[1] != digest(loaded[i].source):
			problems = append(problems, fmt.Sprintf("%s was changed after its release: undo that, and write a new migration", line[0]))
		// Only the newest migration installs the functions, so the checksum of functions/ is compared only for that migration.
		case loaded[i].functions != "" && (len(line) < 3 || line[2] != digest(loaded[i].functions)):
			problems = append(problems, fmt.Sprintf("functions/ was changed after the release of %s: add a migration %03d_functions.sql with the line %s",
				line[0], len(loaded)+1, functionsPlaceholder))
		}
	}
	return problems
}

func TestReleaseProblems(t *testing.T) {
	tables := migration{name: "001_tables.sql", source: "create table a ()"}
	functions := migration{name: "002_functions.sql", source: functionsPlaceholder, functions: "create function f()"}
	released := appendReleased("# head\n", []migration{tables, functions})

	tablesChanged, functionsChanged := tables, functions
	tablesChanged.source += ";"
	functionsChanged.functions += ";"
	withoutFunctions := functions
	withoutFunctions.functions = ""
	newer := migration{name: "003_functions.sql", source: functionsPlaceholder, functions: functionsChanged.functions}

	for name, test := range map[string]struct {
		loaded []migration
		want   string // a substring of the single expected problem, or "" if none is expected
	}{
		"unchanged":                      {[]migration{tables, functions}, ""},
		"new table":                      {[]migration{tables, functions, {name: "003_more.sql", source: "x"}}, ""},
		"new number":                     {[]migration{tables, withoutFunctions, newer}, ""},
		"table changed":                  {[]migration{tablesChanged, functions}, "001_tables.sql was changed"},
		"functions changed":              {[]migration{tables, functionsChanged}, "add a migration 003_functions.sql"},
		"functions changed, table added": {[]migration{tables, functionsChanged, {name: "003_more.sql", source: "x"}}, "add a migration 004_functions.sql"},
		"renamed":                        {[]migration{tables, {name: "002_code.sql", source: functionsPlaceholder}}, "its number has 002_code.sql"},
		"gone":                           {[]migration{tables}, "002_functions.sql is gone"},
	} {
		t.Run(name, func(t *testing.T) {
			got := releaseProblems(released, test.loaded)
			if test.want == "" && len(got) > 0 || test.want != "" && (len(got) != 1 || !strings.Contains(got[0], test.want)) {
				t.Errorf("the problems are %q, want %q", got, test.want)
			}
		})
	}
	again := appendReleased(released, []migration{tables, withoutFunctions, newer})
	if !strings.HasPrefix(again, released) || strings.Count(again, "\n") != strings.Count(released, "\n")+2 {
		t.Errorf("a second release made %q of %q", again, released)
	}
	if got := releases(again); !slices.Equal(got, []int{2, 3}) {
		t.Errorf("the releases of %q are %v", again, got)
	}
	if same := appendReleased(again, []migration{tables, withoutFunctions, newer}); same != again {
		t.Errorf("a release without migrations made %q of %q", same, again)
	}
}
