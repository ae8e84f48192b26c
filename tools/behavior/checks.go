package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

var allChecks = []string{"examples", "model", "pages", "reference"}

const (
	referencePage     = "docs/reference/sql.md"
	referenceExamples = "docs/sql/"
)

func isPage(name string) bool { return strings.HasSuffix(name, ".md") }

func (t tree) check(name string) error {
	switch name {
	case "model":
		return t.test("./integration/model")
	case "examples":
		if _, err := output(t.path("examples/node"), "npm", "ci", "--omit=dev", "--no-audit", "--no-fund"); err != nil {
			return err
		}
		return t.test("./integration", "-run=^TestExample", "-parallel=8")
	case "pages":
		return t.test("./integration/documents", "-run=^TestPages$")
	case "reference":
		return t.checkReference()
	}
	return t.test("./integration/documents", "-run=^TestPages$/^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
}

var progressLine = regexp.MustCompile(`(?m)^ *(=== |--- PASS).*\n`)

// test runs go test in the tree. It also fails if a test is skipped or none runs, because either could hide a change in behavior.
func (t tree) test(args ...string) error {
	cmd := exec.Command("go", append([]string{"test", "-count=1", "-v", "-vet=off", "-timeout=30m"}, args...)...)
	// Some examples have their own go.mod. -mod=mod lets go update those files to the dependency versions that the working tree needs.
	flags := "GOFLAGS=" + os.Getenv("GOFLAGS") + " -mod=mod -buildvcs=false -ldflags=-s"
	cmd.Dir, cmd.Env = string(t), append(os.Environ(), flags, "PGQUEUE_TEST_LANGUAGES=all", "PGQUEUE_TEST_LONG=1")
	out, err := cmd.CombinedOutput()
	switch text := string(out); {
	case err != nil:
	case strings.Contains(text, "--- SKIP"):
		err = errors.New("a test was skipped")
	case !strings.Contains(text, "--- PASS") || strings.Contains(text, "no tests to run"):
		err = errors.New("no test ran")
	default:
		return nil
	}
	return fmt.Errorf("%sgo test %s: %w", progressLine.ReplaceAll(out, nil), strings.Join(args, " "), err)
}

// checkReference regenerates the SQL reference with the release's generator and the working tree's SQL, and compares the examples' output
// with that in the released page. It ignores the rest of the page: signatures and removed functions, which tools/compat checks, and
// descriptions, which may change.
func (t tree) checkReference() (err error) {
	released, err := os.ReadFile(t.path(referencePage))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.write(referencePage, released, 0o644)) }()
	if err := t.write(referencePage, nil, 0o644); err != nil {
		return err
	}
	if err := t.test("./integration/documents", "-run=^TestDocumentsSQL$", "-update"); err != nil {
		return err
	}
	current, err := os.ReadFile(t.path(referencePage))
	if err != nil {
		return err
	}
	return compareExamples(string(released), string(current))
}

func compareExamples(releasedPage, currentPage string) (err error) {
	released, current := examples(releasedPage), examples(currentPage)
	delete(released, "schema_version") // every migration changes this example's output
	if len(released) == 0 || len(current) == 0 {
		return errors.New("found no examples in the SQL reference")
	}
	for _, name := range slices.Sorted(maps.Keys(released)) {
		if strings.Contains(currentPage, "\n### "+name+"\n") && current[name] != released[name] {
			err = errors.Join(err, fmt.Errorf("SQL reference, %s: the release has\n%s\nand the working tree\n%s", name, released[name], current[name]))
		}
	}
	return err
}

// examples parses the SQL reference page, in which each function's section ends with an example. It returns the text of each example, both
// SQL and output, by function name.
func examples(page string) map[string]string {
	found := map[string]string{}
	for _, section := range strings.Split(page, "\n### ")[1:] {
		name, _, _ := strings.Cut(section, "\n")
		if start := strings.Index(section, "```sql\n"); start >= 0 {
			found[name] = section[start : strings.LastIndex(section, "```")+len("```")]
		}
	}
	return found
}
