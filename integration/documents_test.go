package integration_test

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var updateDocuments = flag.Bool("update", false, "regenerate the tables of docs/isolation.md and docs/roles.md, and the links of docs/guarantees.md and docs/cases.md")

// docs/guarantees.md and docs/cases.md list numbered items, and tests cite those numbers. Each item must end with links to the test files
// that cite it (at most four), and each cited number must have an item. To regenerate the links, run
//
//	go test ./integration -run Documents -update
func TestDocumentsNumbers(t *testing.T) {
	t.Parallel()
	named := testsByNumber(t, func(_, source string) string { return source })
	seen := map[string]bool{}
	for _, page := range []string{guaranteesPage, casesPage} {
		linked := numberedLine.ReplaceAllStringFunc(readFile(t, page), func(line string) string {
			m := numberedLine.FindStringSubmatch(line)
			number, words := m[1], m[2]
			if seen[number] {
				t.Errorf("%s stands there twice", number)
			}
			seen[number] = true
			if len(named[number]) == 0 {
				t.Errorf("%s has no test that names it", number)
			}
			var links []string
			for _, file := range named[number][:min(4, len(named[number]))] {
				links = append(links, fmt.Sprintf("[%s](%s)", filepath.Base(file), file))
			}
			return fmt.Sprintf("- **%s** %s %s", number, words, strings.Join(links, ", "))
		})
		compareOrUpdate(t, page, linked)
	}
	for number, files := range named {
		if !seen[number] {
			t.Errorf("%s has no line in %s or %s, and is named in %s", number, guaranteesPage, casesPage, strings.Join(files, ", "))
		}
	}
}

// longTest matches a test that only the long run has, together with its comment.
var longTest = regexp.MustCompile(`(?m)(^//.*\n)*^func .*\n\tslow\.Long\(t\).*\n(?s:.*?)^}$`)

// go test ./... covers every guarantee. It does not run the long tests, nor the tests in integration/chaos, which is a separate module.
func TestDefaultRunCitesEveryGuarantee(t *testing.T) {
	t.Parallel()
	named := testsByNumber(t, func(folder, source string) string {
		if folder == "integration/chaos" {
			return ""
		}
		return longTest.ReplaceAllString(source, "")
	})
	for _, line := range numberedLine.FindAllStringSubmatch(readFile(t, guaranteesPage), -1) {
		if len(named[line[1]]) == 0 {
			t.Errorf("no test of the default run names %s", line[1])
		}
	}
}

// testsByNumber maps each guarantee or case number to the test files that cite it, in a test's name or in a comment. filter returns the
// part of a file's source to search.
func testsByNumber(t *testing.T, filter func(folder, source string) string) map[string][]string {
	t.Helper()
	files := map[string][]string{}
	for _, folder := range []string{"gen", "integration", "integration/chaos", "pgqueue", "sql"} {
		paths, err := filepath.Glob("../" + folder + "/*_test.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			if base := filepath.Base(path); base == "documents_test.go" || base == "promises_test.go" {
				continue
			}
			text := strings.NewReplacer("func Test", "", "_", " ").Replace(filter(folder, readFile(t, path)))
			found := regexp.MustCompile(`\b([A-Z]|Case)\d{1,2}\b`).FindAllString(text, -1)
			slices.Sort(found)
			for _, number := range slices.Compact(found) {
				files[number] = append(files[number], filepath.ToSlash(path))
			}
		}
	}
	return files
}

// The table in docs/isolation.md must match isolationTable, which TestIsolation verifies.
func TestDocumentsIsolation(t *testing.T) {
	t.Parallel()
	results := map[[2]string]string{}
	for _, c := range isolationTable {
		result := c.result
		if c.cause != "" {
			result += " (`" + c.cause + "`)"
		}
		results[[2]string{c.state, c.level}] = result
	}
	var b strings.Builder
	b.WriteString("| State of the key | READ COMMITTED | REPEATABLE READ | SERIALIZABLE |\n| --- | --- | --- | --- |\n")
	for _, s := range isolationStates {
		fmt.Fprintf(&b, "| %s |", s.meaning)
		for _, level := range levels {
			result := results[[2]string{s.state, level}]
			if result == "" {
				t.Errorf("the table has no cell %s, %s", s.state, level)
			}
			fmt.Fprintf(&b, " %s |", result)
		}
		b.WriteString("\n")
	}
	compareOrUpdateTable(t, "../docs/isolation.md", b.String())
}

// The table in docs/roles.md must match rolesMatrix, which TestR1_FunctionsByRole verifies.
func TestDocumentsRoles(t *testing.T) {
	t.Parallel()
	functions := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(rolesMatrix)) {
		var roles []string
		for _, role := range []string{"Producer", "Worker", "Reader", "Admin"} {
			if strings.Contains(rolesMatrix[name], role[:1]) {
				roles = append(roles, role)
			}
		}
		callers := cmp.Or(strings.Join(roles, ", "), "Owner only")
		functions[callers] = append(functions[callers], "`"+name+"`")
	}
	var b strings.Builder
	b.WriteString("| Roles | Functions |\n| --- | --- |\n")
	for _, callers := range slices.Sorted(maps.Keys(functions)) {
		fmt.Fprintf(&b, "| %s | %s |\n", callers, strings.Join(functions[callers], ", "))
	}
	compareOrUpdateTable(t, "../docs/roles.md", b.String())
}

// compareOrUpdateTable checks that the generated part of the Markdown file page, between its marker comments, equals table. With the flag
// -update, it writes table there instead.
func compareOrUpdateTable(t *testing.T, page, table string) {
	t.Helper()
	const begin, end = "<!-- written by go test ./integration -run Documents -update -->\n", "<!-- end -->"
	text := readFile(t, page)
	before, rest, found := strings.Cut(text, begin)
	_, after, closed := strings.Cut(rest, end)
	if !found || !closed {
		t.Fatalf("%s has no markers for its table", page)
	}
	compareOrUpdate(t, page, before+begin+table+end+after)
}

func compareOrUpdate(t *testing.T, path, want string) {
	t.Helper()
	if *updateDocuments {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if have := readFile(t, path); have != want {
		t.Errorf("%s is not up to date: go test ./integration -run Documents -update", path)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil && (!*updateDocuments || !os.IsNotExist(err)) {
		t.Fatal(err)
	}
	return string(text)
}
