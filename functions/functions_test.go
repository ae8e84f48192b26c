package functions

import (
	"io/fs"
	"maps"
	"os"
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
	var files []string
	err := fs.WalkDir(Files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && name != "install.sql" {
			files = append(files, name)
		}
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	comments := regexp.MustCompile(`--[^\n]*|(?s)\{\{- /\*.*?\*/ -\}\}|\ncomment on .*`)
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
		if found := literal.FindString(code); found != "" && path.Dir(file) != "core/wait" {
			t.Errorf("%s has %s: use the functions in core/wait/", file, found)
		}
	}
}

// A second definition would silently replace the first.
func TestTemplatesAreDefinedOnce(t *testing.T) {
	definition, files := regexp.MustCompile(`\{\{-? *define "([^"]+)"`), map[string]string{}
	for file, code := range bodies(t) {
		for _, match := range definition.FindAllStringSubmatch(code, -1) {
			if other, defined := files[match[1]]; defined {
				t.Errorf("both %s and %s define the template %q", other, file, match[1])
			}
			files[match[1]] = file
		}
	}
}

// A reader must be able to follow a function's branches without looking up its templates.
func TestTemplatesHaveNoControlFlow(t *testing.T) {
	definition := regexp.MustCompile(`(?s)\{\{-? *define "([^"]+)"(.*?)\{\{-? *end`)
	keyword := regexp.MustCompile(`\b(if|loop|exit|continue|return|raise|begin)\b`)
	for file, code := range bodies(t) {
		for _, match := range definition.FindAllStringSubmatch(code, -1) {
			if found := keyword.FindString(match[2]); found != "" {
				t.Errorf("the template %q in %s has %q: make it a function", match[1], file, found)
			}
		}
	}
}

// Keys are written in core/key/, whose README lists every function that writes one.
func TestKeysHaveOneHome(t *testing.T) {
	elsewhere := []string{"_enqueue", "delete_namespace"}
	page, err := os.ReadFile("core/key/README.md")
	if err != nil {
		t.Fatal(err)
	}
	write := regexp.MustCompile(`(insert into|update|delete from)\s+pgqueue\.unique_(lock|window)\b`)
	for file, code := range bodies(t) {
		switch name := functionIn(file); {
		case !write.MatchString(code):
		case path.Dir(file) != "core/key" && !slices.Contains(elsewhere, name):
			t.Errorf("%s writes a key: move that statement to core/key/", file)
		case !regexp.MustCompile("(?m)^[|].*`" + name + "`").Match(page):
			t.Errorf("%s writes a key: add it to the table in core/key/README.md", name)
		}
	}
}

// base/job/README.md lists exactly the rows of chore and the internal settings that the functions use, and who sets each setting.
func TestHiddenStateIsListed(t *testing.T) {
	page, err := os.ReadFile("base/job/README.md")
	if err != nil {
		t.Fatal(err)
	}
	rows, _, _ := strings.Cut(string(page), "## When the clock")
	listed := map[string]string{} // the second cell, by the name without its variable part
	for _, m := range regexp.MustCompile("(?m)^[|] `([a-z_. ]+)[A-Z]*` [|]([^|]*)").FindAllStringSubmatch(rows, -1) {
		listed[m[1]] = m[2]
	}
	unused := maps.Clone(listed)
	row := regexp.MustCompile(`(?:_lock_job\(\w+, |v_name (?:constant )?text := |into pgqueue\.chore [^;']*|` +
		`pgqueue\.chore \w\b[^;]*?\.name (?:=|between) )'([^']+)'`)
	setting := regexp.MustCompile(`set_config\('(pgqueue\.\w+)'`)
	for file, code := range bodies(t) {
		if strings.Contains(code, "pgqueue.chore") || strings.Contains(code, "_lock_job") {
			for _, m := range row.FindAllStringSubmatch(strings.ReplaceAll(code, "'pgqueue.chore'", ""), -1) {
				name := strings.TrimSuffix(m[1], "watch") // of "runner of JOB"
				if delete(unused, name); listed[name] == "" {
					t.Errorf("%s uses the row %q of chore: add it to base/job/README.md", file, name)
				}
			}
		}
		for _, m := range setting.FindAllStringSubmatch(code, -1) {
			name := functionIn(file)
			if delete(unused, m[1]); name != "set_audit_context" && !strings.Contains(listed[m[1]], "`"+name+"`") {
				t.Errorf("%s sets %s: add that to base/job/README.md", name, m[1])
			}
		}
	}
	for name := range unused {
		t.Errorf("base/job/README.md lists %q, which no function uses", name)
	}
}

func TestRaceCausesNameFunctions(t *testing.T) {
	named := regexp.MustCompile(`like '%\.(\w+)\(%'`).FindAllStringSubmatch(bodies(t)["core/enqueue/_race_cause.sql"], -1)
	if len(named) == 0 {
		t.Fatal("_race_cause names no function")
	}
	for _, match := range named {
		files, err := fs.Glob(Files, "*/*/"+match[1]+".sql")
		if err != nil || len(files) != 1 {
			t.Fatalf("_race_cause looks for the function %s, which has the files %q: %v", match[1], files, err)
		}
		if text, err := Files.ReadFile(files[0]); err != nil || !strings.Contains(string(text), "_race_cause") {
			t.Errorf("%s does not say that _race_cause depends on its name: %v", files[0], err)
		}
	}
}

func TestOnlyLaneKnowsTheNamesOfLanes(t *testing.T) {
	literal := regexp.MustCompile(`lane (=|<>|<=?|>=?) '[^']`)
	for file, code := range bodies(t) {
		if found := literal.FindString(code); found != "" {
			t.Errorf("%s has %s: use the templates in constants.sql", file, found)
		}
	}
}

// READ UNCOMMITTED behaves as READ COMMITTED, so a comparison with the latter alone would take it for a stricter level.
func TestIsolationLevelsAreTestedInOneWay(t *testing.T) {
	read := regexp.MustCompile(`(upper\()?current_setting\('transaction_isolation'\)( (not )?in \('repeatable read', 'serializable'\))?`)
	for file, code := range bodies(t) {
		for _, match := range read.FindAllStringSubmatch(code, -1) {
			if inMessage, tested := match[1] != "", match[2] != ""; !inMessage && !tested {
				t.Errorf("%s must test the isolation level with [not] in ('repeatable read', 'serializable')", file)
			}
		}
	}
}

// In a Turkish database, I is not the capital of i. Only the search in errors, which compares users' texts, follows the database's rules.
func TestCaseIsFoldedInTheCCollation(t *testing.T) {
	fold := regexp.MustCompile(`\b(lower|upper)\(.*`)
	for file, code := range bodies(t) {
		for _, line := range fold.FindAllString(code, -1) {
			folds := strings.Count(line, "lower(") + strings.Count(line, "upper(") - strings.Count(line, "lower(pgqueue._error_line(")
			if folds > strings.Count(line, `collate "C")`) && functionIn(file) != "_loose_text" { // that one folds users' text
				t.Errorf(`%s needs collate "C" in %s`, file, line)
			}
		}
	}
}

// A claim's filter has both its types and its capabilities; see "Capabilities" in README.md.
func TestFiltersByTypeAlsoTestCapabilities(t *testing.T) {
	const exempt = "_wait_groups" // it filters types, and _wait_list_heads then filters their tasks
	filter := regexp.MustCompile(`\.name = any \(([pv]_task_names|c\.task_names|f\.names)\)`)
	for file, code := range bodies(t) {
		for statement := range strings.SplitSeq(code, ";") {
			filters, tests := len(filter.FindAllString(statement, -1)), strings.Count(statement, "pgqueue._is_capable(")
			if filters > tests && functionIn(file) != exempt {
				t.Errorf("a statement in %s has %d filters by type, but %d calls of _is_capable", file, filters, tests)
			}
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
