package functions

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// bodies returns the code of each function file, without comments.
func bodies(t *testing.T) map[string]string {
	t.Helper()
	files, err := fs.Glob(Files, "*/*.sql")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	comments := regexp.MustCompile(`--[^\n]*|(?s)\ncomment on .*`)
	code := map[string]string{}
	for _, file := range files {
		text, err := Files.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		code[file] = comments.ReplaceAllString(string(text), "")
	}
	return code
}

func TestOnlyWaitKnowsTheFormatOfReasons(t *testing.T) {
	literal := regexp.MustCompile(`'(key|task|group|member|sequence|pause)( |!| %)'|'%? (open|success|end)'|waits_for (not )?like|(substring|split_part)\(\w+\.waits_for`)
	for file, code := range bodies(t) {
		if found := literal.FindString(code); found != "" && path.Dir(file) != "wait" {
			t.Errorf("%s has %s: use the functions in wait/", file, found)
		}
	}
}

func TestOnlyLaneKnowsTheNamesOfLanes(t *testing.T) {
	literal := regexp.MustCompile(`lane (=|<>|<=?|>=?) '[^']`)
	for file, code := range bodies(t) {
		if found := literal.FindString(code); found != "" {
			t.Errorf("%s has %s: use the templates in common/_lane.sql", file, found)
		}
	}
}

// TestLineWidth limits the line length of the function files. COMMENT ON strings are exempt, because each of their lines becomes a whole
// paragraph of the generated SQL reference.
func TestLineWidth(t *testing.T) {
	const maxColumns, tab = 140, "    "
	for file := range bodies(t) {
		text, err := Files.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		code, _, _ := strings.Cut(string(text), "\ncomment on ")
		for i, line := range strings.Split(code, "\n") {
			if columns := utf8.RuneCountInString(strings.ReplaceAll(line, "\t", tab)); columns > maxColumns {
				t.Errorf("%s:%d has %d columns, at most %d are allowed", file, i+1, columns, maxColumns)
			}
		}
	}
}

// TestFoldersHaveNoCycles checks that the calls between folders form no cycle. outcome/ and group/ count as one folder, because they must
// call each other: when a member of a group settles, the task that waits for the group may settle too.
func TestFoldersHaveNoCycles(t *testing.T) {
	code := bodies(t)
	folder := func(file string) string { return strings.Replace(path.Dir(file), "group", "outcome", 1) }
	home := map[string]string{}
	for file := range code {
		home[strings.TrimSuffix(path.Base(file), ".sql")] = folder(file)
	}
	literal, call := regexp.MustCompile(`'[^']*'`), regexp.MustCompile(`pgqueue\.(\w+)\(`)
	calls := map[string]map[string]string{} // calls[A][B] describes one call from a function in folder A to a function in folder B
	for file, text := range code {
		from := folder(file)
		if calls[from] == nil {
			calls[from] = map[string]string{}
		}
		for _, m := range call.FindAllStringSubmatch(literal.ReplaceAllString(text, ""), -1) {
			if to := home[m[1]]; to != from {
				calls[from][to] = file + " calls " + m[1]
			}
		}
	}
	var visit func(from string, trail, why []string)
	visit = func(from string, trail, why []string) {
		if i := slices.Index(trail, from); i >= 0 {
			t.Fatalf("cycle: %s", strings.Join(why[i:], ", "))
		}
		for to, example := range calls[from] {
			visit(to, append(trail, from), append(why, example))
		}
	}
	for from := range calls {
		visit(from, nil, nil)
	}
}
